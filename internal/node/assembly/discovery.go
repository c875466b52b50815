package assembly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"paxos/gossip"
	"paxos/internal/node/config"
	"paxos/paxos"
	"paxos/proposer"
)

// startGossip starts the gossip of a process. opts identifies the process, and s supplies the other options.
func (o Options) startGossip(s *config.Settings, opts gossip.Options) (*gossip.Gossip, error) {
	if s.AdvertisesWildcard() {
		o.Log.Warnf("this node advertises %s, which works only on this host: set --advertise HOST:PORT", s.Advertise)
	}
	if s.TLS.On() && s.GossipKeyFile == "" {
		o.Log.Warn("TLS does not cover gossip: without --gossip-key-file anybody who reaches its port may join")
	}
	opts.Bind, opts.Advertise, opts.Label, opts.Seeds = s.GossipListen, s.GossipAdvertise, s.Name, s.Join
	opts.KeyFile, opts.Log, opts.Fast, opts.Network = s.GossipKeyFile, o.Log, s.Local, o.Network
	g, err := gossip.Start(opts)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		err = fmt.Errorf("%w; this host does not have that address: check --machine or --gossip-listen, "+
			"or give a machine behind NAT --bind 0.0.0.0", err)
	}
	return g, err
}

// stopGossip returns when gossip's port is free, which takes a second at most.
func stopGossip(g *gossip.Gossip) {
	_ = g.Stop(context.Background()) // the other nodes notice the exit even if this fails
}

// watchGossip tells the role which nodes gossip has found.
func (r *instance) watchGossip(ctx context.Context) {
	var last string
	for ctx.Err() == nil {
		changed := r.gossip.Changed()
		g := r.gossip
		d := paxos.Directory{Proposers: g.Of(paxos.ProposerRole), Acceptors: g.Of(paxos.AcceptorRole),
			Learners: g.Of(paxos.LearnerRole), Clients: g.Of(paxos.ClientRole), Leader: g.Leader().Leader}
		r.dialAllIfDuplicate(d)
		if now := fmt.Sprint(d); now != last {
			last = now
			_ = r.loop.Submit(ctx, paxos.Envelope{To: r.settings.ID, Message: d})
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// publishLeader announces by gossip whether this proposer leads, whenever that changes, until ctx ends. A leader keeps
// its claim while it runs phase 1 among new members.
func (r *instance) publishLeader(ctx context.Context) {
	for claim := (gossip.Hint{}); ; {
		var next gossip.Hint
		changed := func() bool {
			ballot, phase := r.role.Proposer.Ballot()
			next = gossip.Hint{}
			if phase == proposer.Leading {
				next = gossip.Hint{Leader: r.settings.ID, Ballot: ballot}
			}
			return next != claim && phase != proposer.Preparing
		}
		r.gossip.SetLeader(claim)
		if r.loop.Await(ctx, changed) != nil {
			return
		}
		claim = next
	}
}

// dialAllIfDuplicate opens streams from this process to all other nodes, if two acceptors run under its id. The other
// nodes dial only one of the two, which may be the one without the disk, but they answer over every stream that is
// opened to them. Client services and blank acceptors are dialled too: they count no votes, but they adopt no cluster
// until enough disks have answered.
func (r *instance) dialAllIfDuplicate(d paxos.Directory) {
	if r.settings.Role != paxos.AcceptorRole || len(r.gossip.Addresses(r.settings.ID)) < 2 {
		return
	}
	for _, id := range slices.Concat(d.Proposers, d.Learners, d.Clients, d.Acceptors) {
		if id != r.settings.ID {
			r.hub.EnsureStream(id)
		}
	}
}
