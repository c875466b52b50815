package kube

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"paxos/internal/security/certs"
)

// OperatorSecret names the Secret with an operator's certificate, its key, and the certificate authorities.
const OperatorSecret = "paxos-tls-operator" // #nosec G101 -- the name of a Secret

// AuthoritySecret names the Secret with the certificate authority and its key.
const AuthoritySecret = "paxos-authority" // #nosec G101 -- the name of a Secret

// forwardedHost is the host name that every node's certificate has for connections through a port-forward.
const forwardedHost = "localhost"

// Limits of the port-forwards that are kept for later requests.
const (
	maxIdlePortForwards = 64 // per node
	idleTimeout         = time.Minute
)

// ConfigureTLS finds out whether the nodes require TLS. If they do, and the user may read OperatorSecret or
// AuthoritySecret, requests go through port-forwards with an operator's certificate: the API server's proxy cannot
// present one. Other users stay with the proxy. Call it before the first RoundTrip.
func (c *Cluster) ConfigureTLS(ctx context.Context) error {
	var settings struct {
		Data map[string]string `json:"data"`
	}
	if err := c.get(ctx, c.objectPath("configmaps", "paxos-config"), &settings); err != nil {
		return ignoreUnreadable(err)
	}
	// While a cluster moves to TLS or from it, some nodes have no certificate.
	if settings.Data["PAXOS_TLS_CERT"] == "" || settings.Data["PAXOS_TLS_REQUIRE"] == "none" {
		return nil
	}
	c.proxyScheme = "https:"
	config, err := c.findOperator(ctx, cmp.Or(settings.Data["PAXOS_CLUSTER_NAME"], certs.DefaultCluster))
	if config == nil {
		return err
	}
	c.portForwards = &http.Transport{
		DialContext:         c.forward,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: forwardTimeout,
		DisableCompression:  true,
		MaxIdleConnsPerHost: maxIdlePortForwards,
		IdleConnTimeout:     idleTimeout,
	}
	return nil
}

func (c *Cluster) objectPath(kind, name string) string {
	return "/api/v1/namespaces/" + url.PathEscape(c.Namespace) + "/" + kind + "/" + name
}

// secret returns the files of a Secret, or nil if it is missing or the user may not read it.
func (c *Cluster) secret(ctx context.Context, name string) (map[string][]byte, error) {
	var secret struct {
		Data map[string][]byte `json:"data"`
	}
	err := c.get(ctx, c.objectPath("secrets", name), &secret)
	return secret.Data, ignoreUnreadable(err)
}

// findOperator returns an operator's TLS configuration, or nil if the user may read neither Secret. If OperatorSecret
// is missing or unusable, it issues a certificate with the authority's key, and keeps it in memory only.
func (c *Cluster) findOperator(ctx context.Context, cluster string) (*tls.Config, error) {
	var unusable error
	for _, name := range []string{OperatorSecret, AuthoritySecret} {
		files, err := c.secret(ctx, name)
		if err != nil {
			return nil, err
		} else if files == nil {
			continue
		}
		cert, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
		if name == AuthoritySecret {
			cert, err = certs.NewOperator(files["ca.crt"], files["ca.key"], cluster, "kube")
		}
		if err == nil {
			var config *tls.Config
			if config, err = operatorConfig(cert, files["ca.crt"]); err == nil {
				return config, nil
			}
		}
		unusable = cmp.Or(unusable, error(&Error{
			Kind:   BadConfig,
			Detail: fmt.Sprintf("the Secret %s cannot be used: %v", name, err),
			Hint:   c.DeployCommand() + " --renew renews all certificates",
			Err:    err,
		}))
	}
	return nil, unusable
}

// ignoreUnreadable returns nil if err says that an object is missing, or that the user may not read it.
func ignoreUnreadable(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && (e.Kind == NotDeployed || e.Kind == Forbidden) {
		return nil
	}
	return err
}

func operatorConfig(cert tls.Certificate, authoritiesPEM []byte) (*tls.Config, error) {
	if end := cert.Leaf.NotAfter; time.Now().After(end) {
		return nil, fmt.Errorf("its certificate expired on %s", end.Format(time.DateOnly))
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(authoritiesPEM) {
		return nil, errors.New("its ca.crt has no certificate in PEM")
	}
	return certs.AlwaysPresent(&tls.Config{
		Certificates: []tls.Certificate{cert},
		RootCAs:      authorities,
		ServerName:   forwardedHost,
		MinVersion:   tls.VersionTLS13,
	}), nil
}

// sendAsOperator sends a request through a port-forward. TLS ends at the node, so the request's own httptrace shows
// whether it may have arrived.
func (c *Cluster) sendAsOperator(request *http.Request) (*http.Response, error) {
	outgoing := request.Clone(request.Context())
	outgoing.URL.Scheme, outgoing.Host = "https", forwardedHost
	response, err := c.portForwards.RoundTrip(outgoing)
	if err != nil {
		return c.notForwarded(request, err)
	}
	response.Request = request
	return response, nil
}
