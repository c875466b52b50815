// Package tokens creates and verifies the tokens of users who have logged in. Every learner can verify a token, and
// none stores it. The signing key is derived from the replicated state and from a secret of the nodes, so a backup is
// not enough to forge a token.
//
// The package checks no passwords or rights: internal/store does.
package tokens

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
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
	Version paxos.Number // of the cluster
	// Secrets are the gossip keys, in order. There is at least one, which is empty if gossip has no key.
	Secrets [][]byte
}

// Keys returns the keys that sign tokens. Users must be enabled.
func (s Source) Keys(users *kv.Users) (keys Keys) {
	// Learners of the previous release sign only with the key in the replicated state. That release never created a
	// closed cluster, one that requires credentials from its start.
	if s.Version < paxos.TokensVersion && !s.Cluster.IsClosed() {
		keys = Keys{[]byte(users.TokenKey())}
	}
	for _, secret := range s.Secrets {
		keys = append(keys, mac(secret, slices.Concat([]byte(prefix), s.Cluster[:], []byte(users.TokenKey()))))
	}
	return keys
}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

// Keys sign tokens. The first key signs new tokens, and all keys are accepted.
type Keys [][]byte

// New returns a token that proves identity until the given time.
func (k Keys) New(identity kv.Identity, until time.Time) string {
	b := codec.PutUint(codec.PutUint(codec.PutBytes(nil, identity.User), identity.Generation),
		uint64(until.UnixMilli()))
	return prefix + base64.RawURLEncoding.EncodeToString(append(b, mac(k[0], b)[:macBytes]...))
}

// Read verifies that one of the keys has signed a token, and returns its identity and expiry. It does not check the
// expiry.
func (k Keys) Read(token string) (identity kv.Identity, until time.Time, err error) {
	text, has := strings.CutPrefix(token, prefix)
	b, err := base64.RawURLEncoding.DecodeString(text)
	if !has || err != nil || len(b) < macBytes {
		return kv.Identity{}, time.Time{}, errToken
	}
	b, signature := b[:len(b)-macBytes], b[len(b)-macBytes:]
	if !slices.ContainsFunc(k, func(key []byte) bool { return hmac.Equal(signature, mac(key, b)[:macBytes]) }) {
		return kv.Identity{}, time.Time{}, errToken
	}
	r := codec.NewReader(b)
	identity = kv.Identity{User: r.String("user"), Generation: r.Uint("generation")}
	until = time.UnixMilli(int64(r.Uint("end")))
	if identity.Generation == 0 { // such a token would survive every change of password
		r.Fail("generation")
	}
	return identity, until, r.End(errToken)
}
