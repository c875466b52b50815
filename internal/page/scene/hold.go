package scene

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// holds tracks the proposers that a scene (a scripted demonstration) keeps from leading. Unlike an injected fault, a
// hold stops no process, and works on any platform.
type holds struct {
	mu sync.Mutex
	// send has a function for each held proposer, which sets the length of its hold. A length of 0 releases it.
	send map[paxos.NodeID]func(ctx context.Context, length time.Duration) error
}

func (h *holds) has(id paxos.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.send[id] != nil
}

func (h *holds) renew(ctx context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, send := range h.send {
		_ = send(ctx, faultTTL) // at worst a hold ends early, and a check fails
	}
}

func (h *holds) release(ctx context.Context) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, send := range h.send {
		if failed := send(ctx, 0); failed != nil {
			err = errors.Join(err, failed)
		} else {
			delete(h.send, id)
		}
	}
	return err
}

// hold keeps proposers from leading until release or restoreCluster.
func (p *playback) hold(ids ...paxos.NodeID) {
	p.holds.mu.Lock()
	defer p.holds.mu.Unlock()
	for _, id := range ids {
		if p.err != nil {
			return
		}
		c, address := client.NodeClientOf(p.client(id)), p.address(id)
		p.holds.send[id] = func(ctx context.Context, length time.Duration) error {
			ctx, cancel := context.WithTimeout(ctx, faultTTL)
			defer cancel()
			return c.Hold(ctx, address, length)
		}
		p.recordError(p.holds.send[id](p.ctx, faultTTL))
	}
}

// release ends the holds of some proposers.
func (p *playback) release(ids ...paxos.NodeID) {
	p.holds.mu.Lock()
	defer p.holds.mu.Unlock()
	for _, id := range ids {
		if p.err != nil {
			return
		}
		if p.recordError(p.holds.send[id](p.ctx, 0)); p.err == nil {
			delete(p.holds.send, id)
		}
	}
}

// moveLeaderTo makes one of the given proposers the leader, unless one of them already leads.
func (p *playback) moveLeaderTo(proposers ...paxos.NodeID) {
	if p.err != nil || slices.Contains(proposers, p.leader) {
		return
	}
	p.resetEvents()
	p.hold(append(except(p.followers, proposers...), p.leader)...)
	p.awaitEvent("another proposer was elected",
		func() events { return p.seen.ofKind("elected").atNodes(proposers...) })
	p.restoreCluster()
}

// moveLeaderToOwnMachine moves the leadership to the machine of the first client service, if the cluster has machines.
func (p *playback) moveLeaderToOwnMachine() {
	if proposer := p.services[0].Neighbour(paxos.ProposerRole); proposer != "" {
		p.moveLeaderTo(proposer)
	}
}

// moveLeaderOffOwnMachine moves the leadership off the machine of the first client service, so that a scene may kill
// the leader.
func (p *playback) moveLeaderOffOwnMachine() {
	p.moveLeaderTo(inOtherProcesses(append(listOf(p.leader), p.followers...), p.services[0])...)
}
