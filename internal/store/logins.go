package store

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/base/codec"
	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

const (
	// disabledFor is how long the cache remembers that users are disabled, so that the store needs no logins.
	disabledFor = time.Second
	// renewBefore is how long before its token expires a login is renewed, so that no request outlives the token.
	renewBefore = 2 * serve.MaxTimeout
	// stallLimit is how long queued passwords wait while no check finishes, because no learner answers.
	stallLimit = 10 * time.Second
	maxLogins  = 10_000
)

type proofDigest [sha256.Size]byte

// LoginCache sits between front ends and an Authority. It remembers logins, so that a password is hashed once and not
// for each request, and it limits how many wrong passwords are hashed. Its methods may be called concurrently.
//
// It grants nothing: the state machine checks the user of each command and read, and refuses a login that was cached
// for too long.
type LoginCache struct {
	node      *Shared
	authority Authority
	salt      string
	limiter   *guessLimiter
	// checking lets one password be checked at a time. So each wrong password is counted before the next is tried, and
	// callers with the same correct password find it in the cache.
	checking       *semaphore.Weighted
	answeredChecks atomic.Uint64 // the number of checks that a learner has answered

	mu            sync.RWMutex
	known         map[proofDigest]Login // includes logins that are no longer current, whose passwords were right
	disabledUntil time.Time             // until then the store is assumed to need no users
}

// NewLoginCache makes an empty cache.
func NewLoginCache(n *Shared, a Authority) *LoginCache {
	return &LoginCache{
		node:      n,
		authority: a,
		salt:      rand.Text(),
		limiter:   newGuessLimiter(),
		checking:  semaphore.NewWeighted(1),
		known:     map[proofDigest]Login{},
	}
}

func (c *LoginCache) digestOf(proof Credentials) proofDigest {
	b := make([]byte, 0, 256)
	for _, part := range [...]string{c.salt, proof.Token, proof.Certificate, proof.Name, proof.Password, proof.Host} {
		b = codec.PutBytes(b, part)
	}
	return sha256.Sum256(codec.PutUint(append(b, proof.Stamp.Key[:]...), proof.Stamp.Issued))
}

// IsCurrent is Shared.IsCurrent, for a stream that keeps its login.
func (c *LoginCache) IsCurrent(login *Login, now time.Time) bool {
	return c.node.IsCurrent(login, now)
}

// Known returns the cached login for the credentials, and reports whether it may be used without asking a learner.
// While the store needs no users, that is the zero Login. If known is false and the login has a user, it is no longer
// current.
func (c *LoginCache) Known(proof Credentials) (login Login, known bool) {
	if proof == (Credentials{}) {
		return Login{}, !c.node.UsersSeen.Load() && !c.node.NeedsUsers()
	}
	key, now := c.digestOf(proof), time.Now()
	c.mu.RLock()
	defer c.mu.RUnlock()
	if login, found := c.known[key]; found {
		return login, c.IsCurrent(&login, now)
	}
	return Login{}, now.Before(c.disabledUntil) && !c.node.NeedsUsers()
}

// Login authenticates a caller, from the cache if it can.
func (c *LoginCache) Login(ctx context.Context, proof Credentials) (Login, error) {
	if login, known := c.Known(proof); known {
		return login, nil
	}
	return c.checkLimited(ctx, proof, func(ctx context.Context) (Login, error) {
		if login, known := c.Known(proof); known {
			return login, nil
		}
		login, err := c.authority.Login(ctx, proof, SharedToken)
		if err == nil {
			c.remember(proof, login)
		}
		return login, err
	})
}

// NewToken checks credentials without the cache, and returns a login whose token is valid for ttl.
func (c *LoginCache) NewToken(ctx context.Context, proof Credentials, ttl time.Duration) (Login, error) {
	login, err := c.checkLimited(ctx, proof, func(ctx context.Context) (Login, error) {
		return c.authority.Login(ctx, proof, ttl)
	})
	if login.User != "" && proof.HasPassword() {
		cached := login
		if login.Credential.Token != (kv.TokenID{}) { // a logout must not disturb the callers with the password
			cached.Until = time.Time{}
		}
		c.remember(proof, cached)
	}
	if login.User != "" { // otherwise the new token would count as anonymous
		c.mu.Lock()
		defer c.mu.Unlock()
		c.disabledUntil = time.Time{}
	}
	return login, err
}

// Refuses reports whether a password must not be checked now, because too many recent ones were wrong. A password that
// was right before, from the same host, is always checked, so that guessing cannot lock out a running program. From
// another host it is refused like a wrong password, or guesses could be tried against the cache without a limit.
func (c *LoginCache) Refuses(proof Credentials) bool {
	if !proof.HasPassword() || c.limiter.allows(proof, c.digestOf(proof)) {
		return false
	}
	cached, known := c.Known(proof)
	return !known && cached.User == ""
}

// checkLimited calls check, unless Refuses is true. It runs one password check at a time, and counts wrong passwords.
// A check that has begun is finished even if its caller gives up. So a guess is always counted, and a right password
// never is: the caller's next attempt finds it in the cache.
func (c *LoginCache) checkLimited(ctx context.Context, proof Credentials,
	check func(context.Context) (Login, error)) (Login, error) {
	if !proof.HasPassword() || proof.Host == "" {
		return check(ctx)
	}
	if cached, _ := c.Known(proof); cached.User == "" { // a password that was right does not queue behind guesses
		if c.Refuses(proof) || !c.awaitTurn(ctx) {
			return Login{}, tooManyPasswords()
		}
		defer c.checking.Release(1)
		if c.Refuses(proof) {
			return Login{}, tooManyPasswords()
		}
	}
	ctx, cancel := c.node.WhileRunning(context.WithoutCancel(ctx))
	defer cancel()
	login, err := check(ctx)
	if err == nil || IsUnauthenticated(err) {
		c.answeredChecks.Add(1)
	}
	if IsUnauthenticated(err) {
		c.Forget(proof)
	}
	if mayBeAGuess(err) {
		c.limiter.countWrong(proof, c.digestOf(proof))
	}
	return login, err
}

// awaitTurn acquires c.checking, and reports whether it did. It waits for as long as the queue moves.
func (c *LoginCache) awaitTurn(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.checking.TryAcquire(1) {
		return true
	}
	go func() {
		defer cancel()
		for seen := c.answeredChecks.Load(); sleep.For(ctx, stallLimit) && c.answeredChecks.Load() != seen; {
			seen = c.answeredChecks.Load()
		}
	}()
	return c.checking.Acquire(ctx, 1) == nil
}

// remember caches a login. A login without a user means that users are disabled.
func (c *LoginCache) remember(proof Credentials, login Login) {
	c.node.UsersSeen.Store(login.User != "")
	key := c.digestOf(proof)
	c.mu.Lock()
	defer c.mu.Unlock()
	if login.User == "" {
		delete(c.known, key)
		c.disabledUntil = time.Now().Add(disabledFor)
		return
	}
	for other := range c.known { // if the cache is full, evict a random login
		if len(c.known) < maxLogins {
			break
		}
		delete(c.known, other)
	}
	if proof.Token == "" {
		login.Until = login.Until.Add(-renewBefore)
	}
	c.known[key] = login
}

// Forget makes the next call with these credentials ask the authority again. Call it when the store has refused their
// login.
func (c *LoginCache) Forget(proof Credentials) {
	key := c.digestOf(proof)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.known, key)
	c.disabledUntil = time.Time{}
}

// ForgetChanged makes the logins that a command of kv.Encode has changed ask the authority again. They stay in the
// cache, so that Refuses still knows which passwords were right.
func (c *LoginCache) ForgetChanged(command any) {
	var name string // "" for all users
	switch command := command.(type) {
	case kv.EnableUsers:
	case kv.AddUser:
		name = command.Name
	case kv.ChangePassword:
		name = command.Name
	case kv.EndToken:
		name = command.User
	default:
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, login := range c.known {
		if name == "" || login.User == name {
			login.Until = time.Time{}
			c.known[key] = login
		}
	}
	c.disabledUntil = time.Time{}
}
