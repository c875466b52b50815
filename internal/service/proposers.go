package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/base/sleep"
	"paxos/internal/node/routes"
	"paxos/internal/security/certs"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// proposers lets etcd's API list the proposers and move the leadership. It implements etcd.Proposers for a client
// service.
type proposers struct{ node *storeNode }

// Running returns the leader, and all proposers that gossip has found.
func (p proposers) Running() (leader paxos.NodeID, all []paxos.NodeID) {
	return p.leader(), p.node.Gossip.Of(paxos.ProposerRole)
}

func (p proposers) leader() paxos.NodeID {
	p.node.frontEnds.statusMu.Lock()
	defer p.node.frontEnds.statusMu.Unlock()
	return p.node.frontEnds.leader
}

// HandOver makes successor the leader. It puts the leader on hold, which makes it step down, and waits until the client
// services have noticed the change.
func (p proposers) HandOver(ctx context.Context, leader, successor paxos.NodeID) error {
	// Gossip may not know yet that the successor is down, and then nobody would lead until an election.
	if err := p.request(ctx, successor, http.MethodGet, "/readyz"); err != nil {
		return err
	}
	if err := p.request(ctx, leader, http.MethodPost, "/hold?for=3s&successor="+string(successor)); err != nil {
		return err
	}
	_ = p.request(ctx, leader, http.MethodDelete, "/hold") // if this fails, the hold expires
	for p.leader() != successor {
		if !sleep.For(ctx, p.node.Settings.Tick) {
			return errors.New("the successor has not taken over; see paxosctl explain")
		}
	}
	// Each client service locates the leader twice in an election timeout.
	sleep.For(ctx, p.node.Settings.Election+leaderPollInterval)
	return nil
}

// request sends a request without a body to a proposer.
func (p proposers) request(ctx context.Context, id paxos.NodeID, method, path string) error {
	hub := p.node.Hub
	addresses := hub.Addresses(id)
	if len(addresses) == 0 {
		return fmt.Errorf("the address of %s is unknown", id)
	}
	c := routes.NodeClient(hub, certs.Node{Role: paxos.ProposerRole, ID: id})
	defer c.Close()
	if err := c.Call(ctx, addresses[0], httpcall.Request{Method: method, Path: path}, nil, nil); err != nil {
		return fmt.Errorf("%s: %w", id, httpcall.Cause(err))
	}
	return nil
}
