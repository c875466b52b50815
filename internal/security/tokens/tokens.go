// Package tokens creates and verifies the tokens of users who have logged in. Every learner can verify a token, and
// none stores it. The signing key is derived from the replicated state and from a secret of the nodes, so a backup is
// not enough to forge a token.
//
// The package checks no passwords or rights: internal/store does.
package tokens

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/paxos"
)

// prefix lets people and secret scanners recognise a token.
const prefix = "paxos_"

// macBytes is the length to which a token's signature is truncated.
const macBytes = 16

var errToken = errors.New("malformed token")

// Source holds the inputs from which a learner derives its Keys.
type Source struct {
	Cluster paxos.ClusterID
	// Secrets are the gossip keys, in order. There is at least one, which is empty if gossip has no key.
	Secrets [][]byte
}

// KeyID names a secret in a cluster, and reveals nothing about it. It lets any node tell whether a token that a learner
// has verified is still signed by a key in use. 0 names no key.
type KeyID uint64

func (s Source) idOf(secret []byte) KeyID {
	sum := sha256.Sum256(slices.Concat(s.Cluster[:], secret))
	return KeyID(binary.BigEndian.Uint64(sum[:]) | 1)
}

// KeyIDs caches the ids of a Source, because every command on a stream is checked against them. The zero value is
// ready for concurrent use.
type KeyIDs struct{ last atomic.Pointer[sourceIDs] }

type sourceIDs struct {
	Source
	ids []KeyID
}

// Lacks reports whether a key is known to be out of use at s: its secret has been removed, or the cluster is another
// one.
func (k *KeyIDs) Lacks(s Source, id KeyID) bool {
	last := k.last.Load()
	if last == nil || last.Cluster != s.Cluster || !slices.EqualFunc(last.Secrets, s.Secrets, bytes.Equal) {
		last = &sourceIDs{Source: s}
		for _, secret := range s.Secrets {
			last.ids = append(last.ids, s.idOf(secret))
		}
		k.last.Store(last)
	}
	return !s.Cluster.IsZero() && !slices.Contains(last.ids, id)
}

// Keys returns the keys that sign tokens. Users must be enabled.
func (s Source) Keys(users *kv.Users) (keys Keys) {
	for _, secret := range s.Secrets {
		derived := mac(secret, slices.Concat([]byte(prefix), s.Cluster[:], []byte(users.TokenKey())))
		keys = append(keys, key{s.idOf(secret), derived})
	}
	return keys
}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

type key struct {
	id     KeyID
	secret []byte
}

// Keys sign tokens. The first key signs new tokens, and all keys are accepted.
type Keys []key

// Claims are the content of a token.
type Claims struct {
	kv.Identity
	Until time.Time // when the token expires
}

// New returns a token, and the key that has signed it. An identity with a Credential needs paxos.CredentialsVersion.
func (k Keys) New(c Claims) (string, KeyID) {
	b := codec.PutUint(codec.PutUint(codec.PutBytes(nil, c.User), c.Generation), uint64(c.Until.UnixMilli()))
	if c.Credential != (kv.Credential{}) {
		b = c.Credential.Append(b)
	}
	return prefix + base64.RawURLEncoding.EncodeToString(append(b, mac(k[0].secret, b)[:macBytes]...)), k[0].id
}

// Read verifies that one of the keys has signed a token, and returns its claims and that key. It does not check the
// expiry.
func (k Keys) Read(token string) (Claims, KeyID, error) {
	body, signature := split(token)
	for _, key := range k {
		if hmac.Equal(signature, mac(key.secret, body)[:macBytes]) {
			claims, err := Unverified(token)
			return claims, key.id, err
		}
	}
	return Claims{}, 0, errToken
}

// Unverified returns what a token claims. Call it only for a token that a learner has verified.
func Unverified(token string) (c Claims, _ error) {
	body, _ := split(token)
	r := codec.NewReader(body)
	c.User, c.Generation, c.Until = r.String("user"), r.Uint("generation"), time.UnixMilli(int64(r.Uint("end")))
	if r.Len() > 0 {
		c.Credential = kv.ReadCredential(&r)
	}
	if c.Generation == 0 { // such a token would survive every change of password
		r.Fail("generation")
	}
	return c, r.End(errToken)
}

// split returns the parts of a token, which are empty if it is malformed.
func split(token string) (body, signature []byte) {
	text, has := strings.CutPrefix(token, prefix)
	b, err := base64.RawURLEncoding.DecodeString(text)
	if !has || err != nil || len(b) < macBytes {
		return nil, nil
	}
	return b[:len(b)-macBytes], b[len(b)-macBytes:]
}
