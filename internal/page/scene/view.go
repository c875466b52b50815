package scene

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/page/observe"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// clusterView is the cluster as awaitHealthy last found it. The nodes in the process that presents the scene
// (Stage.Home) come first in their lists. followers are the proposers that do not lead, and services the client
// services.
type clusterView struct {
	status                                   diagnose.Status
	leader                                   paxos.NodeID
	ballot                                   paxos.Ballot
	config                                   *paxos.Configuration
	followers, acceptors, learners, services []paxos.NodeID
}

func (c *clusterView) quorum() int { return int(c.config.Write) }

func (c *clusterView) state(id paxos.NodeID) (state api.RoleState, answers bool) {
	for _, n := range c.status.Nodes {
		if n.ID == id && n.Health != nil {
			state, err := api.DecodeRoleState(n.Health.State)
			return state, err == nil
		}
	}
	return state, false
}

// allProposersHeld reports whether some proposer answers, and POST /hold keeps all that answer from leading.
func (c *clusterView) allProposersHeld() (held bool) {
	for _, n := range c.status.Nodes {
		if state, answers := c.state(n.ID); answers && n.Role == paxos.ProposerRole {
			if held = state.Held > 0; !held {
				break
			}
		}
	}
	return held
}

func (c *clusterView) address(id paxos.NodeID) string {
	for _, n := range c.status.Nodes {
		if n.ID == id && n.Address != "" {
			return n.Address
		}
	}
	return "unknown:1"
}

// client returns the client for a node.
func (p *playback) client(id paxos.NodeID) *client.Client {
	address := p.address(id)
	if p.clients[address] == nil {
		c, err := p.Client(address)
		if p.recordError(err); err != nil {
			c, _ = client.New([]string{"unknown:1"}) // unused, since the scene has failed
		}
		p.clients[address] = c
	}
	return p.clients[address]
}

// refreshHealth asks all nodes for their health.
func (p *playback) refreshHealth() {
	targets := p.Targets()
	p.status.Nodes = nil
	for _, t := range targets {
		p.status.Nodes = append(p.status.Nodes, diagnose.NodeStatus{Target: t})
	}
	if len(targets) == 0 {
		return
	}
	c := client.NodeClientOf(p.client(targets[0].ID))
	ctx, cancel := context.WithTimeout(p.ctx, diagnose.AnswerTimeout)
	defer cancel()
	p.status = diagnose.Examine(targets, func(t diagnose.Target) diagnose.NodeStatus {
		h, err := c.Health(ctx, t.Address)
		return diagnose.StatusOf(t, h, err)
	})
}

// awaitHealthy waits until all nodes work and the leader hears all acceptors, and updates p.clusterView.
func (p *playback) awaitHealthy(limit time.Duration) {
	why := ""
	settled := p.pollUntil(limit, func() bool {
		p.refreshHealth()
		why = p.updateView()
		return why == ""
	})
	p.check(settled, "the cluster is not healthy: %s; paxosctl explain says more", why)
	p.resetEvents()
}

// updateView sets p.clusterView from p.status. If the cluster is not healthy, it returns the reason and keeps the old
// view.
func (p *playback) updateView() string {
	c := clusterView{status: p.status, leader: p.status.Leader}
	if c.allProposersHeld() { // this also makes the client services unavailable
		return "the proposers are held; leave the scene “You are the proposer”, or send each of them DELETE /hold"
	}
	for _, n := range c.status.Nodes {
		switch {
		case n.Health == nil:
			return string(n.ID) + " does not answer"
		case n.Health.Status != "ok":
			return string(n.ID) + " is " + n.Health.Status
		case n.Role == paxos.ProposerRole && n.ID != c.leader:
			c.followers = append(c.followers, n.ID)
		case n.Role == paxos.ClientRole:
			c.services = append(c.services, n.ID)
		}
		c.config = diagnose.Newer(c.config, n.Health.Configuration)
	}
	leader, leads := c.state(c.leader)
	switch {
	case !leads || c.config == nil || len(c.services) == 0:
		return "no proposer leads"
	case !c.config.Complete() || leader.Ballot.Config != c.config.Number:
		return "the members are changing"
	case leader.Answering < len(c.config.Disks):
		return "the leader does not hear all acceptors"
	}
	c.ballot, c.acceptors, c.learners = leader.Ballot, c.config.Acceptors(), c.config.Learners
	for _, list := range []*[]paxos.NodeID{&c.acceptors, &c.learners, &c.services} {
		others := inOtherProcesses(*list, cmp.Or(p.Home, c.services[0]))
		*list = append(except(*list, others...), others...)
	}
	p.clusterView = c
	return ""
}

// cursor is a position in the events of one process.
type cursor struct {
	start string
	last  paxos.Number
	next  paxos.Slot // where the node's log ended at that position
}

// resetEvents starts a new section of the scene: it records the nodes' states, and forgets the events so far except the
// last votes. It fetches only each node's newest event, which moves the node's cursor to the end.
func (p *playback) resetEvents() {
	p.earlierVotes = slices.Concat(p.earlierVotes, p.seen.ofKind("accepted")).last(maxEarlier / 2)
	p.statesAtReset = map[paxos.NodeID]observe.Node{}
	for id, at := range p.cursors { // a node that does not answer still has its log
		p.statesAtReset[id] = observe.Node{Next: at.next}
	}
	for _, log := range p.fetch(func(cursor) nodeclient.Events { return nodeclient.Events{Limit: 1} }) {
		p.statesAtReset[log.Node] = stateIn(log)
	}
	p.seen, p.shown = nil, nil
}

func stateIn(log nodeclient.Log) observe.Node {
	return observe.NodeOf(diagnose.Target{ID: log.Node, Role: log.Role}, log)
}

// collectEvents adds the new events of all nodes to p.seen.
func (p *playback) collectEvents() {
	p.fetch(func(at cursor) nodeclient.Events {
		return nodeclient.Events{Since: uint64(at.last), FromStart: true, Limit: 10000}
	})
}

// fetch adds events to p.seen, and returns the answer of each node: the zero Log if there is none.
func (p *playback) fetch(selectEvents func(cursor) nodeclient.Events) []nodeclient.Log {
	if p.err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, diagnose.AnswerTimeout)
	defer cancel()
	c, logs := client.NodeClientOf(p.client(p.services[0])), make([]nodeclient.Log, len(p.status.Nodes))
	var asking sync.WaitGroup
	for i, n := range p.status.Nodes {
		if p.isDown(n.ID) {
			continue
		}
		at := p.cursors[n.ID]
		asking.Go(func() {
			log, err := c.Events(ctx, n.Address, selectEvents(at))
			if err == nil && log.Start != at.start { // a new process counts from 1 again
				log, err = c.Events(ctx, n.Address, selectEvents(cursor{}))
			}
			if err == nil {
				logs[i] = log
			}
		})
	}
	asking.Wait()
	for _, log := range logs {
		if log.Node != "" {
			p.cursors[log.Node] = cursor{log.Start, log.Last, stateIn(log).Next}
			p.seen = append(p.seen, log.Events...)
		}
	}
	const kept = 100000 // bounds the memory if others load the cluster
	p.seen = p.seen.last(kept)
	return logs
}

// isDown reports whether a node is known not to answer, so that waiting for it would only delay the scene.
func (p *playback) isDown(id paxos.NodeID) bool {
	if p.Faults != nil {
		return local.StatusIn(p.Faults.Dir, id) != local.Running
	}
	return slices.Contains(p.stopped, id)
}

// await collects events until happened returns true, and stops the scene if that takes too long.
func (p *playback) await(what string, happened func() bool) {
	found := p.pollUntil(stepTimeout, func() bool { p.collectEvents(); return happened() })
	p.check(found, "the events do not show that %s", what)
}

// awaitEvent waits for the first event that find returns.
func (p *playback) awaitEvent(what string, find func() events) client.Event {
	p.await(what, func() bool { return len(find()) > 0 })
	return find().first()
}

// events is a list of events. Its filter methods return new lists.
type events []client.Event

func (list events) where(keep func(client.Event) bool) events {
	return slices.DeleteFunc(slices.Clone(list), func(e client.Event) bool { return !keep(e) })
}

func (list events) ofKind(kinds ...string) events {
	return list.where(func(e client.Event) bool { return slices.Contains(kinds, e.Kind) })
}

func (list events) atNodes(nodes ...paxos.NodeID) events {
	return list.where(func(e client.Event) bool { return slices.Contains(nodes, e.Node) })
}

func (list events) withPeer(id paxos.NodeID) events {
	return list.where(func(e client.Event) bool { return e.Peer == id })
}

func (list events) ofBallot(ballot string) events {
	return list.where(func(e client.Event) bool { return e.Ballot == ballot })
}

// after returns the events that are later than another. Only the nodes of a local cluster share a clock.
func (list events) after(earlier client.Event) events {
	return list.where(func(e client.Event) bool { return e.Time > earlier.Time })
}

// inSlots returns the events of phase 2 and of learning for the given slots.
func (list events) inSlots(slots ...paxos.Slot) events {
	return list.ofKind("accept", "accepted", "learn", "chosen", "applied", "notify").where(func(e client.Event) bool {
		event := paxos.Event{Slot: e.Slot, Count: e.Count}
		return event.Kind.UnmarshalText([]byte(e.Kind)) == nil && slices.ContainsFunc(slots, event.Concerns)
	})
}

// phase1 returns the events of one ballot's election.
func (list events) phase1(ballot string) events {
	return list.ofKind("campaign", "prepare", "promise", "elected").ofBallot(ballot)
}

func (list events) sorted() events {
	sorted := slices.Clone(list)
	observe.SortEvents(sorted)
	return sorted
}

// last returns at most n events from the end of the list.
func (list events) last(n int) events { return list[max(0, len(list)-n):] }

// first returns the earliest event, or the zero event.
func (list events) first() (e client.Event) {
	if len(list) > 0 {
		e = list.sorted()[0]
	}
	return e
}

// nodes returns the nodes that recorded the events, sorted.
func (list events) nodes() (ids []paxos.NodeID) {
	for _, e := range list {
		ids = append(ids, e.Node)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
