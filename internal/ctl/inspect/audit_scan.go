package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/audit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/wire/httpcall"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// scanner reads the events, states and logs of a cluster's nodes, and passes them to an audit.Onlooker, which checks
// the rules of the protocol. Each scan continues where the previous scan ended.
type scanner struct {
	*cli.Env
	cluster  *cli.Cluster
	onlooker *audit.Onlooker
	nodes    map[paxos.NodeID]*scannedNode
	scans    int
}

// scannedNode is the scanner's progress at one node.
type scannedNode struct {
	diagnose.Target
	answered        bool
	silentReason    string // why the node did not answer the last scan, or "" if it did
	startID         string // identifies the start of the node's process
	lastEvent       uint64 // the number of the last event that was read
	events          int
	lostEvents      uint64 // events that the node dropped before they were read
	state           api.RoleState
	nextSlot        paxos.Slot // the log was read up to, but not including, this slot
	firstSlot       paxos.Slot // the first slot that was read
	skippedBelow    paxos.Slot // some slots below this one could not be read
	brokenInvariant string     // the broken invariant at which a learner has stopped, or ""
	partialReason   string     // why the log was not read to its end, or ""
}

const entriesPerPage = 1000

func (l *scanner) scan(ctx context.Context) error {
	list, err := l.Env.Nodes(ctx, l.cluster)
	if err != nil {
		return err
	}
	l.scans++
	for _, t := range list {
		n := l.nodes[t.ID]
		if n == nil {
			n = &scannedNode{}
			l.nodes[t.ID] = n
		}
		n.Target = t
		if err := l.scanNode(ctx, n); err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if errors.Is(err, client.ErrDenied) && !httpcall.IsCertificateRefused(err) {
				return err // only root may read the log
			}
			n.silentReason, _ = cli.Describe(err)
			continue
		}
		n.answered, n.silentReason = true, ""
	}
	l.findBrokenLearners(ctx, list)
	return nil
}

// findBrokenLearners finds out whether the learners that do not answer have stopped because of a broken invariant.
func (l *scanner) findBrokenLearners(ctx context.Context, list []diagnose.Target) {
	isSilent := func(t diagnose.Target) bool { return t.Role == paxos.LearnerRole && l.nodes[t.ID].silentReason != "" }
	if !slices.ContainsFunc(list, isSilent) {
		return
	}
	for _, status := range cli.Examine(ctx, l.cluster, list).Nodes {
		if n, invariant := l.nodes[status.ID], status.BrokenInvariant(); n != nil && invariant != "" {
			n.brokenInvariant = invariant
		}
	}
}

func (l *scanner) scanNode(ctx context.Context, n *scannedNode) error {
	if err := l.scanEvents(ctx, n); err != nil {
		return err
	}
	switch {
	case n.Role == paxos.AcceptorRole && n.state.Standing == paxos.Member.String():
		l.onlooker.Acceptor(n.ID, audit.AcceptorStatus{Store: n.state.Store, Promise: n.state.Promise,
			Floor: n.state.Floor, Highest: n.state.Highest})
	case n.Role == paxos.LearnerRole:
		return l.scanLog(ctx, n)
	}
	return nil
}

// scanEvents reads the node's events since the last scan, and keeps the node's state from the last page.
func (l *scanner) scanEvents(ctx context.Context, n *scannedNode) error {
	for {
		callCtx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		page, err := l.cluster.Nodes.Events(callCtx, n.Address,
			nodeclient.Events{Since: n.lastEvent, FromStart: n.lastEvent == 0, Limit: maxEvents})
		cancel()
		switch {
		case err != nil:
			return err
		case page.Node != n.ID:
			return fmt.Errorf("%s answers there", page.Node)
		case page.Start != n.startID && n.lastEvent > 0:
			n.startID, n.lastEvent = page.Start, 0 // a restart numbers events from 1
			continue
		}
		n.startID = page.Start
		for _, e := range page.Events {
			l.onlooker.Event(n.ID, n.startID,
				audit.LoggedEvent{Number: uint64(e.Number), Kind: e.Kind, Ballot: e.Ballot, Slot: e.Slot})
		}
		n.events += len(page.Events)
		n.lostEvents += uint64(page.Lost)
		if n.state, err = api.DecodeRoleState(page.State); err != nil {
			return err
		}
		if last := uint64(page.Last); last > n.lastEvent && len(page.Events) == maxEvents {
			n.lastEvent = last
			continue
		}
		n.lastEvent = max(n.lastEvent, uint64(page.Last))
		return nil
	}
}

// scanLog reads the entries applied since the last scan. A learner that restarted from an older snapshot is read again.
func (l *scanner) scanLog(ctx context.Context, n *scannedNode) error {
	if n.state.Applied < n.nextSlot {
		n.nextSlot = n.state.LogFloor
	}
	n.partialReason = ""
	for at := max(n.nextSlot, n.state.LogFloor, 1); at < n.state.Applied; at = n.nextSlot {
		if n.nextSlot < at {
			n.skippedBelow = max(n.skippedBelow, at)
		}
		callCtx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		page, err := l.cluster.Nodes.Chosen(callCtx, n.Address, at, entriesPerPage)
		cancel()
		var refused *client.Problem
		switch {
		case errors.As(err, &refused) && refused.Kind() == "truncated":
			n.partialReason = refused.Detail // the log was truncated meanwhile; the next scan begins at its new start
			return nil
		case err != nil:
			return err
		case len(page.Entries) == 0:
			n.partialReason = fmt.Sprintf("the node returned no entries from slot %d on", at)
			return nil
		}
		if n.firstSlot == 0 || at < n.firstSlot {
			n.firstSlot = at
		}
		for _, e := range page.Entries {
			l.onlooker.Chosen(n.ID, e)
		}
		n.nextSlot = page.Entries[len(page.Entries)-1].Slot + 1
	}
	return nil
}

// result builds the report from all scans so far.
func (l *scanner) result() AuditResult {
	r := AuditResult{Looks: l.scans, Counts: l.onlooker.Counts(), Nodes: []AuditNode{}, Unseen: []string{},
		Objections: l.onlooker.Objections()}
	if r.Objections == nil {
		r.Objections = []audit.Objection{}
	}
	learners := 0
	inOrder := func(a, b *scannedNode) int { return a.Compare(b.Target) }
	for _, n := range slices.SortedFunc(maps.Values(l.nodes), inOrder) {
		a := AuditNode{Target: n.Target, Answered: n.answered, Standing: n.state.Standing, Promise: n.state.Promise,
			Events: n.events}
		switch n.Role {
		case paxos.AcceptorRole:
			if n.answered {
				a.From, a.Below = n.state.Floor, max(n.state.Highest+1, n.state.Floor)
			}
		case paxos.LearnerRole:
			a.From, a.Below = n.firstSlot, n.state.Applied
			if n.nextSlot > 0 {
				learners++
			}
		}
		r.Objections = append(r.Objections, n.objections()...)
		r.Nodes = append(r.Nodes, a)
		r.Unseen = append(r.Unseen, n.describeUnchecked()...)
	}
	if learners < 2 {
		r.Unseen = append(r.Unseen, fmt.Sprintf("learners were not compared: the logs of %d of them were read", learners))
	}
	return r
}

// objections returns the violations of the protocol that a learner reports about itself.
func (n *scannedNode) objections() (list []audit.Objection) {
	addObjection := func(text string) {
		list = append(list, audit.Objection{Checker: audit.BrokenInvariant, Node: n.ID, Text: text})
	}
	if n.brokenInvariant != "" {
		addObjection("has stopped: " + n.brokenInvariant)
	}
	if n.state.Doubt != "" {
		addObjection("does not serve: " + n.state.Doubt)
	}
	for _, clone := range n.state.Clones {
		if clone.Why == paxos.OtherHistory {
			addObjection(fmt.Sprintf("refuses %s: %s", clone.Node, clone.Why))
		}
	}
	return list
}

// describeUnchecked returns a line for each part of the node's events or log that could not be read.
func (n *scannedNode) describeUnchecked() (list []string) {
	if n.silentReason != "" {
		list = append(list, fmt.Sprintf("%s: %s", n.ID, n.silentReason))
	}
	if n.lostEvents > 0 {
		list = append(list, fmt.Sprintf("%s: %d events that it no longer keeps", n.ID, n.lostEvents))
	}
	if n.Role == paxos.LearnerRole && max(n.firstSlot, n.skippedBelow) > 1 {
		list = append(list, fmt.Sprintf("%s: its log below slot %d, which only its snapshot covers", n.ID,
			max(n.firstSlot, n.skippedBelow)))
	}
	if n.partialReason != "" {
		list = append(list, fmt.Sprintf("%s: part of its log (%s)", n.ID, n.partialReason))
	}
	return list
}
