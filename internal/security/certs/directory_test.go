package certs

import (
	"crypto"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

const day = 24 * time.Hour

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newTestDirectory returns a directory with a cluster's authority, and a function that issues certificates in it.
func newTestDirectory(t *testing.T, cluster string) (Directory,
	func(name string, template *x509.Certificate, err error) *x509.Certificate) {
	t.Helper()
	d := Directory(filepath.Join(t.TempDir(), "certs"))
	must(d.Init(cluster, 10*day))
	return d, func(name string, template *x509.Certificate, err error) *x509.Certificate {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return must(d.Issue(name, template, day))
	}
}

// trusts reports whether a certificate is valid under the authorities in file.
func trusts(t *testing.T, file string, c *x509.Certificate, host string, usage x509.ExtKeyUsage) bool {
	t.Helper()
	roots := x509.NewCertPool()
	for _, cert := range must(Read(file)) {
		roots.AddCert(cert)
	}
	_, err := c.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}})
	return err == nil
}

func TestCertificateCarriesItsNamesAndUsages(t *testing.T) {
	d, issue := newTestDirectory(t, "a/b c")
	nodes := []Node{{paxos.AcceptorRole, "acceptor1"}, {paxos.LearnerRole, "learner1"}}
	template, err := ForNodes("a/b c", nodes, []string{"localhost", "127.0.0.1", "::1", "*.example.org"})
	node := issue("acceptor1", template, err)
	template, err = ForUser("Zoë")
	user := issue("zoe", template, err)
	template, err = ForOperator("a/b c", "bob/x")
	operator := issue("bob", template, err)

	for c, want := range map[*x509.Certificate]Names{node: {Nodes: nodes}, user: {User: "Zoë", Stamp: stampOf(user)},
		operator: {Operator: "bob/x"}} {
		if diff := cmp.Diff(want, NamesIn(c, "a/b c")); diff != "" {
			t.Error(diff)
		}
		if !trusts(t, d.AuthorityFile(), c, "", x509.ExtKeyUsageClientAuth) {
			t.Errorf("%v is not accepted as a client's certificate", want)
		}
		if serves := trusts(t, d.AuthorityFile(), c, "", x509.ExtKeyUsageServerAuth); serves != (c == node) {
			t.Errorf("%v is accepted as a server's certificate: %v", want, serves)
		}
	}
	for host, want := range map[string]bool{"localhost": true, "127.0.0.1": true, "::1": true, "a.example.org": true,
		"example.com": false, "10.0.0.1": false} {
		if trusts(t, d.AuthorityFile(), node, host, x509.ExtKeyUsageServerAuth) != want {
			t.Errorf("valid for the host %s = %v, want %v", host, !want, want)
		}
	}
	authority := must(Read(d.AuthorityFile()))[0]
	if diff := cmp.Diff(Names{}, NamesIn(authority, "a/b c")); diff != "" || Cluster(authority) != "a/b c" {
		t.Errorf("the authority's certificate names an identity: %s", diff)
	}
}

func TestKeysArePrivateAndNoFileIsOverwritten(t *testing.T) {
	d, issue := newTestDirectory(t, "paxos")
	template, err := ForUser("alice")
	issue("alice", template, err)
	for _, name := range []string{"ca", "alice"} {
		if info, err := os.Stat(d.Key(name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("key of %s: mode = %v, %v; want 0600", name, info.Mode(), err)
		}
		if _, err := d.Issue(name, template, day); !errors.Is(err, ErrExists) {
			t.Errorf("second Issue of %s = %v, want ErrExists", name, err)
		}
	}
	if _, err := d.Init("paxos", day); !errors.Is(err, ErrExists) {
		t.Errorf("second Init = %v, want ErrExists", err)
	}
}

func TestCertificateExpiresWithItsAuthority(t *testing.T) {
	d, _ := newTestDirectory(t, "paxos")
	template, _ := ForUser("alice")
	long := must(d.Issue("alice", template, 100*day))
	if end := must(Read(d.AuthorityFile()))[0].NotAfter; !long.NotAfter.Equal(end) {
		t.Errorf("the certificate expires at %v, want the authority's expiry %v", long.NotAfter, end)
	}
}

// A crash between the two writes leaves a key without a certificate.
func TestCrashBetweenKeyAndCertificateIsRecovered(t *testing.T) {
	d, issue := newTestDirectory(t, "paxos")
	key := must(createKey(d.Key("alice")))
	template, err := ForUser("alice")
	if c := issue("alice", template, err); isKeyOf(key, c) || !isKeyOf(must(readKey(d.Key("alice"))), c) {
		t.Error("a new certificate is for the key that was left, or does not match the key beside it")
	}
	key = must(createKey(d.Key("alice")))
	if !isKeyOf(key, must(d.Renew(d.Certificate("alice"), day, false))) {
		t.Error("the renewed certificate is for another key than the one that was there")
	}

	oldKey := must(os.ReadFile(d.Key("ca")))
	must(d.Replace(day))
	if err := os.WriteFile(d.Key("ca"), oldKey, 0o600); err != nil {
		t.Fatal(err)
	}
	template, _ = ForUser("bob")
	if !trusts(t, d.AuthorityFile(), issue("bob", template, nil), "", x509.ExtKeyUsageClientAuth) {
		t.Error("the old authority no longer signs, although the new one has no key")
	}
}

func TestRenewingKeepsNamesAndKey(t *testing.T) {
	d, issue := newTestDirectory(t, "paxos")
	template, err := ForNodes("paxos", []Node{{paxos.ClientRole, "client1"}}, []string{"localhost", "10.0.0.1"})
	old := issue("client1", template, err)
	path := d.Certificate("client1")
	for _, newKey := range []bool{false, true} {
		renewed := must(d.Renew(path, 2*day, newKey))
		if diff := cmp.Diff(RenewalTemplate(old), RenewalTemplate(renewed)); diff != "" {
			t.Error(diff)
		}
		key := must(readKey(d.Key("client1")))
		if !isKeyOf(key, renewed) || isKeyOf(key, old) == newKey || !renewed.NotAfter.After(old.NotAfter) {
			t.Errorf("new key %v: it has the wrong key, or ends too early: %v", newKey, renewed.NotAfter)
		}
	}
	if err := os.Remove(d.Key("client1")); err != nil { // as if only the node had the key
		t.Fatal(err)
	}
	before := must(Read(path))[0]
	if renewed := must(d.Renew(path, day,
		false)); !before.PublicKey.(interface{ Equal(crypto.PublicKey) bool }).Equal(renewed.PublicKey) {
		t.Error("without a key file, Renew changed the public key")
	}
	foreign, _ := newTestDirectory(t, "paxos")
	if _, err := foreign.Renew(path, day, false); !errors.Is(err, ErrForeign) {
		t.Errorf("Renew by another authority = %v, want ErrForeign", err)
	}
}

func TestRenewKeepsTheLifetime(t *testing.T) {
	d, issue := newTestDirectory(t, "paxos")
	template, err := ForUser("alice")
	issue("alice", template, err) // for a day
	must(d.Issue("bob", template, 100*day))
	must(d.Replace(1000 * day)) // or later certificates would expire with the first authority again
	for name, want := range map[string]time.Duration{"alice": day, "bob": defaultValidity} {
		renewed := must(d.Renew(d.Certificate(name), 0, false))
		if valid := renewed.NotAfter.Sub(renewed.NotBefore) - clockSkew; valid.Round(time.Minute) != want {
			t.Errorf("%s: validity = %v, want %v", name, valid, want)
		}
	}
}

func TestAnAuthorityReplacesAnother(t *testing.T) {
	d, issue := newTestDirectory(t, "blue")
	template, err := ForUser("alice")
	old := issue("alice", template, err)
	next := must(d.Replace(10 * day))
	if Cluster(next.Certificate) != "blue" {
		t.Errorf("the new authority's cluster = %q, want blue", Cluster(next.Certificate))
	}
	if !trusts(t, d.AuthorityFile(), old, "", x509.ExtKeyUsageClientAuth) {
		t.Error("certificates of the old authority are no longer trusted")
	}
	if _, err := d.Forget(); !errors.Is(err, ErrNeeded) || !strings.Contains(err.Error(), "alice.crt") {
		t.Errorf("Forget while the old authority is needed = %v, want ErrNeeded", err)
	}
	renewed := must(d.Renew(d.Certificate("alice"), day, false))
	if removed, err := d.Forget(); err != nil || len(removed) != 1 {
		t.Errorf("Forget removed %d authorities (%v), want 1", len(removed), err)
	}
	if trusts(t, d.AuthorityFile(), old, "", x509.ExtKeyUsageClientAuth) ||
		!trusts(t, d.AuthorityFile(), renewed, "", x509.ExtKeyUsageClientAuth) {
		t.Error("after Forget, the new authority is not the only trusted one")
	}
	if removed, err := d.Forget(); err != nil || len(removed) != 0 {
		t.Errorf("a second Forget removed %d authorities (%v), want 0", len(removed), err)
	}
}

func TestInvalidCertificateNamesAreRefused(t *testing.T) {
	nodes := []Node{{paxos.ClientRole, "client1"}}
	hosts := func(host string) error { _, err := ForNodes("paxos", nodes, []string{host}); return err }
	user := func(name string) error { _, err := ForUser(name); return err }
	for what, err := range map[string]error{
		"no name": user(""), "a line break": user("a\nb"), "65 characters": user(strings.Repeat("é", 65)),
		"a port": hosts("a:1"), "a URL": hosts("http://a"), "a part of an address": hosts("10.0.1"),
		"a zone": hosts("fe80::1%eth0"), "an empty label": hosts("a..b"),
	} {
		if err == nil {
			t.Errorf("%s was accepted", what)
		}
	}
	if err := errors.Join(user(strings.Repeat("é", 64)), hosts("a_b.c-d.example")); err != nil {
		t.Error(err)
	}
	if _, err := ForNodes("paxos", []Node{{"operator", "x"}}, nil); err == nil {
		t.Error("a node has the role of an operator")
	}
}
