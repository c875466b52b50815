package service_test

import (
	"crypto/x509"
	"math"
	"testing"
	"time"

	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
)

func TestCertificateMetricFollowsTheEtcdPort(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		a, dir := authority.New(t), t.TempDir()
		issue := func(valid time.Duration) {
			now := time.Now()
			a.Write(t, dir, a.Issue(t, x509.Certificate{NotBefore: now.Add(-time.Hour), NotAfter: now.Add(valid)}))
		}
		issue(10 * time.Minute)
		n := start(c.Host("client1"), "--etcd-tls-cert="+dir+"/cert.pem", "--etcd-tls-key="+dir+"/key.pem")
		minutesLeft := func() float64 { return math.Ceil(n.Metric(n.Role, "paxos_certificate_left_seconds") / 60) }
		if left := minutesLeft(); left != 10 {
			t.Fatalf("the metric has %v minutes for a certificate of 10", left)
		}
		issue(40 * time.Minute)
		c.Until("the metric shows the renewed certificate", func() bool { return minutesLeft() == 40 })
	})
}
