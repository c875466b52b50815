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
	"paxos/paxos"
)

type scanner struct {
	*cli.Env
	place    *cli.Cluster
	onlooker *audit.Onlooker
	nodes    map[paxos.NodeID]*scannedNode
	looks    int
}

type scannedNode struct {
	diagnose.Target
	answered bool
	silent   string // why the node did not answer the last scan, or ""
	start    string // identifies the start of the node's process
	last     uint64 // the number of the last event that was read
	events   int
	lost     uint64 // events that the node dropped before they were read
	state    api.RoleState
	read     paxos.Slot // the log was read up to, but not including, this slot
	from     paxos.Slot // the first slot that was read
	skipped  paxos.Slot // some slots below this one could not be read
	broken   string     // the broken invariant at which a learner has stopped, or ""
	partial  string     // why the log was not read to its end, or ""
}

const chosenPage = 1000

func (l *scanner) scan(ctx context.Context) error {
	list, err := l.Env.Nodes(ctx, l.place)
	if err != nil {
		return err
	}
	l.looks++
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
			if errors.Is(err, client.ErrDenied) {
				return err // only root may read the log
			}
			n.silent, _ = cli.Describe(err)
			continue
		}
		n.answered, n.silent = true, ""
	}
	l.findBroken(ctx, list)
	return nil
}

// findBroken finds out whether silent learners have stopped at a broken invariant.
func (l *scanner) findBroken(ctx context.Context, list []diagnose.Target) {
	isSilent := func(t diagnose.Target) bool { return t.Role == paxos.LearnerRole && l.nodes[t.ID].silent != "" }
	if !slices.ContainsFunc(list, isSilent) {
		return
	}
	for _, status := range cli.Examine(ctx, l.place, list).Nodes {
		if n, what := l.nodes[status.ID], status.BrokenInvariant(); n != nil && what != "" {
			n.broken = what
		}
	}
}

func (l *scanner) scanNode(ctx context.Context, n *scannedNode) error {
	if err := l.scanEvents(ctx, n); err != nil {
		return err
	}
	switch {
	case n.Role == paxos.AcceptorRole && n.state.Standing == paxos.Member.String():
		l.onlooker.Acceptor(n.ID, audit.Shown{Store: n.state.Store, Promise: n.state.Promise, Floor: n.state.Floor, Highest: n.state.Highest})
	case n.Role == paxos.LearnerRole:
		return l.scanLog(ctx, n)
	}
	return nil
}

// scanEvents reads the events since the last scan, and the state in the last page.
func (l *scanner) scanEvents(ctx context.Context, n *scannedNode) error {
	for {
		asking, done := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		page, err := l.place.Events(asking, n.Address,
			client.Events{Since: n.last, FromStart: n.last == 0, Limit: maxEvents})
		done()
		switch {
		case err != nil:
			return err
		case page.Node != n.ID:
			return fmt.Errorf("%s answers there", page.Node)
		case page.Start != n.start && n.last > 0:
			n.start, n.last = page.Start, 0 // a restart numbers events from 1
			continue
		}
		n.start = page.Start
		for _, e := range page.Events {
			l.onlooker.Event(n.ID, n.start, audit.ShownEvent{Number: uint64(e.Number), Kind: e.Kind, Ballot: e.Ballot, Slot: e.Slot})
		}
		n.events += len(page.Events)
		n.lost += uint64(page.Lost)
		if n.state, err = api.DecodeRoleState(page.State); err != nil {
			return err
		}
		if last := uint64(page.Last); last > n.last && len(page.Events) == maxEvents {
			n.last = last
			continue
		}
		n.last = max(n.last, uint64(page.Last))
		return nil
	}
}

// scanLog reads the entries applied since the last scan. A learner that restarted from an older snapshot is read again.
func (l *scanner) scanLog(ctx context.Context, n *scannedNode) error {
	if n.state.Applied < n.read {
		n.read = n.state.LogFloor
	}
	n.partial = ""
	for at := max(n.read, n.state.LogFloor, 1); at < n.state.Applied; at = n.read {
		if n.read < at {
			n.skipped = max(n.skipped, at)
		}
		asking, done := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		page, err := l.place.Chosen(asking, n.Address, at, chosenPage)
		done()
		var refused *client.Problem
		switch {
		case errors.As(err, &refused) && refused.Kind() == "truncated":
			n.partial = refused.Detail // the log was truncated meanwhile; the next scan begins at its new start
			return nil
		case err != nil:
			return err
		case len(page.Entries) == 0:
			n.partial = fmt.Sprintf("the node returned no entries from slot %d on", at)
			return nil
		}
		if n.from == 0 || at < n.from {
			n.from = at
		}
		for _, e := range page.Entries {
			l.onlooker.Chosen(n.ID, e)
		}
		n.read = page.Entries[len(page.Entries)-1].Slot + 1
	}
	return nil
}

func (l *scanner) result() AuditResult {
	r := AuditResult{Looks: l.looks, Counts: l.onlooker.Counts(), Nodes: []AuditNode{}, Unseen: []string{},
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
			a.From, a.Below = n.from, n.state.Applied
			if n.read > 0 {
				learners++
			}
		}
		r.Objections = append(r.Objections, n.objections()...)
		r.Nodes = append(r.Nodes, a)
		r.Unseen = append(r.Unseen, n.unseen()...)
	}
	if learners < 2 {
		r.Unseen = append(r.Unseen, fmt.Sprintf("learners were not compared: the logs of %d of them were read", learners))
	}
	return r
}

// objections returns the faults that a learner reports about itself.
func (n *scannedNode) objections() (list []audit.Objection) {
	object := func(text string) {
		list = append(list, audit.Objection{Checker: audit.BrokenInvariant, Node: n.ID, Text: text})
	}
	if n.broken != "" {
		object("has stopped: " + n.broken)
	}
	if n.state.Doubt != "" {
		object("does not serve: " + n.state.Doubt)
	}
	for _, clone := range n.state.Clones {
		if clone.Why == paxos.OtherHistory {
			object(fmt.Sprintf("refuses %s: %s", clone.Node, clone.Why))
		}
	}
	return list
}

func (n *scannedNode) unseen() (list []string) {
	if n.silent != "" {
		list = append(list, fmt.Sprintf("%s: %s", n.ID, n.silent))
	}
	if n.lost > 0 {
		list = append(list, fmt.Sprintf("%s: %d events that it no longer keeps", n.ID, n.lost))
	}
	if n.Role == paxos.LearnerRole && max(n.from, n.skipped) > 1 {
		list = append(list, fmt.Sprintf("%s: its log below slot %d, which only its snapshot covers", n.ID,
			max(n.from, n.skipped)))
	}
	if n.partial != "" {
		list = append(list, fmt.Sprintf("%s: part of its log (%s)", n.ID, n.partial))
	}
	return list
}
