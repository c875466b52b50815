// Package tokens makes and reads the tokens of users who logged in. Every learner can check a token, and none stores
// it. Its key is made from the replicated state and from a secret of the nodes, so a backup is not enough to forge it.
//
// It checks no password and no right: internal/store does.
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

// prefix lets people and scanners see what a token is.
const prefix = "paxos_"

// macBytes are as many of the digest as a token has.
const macBytes = 16

var errToken = errors.New("malformed token")

// Source is what a learner makes its Keys from.
type Source struct {
	Cluster paxos.ClusterID
	Version paxos.Number // of the cluster
	// Secrets are the gossip keys, in their order: at least one. An empty one stands for gossip without a key.
	Secrets [][]byte
}

// Keys returns the keys of the tokens of users, who must be enabled.
func (s Source) Keys(users *kv.Users) (keys Keys) {
	// Learners of the last release know only the state's key. They never made a closed cluster.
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

// Keys sign tokens. The first signs new ones, and all are accepted.
type Keys [][]byte

// New returns a token that says who somebody is, and until when.
func (k Keys) New(who kv.Identity, until time.Time) string {
	b := codec.PutUint(codec.PutUint(codec.PutBytes(nil, who.User), who.Generation), uint64(until.UnixMilli()))
	return prefix + base64.RawURLEncoding.EncodeToString(append(b, mac(k[0], b)[:macBytes]...))
}

// Read returns what a token says, if one of the keys has signed it.
func (k Keys) Read(token string) (who kv.Identity, until time.Time, err error) {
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
	who = kv.Identity{User: r.String("user"), Generation: r.Uint("generation")}
	until = time.UnixMilli(int64(r.Uint("end")))
	if who.Generation == 0 { // it would outlive every password
		r.Fail("generation")
	}
	return who, until, r.End(errToken)
}
