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

// counterUsers increment counters. They retry with the same idempotency key, each time at another client service, until
// the increment is acknowledged. The final sums must equal the numbers of acknowledgements.
func counterUsers() *workload {
	return &workload{
		name: "counters", model: counters, ways: []forgery{tooFew, tooMany, foreign}, judge: judgeSums,
		workers: slices.Repeat([]worker{useCounters}, 8),
		least: map[string]int{
			"increment acknowledged": 50, "read acknowledged": 20,
			"retried": 10, "retried after an unknown answer": 10, "repeated": 10},
	}
}

// judgeSums compares each counter's value, on which all nodes agree by now, with the acknowledged increments.
func judgeSums(_ context.Context, r *recorder) error {
	sum := 0
	for _, part := range byKey(r.ops) {
		acks := 0
		for _, op := range part {
			if op.Input.(asked).kind == "increment" && op.Output.(told).fate == acknowledged {
				acks++
			}
		}
		last, _ := before(part, math.MaxInt64, "read")
		// A counter that was never incremented does not exist.
		if got := last.Output.(told).value; got != strconv.Itoa(acks) && (got != "" || acks != 0) {
			r.report.Errorf("%s is %s in the end, and %d increments were acknowledged",
				part[0].Input.(asked).key, got, acks)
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
		key := u.r.draw(u.dice, "counters", 3, 60)
		if u.dice.IntN(4) != 0 {
			u.increment(key, fmt.Sprintf("increment-%d-%d", u.id, n))
		} else if _, ok := u.read(u.reader(), key); !ok {
			sleep.For(ctx, 20*time.Millisecond)
		}
	}
}

// increment adds one exactly once, however many retries that takes.
func (u *user) increment(key, name string) {
	in, call := asked{key: key, kind: "increment"}, u.r.now()
	clients := u.of(paxos.ClientRole)
	timeout := "1s"
	if u.dice.IntN(4) == 0 {
		timeout = "3ms" // whoever is in a hurry does not hear what became of it
	}
	first := u.dice.IntN(len(clients))
	// On a fast machine few answers are unknown, even under faults. So some users do not wait for their first request.
	doubt := u.dice.IntN(8) == 0
	if doubt {
		var racing sync.WaitGroup
		defer racing.Wait()
		racing.Go(func() { u.incrementOnce(clients[(first+1)%len(clients)], key, name, "1s") })
	}
	for try := 0; time.Duration(u.r.now()-call) < 30*time.Second; try++ {
		w, f := u.incrementOnce(clients[(first+try)%len(clients)], key, name, timeout)
		if f == acknowledged {
			if doubt {
				u.r.count("retried after an unknown answer")
			} else if try > 0 {
				u.r.count("retried")
			}
			u.r.note(u.id, call, in, told{value: w.Key.Text()})
			if u.dice.IntN(4) == 0 {
				u.again(clients[(first+try+1)%len(clients)], key, name, w)
			}
			return
		}
		doubt = doubt || f == unknown
		timeout = "1s"
		sleep.For(context.Background(), 20*time.Millisecond)
	}
	u.r.note(u.id, call, in, told{fate: unknown})
}

func (u *user) incrementOnce(node *node, key, name, timeout string) (client.Written, fate) {
	a := u.ask(node, http.MethodPost, u.r.path(key, timeout), `{"increment":"1"}`,
		http.Header{"Idempotency-Key": {name}})
	var w client.Written
	if a.fate == declined {
		u.report.Errorf("%s of %s: %+v", name, key, a.problem)
	}
	if u.into(a, &w) && w.Key == nil {
		u.report.Errorf("%s of %s does not show the sum: %s", name, key, a.body)
		w.Key = &client.KV{}
	}
	return w, a.fate
}

// again repeats an increment that was acknowledged, through another client
// service: the answer must be the first one's.
func (u *user) again(node *node, key, name string, first client.Written) {
	w, f := u.incrementOnce(node, key, name, "1s")
	if f != acknowledged {
		return
	}
	u.r.count("repeated")
	if w.Revision != first.Revision || w.Key.Text() != first.Key.Text() || w.Key.Mod != first.Key.Mod || w.Key.Version != first.Key.Version {
		u.report.Errorf("%s of %s was answered with %+v %+v first, and then with %+v %+v",
			name, key, first, *first.Key, w, *w.Key)
	}
}
