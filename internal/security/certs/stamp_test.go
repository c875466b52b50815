package certs

import (
	"crypto/x509"
	"math/big"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/support/testutil"
)

func TestStampNamesTheKeyAndTheTimeOfIssue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, err := NewKey()
		testutil.Must(t, err)
		authority, err := NewAuthority(DefaultCluster, key, time.Hour)
		testutil.Must(t, err)
		sign := func() (*x509.Certificate, Stamp) {
			<-time.After(time.Millisecond)
			c, err := authority.Sign(leafTemplate("ann"), key.Public(), time.Hour)
			testutil.Must(t, err)
			return c, NamesIn(c, DefaultCluster).Stamp
		}
		_, first := sign()
		c, renewed := sign()
		if renewed.Key != first.Key || renewed.Issued != uint64(time.Now().UnixMilli()) {
			t.Errorf("the renewal of %+v at %d has the stamp %+v", first, time.Now().UnixMilli(), renewed)
		}
		if got := ParseStamp(renewed.String()); got != renewed {
			t.Errorf("%+v is parsed as %+v", renewed, got)
		}
		c.SerialNumber = new(big.Int).Lsh(big.NewInt(1), 158) // of another authority, which may not backdate
		if got := stampOf(c).Issued; got != uint64(c.NotBefore.UnixMilli()) {
			t.Errorf("another authority's certificate counts as issued at %d, want its NotBefore", got)
		}
	})
}
