package model

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"paxos/paxos"
)

// This file runs the search in which the acceptors change (change.go). A role is a real proposer or acceptor. A step is
// one input to a role, such as a message or an election timeout, encoded as in space.go. To intern a value is to store
// it once in a table, and refer to it by a uint32 ID. A key is a hash that stands for a value.

// changeState is a state of the whole cluster: the ID of a changeNode for each proposer and acceptor, or 0 for none.
type changeState [firstAcceptor + maxDisks]uint32

// changeNode is one immutable state of one node: its role's state, and everything that it has ever sent and accepted.
type changeNode struct {
	roleID    uint32
	sent      []uint32 // IDs of messages, sorted
	votes     []uint32 // IDs of the votes that were ever durable, sorted
	submitted []uint32 // the steps that delivered a command or a Finish, each allowed once; sorted
	// campaigns counts the proposer's campaigns so far. broken is the role's report of a broken invariant, or "".
	campaigns int
	broken    string

	key      key
	factsKey key // a key of only those parts of the node on which logFacts depends
	// memo caches the results of changeSearch.next for this node.
	memo memo
}

// changeRoleState is one state of a real proposer or acceptor. path has the steps that bring a new one to that state.
type changeRoleState struct {
	index     int
	path      []uint32
	key       key
	leads     bool
	next      paxos.Slot // a leader's next free slot
	readReply uint32     // the ID of an acceptor's reply to a read; 0 if it sends none
	steps     map[uint32]*changeStep
}

// changeStep is the result of a step: the role's next state, and its output.
type changeStep struct {
	roleID      uint32
	sent, votes []uint32
	broken      string
}

// parentLink is the step by which a state was first reached, from the state with the number parent.
type parentLink struct {
	parent, step uint32
	index        uint8
}

// changeSearch is one run of the search in which the acceptors change (Options.Change). It uses one thread.
type changeSearch struct {
	opts           Options
	sets           [][]paxos.Set
	initialMembers paxos.Members
	names          []paxos.NodeID // node IDs, by index in a changeState
	commands       map[string]any // Configure and Hold commands, by the name that stands for them in the log
	submits        [firstAcceptor][]uint32

	dumper         dumper
	messages       table[changeMessage]
	votes          table[vote]
	roleStates     table[changeRoleState]
	nodes          table[changeNode]
	factsCache     map[key]*logFacts
	staleReadCache map[string]bool

	initial changeState
	parents []parentLink
	result  Result
}

func newChangeSearch(opts Options) *changeSearch {
	s := &changeSearch{opts: opts, names: slices.Clone(nodeNames[:firstAcceptor]), commands: map[string]any{},
		factsCache: map[key]*logFacts{}, staleReadCache: map[string]bool{}}
	s.dumper.change = true
	s.sets, _ = parseChange(opts.Change)
	s.initialMembers, _ = s.initialMembers.Configure(&paxos.Configure{Set: s.sets[0][0]}, paxos.Position{Slot: 1})
	if opts.Decided {
		s.initialMembers, _ = s.initialMembers.Configure(&paxos.Configure{Base: 1, Set: s.sets[1][0]},
			paxos.Position{Slot: 2})
	}
	all := slices.Concat(s.sets...)
	for index := firstAcceptor; index < len(s.initial); index++ {
		s.names = append(s.names, diskAt(index).Acceptor)
	}
	for index := range s.initial {
		lists := func(set paxos.Set) bool { return set.Has(diskAt(index)) }
		if index < firstAcceptor || slices.ContainsFunc(all, lists) {
			s.initial[index] = s.internNode(&changeNode{roleID: s.internRole(s.newRole(index), index, nil)})
		}
	}
	for k := range opts.Commands {
		step := stepSubmit | s.internMessage(client, "", paxos.Propose{Commands: []paxos.Command{command(uint32(k))}})
		for index := range firstAcceptor {
			if !opts.OneProposerEach || k%firstAcceptor == index {
				s.submits[index] = append(s.submits[index], step)
			}
		}
	}
	return s
}

// internRole returns the ID of a role's current state, which the steps in path have led to.
func (s *changeSearch) internRole(role paxos.Role, index int, path []uint32) uint32 {
	k := keyOf(s.dumper.dump([]byte{byte(index)}, reflect.ValueOf(role)))
	return s.roleStates.intern(k, func(r *changeRoleState) {
		*r = changeRoleState{index: index, path: path, key: k, steps: map[uint32]*changeStep{}}
		if p, ok := role.(proposerRole); ok {
			r.leads, r.next = p.Status().Leading, p.Status().Next
		} else if m, ok := receive(role, learnerID, 0, paxos.Highest{}).Send[0].Message.(paxos.HighestIs); ok {
			m.Life = firstLife
			r.readReply = s.internMessage(s.names[index], learnerID, m)
		}
	})
}

// step returns a role's output for a step. It runs a real role the first time, and caches the result.
func (s *changeSearch) step(r *changeRoleState, step uint32) *changeStep {
	if known := r.steps[step]; known != nil {
		return known
	}
	role := s.newRole(r.index)
	for _, before := range r.path {
		s.runStep(role, before)
	}
	out := s.runStep(role, step)
	s.result.RoleSteps++
	result := &changeStep{sent: s.internMessages(out.Send),
		roleID: s.internRole(role, r.index, append(slices.Clip(r.path), step))}
	if out.Broken != nil {
		result.broken = out.Broken.Error()
	}
	for _, record := range out.Persist {
		if accepted, ok := record.(paxos.AcceptedRecord); ok {
			for _, p := range accepted.Proposals {
				result.votes = append(result.votes, internVote(&s.votes, p.Slot, accepted.Ballot, p.Value))
			}
		}
	}
	r.steps[step] = result
	return result
}

// internNode returns the ID of the node that equals d, and stores d if it is new.
func (s *changeSearch) internNode(d *changeNode) uint32 {
	role := s.roleStates.get(d.roleID)
	b := appendUvarint(nil, uint64(role.readReply))
	for _, id := range d.sent {
		if s.messages.get(id).envelope.To == learnerID {
			b = appendUvarint(b, uint64(id))
		}
	}
	facts := keyOf(fmt.Append(b, d.votes))
	k := keyOf(fmt.Append(nil, d.roleID, d.sent, d.votes, d.submitted, d.campaigns, d.broken))
	return s.nodes.intern(k, func(n *changeNode) {
		n.roleID, n.sent, n.votes, n.submitted = d.roleID, d.sent, d.votes, d.submitted
		n.campaigns, n.broken, n.key, n.factsKey = d.campaigns, d.broken, k, facts
	})
}

// next returns the node after a step, or the same node if the step exceeds the bounds or changes nothing.
func (s *changeSearch) next(id, step uint32) uint32 {
	n := s.nodes.get(id)
	if next, ok := n.memo.get(step); ok {
		return next
	}
	role, next, allowed := s.roleStates.get(n.roleID), id, true
	d := &changeNode{sent: n.sent, votes: n.votes, submitted: n.submitted, campaigns: n.campaigns}
	switch kind := step & stepKindMask; kind {
	case stepCampaign:
		d.campaigns++
		allowed = d.campaigns <= s.opts.Campaigns[role.index]
	case stepSubmit, stepFinish:
		d.submitted, allowed = withElement(n.submitted, step)
		allowed = allowed && role.leads && (kind == stepFinish || int(role.next) <= s.opts.Slots)
	}
	if allowed {
		done := s.step(role, step)
		d.roleID, d.broken = done.roleID, done.broken
		for _, id := range done.sent {
			d.sent, _ = withElement(d.sent, id)
		}
		for _, id := range done.votes {
			d.votes, _ = withElement(d.votes, id)
		}
		next = s.internNode(d)
	}
	n.memo.put(step, next)
	return next
}

// steps calls try with every step that may come next in the state st, and the index of the node that takes it. l
// describes the log in that state. Any message that was ever sent may arrive, again or late.
func (s *changeSearch) steps(st *changeState, l *logFacts, try func(index int, step uint32)) {
	for index, id := range st {
		if id == 0 {
			continue
		}
		for _, message := range s.nodes.get(id).sent {
			if to := s.messages.get(message).index; to >= 0 {
				try(to, stepMessage|message)
			}
		}
		for i, step := range l.announcements {
			if c := l.configurations[i+1]; index < firstAcceptor || c.Since != c.At { // skip "has begun" for acceptors
				try(index, step)
			}
		}
	}
	for index := range firstAcceptor {
		try(index, stepCampaign)
		try(index, stepCampaign|newcomersReady)
		for _, steps := range [][]uint32{s.submits[index], l.proposals} {
			for _, step := range steps {
				try(index, step)
			}
		}
		if s.opts.Finish {
			try(index, stepFinish)
		}
	}
}

func (s *changeSearch) keyOf(st *changeState) (k key) {
	for _, id := range st {
		if id != 0 {
			k = k.plus(s.nodes.get(id).key)
		}
	}
	return k
}

// numberedState is a state with its index in changeSearch.parents.
type numberedState struct {
	state  changeState
	number uint32
}

// run visits all states, breadth first.
func (s *changeSearch) run(ctx context.Context) Result {
	r, began, seen := &s.result, time.Now(), newVisited()
	seen.add(s.keyOf(&s.initial), 0)
	s.parents = []parentLink{{}}
	level := []numberedState{{state: s.initial}}
	for r.StopReason == "" && len(level) > 0 && (s.opts.Depth == 0 || r.Depth < s.opts.Depth) {
		var next []numberedState
		for len(level) > 0 && r.StopReason == "" {
			next = s.expand(&level[0], seen, next)
			if level = level[1:]; r.StopReason == "" && len(level)%batchSize == 0 && len(level)+len(next) > 0 {
				r.StopReason = s.stopReason(ctx, began)
			}
		}
		if level = append(level, next...); r.StopReason == "" && len(level) > 0 {
			r.Depth++
		}
	}
	r.States, r.Families, r.Frontier, r.Complete = uint64(len(s.parents)), uint64(len(s.parents)),
		len(level), r.StopReason == ""
	r.RoleStates, r.Messages = uint64(s.roleStates.count.Load()), uint64(s.messages.count.Load())
	r.Seconds, r.Megabytes = time.Since(began).Seconds(), peakMiB()
	return *r
}

// stopReason returns why the run must end, or "".
func (s *changeSearch) stopReason(ctx context.Context, began time.Time) string {
	switch o := &s.opts; {
	case ctx.Err() != nil:
		return "it was interrupted"
	case o.States > 0 && uint64(len(s.parents)) >= o.States:
		return "the bound of states is reached"
	case o.For > 0 && time.Since(began) >= o.For:
		return "the time limit is reached"
	case o.Megabytes > 0 && peakMiB() >= o.Megabytes:
		return "the bound of memory is reached"
	}
	return ""
}

// expand checks the unvisited states that are one step away from a state, and appends them to next.
func (s *changeSearch) expand(from *numberedState, seen *visitedSet, next []numberedState) []numberedState {
	r, before := &s.result, s.factsOf(&from.state)
	s.steps(&from.state, before, func(index int, step uint32) {
		st := from.state
		if st[index] = s.next(st[index], step); st == from.state || r.Violation != nil {
			return
		}
		r.Transitions++
		after := before
		if index >= firstAcceptor {
			after = s.factsOf(&st)
		}
		r.Chosen += uint64(len(after.chosen) - len(before.chosen))
		if !seen.add(s.keyOf(&st), 0) {
			return
		}
		next = append(next, numberedState{st, uint32(len(s.parents))})
		s.parents = append(s.parents, parentLink{from.number, step, uint8(index)})
		if failed := s.check(after, s.nodes.get(from.state[index]), s.nodes.get(st[index])); failed != nil {
			r.StopReason, r.Violation = "a violation", &Violation{failed.checker, failed.text, s.lastTrace()}
		}
	})
	return next
}

// lastTrace describes the steps to the state that was reached last.
func (s *changeSearch) lastTrace() (lines []string) {
	var path []parentLink
	for i := uint32(len(s.parents) - 1); i > 0; i = s.parents[i].parent {
		path = append(path, s.parents[i])
	}
	slices.Reverse(path)
	st := s.initial
	for i, t := range path {
		action := "campaigns"
		switch kind := t.step & stepKindMask; {
		case t.step == stepCampaign|newcomersReady:
			action += ", or switches to the new configuration, which all acceptors know"
		case kind == stepFinish:
			action = "is asked to finish all slots"
		case kind != stepCampaign:
			e := s.messages.get(t.step & stepArgMask).envelope
			action = fmt.Sprintf("receives from %s: %s", e.From, formatMessage(e.Message))
		}
		lines = append(lines, fmt.Sprintf("%d. %s %s", i+1, s.names[t.index], action))
		old := s.nodes.get(st[t.index])
		st[t.index] = s.next(st[t.index], t.step)
		for _, e := range s.sentSince(old, s.nodes.get(st[t.index])) {
			lines = append(lines, fmt.Sprintf("    %s sends to %s: %s", e.From, e.To, formatMessage(e.Message)))
		}
	}
	return lines
}

// sentSince returns the messages that a node has sent since an older state.
func (s *changeSearch) sentSince(old, now *changeNode) (list []*paxos.Envelope) {
	for _, id := range now.sent {
		if _, had := slices.BinarySearch(old.sent, id); !had {
			list = append(list, &s.messages.get(id).envelope)
		}
	}
	return list
}
