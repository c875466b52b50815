package routes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"

	"paxos/internal/http/httpio"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

// getFrom asks another node for the JSON at an open route.
func (s *Server) getFrom(ctx context.Context, n certs.Node, address, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return err
	}
	return s.askNode(n, request, into)
}

// askNode sends a request to another node of this cluster, and decodes the JSON of its answer.
func (s *Server) askNode(n certs.Node, request *http.Request, into any) error {
	s.parts.Hub.Dialer.SetCluster(request.Header)
	asker := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: s.parts.Hub.Dialer.To(n)}}
	response, err := asker.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answered %s", response.Status)
	}
	return json.NewDecoder(io.LimitReader(response.Body, httpio.MessageBytes)).Decode(into)
}

// getFromAll asks nodes of a role at once, and returns their answers in their order: nil for a node that has given
// none when ctx ends.
func getFromAll[T any](ctx context.Context, s *Server, role paxos.RoleName, ids []paxos.NodeID, path string) []*T {
	answers := make([]*T, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() {
			for _, address := range s.parts.Hub.Addresses(id) {
				if answer := new(T); s.getFrom(ctx, certs.Node{Role: role, ID: id}, address, path, answer) == nil {
					answers[i] = answer
					return
				}
			}
		})
	}
	asking.Wait()
	return answers
}
