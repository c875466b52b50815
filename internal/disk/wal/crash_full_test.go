//go:build full

package wal_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// The recovery is itself taken down, at each of its operations: that of what a
// crash has left, and that of what a process has left that only died.
func TestCrashDuringRecovery(t *testing.T) {
	for name, rounds := range scenarios {
		for _, killed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", killed ", killed), func(t *testing.T) {
				for n := range operations(t, rounds) {
					l := &life{disk: memfs.NewWith(dir)}
					until(l.disk, n+1)
					_ = l.live(t, rounds)
					dice := rand.New(rand.NewPCG(uint64(n), 2))
					if killed {
						l.disk.Kill()
					} else {
						l.disk.Crash(dice.IntN)
					}
					crashTheRecovery(t, l, uint64(n))
				}
			})
		}
	}
}

func crashTheRecovery(t *testing.T, l *life, n uint64) {
	t.Helper()
	for m := 1; ; m++ {
		for way, pick := range []func(int) int{memfs.Lose, memfs.Keep, rand.New(rand.NewPCG(n, uint64(m))).IntN} {
			again := l.fork()
			until(again.disk, m)
			if again.live(t, nil) == nil {
				if way > 0 {
					t.Fatal("the same recovery did not end")
				}
				return
			}
			again.disk.Crash(pick)
			testutil.Must(t, again.live(t, [][]int{{800}}))
		}
	}
}
