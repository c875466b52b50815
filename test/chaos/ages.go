//go:build linux

package chaos

import (
	"context"
	"net/http"
	"sort"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// shown is the highest revision of the store that any user had seen by a given time.
type shown struct {
	at       int64
	revision paxos.Number
}

// readBounded makes reads that allow stale states while others write, and checks their age. It uses the store's
// revision, so the key that is read does not matter.
func readBounded(ctx context.Context, u *user) {
	for ; ctx.Err() == nil; sleep.For(ctx, 5*time.Millisecond) {
		maxAge := []time.Duration{20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second}[u.dice.IntN(3)]
		path := "/kv/registers?prefix&limit=1&timeout=1s&consistency=bounded&max_age=" + maxAge.String()
		nodes, call := u.readers(), u.r.now()
		a := u.ask(nodes[u.dice.IntN(len(nodes))], http.MethodGet, path, "", asJSON)
		var got client.Keys
		if u.into(a, &got) {
			u.r.count("bounded read")
			u.r.judgeAge(call, maxAge, got.Freshness)
		}
	}
}

// judgeAge checks that a state includes every revision that any user saw earlier than the age that the read allows, or
// that the answer reports. The learner counts from the request's arrival, which is after the call, and all processes of
// one host share a monotonic clock. So the only tolerance is the millisecond to which the reported age is rounded.
func (r *recorder) judgeAge(call int64, maxAge time.Duration, f client.Freshness) {
	if f.Consistency != "bounded" || f.Age == nil {
		r.report.Errorf("a bounded read is answered without its age: %+v", f)
		return
	}
	age := min(maxAge, time.Duration(*f.Age+1)*time.Millisecond)
	r.mu.Lock()
	defer r.mu.Unlock()
	n := sort.Search(len(r.shown), func(i int) bool { return r.shown[i].at >= call-int64(age) })
	if n > 0 && f.Revision < r.shown[n-1].revision {
		r.report.Errorf("a state that was the latest at most %v ago, by %s, is of revision %d, and revision %d was shown %v ago",
			age, f.Learner, f.Revision, r.shown[n-1].revision, time.Duration(call-r.shown[n-1].at))
	}
}
