package tlsnet

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
)

// ErrPlain is the error for a caller that does not begin a handshake on a port that requires TLS.
var ErrPlain = errors.New("the caller does not use TLS")

var (
	errRevoked     = errors.New("revoked by --etcd-tls-crl")
	errRejected    = errors.New("the caller does not accept this port's certificate")
	errNoName      = errors.New("its certificate names nobody of this cluster")
	errNoAuthority = errors.New("the cluster requires certificates, and this port has no --etcd-tls-ca to check them")
)

// Causes lists the results of CauseOf.
var Causes = [...]string{"expired", "untrusted", "revoked", "no-certificate", "rejected", "plain", "other"}

// CauseOf classifies an error of Identity.Accept.
func CauseOf(err error) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return "expired"
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.Is(err, errNoName):
		return "untrusted"
	case errors.Is(err, errRevoked):
		return "revoked"
	case strings.Contains(err.Error(), "didn't provide a certificate"): // crypto/tls has no type for it
		return "no-certificate"
	case errors.Is(err, errRejected):
		return "rejected"
	case errors.Is(err, ErrPlain):
		return "plain"
	}
	return "other"
}

// Refusal adds to err what an operator needs to find the caller: both addresses, and the certificate's subject.
func Refusal(c net.Conn, err error) error {
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		subject := failed.UnverifiedCertificates[0].Subject
		failed.Err = fmt.Errorf("%.100q: %w", subject.String(), failed.Err)
	} else if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" &&
		strings.Contains(alert.Err.Error(), "certificate") {
		err = fmt.Errorf("%w: %w", errRejected, err)
	}
	return fmt.Errorf("TLS with %v at %v: %w", c.RemoteAddr(), c.LocalAddr(), err)
}
