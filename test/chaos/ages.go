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

// shown is the highest revision of the store that anybody was shown until a time.
type shown struct {
	at       int64
	revision paxos.Number
}

// readBounded reads from states that may be old while others write, and judges how
// old they are: by the revision of the store, so it does not matter which key is read.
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

// judgeAge demands of a state that it has all that anybody was shown longer before
// the call than the read allows, or than the answer tells. The learner counts from
// when it is asked, which is after the call, and all processes of one machine read
// one monotonic clock: so nothing is allowed for but the millisecond of which the
// age that is told leaves out a part.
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
