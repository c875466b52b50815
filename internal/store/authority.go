package store

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// Credentials prove a caller's identity: a token, a certificate, or a name and a password. The zero value proves
// nothing.
type Credentials struct {
	Token       string
	Certificate string // the user that a verified certificate names
	Name        string
	Password    string
	// Host is where a password came from. It is "" if wrong passwords are limited elsewhere.
	Host string
}

// HasPassword reports whether the credentials need a password's hash to be checked, which is slow.
func (c Credentials) HasPassword() bool {
	return c.Token == "" && c.Certificate == "" && c != Credentials{}
}

// Login is an authenticated caller. It is the zero value if the store needs no users.
type Login struct {
	kv.Identity
	Root  bool // the user has all rights
	Token string
	Until time.Time // when the token expires
}

// Authority authenticates callers. A learner's Reader implements it; a client service asks a learner.
type Authority interface {
	// Login checks credentials. A new token is valid for ttl; 0 stands for DefaultTTL.
	Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error)
}

// The default and the longest lifetime of a token.
const (
	DefaultTTL = time.Hour
	MaxTTL     = 30 * 24 * time.Hour
)

// MaxPasswordBytes is the longest password that bcrypt accepts.
const MaxPasswordBytes = 72

// hashSemaphore lets one password be hashed at a time, which takes a processor for about 60 ms. It is global because
// all nodes of a process share the processors.
var hashSemaphore = make(chan struct{}, 1)

// awaitHashing acquires hashSemaphore. The caller releases it by receiving from the channel.
func awaitHashing(ctx context.Context) error {
	if ctx.Err() == nil {
		select {
		case hashSemaphore <- struct{}{}:
			return nil
		case <-ctx.Done():
		}
	}
	return TooManyPasswords()
}

// HashPassword returns the bcrypt hash of a password.
func HashPassword(ctx context.Context, password string) (string, error) {
	if password == "" || len(password) > MaxPasswordBytes {
		return "", serve.Invalid(fmt.Errorf("a password must have 1 to %d bytes, but this one has %d",
			MaxPasswordBytes,
			len(password)), "")
	}
	if err := awaitHashing(ctx); err != nil {
		return "", err
	}
	defer func() { <-hashSemaphore }()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	return string(hash), err
}

// EnableUsers returns the command that enables users, with a new token key.
func EnableUsers() kv.EnableUsers {
	key := make([]byte, kv.TokenKeyBytes)
	_, _ = rand.Read(key) // never fails (crypto/rand)
	return kv.EnableUsers{TokenKey: string(key)}
}

// dummyHash stands in for the hash of an unknown user, so that the duration of a login does not reveal which users
// exist.
const dummyHash = "$2a$10$azCYfb.6o5USf4Q09k9sXOS59k6YYRewdgoelFeWnKp7ybkVMblCy"

func passwordMatches(ctx context.Context, hash, password string) (bool, error) {
	if hash == "" || len(password) > MaxPasswordBytes { // bcrypt would ignore the rest
		hash = dummyHash
	}
	if passwordCache.has(hash, password) {
		return true, nil
	}
	if err := awaitHashing(ctx); err != nil {
		return false, err
	}
	defer func() { <-hashSemaphore }()
	if passwordCache.has(hash, password) { // a login that was ahead in the queue may have added it
		return true, nil
	}
	if bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) != nil || hash == dummyHash {
		return false, nil
	}
	passwordCache.add(hash, password)
	return true, nil
}

// Users returns the users in this learner's current state.
func (r *Reader) Users(ctx context.Context) (*kv.Users, error) {
	if users := r.users.Load(); users != nil {
		return users, nil
	}
	users := make(chan *kv.Users, 1)
	if err := r.Inspect(ctx, func() { users <- r.Machine.Users() }); err != nil {
		return nil, r.Stuck(err)
	}
	return <-users, nil
}

// catchUpLimit is how long a login waits for the newest users. It is short, because stale reads work without a quorum.
const catchUpLimit = 250 * time.Millisecond

// Login implements Authority. A stale state is enough to accept a caller, because each command and read is checked
// again. Before Login refuses a caller, or reports that no users are needed, it tries to read the newest users. If that
// read shows that this learner lags, Login reports the lag instead of a refusal that may be wrong. If the read fails
// for another reason, or finds the same users, the first answer stands. The exception is a refusal because the learner
// was behind, which is always checked again.
func (r *Reader) Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error) {
	users, err := r.Users(ctx)
	if err != nil {
		return Login{}, err
	}
	login, refusal := r.LoginAmong(ctx, users, c, ttl)
	if login.User != "" {
		return login, nil
	}
	view, _, err := r.state(ctx, Read{Timeout: catchUpLimit})
	if e, ok := errors.AsType[*serve.Error](err); ok && refusal != nil &&
		(e.Code == serve.NotAppliedYet || e.Code == serve.Behind) {
		switch {
		case !c.HasPassword():
			return Login{}, err
		case IsUnauthenticated(refusal):
			return Login{}, serve.NewError(serve.NotAppliedYet, e.Detail, e.Hint) // see MayBeAGuess
		}
		return Login{}, refusal // the password was not checked, so this must not count as a guess
	}
	if err != nil || view.Users() == users && serve.CodeOf(refusal) != serve.Behind {
		return login, refusal
	}
	return r.LoginAmong(ctx, view.Users(), c, ttl)
}

// LoginAmong checks credentials against the users of one state.
func (r *Reader) LoginAmong(ctx context.Context, users *kv.Users, c Credentials, ttl time.Duration) (Login, error) {
	// A learner whose users may be out of date is "locked": it admits only operators (see rights.go).
	if c.Certificate == kv.Root && r.isLockedWith(users) {
		return Login{Identity: operator, Root: true, Token: operatorToken, Until: time.Now().Add(operatorTTL)}, nil
	}
	err := r.admit(users, kv.Identity{})
	switch {
	case err != nil:
		return Login{}, err
	case !users.Enabled():
		return Login{}, nil
	case c == Credentials{}:
		return Login{}, unauthenticated("a user is needed")
	}
	if ttl == 0 || c.Certificate != "" && ttl > DefaultTTL { // a token must not outlive a certificate by much
		ttl = DefaultTTL
	}
	keys, login := r.Tokens().Keys(users), Login{Token: c.Token, Until: time.Now().Add(ttl)}
	if c.Token != "" {
		login.Identity, login.Until, err = keys.Read(c.Token)
		if err != nil || time.Now().After(login.Until) {
			return Login{}, unauthenticated("the token belongs to another cluster, or has expired")
		}
	} else if login.Identity, err = authenticate(ctx, users, c); err != nil {
		return Login{}, err
	}
	if fail := users.Check(login.Identity); fail != nil {
		return Login{}, FailureError(fail)
	}
	login.Root = users.IsRoot(login.Identity)
	if c.Token == "" {
		login.Token = keys.New(login.Identity, login.Until)
	}
	return login, nil
}

// authenticate returns the identity that a certificate's name or a password proves.
func authenticate(ctx context.Context, users *kv.Users, c Credentials) (kv.Identity, error) {
	if c.Certificate != "" {
		who, _, found := users.Login(c.Certificate)
		if !found {
			return who, unauthenticated(fmt.Sprintf("there is no user %.100q, which the certificate names",
				c.Certificate))
		}
		return who, nil
	}
	who, hash, _ := users.Login(c.Name)
	matches, err := passwordMatches(ctx, hash, c.Password)
	if err == nil && !matches {
		err = unauthenticated("the user's name or password is wrong")
	}
	return who, err
}

// IsUnauthenticated reports whether err says that the caller has no valid login. Such a request has changed nothing.
func IsUnauthenticated(err error) bool {
	var e *serve.Error
	return errors.As(err, &e) && e.Code == kv.FailUnauthenticated
}

// MayBeAGuess reports whether a login with a password may have failed because that was checked and found wrong. err is
// the login's error. A learner that lags answers a wrong password with serve.NotAppliedYet. If the caller has given up,
// the answer may be lost, unless err says that nothing was checked.
func MayBeAGuess(err error, isAbandoned bool) bool {
	switch serve.CodeOf(err) {
	case kv.FailUnauthenticated, serve.NotAppliedYet:
		return true
	case serve.Behind, TooManyLogins:
		return false
	}
	return err != nil && isAbandoned
}

func unauthenticated(detail string) *serve.Error {
	return serve.NewError(kv.FailUnauthenticated, detail, hints[kv.FailUnauthenticated])
}

// LoginEnded returns the error of a call whose cached login is no longer valid. The next call logs in again.
func LoginEnded() *serve.Error {
	return serve.NewError(serve.NotApplied, api.DetailLoginEnded, "nothing was changed; send it again")
}

// TooManyPasswords is the error of a password that was not checked.
func TooManyPasswords() *serve.Error {
	return serve.NewError(TooManyLogins, "too many recent passwords were wrong, or are waiting to be checked",
		"try again in a few seconds; tokens and certificates are still accepted")
}

// passwordCache lets a correct password skip bcrypt from the second login on, because etcd's client logs in for every
// stream. A changed password has another hash, so it is verified again.
var passwordCache = verifiedPasswords{secret: rand.Text(), sums: map[string][]byte{}}

// verifiedPasswords keeps, for each bcrypt hash, an HMAC of the password that matched it.
type verifiedPasswords struct {
	secret string
	mu     sync.Mutex
	sums   map[string][]byte
}

func (v *verifiedPasswords) sum(hash, password string) []byte {
	mac := hmac.New(sha256.New, []byte(v.secret+hash))
	mac.Write([]byte(password))
	return mac.Sum(nil)
}

func (v *verifiedPasswords) has(hash, password string) bool {
	sum := v.sum(hash, password)
	v.mu.Lock()
	defer v.mu.Unlock()
	return hmac.Equal(v.sums[hash], sum)
}

func (v *verifiedPasswords) add(hash, password string) {
	sum := v.sum(hash, password)
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.sums) >= kv.MaxUsers { // most entries are for passwords that have since been changed
		clear(v.sums)
	}
	v.sums[hash] = sum
}
