package logins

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
	"paxos/internal/store"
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

type digest [sha256.Size]byte

// Cache remembers logins. Its methods may be called concurrently.
type Cache struct {
	node      *store.Node
	authority store.Authority
	salt      string
	limiter   *limiter
	// checking lets one password be checked at a time. So each wrong password is counted before the next is tried, and
	// callers with the same correct password find it in the cache.
	checking       *semaphore.Weighted
	answeredChecks atomic.Uint64 // the number of checks that a learner has answered

	mu            sync.RWMutex
	known         map[digest]store.Login // includes logins that are no longer current, whose passwords were right
	disabledUntil time.Time              // until then the store is assumed to need no users
}

// New makes an empty cache.
func New(n *store.Node, a store.Authority) *Cache {
	return &Cache{
		node:      n,
		authority: a,
		salt:      rand.Text(),
		limiter:   newLimiter(),
		checking:  semaphore.NewWeighted(1),
		known:     map[digest]store.Login{},
	}
}

func (c *Cache) digestOf(proof store.Credentials) digest {
	b := make([]byte, 0, 256)
	for _, part := range [...]string{c.salt, proof.Token, proof.Certificate, proof.Name, proof.Password, proof.Host} {
		b = codec.PutBytes(b, part)
	}
	return sha256.Sum256(codec.PutUint(append(b, proof.Stamp.Key[:]...), proof.Stamp.Issued))
}

// IsCurrent is store.Node.IsCurrent, for a stream that keeps its login.
func (c *Cache) IsCurrent(login *store.Login, now time.Time) bool {
	return c.node.IsCurrent(login, now)
}

// Known returns the cached login for the credentials, and reports whether it may be used without asking a learner.
// While the store needs no users, that is the zero Login. If known is false and the login has a user, it is no longer
// current.
func (c *Cache) Known(proof store.Credentials) (login store.Login, known bool) {
	if proof == (store.Credentials{}) {
		return store.Login{}, !c.node.UsersSeen.Load() && !c.node.NeedsUsers()
	}
	key, now := c.digestOf(proof), time.Now()
	c.mu.RLock()
	defer c.mu.RUnlock()
	if login, found := c.known[key]; found {
		return login, c.IsCurrent(&login, now)
	}
	return store.Login{}, now.Before(c.disabledUntil) && !c.node.NeedsUsers()
}

// Login authenticates a caller, from the cache if it can.
func (c *Cache) Login(ctx context.Context, proof store.Credentials) (store.Login, error) {
	if login, known := c.Known(proof); known {
		return login, nil
	}
	return c.checkLimited(ctx, proof, func(ctx context.Context) (store.Login, error) {
		if login, known := c.Known(proof); known {
			return login, nil
		}
		login, err := c.authority.Login(ctx, proof, store.SharedToken)
		if err == nil {
			c.remember(proof, login)
		}
		return login, err
	})
}

// NewToken checks credentials without the cache, and returns a login whose token is valid for ttl.
func (c *Cache) NewToken(ctx context.Context, proof store.Credentials, ttl time.Duration) (store.Login, error) {
	login, err := c.checkLimited(ctx, proof, func(ctx context.Context) (store.Login, error) {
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
func (c *Cache) Refuses(proof store.Credentials) bool {
	if !proof.HasPassword() || c.limiter.allows(proof, c.digestOf(proof)) {
		return false
	}
	cached, known := c.Known(proof)
	return !known && cached.User == ""
}

// checkLimited calls check, unless Refuses is true. It runs one password check at a time, and counts wrong passwords.
// A check that has begun is finished even if its caller gives up. So a guess is always counted, and a right password
// never is: the caller's next attempt finds it in the cache.
func (c *Cache) checkLimited(ctx context.Context, proof store.Credentials,
	check func(context.Context) (store.Login, error)) (store.Login, error) {
	if !proof.HasPassword() || proof.Host == "" {
		return check(ctx)
	}
	if cached, _ := c.Known(proof); cached.User == "" { // a password that was right does not queue behind guesses
		if c.Refuses(proof) || !c.awaitTurn(ctx) {
			return store.Login{}, store.TooManyPasswords()
		}
		defer c.checking.Release(1)
		if c.Refuses(proof) {
			return store.Login{}, store.TooManyPasswords()
		}
	}
	ctx, cancel := c.node.WhileRunning(context.WithoutCancel(ctx))
	defer cancel()
	login, err := check(ctx)
	if err == nil || store.IsUnauthenticated(err) {
		c.answeredChecks.Add(1)
	}
	if store.IsUnauthenticated(err) {
		c.Forget(proof)
	}
	if store.MayBeAGuess(err) {
		c.limiter.countWrong(proof, c.digestOf(proof))
	}
	return login, err
}

// awaitTurn acquires c.checking, and reports whether it did. It waits for as long as the queue moves.
func (c *Cache) awaitTurn(ctx context.Context) bool {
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
func (c *Cache) remember(proof store.Credentials, login store.Login) {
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
func (c *Cache) Forget(proof store.Credentials) {
	key := c.digestOf(proof)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.known, key)
	c.disabledUntil = time.Time{}
}

// ForgetChanged makes the logins that a command of kv.Encode has changed ask the authority again. They stay in the
// cache, so that Refuses still knows which passwords were right.
func (c *Cache) ForgetChanged(command any) {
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
