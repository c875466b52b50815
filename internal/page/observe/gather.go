package observe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// A round polls every node once, and publishes the changes as one Update. A node with more than eventsPerRound new
// events skips the older ones. Rounds then slow down to busyRound, so that polling adds less load to a busy cluster.
const (
	normalRound    = 200 * time.Millisecond
	busyRound      = 500 * time.Millisecond
	eventsPerRound = 40 // the maximum from one node
)

// collector polls the nodes, from the first subscription until the last one is closed.
type collector struct {
	*Source

	mu    sync.Mutex
	nodes map[paxos.NodeID]*watchedNode
	// pending collects the events for the next Update.
	pending Update

	// sentNodes and sentDeployment (as JSON) are what was last published. An Update repeats them only if they change.
	sentNodes      []Node
	sentDeployment []byte
}

// watchedNode is a node's last known state, and the position reached in its events.
type watchedNode struct {
	Node
	start string // identifies the node's process; "" until it has answered
	// last is the number of the newest event that was fetched from that process.
	last      paxos.Number
	isPolling bool
}

// collect publishes a change after each round, until ctx ends.
func collect(ctx context.Context, source *Source, publish func(context.Context, Update)) {
	defer source.Nodes.Close()
	g := &collector{Source: source, nodes: map[paxos.NodeID]*watchedNode{}}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { g.collectDiagnoses(ctx) })
	for round := normalRound; ctx.Err() == nil; {
		targets := g.Targets()
		for _, t := range targets {
			if w := g.beginPoll(t); w != nil {
				running.Go(func() { g.poll(ctx, t, w) })
			}
		}
		sleep.For(ctx, round/2) // a slower answer becomes part of a later change
		change := g.takeChange(targets)
		publish(ctx, change)
		if round = normalRound; change.Skipped != nil {
			round = busyRound
		}
		sleep.For(ctx, round/2)
	}
}

// beginPoll marks a node as being polled and returns its record, or returns nil if the previous poll is still running.
func (g *collector) beginPoll(t diagnose.Target) *watchedNode {
	g.mu.Lock()
	defer g.mu.Unlock()
	w := g.nodes[t.ID]
	if w == nil {
		w = &watchedNode{Node: Node{ID: t.ID, Role: t.Role}}
		g.nodes[t.ID] = w
	}
	if w.isPolling {
		w.Unreachable = cmp.Or(g.processState(t.ID), w.Unreachable)
		return nil
	}
	w.isPolling = true
	return w
}

// nodeLog is the answer to GET /view-logs?newest.
type nodeLog struct {
	Node    paxos.NodeID   `json:"node"`
	Start   string         `json:"start"`
	State   api.RoleState  `json:"state"`
	Events  []api.Event    `json:"events"`
	Last    paxos.Number   `json:"last"`
	Lost    paxos.Number   `json:"lost"`
	Skipped map[string]int `json:"skipped"`
}

// fetchNewest returns a node's state, and its newest events after a number.
func (g *collector) fetchNewest(ctx context.Context, t diagnose.Target, since paxos.Number) (log nodeLog, err error) {
	err = g.getJSON(ctx, t, fmt.Sprintf("/view-logs?newest&since=%d&limit=%d", since, eventsPerRound), &log)
	return log, err
}

// poll asks a node for its state and its new events.
func (g *collector) poll(ctx context.Context, t diagnose.Target, w *watchedNode) {
	log, err := g.fetchNewest(ctx, t, w.last)
	if err == nil && log.Start != w.start && w.last > 0 { // it has restarted, and counts from 1 again
		log, err = g.fetchNewest(ctx, t, 0)
	}
	if err == nil && log.Node != t.ID {
		err = fmt.Errorf("%s answers at its address", log.Node)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	w.isPolling = false
	if err != nil {
		w.Unreachable = cmp.Or(g.processState(t.ID), err.Error())
		return
	}
	if w.start != "" { // older events in the first answer do not count as skipped
		for kind, n := range log.Skipped {
			g.pending.skip(t.ID, kind, n)
		}
		g.pending.skip(t.ID, unknownKind, int(log.Lost))
	}
	g.pending.Events = append(g.pending.Events, log.Events...)
	w.Node, w.start, w.last = nodeOf(t, log.State, g.Timing), log.Start, log.Last
}

// NodeOf returns the state in a node's /view-logs.
func NodeOf(t diagnose.Target, log nodeclient.Log) Node {
	state, _ := api.DecodeRoleState(log.State) // fields that cannot be decoded stay zero
	return nodeOf(t, state, Timing{})
}

// nodeOf converts a role's state to a Node. An acceptor shows its leader until three heartbeat intervals have passed in
// silence. It shows the length of the silence only after two intervals, so that a healthy node's state does not change.
func nodeOf(t diagnose.Target, s api.RoleState, timing Timing) Node {
	n := Node{ID: t.ID, Role: t.Role, Phase: s.Phase, Leader: s.Leader, Next: max(s.Next, s.Applied), Held: s.Held > 0}
	if t.Role == paxos.AcceptorRole {
		n.Phase, n.Next, s.Ballot = s.Standing, s.Highest+1, s.Promise
		silence := time.Duration(s.Silent) * timing.Tick
		if silence <= 3*timing.Heartbeat {
			n.Leader = s.Led.Proposer
		}
		if n.TimeoutMillis = timing.Election.Milliseconds(); silence > 2*timing.Heartbeat {
			n.SilentMillis = min(silence, timing.Election).Milliseconds()
		}
	}
	if !s.Ballot.IsZero() {
		n.Ballot = s.Ballot.String()
	}
	return n
}

// takeChange returns the changes since the last call.
func (g *collector) takeChange(targets []diagnose.Target) Update {
	deployment := g.Deployment()
	g.mu.Lock()
	defer g.mu.Unlock()
	change := g.pending
	g.pending = Update{}
	SortEvents(change.Events)
	nodes := make([]Node, len(targets))
	for i, t := range targets {
		nodes[i] = g.nodes[t.ID].Node
	}
	if !slices.Equal(nodes, g.sentNodes) {
		change.Nodes, g.sentNodes = nodes, nodes
	}
	if text, _ := json.Marshal(deployment); !bytes.Equal(text, g.sentDeployment) {
		change.Deployment, g.sentDeployment = deployment, text
	}
	return change
}
