package store

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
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
	return tooManyPasswords()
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

// passwordIdentity returns the identity that a name and a password prove, and whether that is the user's old password.
func passwordIdentity(ctx context.Context, users *kv.Users, c Credentials) (_ kv.Identity, isOld bool, _ error) {
	who, hash, _ := users.Login(c.Name)
	old, oldHash, hasOld := users.OldLogin(c.Name)
	var matches bool
	var err error
	// The cache remembers under both hashes that a password matches only the old one, which saves hashing it again.
	if !hasOld || !passwordCache.has(oldHash+" "+hash, c.Password) {
		matches, err = passwordMatches(ctx, hash, c.Password)
	}
	if err == nil && !matches && hasOld {
		who, isOld = old, true
		if matches, err = passwordMatches(ctx, oldHash, c.Password); matches {
			passwordCache.add(oldHash+" "+hash, c.Password)
		}
	}
	if err == nil && !matches {
		err = unauthenticated("the user's name or password is wrong")
	}
	return who, isOld, err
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
