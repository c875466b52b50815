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
	if fits, err := passwordFits(t.Context(), hashes[0], "secret"); !fits || err != nil {
		t.Fatal(fits, err)
	}
	ended, cancel := context.WithCancel(t.Context()) // no hash is computed once the context has ended
	cancel()
	if fits, err := passwordFits(ended, hashes[0], "secret"); !fits || err != nil {
		t.Errorf("the same password: %v, %v", fits, err)
	}
	for _, other := range [][2]string{{hashes[0], "wrong"}, {hashes[1], "secret"}} {
		if fits, err := passwordFits(ended, other[0], other[1]); fits || err == nil {
			t.Errorf("%q passes without a hash: %v, %v", other, fits, err)
		}
	}
}
