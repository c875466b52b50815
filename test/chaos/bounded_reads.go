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

// seenRevision is the highest revision of the store that any user had seen by a given time.
type seenRevision struct {
	at       int64
	revision paxos.Number
}

// readBounded makes reads with bounded staleness while other users write, and checks their age. The check uses the
// store's revision, so it does not matter which key is read.
func readBounded(ctx context.Context, u *user) {
	for ; ctx.Err() == nil; sleep.For(ctx, 5*time.Millisecond) {
		maxAge := []time.Duration{20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second}[u.rng.IntN(3)]
		path := "/kv/registers?prefix&limit=1&timeout=1s&consistency=bounded&max_age=" + maxAge.String()
		nodes, call := u.readers(), u.rec.now()
		a := u.send(nodes[u.rng.IntN(len(nodes))], http.MethodGet, path, "", asJSON)
		var got client.Keys
		if u.decodeOK(a, &got) {
			u.rec.count("bounded read")
			u.rec.checkAge(call, maxAge, got.Freshness)
		}
	}
}

// checkAge checks a bounded read that began at the time call. Let age be the smaller of maxAge and the age that the
// response reports. The response must include every revision that any user saw more than age before the call.
//
// The learner counts from the request's arrival, which is after the call, and all processes of one host share a
// monotonic clock. So the only tolerance is the millisecond to which the reported age is rounded.
func (r *recorder) checkAge(call int64, maxAge time.Duration, f client.Freshness) {
	if f.Consistency != "bounded" || f.Age == nil {
		r.report.Errorf("a bounded read is answered without its age: %+v", f)
		return
	}
	age := min(maxAge, time.Duration(*f.Age+1)*time.Millisecond)
	r.mu.Lock()
	defer r.mu.Unlock()
	n := sort.Search(len(r.seenRevisions), func(i int) bool { return r.seenRevisions[i].at >= call-int64(age) })
	if n > 0 && f.Revision < r.seenRevisions[n-1].revision {
		r.report.Errorf("a state that was the latest at most %v ago, by %s, is of revision %d, "+
			"and revision %d was shown %v ago",
			age, f.Learner, f.Revision, r.seenRevisions[n-1].revision, time.Duration(call-r.seenRevisions[n-1].at))
	}
}
