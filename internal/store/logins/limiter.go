package logins

import (
	"maps"
	"sync"

	"golang.org/x/time/rate"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// A budget is the rate at which wrong passwords are checked. Each costs a learner about 60 ms of one processor.
type budget struct {
	perSecond rate.Limit
	burst     int
}

// The narrowest budget runs out first. So guesses at one name do not lock out the other users of that host, and guesses
// from one host do not lock out other hosts.
var (
	nameBudget = budget{0.2, 10} // for one name from one host
	hostBudget = budget{1, 20}
	nodeBudget = budget{3, 60}
)

// A scope identifies the guesses that share a budget.
type scope struct {
	budget
	host, name string
}

func scopesOf(proof store.Credentials) [3]scope {
	name := proof.Name[:min(len(proof.Name), kv.MaxUserBytes)]
	return [3]scope{{nameBudget, proof.Host, name}, {hostBudget, proof.Host, ""}, {nodeBudget, "", ""}}
}

type bucket struct {
	*rate.Limiter
	last digest // of the last wrong password
}

// limiter counts wrong passwords. It keeps only buckets that are not full, so nodeBudget bounds its size.
type limiter struct {
	mu      sync.Mutex
	buckets map[scope]*bucket
}

func newLimiter() *limiter { return &limiter{buckets: map[scope]*bucket{}} }

// allows reports whether the budgets allow another check. A repeated wrong password gets only half of a budget, so that
// a program that keeps trying an old password does not lock out the new one.
func (l *limiter) allows(proof store.Credentials, d digest) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range scopesOf(proof) {
		if b := l.buckets[s]; b != nil && (b.Tokens() < 1 || b.last == d && b.Tokens() < float64(s.burst/2+1)) {
			return false
		}
	}
	return true
}

func (l *limiter) countWrong(proof store.Credentials, d digest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.buckets, func(s scope, b *bucket) bool { return b.Tokens() >= float64(s.burst) })
	for _, s := range scopesOf(proof) {
		if l.buckets[s] == nil {
			l.buckets[s] = &bucket{Limiter: rate.NewLimiter(s.perSecond, s.burst)}
		}
		l.buckets[s].Allow()
		l.buckets[s].last = d
	}
}
