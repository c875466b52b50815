//go:build linux

package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/sleep"
)

// registerUsers returns the workload that puts, swaps and reads single keys, linearizably. Each write is sent only
// once.
func registerUsers() *workload {
	return &workload{
		name: "registers", model: registerModel, forgeries: []forgery{staleValue, unwrittenValue},
		workers: append(slices.Repeat([]worker{useRegisters}, 20), slices.Repeat([]worker{readBounded}, 4)...),
		minCounts: map[string]int{
			"put": 100, "swap": 100, "read": 200, "put acknowledged": 50, "swap acknowledged": 10, "swap declined": 10,
			"read acknowledged": 100, "bounded read": 20},
		minReadsPerLearner: 10,
	}
}

func useRegisters(ctx context.Context, u *user) {
	seen := map[string]string{}
	for n := 0; ctx.Err() == nil; n++ {
		if len(seen) > 100 {
			clear(seen) // most of these keys are no longer in use
		}
		key := u.rec.pickKey(u.rng, "registers", 6, 50)
		value := fmt.Sprintf("%d-%d", u.id, n)
		old, known := seen[key]
		var ok bool
		choice := u.rng.IntN(4)
		if choice == 1 && !known { // keys change too often for a swap to rely on earlier reads
			old, known = u.read(u.randomReader(), key)
		}
		switch {
		case choice == 0:
			ok = u.write(opInput{key: key, kind: "put", value: value}).outcome == acknowledged
		case choice == 1 && known:
			out := u.write(opInput{key: key, kind: "swap", old: old, value: value})
			if out.outcome == acknowledged {
				out.value = value
			}
			seen[key], ok = out.value, out.outcome == acknowledged || out.outcome == declined
		default:
			seen[key], ok = u.read(u.randomReader(), key)
		}
		if !ok {
			delete(seen, key)
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}
