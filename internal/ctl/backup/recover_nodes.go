package backup

import (
	"context"
	"io"
	"slices"

	"paxos/client/api"
	"paxos/internal/disk/salvage"
	"paxos/internal/kv"
	"paxos/paxos"
)

// This file presents the nodes that survive the loss of a quorum as sources for package salvage, which builds the
// recovered state. A learner supplies a saved state (the base), and an acceptor supplies votes for later slots. A hole
// is a value that the base has lost. A source's Offer function fills holes with the source's own copies.

// nodeSources returns the running learners and acceptors as sources. An acceptor counts only if it still has an intact
// disk of the lost cluster (plan.Remaining). The learners come first, so that only the votes after their states are
// fetched.
func (r *recoverCmd) nodeSources(ctx context.Context) (sources []*salvage.Source, _ error) {
	from := paxos.Slot(1) // votes that a learner has already applied are not needed
	for _, s := range slices.Concat(r.plan.WithRole(paxos.LearnerRole), r.plan.WithRole(paxos.AcceptorRole)) {
		if s.Role == paxos.AcceptorRole && !slices.Contains(r.plan.Remaining, s.ID) {
			if r.hasUnreadJournal(s) {
				sources = append(sources, damagedNode(s, 0, "add its data directory to the command"))
			}
			continue
		}
		health, err := r.cluster.Nodes.Health(ctx, s.Address)
		if err == nil {
			s.Health = &health
			s.State, err = api.DecodeRoleState(health.State)
		}
		if err != nil {
			return nil, err
		}
		if s.Role == paxos.LearnerRole {
			from, sources = max(from, s.State.Applied), append(sources, r.learnerSources(s)...)
			continue
		}
		votes, err := r.acceptorSource(ctx, s, from)
		if sources = append(sources, votes); err != nil {
			return nil, err
		}
	}
	return sources, nil
}

// hasUnreadJournal reports whether an acceptor's journal is damaged, and its directory is not among the given sources.
func (r *recoverCmd) hasUnreadJournal(s *survivor) bool {
	return s.State.Damaged && !slices.ContainsFunc(r.givenSources, func(named *salvage.Source) bool {
		return named.Store != 0 && (named.Store == s.State.Store || s.State.Store == 0)
	})
}

// holdingOf returns the description that all sources made from a running node share.
func holdingOf(s *survivor) salvage.Holding {
	return salvage.Holding{Name: string(s.ID), Cluster: s.ClusterID(), Running: true, History: s.State.History}
}

// damagedNode returns a source without data, which only makes the plan report the node's damaged disk.
func damagedNode(s *survivor, base paxos.Slot, advice string) *salvage.Source {
	return &salvage.Source{Holding: salvage.Holding{Name: string(s.ID) + "'s disk", Cluster: s.ClusterID(),
		Base: base, Damage: advice}}
}

// learnerSources returns a learner's state as a source. If the learner had a later state that is now damaged
// (State.Lost is its slot), a second source reports that.
func (r *recoverCmd) learnerSources(s *survivor) []*salvage.Source {
	source := &salvage.Source{Holding: holdingOf(s)}
	source.Base, source.Live = max(s.State.Applied, 1)-1, s.State.CaughtUp
	source.Revision = kv.Revision(s.Health.Revision)
	if c := s.State.Configuration; c != nil {
		source.Replaces = c.Instead
	}
	if h := s.Health; h.Disk != nil && h.Limits != nil {
		source.Saved, source.PackBytes = h.Disk.Saved, int64(h.Limits.DiskUsedBytes)
	}
	source.Offer = func(ctx context.Context, holes *salvage.Holes) error {
		_, err := r.fetchState(ctx, s, holes.SpillIntoHoles)
		return err
	}
	source.Load = func(ctx context.Context) (*salvage.Base, error) {
		// This state is the base, so it cannot fill its own holes.
		source.Offer = nil
		view, err := r.fetchState(ctx, s, r.loader.spool.Spill)
		return &salvage.Base{State: view}, err
	}
	if s.State.Lost <= source.Base {
		return []*salvage.Source{source}
	}
	return []*salvage.Source{source, damagedNode(s, s.State.Lost,
		"a file of it is damaged or missing; add the data directories of all learners to the command")}
}

// fetchState reads the state of a learner that has left its cluster.
func (r *recoverCmd) fetchState(ctx context.Context, s *survivor, spill kv.Spill) (*kv.View, error) {
	from, err := r.cluster.Nodes.LeftState(ctx, s.Address)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	in, out := io.Pipe()
	defer func() { _ = in.Close() }()
	go func() {
		_, err := from.WriteTo(out)
		out.CloseWithError(err)
	}()
	return kv.ReadSpilling(io.TeeReader(in, r.newProgressWriter("fetched from "+string(s.ID))), spill)
}

// acceptorSource returns an acceptor's votes from a slot on as a source. Their values are fetched again when they are
// needed.
func (r *recoverCmd) acceptorSource(ctx context.Context, s *survivor, from paxos.Slot) (*salvage.Source, error) {
	source := &salvage.Source{Holding: holdingOf(s)}
	source.Optional, source.Chosen = true, max(s.State.Chosen, s.State.Floor, 1)-1
	var page paxos.Voted
	source.Vote = func(ctx context.Context, slot paxos.Slot, ballot paxos.Ballot) (_ *paxos.Value, err error) {
		if slot >= page.Next {
			if page, err = r.fetchVotes(ctx, s, slot); err != nil {
				return nil, err
			}
		}
		page.Votes = slices.DeleteFunc(page.Votes, func(v paxos.Vote) bool { return v.Slot < slot })
		if len(page.Votes) == 0 || page.Votes[0].Slot != slot || page.Votes[0].Ballot != ballot {
			return nil, errShrunk(string(s.ID))
		}
		return page.Votes[0].Value, nil
	}
	source.Offer = func(ctx context.Context, holes *salvage.Holes) error {
		return r.eachVote(ctx, s, 1, func(v paxos.Vote) error { return holes.OfferVote(v.Slot, v.Value) })
	}
	return source, r.eachVote(ctx, s, from, func(v paxos.Vote) error {
		source.AddVote(v.Slot, v.Ballot, v.Value)
		return nil
	})
}

// eachVote calls visit for each of an acceptor's votes that has a value, from a slot on. It fetches them page by page.
func (r *recoverCmd) eachVote(ctx context.Context, s *survivor, from paxos.Slot,
	visit func(paxos.Vote) error) (err error) {
	for page := (paxos.Voted{Next: from, More: true}); page.More && err == nil; {
		page, err = r.fetchVotes(ctx, s, page.Next)
		for _, v := range page.Votes {
			if err == nil && v.Value != nil {
				err = visit(v)
			}
		}
	}
	return err
}

func (r *recoverCmd) fetchVotes(ctx context.Context, s *survivor, from paxos.Slot) (paxos.Voted, error) {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	defer r.onProgress()
	return r.cluster.Nodes.Voted(ctx, s.Address, from)
}
