package routes

import (
	"context"
	"net/http"
	"sync"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/internal/security/certs"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// NodeClient returns a client with which a node calls the node n of its cluster. The caller must close it.
func NodeClient(hub *transport.Hub, n certs.Node) *nodeclient.Client {
	bound := hub.Dialer.Bind(&http.Transport{DisableKeepAlives: true, DialContext: hub.Dialer.To(n)})
	return &nodeclient.Client{HTTP: &http.Client{Transport: bound}, MaxBytes: httpio.MessageBytes}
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
			c := NodeClient(hub, certs.Node{Role: role, ID: id})
			defer c.Close()
			for _, address := range hub.Addresses(id) {
				answer := new(T)
				if c.Get(ctx, address, path, answer) == nil {
					answers[i] = answer
					return
				}
			}
		})
	}
	asking.Wait()
	return answers
}
