package certs

import (
	"crypto/x509"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/support/testutil"
)

const year = 365 * 24 * time.Hour

func issueForAYear(t *testing.T) Directory {
	d := Directory(t.TempDir())
	_, err := d.Init(DefaultCluster, 10*year)
	testutil.Must(t, err)
	operator, _ := ForOperator(DefaultCluster, "ann")
	user, _ := ForUser("ann")
	node, _ := ForNodes(DefaultCluster, OfMachine("m1"), LocalHosts)
	for name, template := range map[string]*x509.Certificate{"operator": operator, "user": user, "node": node} {
		_, err := d.Issue(name, template, year)
		testutil.Must(t, err)
	}
	return d
}

func TestRenewOperator(t *testing.T) {
	replace := func(d Directory) error { _, err := d.Replace(10 * year); return err }
	for name, x := range map[string]struct {
		file    string
		age     time.Duration
		change  func(Directory) error
		renewed bool
	}{
		"young":             {"operator", year / 2, nil, false},
		"near its end":      {"operator", year - 20*24*time.Hour, nil, true},
		"expired":           {"operator", 2 * year, nil, true},
		"a user's":          {"user", 2 * year, nil, false},
		"without ca.key":    {"operator", 2 * year, func(d Directory) error { return os.Remove(d.Key("ca")) }, false},
		"a newer authority": {"operator", 2 * year, replace, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := issueForAYear(t)
			if <-time.After(x.age); x.change != nil {
				testutil.Must(t, x.change(d))
			}
			renewed, err := RenewOperator(d.Certificate(x.file))
			now, readErr := Read(d.Certificate(x.file))
			testutil.Must(t, err, readErr)
			if renewed != x.renewed || (time.Until(now[0].NotAfter) == year) != x.renewed {
				t.Errorf("%s: renewed is %t, and it ends in %v", name, renewed, time.Until(now[0].NotAfter))
			}
		})
	}
}

func TestRenewedNodeCertificateLastsAsLongAsTheAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := issueForAYear(t)
		<-time.After(2 * year)
		for name, want := range map[string]time.Duration{"node": 8 * year, "user": year} {
			renewed, err := d.Renew(d.Certificate(name), 0, false)
			testutil.Must(t, err)
			if got := time.Until(renewed.NotAfter); got != want {
				t.Errorf("the %s's certificate lasts %v, not %v", name, got, want)
			}
		}
	})
}
