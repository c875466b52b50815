//go:build full

package wal_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// The recovery itself crashes at each of its operations, both after a power failure and after a killed process.
func TestCrashDuringRecovery(t *testing.T) {
	for name, rounds := range scenarios {
		for _, killed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", killed ", killed), func(t *testing.T) {
				for n := range countOperations(t, rounds) {
					o := &crashModel{disk: memfs.NewWith(dataDir)}
					failFrom(o.disk, n+1)
					_ = o.run(t, rounds)
					rng := rand.New(rand.NewPCG(uint64(n), 2))
					if killed {
						o.disk.Kill()
					} else {
						o.disk.Crash(rng.IntN)
					}
					crashDuringRecovery(t, o, uint64(n))
				}
			})
		}
	}
}

func crashDuringRecovery(t *testing.T, o *crashModel, n uint64) {
	t.Helper()
	for m := 1; ; m++ {
		for way, pick := range []func(int) int{memfs.Lose, memfs.Keep, rand.New(rand.NewPCG(n, uint64(m))).IntN} {
			again := o.fork()
			failFrom(again.disk, m)
			if again.run(t, nil) == nil {
				if way > 0 {
					t.Fatal("the same recovery did not end")
				}
				return
			}
			again.disk.Crash(pick)
			testutil.Must(t, again.run(t, [][]int{{800}}))
		}
	}
}
