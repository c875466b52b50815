package store

import (
	"context"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"paxos/test/support/testutil"
)

func TestPasswordIsNotHashedAgainUntilItChanges(t *testing.T) {
	var hashes [2]string
	for i := range hashes {
		hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
		testutil.Must(t, err)
		hashes[i] = string(hash)
	}
	if matches, err := passwordMatches(t.Context(), hashes[0], "secret"); !matches || err != nil {
		t.Fatal(matches, err)
	}
	ended, cancel := context.WithCancel(t.Context()) // no hash is computed once the context has ended
	cancel()
	if matches, err := passwordMatches(ended, hashes[0], "secret"); !matches || err != nil {
		t.Errorf("the same password: %v, %v", matches, err)
	}
	for _, other := range [][2]string{{hashes[0], "wrong"}, {hashes[1], "secret"}} {
		if matches, err := passwordMatches(ended, other[0], other[1]); matches || err == nil {
			t.Errorf("%q passes without a hash: %v, %v", other, matches, err)
		}
	}
}
