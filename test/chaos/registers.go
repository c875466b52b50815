//go:build linux

package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/sleep"
)

// registerUsers put, swap and read single keys, linearizably, each write sent
// once.
func registerUsers() *workload {
	return &workload{
		name: "registers", model: registers, ways: []forgery{older, foreign},
		workers: append(slices.Repeat([]worker{useRegisters}, 20), slices.Repeat([]worker{readBounded}, 4)...),
		least: map[string]int{
			"put": 100, "swap": 100, "read": 200, "put acknowledged": 50, "swap acknowledged": 10, "swap declined": 10,
			"read acknowledged": 100, "bounded read": 20},
		leastPerLearner: 10,
	}
}

func useRegisters(ctx context.Context, u *user) {
	seen := map[string]string{}
	for n := 0; ctx.Err() == nil; n++ {
		if len(seen) > 100 {
			clear(seen) // of keys that are given up
		}
		key := u.r.draw(u.dice, "registers", 6, 50)
		value := fmt.Sprintf("%d-%d", u.id, n)
		old, known := seen[key]
		var ok bool
		turn := u.dice.IntN(4)
		if turn == 1 && !known { // keys change too often for a swap to rely on earlier reads
			old, known = u.read(u.reader(), key)
		}
		switch {
		case turn == 0:
			ok = u.write(asked{key: key, kind: "put", value: value}).fate == acknowledged
		case turn == 1 && known:
			out := u.write(asked{key: key, kind: "swap", old: old, value: value})
			if out.fate == acknowledged {
				out.value = value
			}
			seen[key], ok = out.value, out.fate == acknowledged || out.fate == declined
		default:
			seen[key], ok = u.read(u.reader(), key)
		}
		if !ok {
			delete(seen, key)
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}
