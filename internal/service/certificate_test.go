package service_test

import (
	"crypto/x509"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

func TestCertificateMetricFollowsTheEtcdPort(t *testing.T) {
	a, dir := authority.New(t), t.TempDir()
	issue := func(valid time.Duration) {
		now := time.Now()
		a.Write(t, dir, a.Issue(t, x509.Certificate{NotBefore: now.Add(-time.Hour), NotAfter: now.Add(valid)}))
	}
	issue(10 * time.Minute)
	n := runInside(t, paxos.ClientRole, "--etcd-listen", "127.0.0.1:0",
		"--etcd-tls-cert", filepath.Join(dir, "cert.pem"), "--etcd-tls-key", filepath.Join(dir, "key.pem"))
	minutesLeft := func() float64 {
		_, page, err := get(n.address, "/metrics")
		testutil.Must(t, err)
		found := regexp.MustCompile(`(?m)^paxos_certificate_left_seconds\{.*\} (\S+)$`).FindSubmatch(page)
		if found == nil {
			t.Fatalf("the metric is missing:\n%s", page)
		}
		seconds, err := strconv.ParseFloat(string(found[1]), 64)
		testutil.Must(t, err)
		return seconds / 60
	}
	if left := minutesLeft(); left <= 0 || left > 10 {
		t.Fatalf("the metric has %v minutes for a certificate of 10", left)
	}
	issue(40 * time.Minute)
	testutil.Until(t, "the metric shows the renewed certificate", func() bool { return minutesLeft() > 10 })
}
