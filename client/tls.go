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
	"slices"
	"sync"
	"syscall"

	"paxos/internal/base/silence"
	"paxos/internal/security/certs"
)

// WithTLS makes the Client use TLS: addresses without a scheme become https. config holds the
// trusted authorities (RootCAs; nil means the system's) and, if needed, the client's certificate.
//
// A server's certificate must come from a trusted authority and name the dialled host. If RootCAs
// is set, it may instead name a node of the cluster, as those from paxosctl certs do. So port
// forwarding works, and a node may change its address.
func WithTLS(config *tls.Config) Option {
	return func(c *Client) { c.tlsConfig = func() *tls.Config { return config } }
}

// TLSFiles names PEM files. They are read again for each connection, so renewed certificates take
// effect at once. While the files are unusable, the Client keeps their last valid contents.
type TLSFiles struct {
	Authorities      string // "" means the system's
	Certificate, Key string // the client's; "" means none
}

// WithTLSFiles is like [WithTLS], but loads the configuration from files. [New] returns an error if
// they are unusable. A server that does not trust the certificate's authority refuses the
// connection. A call then tries the other addresses, and returns [ErrDenied] if all refuse.
func WithTLSFiles(files TLSFiles) Option {
	return func(c *Client) {
		last, err := files.forcedCertConfig()
		if err != nil {
			c.optionErr = err
			return
		}
		var mu sync.Mutex
		c.tlsConfig = func() *tls.Config {
			now, err := files.forcedCertConfig()
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				last = now
			}
			return last
		}
	}
}

// forcedCertConfig is like Config, but sends the certificate to every server that asks for one.
func (f TLSFiles) forcedCertConfig() (*tls.Config, error) {
	config, err := f.Config()
	if err != nil {
		return nil, err
	}
	return certs.AlwaysPresent(config), nil
}

// Config reads the files and returns their configuration.
func (f TLSFiles) Config() (*tls.Config, error) {
	config := &tls.Config{}
	if f.Authorities != "" {
		var err error
		if config.RootCAs, err = certs.Pool(f.Authorities); err != nil {
			return nil, err
		}
	}
	if (f.Certificate == "") != (f.Key == "") {
		return nil, errors.New("a certificate and its key go together, but only one was given")
	}
	if f.Certificate != "" {
		var cert tls.Certificate
		chain, err := certs.Read(f.Certificate)
		if err == nil {
			cert, err = certs.WithKey(chain, f.Key)
		}
		if errors.As(err, new(*fs.PathError)) {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("load key pair %q, %q: %w", f.Certificate, f.Key, err)
		}
		config.Certificates = []tls.Certificate{cert}
	}
	return config, nil
}

// newlineProtocol is a dummy ALPN protocol. Its length, 10, is sent as a newline byte, so a plain
// HTTP server answers the handshake at once instead of waiting for the end of a line.
const newlineProtocol = "paxos-none"

func (c *Client) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	plain, err := c.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn := tls.Client(plain, forHost(c.tlsConfig(), host))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			err = fmt.Errorf("%w: %w", silence.ErrNoTLS, err)
		}
		return nil, err
	}
	return conn, nil
}

// forHost returns a copy of config that verifies the server as WithTLS describes.
func forHost(config *tls.Config, host string) *tls.Config {
	hostConfig := config.Clone()
	hostConfig.ServerName = cmp.Or(config.ServerName, host)
	hostConfig.NextProtos = []string{"http/1.1", newlineProtocol}
	hostConfig.DynamicRecordSizingDisabled = true // send each write in as few records as possible
	if config.InsecureSkipVerify {
		return hostConfig
	}
	hostConfig.InsecureSkipVerify = true // #nosec G402 -- VerifyConnection checks the chain and the name
	hostConfig.VerifyPeerCertificate = nil
	hostConfig.VerifyConnection = func(s tls.ConnectionState) error {
		chains, err := verify(s.PeerCertificates, config, hostConfig.ServerName)
		if err != nil {
			return &silence.UntrustedError{Err: err}
		}
		s.VerifiedChains = chains
		if config.VerifyPeerCertificate != nil {
			var raw [][]byte
			for _, cert := range s.PeerCertificates {
				raw = append(raw, cert.Raw)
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
	return hostConfig
}

func verify(peerCerts []*x509.Certificate, config *tls.Config, host string) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
	if config.Time != nil {
		options.CurrentTime = config.Time()
	}
	for _, cert := range peerCerts[1:] {
		options.Intermediates.AddCert(cert)
	}
	chains, err := peerCerts[0].Verify(options)
	if err != nil {
		return nil, err
	}
	if err = peerCerts[0].VerifyHostname(host); err == nil {
		return chains, nil
	}
	isNode := func(chain []*x509.Certificate) bool {
		cluster := cmp.Or(certs.Cluster(chain[len(chain)-1]), certs.DefaultCluster)
		return len(certs.NamesIn(peerCerts[0], cluster).Nodes) > 0
	}
	if config.RootCAs != nil && slices.ContainsFunc(chains, isNode) {
		return chains, nil
	}
	return nil, err
}

// tlsMismatch reports whether TLS failed with every address, so that retrying cannot help. It is
// always false once an address has answered.
func (c *Client) tlsMismatch(err error) bool {
	return !c.hasAnswered.Load() && countTLSFailures(err) == len(c.addresses)
}

// countTLSFailures returns how many addresses in err failed because of TLS, or 0 if any failed for
// another reason.
func countTLSFailures(err error) int {
	all := silencesIn(err)
	if slices.ContainsFunc(all, func(s *Silence) bool { return silence.TLSFailure(s.Err) == "" }) {
		return 0
	}
	return len(all)
}
