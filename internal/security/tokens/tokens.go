// Package tokens makes and reads the tokens of users who logged in. A token is signed with a key of the replicated
// state, so every learner can check it and none stores it.
//
// It checks no password and no right: internal/store does.
package tokens

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"paxos/internal/base/codec"
	"paxos/kv"
)

// prefix lets people and scanners see what a token is.
const prefix = "paxos_"

// macBytes are as many of the digest as a token has.
const macBytes = 16

var errToken = errors.New("malformed token")

// New makes a token that says who somebody is, and until when.
func New(users *kv.Users, who kv.Identity, until time.Time) string {
	b := codec.PutUint(codec.PutUint(codec.PutBytes(nil, who.User), who.Generation), uint64(until.UnixMilli()))
	return prefix + base64.RawURLEncoding.EncodeToString(append(b, signature(users, b)...))
}

func signature(users *kv.Users, b []byte) []byte {
	h := hmac.New(sha256.New, []byte(users.TokenKey()))
	h.Write(b)
	return h.Sum(nil)[:macBytes]
}

// Read gives what a token says, if it is signed with the state's key.
func Read(users *kv.Users, token string) (who kv.Identity, until time.Time, err error) {
	text, has := strings.CutPrefix(token, prefix)
	b, err := base64.RawURLEncoding.DecodeString(text)
	if !has || err != nil || len(b) < macBytes {
		return kv.Identity{}, time.Time{}, errToken
	}
	b, mac := b[:len(b)-macBytes], b[len(b)-macBytes:]
	if !hmac.Equal(mac, signature(users, b)) {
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
