package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"

	"paxos/internal/certs"
)

// WithTLS makes the Client speak TLS with whoever it asks: addresses without http://
// in front are https. Config has the authorities that are trusted (RootCAs; nil: the
// system's) and the client's own certificate, if it needs one.
//
// A server is taken if its certificate is of a trusted authority, and names the host
// that is asked, or a node of the cluster as paxosctl certs does; the latter only with
// RootCAs. So a port-forward works, and a node may change its address.
func WithTLS(config *tls.Config) Option {
	return func(c *Client) { c.secure = func() *tls.Config { return config } }
}

// TLSFiles are PEM files. They are read again for each connection, so renewed ones are
// used at once; while they cannot be used, the last ones are.
type TLSFiles struct {
	Authorities      string // "": those of the system
	Certificate, Key string // of the client; "" for none
}

// WithTLSFiles does what WithTLS does, with what is in files. New gives an error if they
// cannot be used. A server that does not trust the certificate's authority refuses the connection.
func WithTLSFiles(files TLSFiles) Option {
	return func(c *Client) {
		last, err := files.insistingConfig()
		if err != nil {
			c.invalid = err
			return
		}
		var mu sync.Mutex
		c.secure = func() *tls.Config {
			now, err := files.insistingConfig()
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				last = now
			}
			return last
		}
	}
}

// insistingConfig is Config, but sends the certificate to every server that asks for one. By itself crypto/tls leaves
// out a certificate whose authority the server does not list, and its owner passes for nobody without being told why.
func (f TLSFiles) insistingConfig() (*tls.Config, error) {
	config, err := f.Config()
	if err == nil && len(config.Certificates) > 0 {
		own := &config.Certificates[0]
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	}
	return config, err
}

// Config is what the files have by now. The error says why they cannot be used.
func (f TLSFiles) Config() (*tls.Config, error) {
	config := &tls.Config{}
	if f.Authorities != "" {
		var err error
		if config.RootCAs, err = certs.Pool(f.Authorities); err != nil {
			return nil, err
		}
	}
	if (f.Certificate == "") != (f.Key == "") {
		return nil, errors.New("a certificate and its key go together, and one of them is missing")
	}
	if f.Certificate != "" {
		var own tls.Certificate
		chain, err := certs.Read(f.Certificate)
		if err == nil {
			own, err = certs.WithKey(chain, f.Key)
		}
		if errors.As(err, new(*fs.PathError)) {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("load key pair %q, %q: %w", f.Certificate, f.Key, err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config, nil
}

// lineEnd is a protocol that nobody speaks. Its length, 10, ends a line: a server without
// TLS, which reads lines, answers at once and does not wait for more.
const lineEnd = "paxos-none"

// dialTLS opens a connection for https.
func (c *Client) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	plain, err := (&net.Dialer{Timeout: dialLimit}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	conn := tls.Client(plain, forHost(c.secure(), host))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			err = fmt.Errorf("%w: %w", errNoTLS, err)
		}
		return nil, err
	}
	return conn, nil
}

// forHost is config for a connection to a host.
func forHost(config *tls.Config, host string) *tls.Config {
	own := config.Clone()
	own.ServerName = cmp.Or(config.ServerName, host)
	own.NextProtos = []string{"http/1.1", lineEnd}
	own.DynamicRecordSizingDisabled = true // what is written at once is sent at once
	if config.InsecureSkipVerify {
		return own
	}
	own.InsecureSkipVerify = true // #nosec G402 -- VerifyConnection checks the chain and the name
	own.VerifyPeerCertificate = nil
	own.VerifyConnection = func(s tls.ConnectionState) error {
		chains, err := verify(s.PeerCertificates, config, own.ServerName)
		if err != nil {
			return &untrusted{err}
		}
		s.VerifiedChains = chains
		if config.VerifyPeerCertificate != nil {
			var raw [][]byte
			for _, one := range s.PeerCertificates {
				raw = append(raw, one.Raw)
			}
			if err := config.VerifyPeerCertificate(raw, chains); err != nil {
				return err
			}
		}
		if config.VerifyConnection != nil {
			return config.VerifyConnection(s)
		}
		return nil
	}
	return own
}

// verify checks the certificate of a server, which comes first.
func verify(sent []*x509.Certificate, config *tls.Config, host string) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
	if config.Time != nil {
		options.CurrentTime = config.Time()
	}
	for _, one := range sent[1:] {
		options.Intermediates.AddCert(one)
	}
	chains, err := sent[0].Verify(options)
	if err != nil {
		return nil, err
	}
	if err = sent[0].VerifyHostname(host); err == nil {
		return chains, nil
	}
	isNode := func(chain []*x509.Certificate) bool {
		cluster := cmp.Or(certs.Cluster(chain[len(chain)-1]), certs.DefaultCluster)
		return len(certs.NamesIn(sent[0], cluster).Nodes) > 0
	}
	if config.RootCAs != nil && slices.ContainsFunc(chains, isNode) {
		return chains, nil
	}
	return nil, err
}

// errNoTLS: a server has closed the connection when TLS began.
var errNoTLS = errors.New("it closed the connection when TLS began")

// untrusted is why a server's certificate is not taken.
type untrusted struct{ err error }

// Error implements error.
func (u *untrusted) Error() string { return u.err.Error() }

// Unwrap gives the cause.
func (u *untrusted) Unwrap() error { return u.err }

// certificateAlerts are by what a server refuses a client's certificate, or the lack of
// one (RFC 8446, section 6.2), before it reads a request.
var certificateAlerts = []tls.AlertError{42, 43, 44, 45, 46, 48, 49, 116}

// unknownAuthority is the alert unknown_ca.
const unknownAuthority tls.AlertError = 48

// refusesUs reports whether a server has refused the client's certificate.
func refusesUs(err error) bool {
	var alert *net.OpError
	return errors.As(err, &alert) && alert.Op == "remote error" && slices.ContainsFunc(certificateAlerts,
		func(a tls.AlertError) bool { return a.Error() == alert.Err.Error() })
}

// alertInPlain is how an answer begins that is an alert of TLS.
const alertInPlain = `malformed HTTP response "\x15\x03`

// whyNoTLS says why two sides did not come together about TLS, "" if it is not that.
func whyNoTLS(err error) string {
	var bad *untrusted
	var standard *tls.CertificateVerificationError
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return "speaks no TLS: ask it by http://"
	case errors.Is(err, errNoTLS):
		return "closed the connection when TLS began: perhaps it speaks none, and is to be asked by http://"
	case strings.Contains(err.Error(), alertInPlain):
		return "speaks TLS only: " + askByTLS
	case errors.As(err, &bad):
		return "is not trusted: " + strings.TrimPrefix(bad.Error(), "x509: ")
	case errors.As(err, &standard): // of a Client without WithTLS
		return "is not trusted: " + strings.TrimPrefix(standard.Err.Error(), "x509: ")
	case refusesUs(err) && strings.Contains(err.Error(), unknownAuthority.Error()):
		return "refuses the certificate of this client: it does not trust the certificate's authority"
	case refusesUs(err):
		return "refuses the certificate of this client, or misses one: " + err.Error()
	}
	return ""
}

const askByTLS = "ask it by https://, with the authority that it is of"

// plainAtTLS reports whether a refusal says that a request came without TLS to a port
// that needs it: Go's servers and proxies say so in text.
func plainAtTLS(status int, text []byte) bool {
	lower := strings.ToLower(string(text[:min(len(text), 1000)]))
	return status == http.StatusBadRequest && strings.Contains(lower, "http request") &&
		strings.Contains(lower, "https")
}

// hopeless reports whether a new Client and all its addresses do not come together about
// TLS: to try again would not help. One that was answered before goes on trying.
func (c *Client) hopeless(err error) bool {
	return !c.heard.Load() && withoutTLS(err) == len(c.addresses)
}

// withoutTLS is with how many addresses nothing came about because of TLS; 0 if another
// one was silent for another reason.
func withoutTLS(err error) int {
	var all silences
	var one *Silence
	if !errors.As(err, &all) && errors.As(err, &one) {
		all = silences{one}
	}
	if slices.ContainsFunc(all, func(s *Silence) bool { return whyNoTLS(s.Err) == "" }) {
		return 0
	}
	return len(all)
}
