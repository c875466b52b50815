package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paxos/paxos"
)

// explain rebuilds a shortest trace to a violation. Of several violations it takes the one whose state has the lowest
// key (hash), so that the result does not depend on the number of workers.
func (s *search) explain(found []finding) *Violation {
	slices.SortFunc(found, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.to.lo, b.to.lo), cmp.Compare(a.from.lo, b.from.lo))
	})
	first := found[0]
	chain := []uint64{first.to.lo}
	for lo := first.from.lo; lo != 0; lo = s.visited.parent(lo) {
		chain = append(chain, lo)
	}
	slices.Reverse(chain)
	v := &Violation{Checker: first.failure.checker, Text: first.failure.text}
	cache := s.workers[0].cache
	// The trace keeps the acceptors' initial names, although each state on it was stored under canonical names
	// (symmetry.go).
	current := s.space.initialState(cache)
	for _, to := range chain[1:] {
		var successor *state
		s.space.successors(cache, &current, func(next state, index int, step uint32) {
			c, _, _ := s.space.canonical(cache, next)
			if successor != nil || s.space.keyOf(c).lo != to {
				return
			}
			v.Trace = append(v.Trace, s.space.describeStep(cache, &current, &next, index, step)...)
			successor = &next
			if failed := s.space.check(cache, &next, index, current[index]); failed != nil {
				v.Checker, v.Text = failed.checker, failed.text
			}
		})
		if successor == nil {
			v.Trace = append(v.Trace,
				"(the trace is lost here: role states that compared equal differ, which is a bug in package model)")
			return v
		}
		current = *successor
	}
	return v
}

// describeStep describes one step of the node at index: what happened, what was written, and what was sent. space.go
// explains how a step is encoded.
func (w *stateSpace) describeStep(cache *roleCache, before, after *state, index int, step uint32) []string {
	name, arg := nodeNames[index], step&stepArgMask
	old, now := w.nodes.get(before[index]), w.nodes.get(after[index])
	var line string
	switch step & stepKindMask {
	case stepMessage, stepCrashBeforeSend:
		e := w.deliver(arg>>2, uint8(index), arg&3)
		line = fmt.Sprintf("%s ──▶ %s: %s", e.From, name, formatMessage(e.Message))
		if step&stepKindMask == stepCrashBeforeSend {
			line += "; crashes after writing, before sending, and restarts"
		}
	case stepCrash:
		line = fmt.Sprintf("%s crashes and restarts", name)
	case stepCampaign:
		pair := quorumPairs[arg>>26]
		line = fmt.Sprintf("%s learns from %s and %s that nobody leads, and campaigns", name,
			nodeNames[firstAcceptor+pair[0]], nodeNames[firstAcceptor+pair[1]])
	case stepSubmit:
		line = fmt.Sprintf("%s ──▶ %s: propose %s", client, name, command(arg).Body)
	case stepHeartbeat:
		line = fmt.Sprintf("%s sends heartbeats", name)
	case stepFinish:
		line = fmt.Sprintf("%s ──▶ %s: finish every slot", nodeNames[learnerIndex], name)
	}
	lines := []string{line}
	for _, id := range now.votes {
		if _, fresh := withElement(old.votes, id); fresh {
			v := w.votes.get(id)
			lines = append(lines, fmt.Sprintf("    %s writes: accepted slot %d %s under %v", name, v.slot,
				formatValue(v.value), v.ballot))
		}
	}
	if now.promise != old.promise {
		lines = append(lines, fmt.Sprintf("    %s writes: promised %v", name, now.promise))
	}
	return append(lines, w.describeMessages(name, old, now)...)
}

// describeMessages lists a step's messages, each once with all its receivers.
func (w *stateSpace) describeMessages(name paxos.NodeID, old, now *node) (lines []string) {
	receivers := map[uint32][]string{}
	var order []uint32
	for to, list := range now.sentTo {
		for _, id := range list {
			if _, fresh := withElement(old.sentTo[to], id); !fresh {
				continue
			}
			if receivers[id] == nil {
				order = append(order, id)
			}
			receivers[id] = append(receivers[id], string(nodeNames[to]))
		}
	}
	for _, id := range order {
		lines = append(lines, fmt.Sprintf("    %s sends to %s: %s", name, strings.Join(receivers[id], ", "),
			formatMessage(w.messages.get(id).envelope.Message)))
	}
	return lines
}

// formatValue formats a value: the bodies of its commands, or "no-op".
func formatValue(v paxos.Value) string {
	if v.Began > 0 {
		return fmt.Sprint("start of configuration ", v.Began)
	}
	if v.IsNoop() {
		return "no-op"
	}
	var list []string
	for _, c := range v.Commands {
		list = append(list, string(c.Body))
	}
	return strings.Join(list, "+")
}

// formatMessage describes a message in words.
func formatMessage(m paxos.Message) string {
	var list []string
	switch m := m.(type) {
	case paxos.Prepare:
		return fmt.Sprintf("prepare %v from slot %d", m.Ballot, m.First)
	case paxos.Promise:
		for _, e := range m.Entries {
			list = append(list, fmt.Sprintf("slot %d %s under %v", e.Slot, formatValue(e.Value), e.Ballot))
		}
		return fmt.Sprintf("promise %v from slot %d, below %d is chosen: accepted [%s]", m.Ballot, m.First, m.Chosen,
			strings.Join(list, ", "))
	case paxos.Accept:
		for _, p := range m.Proposals {
			list = append(list, fmt.Sprintf("slot %d %s", p.Slot, formatValue(p.Value)))
		}
		return fmt.Sprintf("accept %v, below %d is chosen: %s", m.Ballot, m.Chosen, strings.Join(list, ", "))
	case paxos.Accepted:
		return fmt.Sprintf("accepted %v: slots %v", m.Ballot, m.Slots)
	case paxos.Nack:
		return fmt.Sprintf("nack %v: %v, promise %v", m.Ballot, m.Reason, m.Promise)
	case paxos.Heartbeat:
		return fmt.Sprintf("heartbeat %v, below %d is chosen", m.Ballot, m.Chosen)
	case paxos.Learn:
		for _, v := range m.Votes {
			what := "value " + v.Digest.String()
			if v.Value != nil {
				what = formatValue(*v.Value)
			}
			list = append(list, fmt.Sprintf("slot %d %s under %v", v.Slot, what, v.Ballot))
		}
		return "learn: " + strings.Join(list, ", ")
	case paxos.Configured:
		c := m.Configuration
		return fmt.Sprintf("configuration %d of slot %d: %v, since slot %d", c.Number, c.At, c.Acceptors(), c.Since)
	case paxos.Propose:
		return "propose " + formatValue(paxos.Value{Commands: m.Commands})
	case paxos.Proposed:
		for _, p := range m.Placed {
			list = append(list, fmt.Sprintf("command %d in slot %d", p.Sequence, p.Slot))
		}
		return "proposed: " + strings.Join(list, ", ")
	}
	return m.Kind().String()
}
