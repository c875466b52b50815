//go:build linux

package chaos

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// counterUsers returns the workload that increments counters. Its users retry with the same idempotency key, each time
// at another client service, until the increment is acknowledged. The final sums must equal the numbers of
// acknowledgements.
func counterUsers() *workload {
	return &workload{
		name: "counters", model: counterModel, forgeries: []forgery{lostIncrement, doubledIncrement, unwrittenValue},
		extraCheck: checkSums,
		workers:    slices.Repeat([]worker{useCounters}, 8),
		minCounts: map[string]int{
			"increment acknowledged": 50, "read acknowledged": 20,
			"retried": 10, "retried after an unknown answer": 10, "repeated": 10},
	}
}

// checkSums compares each counter's value, on which all nodes agree by now, with the acknowledged increments.
func checkSums(_ context.Context, r *recorder) error {
	sum := 0
	for _, keyHistory := range byKey(r.ops) {
		acks := 0
		for _, op := range keyHistory {
			if op.Input.(opInput).kind == "increment" && op.Output.(opOutput).outcome == acknowledged {
				acks++
			}
		}
		last, _ := lastAckedBefore(keyHistory, math.MaxInt64, "read")
		// A counter that was never incremented does not exist.
		if got := last.Output.(opOutput).value; got != strconv.Itoa(acks) && (got != "" || acks != 0) {
			r.report.Errorf("%s is %s in the end, and %d increments were acknowledged",
				keyHistory[0].Input.(opInput).key, got, acks)
		}
		sum += acks
	}
	r.report.Logf("counters: the sums are %d in all: as many as were acknowledged", sum)
	if lost := r.total("increment") - r.total("increment acknowledged"); lost != 0 {
		r.report.Errorf("%d increments were never acknowledged", lost)
	}
	return nil
}

func useCounters(ctx context.Context, u *user) {
	for n := 0; ctx.Err() == nil; n++ {
		key := u.rec.pickKey(u.rng, "counters", 3, 60)
		if u.rng.IntN(4) != 0 {
			u.increment(key, fmt.Sprintf("increment-%d-%d", u.id, n))
		} else if _, ok := u.read(u.randomReader(), key); !ok {
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}

// increment adds one exactly once, however many retries that takes.
func (u *user) increment(key, idempotencyKey string) {
	in, call := opInput{key: key, kind: "increment"}, u.rec.now()
	clients := u.nodesOf(paxos.ClientRole)
	timeout := "1s"
	if u.rng.IntN(4) == 0 {
		timeout = "3ms" // so short that the outcome is often unknown
	}
	first := u.rng.IntN(len(clients))
	// On a fast host few outcomes are unknown, even under faults. So some users also send a concurrent duplicate, and
	// ignore its response.
	hadUnknown := u.rng.IntN(8) == 0
	if hadUnknown {
		var racing sync.WaitGroup
		defer racing.Wait()
		racing.Go(func() { u.incrementOnce(clients[(first+1)%len(clients)], key, idempotencyKey, "1s") })
	}
	for try := 0; time.Duration(u.rec.now()-call) < 30*time.Second; try++ {
		w, result := u.incrementOnce(clients[(first+try)%len(clients)], key, idempotencyKey, timeout)
		if result == acknowledged {
			if hadUnknown {
				u.rec.count("retried after an unknown answer")
			} else if try > 0 {
				u.rec.count("retried")
			}
			u.rec.record(u.id, call, in, opOutput{value: w.Key.Text()})
			if u.rng.IntN(4) == 0 {
				u.repeatIncrement(clients[(first+try+1)%len(clients)], key, idempotencyKey, w)
			}
			return
		}
		hadUnknown = hadUnknown || result == unknown
		timeout = "1s"
		sleep.For(context.Background(), 20*time.Millisecond)
	}
	u.rec.record(u.id, call, in, opOutput{outcome: unknown})
}

func (u *user) incrementOnce(node *node, key, idempotencyKey, timeout string) (client.Written, outcome) {
	a := u.send(node, http.MethodPost, u.rec.path(key, timeout), `{"increment":"1"}`,
		http.Header{"Idempotency-Key": {idempotencyKey}})
	var w client.Written
	if a.outcome == declined {
		u.report.Errorf("%s of %s: %+v", idempotencyKey, key, a.problem)
	}
	if u.decodeOK(a, &w) && w.Key == nil {
		u.report.Errorf("%s of %s does not show the sum: %s", idempotencyKey, key, a.body)
		w.Key = &client.KV{}
	}
	return w, a.outcome
}

// repeatIncrement repeats an acknowledged increment through another client service. The response must equal the first.
func (u *user) repeatIncrement(node *node, key, name string, first client.Written) {
	w, f := u.incrementOnce(node, key, name, "1s")
	if f != acknowledged {
		return
	}
	u.rec.count("repeated")
	if w.Revision != first.Revision || w.Key.Text() != first.Key.Text() || w.Key.Mod != first.Key.Mod || w.Key.Version != first.Key.Version {
		u.report.Errorf("%s of %s was answered with %+v %+v first, and then with %+v %+v",
			name, key, first, *first.Key, w, *w.Key)
	}
}
