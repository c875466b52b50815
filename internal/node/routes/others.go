package routes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

// askNode asks another node of this cluster, and decodes the JSON of its answer. target is host:port/path. It posts
// question as JSON, or sends a GET if question is nil.
func askNode(ctx context.Context, hub *transport.Hub, n certs.Node, target string, question, into any) error {
	method, body := http.MethodGet, []byte(nil)
	if question != nil {
		method = http.MethodPost
		body, _ = json.Marshal(question) // the questions of nodes always encode
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	hub.Dialer.SetCluster(request.Header)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: hub.Dialer.To(n)}}
	defer client.CloseIdleConnections() // also ends a dial, which net/http lets outlive its request
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answered %s", response.Status)
	}
	return json.NewDecoder(io.LimitReader(response.Body, httpio.MessageBytes)).Decode(into)
}

// Healths returns the health of nodes of a role, in their order: nil for a node that does not answer in time.
func (s *Server) Healths(ctx context.Context, role paxos.RoleName, ids []paxos.NodeID) []*api.Health {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.RequestTimeout)
	defer cancel()
	return Healths(ctx, s.links.Hub, role, ids)
}

// Healths is like Server.Healths, for a node that may not serve yet. It waits until ctx ends.
func Healths(ctx context.Context, hub *transport.Hub, role paxos.RoleName, ids []paxos.NodeID) []*api.Health {
	return getFromAll[api.Health](ctx, hub, role, ids, "/health")
}

// getFromAll sends a GET to nodes of a role concurrently, and returns their answers in the order of ids. A node's
// answer is nil if it has not arrived when ctx ends.
func getFromAll[T any](ctx context.Context, hub *transport.Hub, role paxos.RoleName, ids []paxos.NodeID,
	path string) []*T {
	answers := make([]*T, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() {
			for _, address := range hub.Addresses(id) {
				answer := new(T)
				if askNode(ctx, hub, certs.Node{Role: role, ID: id}, address+path, nil, answer) == nil {
					answers[i] = answer
					return
				}
			}
		})
	}
	asking.Wait()
	return answers
}
