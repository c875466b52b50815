package store

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"paxos/kv"
)

// Credentials are what a caller proves to be somebody with: a token, a certificate, or a name and a password.
// The zero value proves nothing.
type Credentials struct {
	Token       string
	Certificate string // the user that a verified certificate names
	Name        string
	Password    string
}

// Login is who a caller is. It is the zero value if the store needs no users.
type Login struct {
	kv.Identity
	Root  bool // they may do everything
	Token string
	Until time.Time // when the token ends
}

// Authority tells who somebody is. A learner's Reader is one; a client service asks that of learners.
type Authority interface {
	// Login checks credentials. A new token is good for the ttl; 0 stands for DefaultTTL.
	Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error)
}

// How long a token is good.
const (
	DefaultTTL = time.Hour
	MostTTL    = 30 * 24 * time.Hour
)

const (
	// disabledFor is how long it is not asked again whether the store needs users.
	disabledFor = time.Second
	mostLogins  = 10_000 // that are remembered
	// Wrong passwords that are checked in a second, and at once.
	wrongRate, wrongBurst = 5, 20
)

// Logins remembers who callers are, so that a password is checked once, and not for each request. It refuses to check
// more when many were wrong lately.
type Logins struct {
	authority Authority
	secret    [sha256.Size]byte // so that no digest of a password is worth anything elsewhere
	wrong     *rate.Limiter

	mu       sync.Mutex
	known    map[[sha256.Size]byte]Login
	disabled time.Time // until then the store needs no users, as far as is known
}

// NewLogins makes an empty memory.
func NewLogins(a Authority) *Logins {
	l := &Logins{authority: a, wrong: rate.NewLimiter(wrongRate, wrongBurst), known: map[[sha256.Size]byte]Login{}}
	_, _ = rand.Read(l.secret[:])
	return l
}

func (l *Logins) digest(c Credentials) (d [sha256.Size]byte) {
	h := hmac.New(sha256.New, l.secret[:])
	for _, part := range []string{c.Token, c.Certificate, c.Name, c.Password} {
		sum := sha256.Sum256([]byte(part)) // of one length, so that no two lists are one text
		h.Write(sum[:])
	}
	h.Sum(d[:0])
	return d
}

// Known gives a login without asking anybody.
func (l *Logins) Known(c Credentials) (login Login, known bool) {
	now := time.Now()
	l.mu.Lock()
	disabled := now.Before(l.disabled)
	l.mu.Unlock()
	if disabled || c == (Credentials{}) {
		return Login{}, true // the state machine refuses nobody if it is not so any more
	}
	digest := l.digest(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	login, known = l.known[digest]
	return login, known && now.Before(login.Until)
}

// Login says who a caller is. With a ttl they get a new token.
func (l *Logins) Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error) {
	if login, known := l.Known(c); known && ttl == 0 {
		return login, nil
	}
	if c.Password != "" && l.wrong.Tokens() < 1 {
		return Login{}, tooManyLogins()
	}
	login, err := l.authority.Login(ctx, c, ttl)
	if c.Password != "" && IsUnauthenticated(err) {
		l.wrong.Allow()
	}
	if err != nil {
		return Login{}, err
	}
	digest := l.digest(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	if login.User == "" {
		l.disabled = time.Now().Add(disabledFor)
		return login, nil
	}
	if len(l.known) >= mostLogins {
		clear(l.known)
	}
	l.known[digest] = login
	return login, nil
}

// Forget makes the next call with these credentials ask again: a login was refused that was good before, or the store
// needs users since a moment.
func (l *Logins) Forget(c Credentials) {
	digest := l.digest(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.known, digest)
	l.disabled = time.Time{}
}

// ForgetUser makes all calls of a user ask again, or everybody's if the name is "": the same credentials may stand for
// another login now.
func (l *Logins) ForgetUser(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.known, func(_ [sha256.Size]byte, login Login) bool { return name == "" || login.User == name })
	l.disabled = time.Time{}
}

// LoginEnded is the error of a call whose login was remembered and is not good any more. The next one logs in anew.
func LoginEnded() *Error {
	return failed(NotApplied, "the login ended in this moment", "nothing was changed; send it again")
}

func tooManyLogins() *Error {
	return failed(TooManyLogins, "too many wrong passwords came lately", "try again in a second; who has a token is not concerned")
}
