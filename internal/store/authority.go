package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"paxos/client/api"
	"paxos/internal/base/random"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/certs"
	"paxos/internal/security/tokens"
	"paxos/paxos"
)

// Credentials prove a caller's identity: a token, a certificate, or a name and a password. The zero value proves
// nothing.
type Credentials struct {
	Token       string
	Certificate string // the user that a verified certificate names
	// Stamp describes that certificate. It is zero for an operator, and if a node acts as a user itself.
	Stamp    certs.Stamp
	Name     string
	Password string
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
	Until time.Time    // when the token expires
	Key   tokens.KeyID // has signed the token

	FromToken     bool // the caller has presented the token, and not a password or a certificate
	IsOldPassword bool // the caller has presented a password that is kept only for a while
	// Provisional marks a login from before paxos.CredentialsVersion. Its token does not name its certificate, and the
	// learner may not have named the key.
	Provisional bool
}

// Authority authenticates callers. A learner's Reader implements it; a client service asks a learner.
type Authority interface {
	// Login checks credentials. A new token is valid for ttl, which may be SharedToken.
	Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error)
}

// The default and the longest lifetime of a token.
const (
	DefaultTTL = time.Hour
	MaxTTL     = 30 * 24 * time.Hour
)

// SharedToken, in place of a lifetime, asks for a token of DefaultTTL that has no kv.TokenID. Callers with such tokens
// have one identity, so they share bundles, renewals and a feed of events. It is for logins that nobody logs out: those
// that a client service caches, and those of etcd's clients, which log in for every stream.
const SharedToken time.Duration = 0

// EnableUsers returns the command that enables users, with a new token key.
func EnableUsers() kv.EnableUsers {
	key := make([]byte, kv.TokenKeyBytes)
	_, _ = rand.Read(key) // never fails (crypto/rand)
	return kv.EnableUsers{TokenKey: string(key)}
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
			return Login{}, serve.NewError(serve.NotAppliedYet, e.Detail, e.Hint) // see mayBeAGuess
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
	if c == (Credentials{Certificate: kv.Root}) && r.isLockedWith(users) {
		return operatorLogin(), nil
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
	var login Login
	keys := r.Tokens().Keys(users)
	if c.Token != "" {
		login, err = readToken(keys, c.Token)
	} else {
		login, err = r.newLogin(ctx, users, c, ttl)
	}
	if err != nil {
		return Login{}, err
	}
	if fail := users.Check(login.Identity); fail != nil {
		return Login{}, FailureError(fail)
	}
	login.Root = users.IsRoot(login.Identity)
	if c.Token == "" {
		claims := tokens.Claims{Identity: r.readableIdentity(login.Identity), Until: login.Until}
		login.Token, login.Key = keys.New(claims)
	}
	return login, nil
}

func readToken(keys tokens.Keys, token string) (Login, error) {
	claims, key, err := keys.Read(token)
	if err != nil || time.Now().After(claims.Until) {
		return Login{}, errTokenLapsed()
	}
	return Login{Identity: claims.Identity, Token: token, Until: claims.Until, Key: key, FromToken: true}, nil
}

// newLogin returns the login that a certificate or a password proves, without a token yet.
func (r *Reader) newLogin(ctx context.Context, users *kv.Users, c Credentials, ttl time.Duration) (l Login, err error) {
	isShared := ttl == SharedToken
	if isShared || c.Certificate != "" && ttl > DefaultTTL { // a token must not outlive a certificate by much
		ttl = DefaultTTL
	}
	if c.Certificate != "" {
		l.Identity, err = certifiedIdentity(users, c)
	} else {
		l.Identity, l.IsOldPassword, err = passwordIdentity(ctx, users, c)
	}
	if l.Until = time.Now().Add(ttl); !isShared && r.Version() >= paxos.CredentialsVersion {
		l.Credential.Token = kv.TokenID{Expires: kv.UnixMillis(l.Until.UnixMilli()), Nonce: random.ID()}
	}
	return l, err
}

func certifiedIdentity(users *kv.Users, c Credentials) (kv.Identity, error) {
	who, _, found := users.Login(c.Certificate)
	if !found {
		return who, unauthenticated(fmt.Sprintf("there is no user %.100q, which the certificate names", c.Certificate))
	}
	deleted := users.CertificatesAfter(who.User)
	if deleted != 0 && c.Stamp != (certs.Stamp{}) && kv.UnixMillis(c.Stamp.Issued) <= deleted {
		return who, serve.NewError(kv.FailUnauthenticated,
			fmt.Sprintf("the certificate is older than the deletion of an earlier user %q, at %s", who.User,
				time.UnixMilli(int64(deleted)).UTC().Format(time.RFC3339)),
			"nothing was changed; use a newer certificate: paxosctl certs renew --new-key FILE")
	}
	who.Credential.Certificate = c.Stamp.Key
	return who, nil
}

// readableIdentity returns an identity as it may be written into a token or a command at the cluster's version.
func (n *Shared) readableIdentity(who kv.Identity) kv.Identity {
	if who.Credential != (kv.Credential{}) && n.Version() < paxos.CredentialsVersion {
		who.Credential = kv.Credential{}
	}
	return who
}

// CheckToken returns an error if the token that a caller has presented has lapsed since: its gossip key has been
// removed, or it has expired. The state machine knows neither of these, and checks all else. As in etcd, a stream
// that was opened with a shared token may outlast the token's expiry.
func (n *Shared) CheckToken(by Caller) error {
	if by.TokenKey == 0 {
		return nil
	}
	expires := by.Credential.Token.Expires
	if expires != 0 && expires < Now() || n.keyIDs.Lacks(n.Tokens(), by.TokenKey) {
		return errTokenLapsed()
	}
	return nil
}

// IsCurrent reports whether a cached login may be used at a time: it has not expired, its token is still signed by a
// key in use, and a new login would not get a better one.
func (n *Shared) IsCurrent(l *Login, now time.Time) bool {
	if l.Provisional && n.Version() >= paxos.CredentialsVersion {
		return false
	}
	return now.Before(l.Until) && (l.Key == 0 || !n.keyIDs.Lacks(n.Tokens(), l.Key))
}

// Now returns this node's time, for a command that carries it.
func Now() kv.UnixMillis { return kv.UnixMillis(time.Now().UnixMilli()) }

func errTokenLapsed() error {
	return unauthenticated("the token has expired, or belongs to another cluster or to a removed gossip key")
}

// IsUnauthenticated reports whether err says that the caller has no valid login. Such a request has changed nothing.
func IsUnauthenticated(err error) bool {
	var e *serve.Error
	return errors.As(err, &e) && e.Code == kv.FailUnauthenticated
}

// mayBeAGuess reports whether a login has failed because its password was checked and found wrong. A learner that lags
// answers a wrong password with serve.NotAppliedYet.
func mayBeAGuess(err error) bool {
	return IsUnauthenticated(err) || serve.CodeOf(err) == serve.NotAppliedYet
}

func unauthenticated(detail string) *serve.Error {
	return serve.NewError(kv.FailUnauthenticated, detail, hints[kv.FailUnauthenticated])
}

// LoginEnded returns the error of a call whose cached login is no longer valid. The next call logs in again.
func LoginEnded() *serve.Error {
	return serve.NewError(serve.NotApplied, api.DetailLoginEnded, "nothing was changed; send it again")
}

// tooManyPasswords is the error of a password that was not checked.
func tooManyPasswords() *serve.Error {
	return serve.NewError(TooManyLogins, "too many recent passwords were wrong, or are waiting to be checked",
		"try again in a few seconds; tokens and certificates are still accepted")
}
