package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// OperatorSecret has the certificate of an operator, its key, and the authorities.
const OperatorSecret = "paxos-tls-operator" // #nosec G101 -- the name of a Secret

// forwardedHost is the name that each node's certificate has for those who come by a port-forward.
const forwardedHost = "localhost"

// Limits of the port-forwards that are kept for later requests.
const (
	idleTunnels = 64 // to each node
	idleTimeout = time.Minute
)

// Secure finds out whether the nodes require TLS. If they do, and the user may read OperatorSecret, requests go
// through port-forwards with that certificate: the API server's proxy cannot present one. Other users stay with the
// proxy. Call it before the first RoundTrip.
func (c *Cluster) Secure(ctx context.Context) error {
	namespace := "/api/v1/namespaces/" + url.PathEscape(c.Namespace)
	var settings struct {
		Data map[string]string `json:"data"`
	}
	if err := c.get(ctx, namespace+"/configmaps/paxos-config", &settings); err != nil {
		return unlessHidden(err)
	}
	// While a cluster moves to TLS or from it, some nodes have no certificate.
	if settings.Data["PAXOS_TLS_CERT"] == "" || settings.Data["PAXOS_TLS_REQUIRE"] == "none" {
		return nil
	}
	c.proxyScheme = "https:"
	var secret struct {
		Data map[string][]byte `json:"data"`
	}
	if err := c.get(ctx, namespace+"/secrets/"+OperatorSecret, &secret); err != nil {
		return unlessHidden(err)
	}
	config, err := operatorConfig(secret.Data)
	if err != nil {
		return &Error{
			Kind:   BadConfig,
			Detail: fmt.Sprintf("the Secret %s cannot be used: %v", OperatorSecret, err),
			Hint:   c.Deploy() + " --renew renews all certificates",
			Err:    err,
		}
	}
	c.tunnels = &http.Transport{
		DialContext:         c.forward,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: forwardTimeout,
		DisableCompression:  true,
		MaxIdleConnsPerHost: idleTunnels,
		IdleConnTimeout:     idleTimeout,
	}
	return nil
}

// unlessHidden drops the error of an object that is missing, or that the user may not read.
func unlessHidden(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && (e.Kind == NotDeployed || e.Kind == Forbidden) {
		return nil
	}
	return err
}

func operatorConfig(files map[string][]byte) (*tls.Config, error) {
	own, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
	if err != nil {
		return nil, err
	}
	if end := own.Leaf.NotAfter; time.Now().After(end) {
		return nil, fmt.Errorf("its certificate expired on %s", end.Format(time.DateOnly))
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(files["ca.crt"]) {
		return nil, errors.New("its ca.crt has no certificate in PEM")
	}
	return &tls.Config{
		Certificates: []tls.Certificate{own},
		RootCAs:      authorities,
		ServerName:   forwardedHost,
		MinVersion:   tls.VersionTLS13,
	}, nil
}

// asOperator sends a request through a port-forward. TLS ends at the node, so the request's own trace tells whether
// it may have arrived.
func (c *Cluster) asOperator(request *http.Request) (*http.Response, error) {
	passed := request.Clone(request.Context())
	passed.URL.Scheme, passed.Host = "https", forwardedHost
	response, err := c.tunnels.RoundTrip(passed)
	if err != nil {
		return c.denied(request, err)
	}
	response.Request = request
	return response, nil
}
