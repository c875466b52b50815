package certs

import (
	"crypto/x509"
	"math/big"
	"testing"
	"testing/synctest"
	"time"
)

func TestStampChangesOnlyWithTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, issue := newTestDirectory(t, DefaultCluster)
		wantIssuedNow := func(c *x509.Certificate) Stamp {
			stamp := NamesIn(c, DefaultCluster).Stamp
			if now := time.Now().UnixMilli(); stamp.Issued != uint64(now) || ParseStamp(stamp.String()) != stamp {
				t.Errorf("a key that is certified at %d has the stamp %+v, written %q", now, stamp, stamp)
			}
			<-time.After(time.Millisecond)
			return stamp
		}
		first := wantIssuedNow(issue("ann", must(ForUser("ann")), nil))
		if got := stampOf(must(d.Renew(d.Certificate("ann"), day, false))); got != first {
			t.Errorf("a renewal changes the stamp from %+v to %+v", first, got)
		}
		c := must(d.Renew(d.Certificate("ann"), day, true))
		if wantIssuedNow(c).Key == first.Key {
			t.Error("a new key has the old stamp")
		}
		c.SerialNumber = new(big.Int).Lsh(big.NewInt(1), 158) // of another authority
		if got := stampOf(c).Issued; got != uint64(c.NotBefore.UnixMilli()) {
			t.Errorf("another authority's certificate counts as issued at %d, want its NotBefore", got)
		}
	})
}
