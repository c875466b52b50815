package store

import (
	"maps"
	"sync"

	"golang.org/x/time/rate"

	"paxos/internal/kv"
)

// A rateLimit is the rate at which wrong passwords are checked. Each costs a learner about 60 ms of one processor.
type rateLimit struct {
	perSecond rate.Limit
	burst     int
}

// The narrowest limit is reached first. So guesses at one name do not lock out the other users of that host, and
// guesses from one host do not lock out other hosts.
var (
	nameLimit = rateLimit{0.2, 10} // for one name from one host
	hostLimit = rateLimit{1, 20}
	nodeLimit = rateLimit{3, 60}
)

// A scope identifies the guesses that share a limit: those at one name from one host, all from one host, or all at this
// node.
type scope struct {
	rateLimit
	host, name string
}

func scopesOf(proof Credentials) [3]scope {
	name := proof.Name[:min(len(proof.Name), kv.MaxUserBytes)]
	return [3]scope{{nameLimit, proof.Host, name}, {hostLimit, proof.Host, ""}, {nodeLimit, "", ""}}
}

// A bucket is the token bucket of a scope. Each wrong password takes one token.
type bucket struct {
	*rate.Limiter
	last proofDigest // the digest of the credentials with the last wrong password
}

// guessLimiter counts wrong passwords. It keeps only buckets that are not full, so nodeLimit bounds its size.
type guessLimiter struct {
	mu      sync.Mutex
	buckets map[scope]*bucket
}

func newGuessLimiter() *guessLimiter { return &guessLimiter{buckets: map[scope]*bucket{}} }

// allows reports whether the limits allow checking the password in proof, whose digest is d. A repeated wrong password
// gets only half of a limit's burst, so that a program that keeps trying an old password does not lock out the new one.
func (l *guessLimiter) allows(proof Credentials, d proofDigest) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range scopesOf(proof) {
		if b := l.buckets[s]; b != nil && (b.Tokens() < 1 || b.last == d && b.Tokens() < float64(s.burst/2+1)) {
			return false
		}
	}
	return true
}

func (l *guessLimiter) countWrong(proof Credentials, d proofDigest) {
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
