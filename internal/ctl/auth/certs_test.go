//go:build full

package auth

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestCertificateNearExpiryIsMarked(t *testing.T) {
	now := time.Now()
	for left, want := range map[time.Duration]string{-time.Second: "ended", 30 * day: "ends soon", 30*day +
		time.Second: ""} {
		c := &x509.Certificate{NotAfter: now.Add(left)}
		if got := describeCertificate("a.crt", c, now).State; got != want {
			t.Errorf("%v before expiry: state = %q, want %q", left, got, want)
		}
	}
}
