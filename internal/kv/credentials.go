package kv

import (
	"cmp"
	"errors"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// This file ends single credentials: a token, a certificate, and the old password of a user who has two. Every command
// and read names its credential in an Identity, and Users.identify compares that with the state. So no cache and no
// open stream keeps a credential alive. All of this needs paxos.CredentialsVersion.

// UnixMillis is a time by a node's clock. The state machine has no clock, so commands carry such times.
type UnixMillis uint64

// TokenID names one token. It is zero for a shared token, which cannot be ended by itself.
type TokenID struct {
	Expires UnixMillis
	Nonce   uint64
}

func (a TokenID) compare(b TokenID) int {
	return cmp.Or(cmp.Compare(a.Expires, b.Expires), cmp.Compare(a.Nonce, b.Nonce))
}

// Fingerprint is a hash of a certificate's public key. It names the key and not the certificate, because whoever has
// stolen the key can use every certificate for it, renewed ones too.
type Fingerprint [16]byte

// Credential names the parts of a login that can be ended by themselves. A token that was issued for a certificate has
// both.
type Credential struct {
	Token       TokenID
	Certificate Fingerprint
}

// Append appends the binary form of a credential, which commands and tokens share.
func (c Credential) Append(b []byte) []byte {
	return append(putTokenID(b, c.Token), c.Certificate[:]...)
}

// ReadCredential is the inverse of Credential.Append. It fails for the zero value, which is never written.
func ReadCredential(r *codec.Reader) (c Credential) {
	c.Token = readTokenID(r)
	if r.Fixed(c.Certificate[:], "fingerprint"); c == (Credential{}) {
		r.Fail("an empty credential")
	}
	return c
}

func putTokenID(b []byte, id TokenID) []byte {
	return codec.PutID(codec.PutUint(b, id.Expires), id.Nonce)
}

func readTokenID(r *codec.Reader) TokenID {
	return TokenID{UnixMillis(r.Uint("expiry")), r.ID("nonce")}
}

const (
	// MaxEndedTokens bounds the ended tokens of one user that have not expired yet.
	MaxEndedTokens = 1_000
	// MaxRevoked bounds the revoked certificates of a cluster.
	MaxRevoked = 100_000
	// MaxKeepOld is how long an old password may be kept.
	MaxKeepOld paxos.LogTime = 30 * 24 * hourMillis
	// clockMargin is how long an ended token is remembered after it has expired, because the nodes' clocks differ.
	clockMargin = hourMillis
	hourMillis  = 60 * 60 * 1000
)

// EndToken ends a token of a user, or all of them if Token is zero. That user may send it too. It fails with
// FailUsers at MaxEndedTokens. Now lets it forget the tokens that have expired.
type EndToken struct {
	User  string
	Token TokenID
	Now   UnixMillis
}

// RevokeCertificate ends all certificates for a key, for ever, and the tokens that were issued for them. User is the
// name in the certificate, for the audit log.
type RevokeCertificate struct {
	User string
	Key  Fingerprint
	Now  UnixMillis
}

// endOldPassword ends the old password of a user, if it has this generation. Learners propose it when it is due.
type endOldPassword struct {
	name       string
	generation uint64
}

// oldPassword is the password that a user had before a ChangePassword with KeepOld.
type oldPassword struct {
	hash       string
	generation uint64 // of the logins with this password, and of all logins from before the change
	due        paxos.LogTime
}

func (c EndToken) op() byte          { return opEndToken }
func (c RevokeCertificate) op() byte { return opRevokeCertificate }
func (c endOldPassword) op() byte    { return opEndOldPassword }

func (c EndToken) put(b []byte) []byte {
	return codec.PutUint(putTokenID(codec.PutBytes(b, c.User), c.Token), c.Now)
}

func (c RevokeCertificate) put(b []byte) []byte {
	return codec.PutUint(append(codec.PutBytes(b, c.User), c.Key[:]...), c.Now)
}

func (c endOldPassword) put(b []byte) []byte {
	return codec.PutUint(codec.PutBytes(b, c.name), c.generation)
}

func readRevokeCertificate(r *codec.Reader) (c RevokeCertificate) {
	c.User = r.String("user")
	r.Fixed(c.Key[:], "fingerprint")
	c.Now = UnixMillis(r.Uint("time"))
	return c
}

func (c EndToken) check() error       { return CheckUserName(c.User) }
func (c endOldPassword) check() error { return CheckUserName(c.name) }

func (c RevokeCertificate) check() error {
	if c.Key == (Fingerprint{}) {
		return errors.New("the certificate's fingerprint is missing")
	}
	return CheckUserName(c.User)
}

func (c EndToken) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.users).Get(c.User)
	if !found {
		return noUser(c.User)
	}
	if c.Token == (TokenID{}) {
		u.endLogins(c.User, *entry)
		return nil
	}
	next := *entry
	next.endedTokens = slices.DeleteFunc(slices.Clone(entry.endedTokens), func(id TokenID) bool {
		return id == c.Token || id.Expires+clockMargin < c.Now
	})
	if len(next.endedTokens) >= MaxEndedTokens {
		return failure(FailUsers, "user %q has ended %d tokens that have not expired", c.User, MaxEndedTokens)
	}
	at, _ := slices.BinarySearchFunc(next.endedTokens, c.Token, TokenID.compare)
	next.endedTokens = slices.Insert(next.endedTokens, at, c.Token)
	trees.MapOf(u.users).Set(c.User, &next)
	return nil
}

// endLogins stores an account under a new generation, which ends all its tokens and cached logins. Its passwords and
// certificates can log in again.
func (u *Users) endLogins(name string, account user) {
	if old, isKept := trees.MapOf(u.oldPasswords).Get(name); isKept {
		old.generation = u.revision
		trees.MapOf(u.oldPasswords).Set(name, old)
		u.revision++ // the two passwords need different generations
	}
	account.generation, account.endedTokens = u.revision, nil
	trees.MapOf(u.users).Set(name, &account)
}

func (c RevokeCertificate) change(u usersDraft) *Failure {
	revoked := trees.MapOf(u.revoked)
	switch _, isRevoked := revoked.Get(string(c.Key[:])); {
	case !u.enabled:
		return failure(FailNotRevocable, "users are disabled, so every certificate of the authority is let in")
	case isRevoked:
		return nil
	case revoked.Len() >= MaxRevoked:
		return failure(FailNotRevocable, "%d certificates are revoked, and no more are possible", MaxRevoked)
	}
	revoked.Set(string(c.Key[:]), c.Now)
	return nil
}

func (c endOldPassword) change(u usersDraft) *Failure {
	if old, isKept := trees.MapOf(u.oldPasswords).Delete(c.name); !isKept || old.generation != c.generation {
		return failure(FailNoUser, "user %q does not have this old password", c.name)
	}
	return nil
}

// appendChores appends an endOldPassword for each old password that is due.
func (u *Users) appendChores(bodies [][]byte, now paxos.LogTime) [][]byte {
	trees.MapOf(u.oldPasswords).Scan(func(name string, old oldPassword) bool {
		if old.due <= now && len(bodies) < rsm.MaxChores {
			bodies = append(bodies, Encode(endOldPassword{name, old.generation}))
		}
		return true
	})
	return bodies
}

// noteDeletion remembers when a user was deleted. At MaxUsers names it keeps only the latest time, for all names.
func (u *Users) noteDeletion(name string, at UnixMillis) {
	deleted := trees.MapOf(u.deleted)
	if deleted.Len() >= MaxUsers {
		u.forgottenDeletion = max(u.forgottenDeletion, slices.Max(deleted.Values()))
		deleted.Clear()
	}
	deleted.Set(name, at)
}

// takeDeletion forgets the deletion of a name, and returns its time, or 0 if there was none.
func (u *Users) takeDeletion(name string) UnixMillis {
	at, _ := trees.MapOf(u.deleted).Delete(name)
	return max(at, u.forgottenDeletion)
}

// OldLogin is like Login, but returns the user's old password, if that is still accepted.
func (u *Users) OldLogin(name string) (id Identity, hash string, found bool) {
	old, found := trees.MapOf(u.oldPasswords).Get(name)
	return Identity{User: name, Generation: old.generation}, old.hash, found
}

// CertificatesAfter returns the time at which an earlier user of this name was deleted, or 0. Certificates that were
// issued until then belong to that earlier user.
func (u *Users) CertificatesAfter(name string) UnixMillis {
	if entry, found := trees.MapOf(u.users).Get(name); found {
		return entry.certificatesAfter
	}
	return 0
}

// hasGeneration reports whether the account accepts a login of the identity's generation.
func (u *Users) hasGeneration(account *user, id Identity) bool {
	if id.Generation == 0 || id.Generation == account.generation {
		return true
	}
	old, _, isKept := u.OldLogin(id.User)
	return isKept && id.Generation == old.Generation
}

// checkCredential returns nil unless the identity's token or certificate has been ended.
func (u *Users) checkCredential(account *user, id Identity) *Failure {
	if _, isEnded := slices.BinarySearchFunc(account.endedTokens, id.Credential.Token, TokenID.compare); isEnded {
		return failure(FailUnauthenticated, "this token of user %q has been logged out", id.User)
	}
	if key := id.Credential.Certificate; key != (Fingerprint{}) && trees.MapOf(u.revoked).Len() > 0 {
		if _, isRevoked := trees.MapOf(u.revoked).Get(string(key[:])); isRevoked {
			return failure(FailUnauthenticated, "this certificate of user %q is revoked, and so is every other one "+
				"for its key", id.User)
		}
	}
	return nil
}

// concernsOnly reports whether a command changes nothing but credentials of the named user, who may then send it.
func concernsOnly(command userCommand, name string) bool {
	switch c := unwrap(command).(type) {
	case EndToken:
		return c.User == name
	case ChangePassword:
		return c.Name == name && c.Proof != 0
	}
	return false
}

// CheckVersion returns a failure if a command that changes users needs a higher cluster version. Call it before you
// submit the command, because the learners of an earlier release stop at a command that they do not know.
func CheckVersion(command any, version paxos.Number) *Failure {
	c, ok := command.(userCommand)
	if ok && unwrap(c).op() > opAsCredential && version < paxos.CredentialsVersion {
		return failure(FailVersion, "this needs cluster version %d, and the cluster has %d", paxos.CredentialsVersion,
			version)
	}
	return nil
}
