package silence

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
)

// ErrNoTLS marks a handshake that the server ended without a reason.
var ErrNoTLS = errors.New("it closed the connection during the TLS handshake")

// UntrustedError wraps the reason for which a client refuses a server's certificate.
type UntrustedError struct{ Err error }

func (u *UntrustedError) Error() string { return u.Err.Error() }

func (u *UntrustedError) Unwrap() error { return u.Err }

// certificateAlerts are the alerts with which a server rejects a bad or missing client certificate
// (RFC 8446, section 6.2). It does so before it reads a request.
var certificateAlerts = []tls.AlertError{42, 43, 44, 45, 46, 48, 49, 116}

// unknownAuthority is the alert unknown_ca.
const unknownAuthority tls.AlertError = 48

// CertRejected reports whether a server has refused the client's certificate, or the lack of one.
func CertRejected(err error) bool {
	var alert *net.OpError
	return errors.As(err, &alert) && alert.Op == "remote error" && slices.ContainsFunc(certificateAlerts,
		func(a tls.AlertError) bool { return a.Error() == alert.Err.Error() })
}

// Pick returns the error to report when several addresses have failed: the first that is not nil, as cmp.Or does. It
// passes over an address that has refused the client's certificate, unless all have: during the change of an authority,
// that address may only lack the new files.
func Pick(errs ...error) error {
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil && !CertRejected(err) }); i >= 0 {
		return errs[i]
	}
	return cmp.Or(errs...)
}

// tlsAlertErrorPrefix is the start of net/http's error when a server answers a plain HTTP request with a TLS alert.
const tlsAlertErrorPrefix = `malformed HTTP response "\x15\x03`

// TLSFailure describes err if it is a TLS failure, and returns "" otherwise.
func TLSFailure(err error) string {
	var untrusted *UntrustedError
	var standard *tls.CertificateVerificationError
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return "does not use TLS: use http://"
	case errors.Is(err, ErrNoTLS):
		return "closed the connection during the TLS handshake: if it does not use TLS, use http://"
	case strings.Contains(err.Error(), tlsAlertErrorPrefix):
		return "speaks TLS only: " + UseTLSHint
	case errors.As(err, &untrusted):
		return "is not trusted: " + strings.TrimPrefix(untrusted.Error(), "x509: ")
	case errors.As(err, &standard): // from a Client without WithTLS
		return "is not trusted: " + strings.TrimPrefix(standard.Err.Error(), "x509: ")
	case CertRejected(err) && strings.Contains(err.Error(), unknownAuthority.Error()):
		return "refuses the certificate of this client: it does not trust the certificate's authority"
	case CertRejected(err):
		return "refuses the certificate of this client, or requires one: " + err.Error()
	}
	return ""
}

// UseTLSHint is the advice for a client that called a TLS server without TLS. paxosctl finds this text in errors, and
// replaces it with a hint about its own flags.
const UseTLSHint = "use https:// and the cluster's authority"
