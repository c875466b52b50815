//go:build full

package wal_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// A crashModel runs a scenario on a journal with a simulated disk, and checks after each Open that no synced record is
// lost. A scenario's rounds are the record sizes of its batches. failFrom makes the n-th disk operation and all later
// ones fail.

// The recovery itself crashes at each of its operations, both after a power failure and after a killed process.
func TestCrashDuringRecovery(t *testing.T) {
	for name, rounds := range scenarios {
		for _, killed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", killed ", killed), func(t *testing.T) {
				for n := range countOperations(t, rounds) {
					model := &crashModel{disk: memfs.NewWith(dataDir)}
					failFrom(model.disk, n+1)
					_ = model.run(t, rounds)
					rng := rand.New(rand.NewPCG(uint64(n), 2))
					if killed {
						model.disk.Kill()
					} else {
						model.disk.Crash(rng.IntN)
					}
					crashDuringRecovery(t, model, uint64(n))
				}
			})
		}
	}
}

// crashDuringRecovery cuts the power at each operation m of Open, with three outcomes for the unsynced data: all is
// lost, all is kept, or a random part is kept. It returns once Open needs fewer than m operations.
func crashDuringRecovery(t *testing.T, model *crashModel, n uint64) {
	t.Helper()
	for m := 1; ; m++ {
		for mode, pick := range []func(int) int{memfs.Lose, memfs.Keep, rand.New(rand.NewPCG(n, uint64(m))).IntN} {
			again := model.fork()
			failFrom(again.disk, m)
			if again.run(t, nil) == nil {
				if mode > 0 {
					t.Fatal("Open succeeded at an operation at which it had failed before")
				}
				return
			}
			again.disk.Crash(pick)
			testutil.Must(t, again.run(t, [][]int{{800}}))
		}
	}
}
