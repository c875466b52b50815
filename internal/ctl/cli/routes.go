package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"paxos/client"
)

// Routes calls the nodes' HTTP routes for which the Go client has no method. It does not retry.
type Routes struct {
	cluster *Cluster
	http    http.Client
}

// NewRoutes returns Routes with the cluster's transport and credentials.
func (p *Cluster) NewRoutes() (*Routes, error) {
	transport, err := p.Transport()
	return &Routes{cluster: p, http: http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, err
}

// Close closes the idle connections.
func (r *Routes) Close() { r.http.CloseIdleConnections() }

// Call sends a GET request, or a POST if body is not nil, and decodes the JSON answer. target is a node's address with
// a path, as in 127.0.0.1:3001/propose. A refusal is a *client.Problem.
func (r *Routes) Call(ctx context.Context, target string, body []byte, answer any) error {
	switch {
	case strings.Contains(target, "://"):
	case r.cluster.Secure:
		target = "https://" + target
	default:
		target = "http://" + target
	}
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if r.cluster.authorization != "" {
		request.Header.Set(client.HeaderAuthorization, r.cluster.authorization)
	}
	response, err := r.http.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode == http.StatusOK {
		return json.NewDecoder(response.Body).Decode(answer)
	}
	problem := &client.Problem{Detail: request.URL.Host + " answers " + response.Status}
	if err := json.NewDecoder(response.Body).Decode(problem); err != nil {
		return fmt.Errorf("%s answers %s", request.URL.Host, response.Status)
	}
	problem.Status = response.StatusCode
	return problem
}
