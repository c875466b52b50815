package logins

import (
	"maps"
	"net"
	"sync"

	"golang.org/x/time/rate"

	"paxos/kv"
)

// A budget is how many wrong passwords are checked. Each costs a learner about 60 ms of one processor.
type budget struct {
	perSecond rate.Limit
	burst     int
}

// The narrowest budget ends first. So guesses at one name leave the other users of that host their logins, and guesses
// from one host leave other hosts theirs.
var (
	nameBudget = budget{0.2, 10} // for one name from one host
	hostBudget = budget{1, 20}
	nodeBudget = budget{3, 60}
)

// A scope is the guesses that share a budget.
type scope struct {
	budget
	host, name string
}

func scopesOf(address, name string) [3]scope {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	name = name[:min(len(name), kv.MaxUserBytes)]
	return [3]scope{{nameBudget, host, name}, {hostBudget, host, ""}, {nodeBudget, "", ""}}
}

// limiter counts wrong passwords. It keeps only buckets that are not full, so nodeBudget bounds its size.
type limiter struct {
	mu      sync.Mutex
	buckets map[scope]*rate.Limiter
}

func newLimiter() *limiter { return &limiter{buckets: map[scope]*rate.Limiter{}} }

func (l *limiter) allows(address, name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range scopesOf(address, name) {
		if b := l.buckets[s]; b != nil && b.Tokens() < 1 {
			return false
		}
	}
	return true
}

func (l *limiter) countWrong(address, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.buckets, func(s scope, b *rate.Limiter) bool { return b.Tokens() >= float64(s.burst) })
	for _, s := range scopesOf(address, name) {
		if l.buckets[s] == nil {
			l.buckets[s] = rate.NewLimiter(s.perSecond, s.burst)
		}
		l.buckets[s].Allow()
	}
}
