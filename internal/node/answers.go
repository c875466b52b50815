package node

import "paxos/paxos"

// pendingQuestion is a message from a caller in this process, who waits for the role's answer (see Loop.Do and
// Loop.Ask).
type pendingQuestion struct {
	id       paxos.NodeID
	callback func(paxos.Envelope, error) // set by Ask; nil for Do
	answer   chan answer                 // Do waits on this channel; capacity 1
	// The role answers a Propose in parts, as the slots of its commands are chosen.
	commands map[paxos.CommandName]bool // the commands that have no answer yet
	placed   []paxos.Placed
}

type answer struct {
	envelope paxos.Envelope
	err      error
}

// pendingAnswer is an answer that deliver has yet to pass to its caller.
type pendingAnswer struct {
	question *pendingQuestion
	envelope paxos.Envelope
}

// complete passes an answer or an error to the caller.
func (a *pendingQuestion) complete(e paxos.Envelope, err error) {
	if a.callback != nil {
		a.callback(e, err)
		return
	}
	a.answer <- answer{e, err}
}

// expect records the commands of a Propose, each of which needs an answer.
func (a *pendingQuestion) expect(m paxos.Message) {
	propose, ok := m.(paxos.Propose)
	if !ok {
		return
	}
	a.commands = make(map[paxos.CommandName]bool, len(propose.Commands))
	for _, c := range propose.Commands {
		a.commands[c.Name()] = true
	}
}

// merge merges e into the answer so far, and reports whether the result is complete. The answer to a Propose is
// complete when all its commands are chosen, or when any is refused. A refusal of only some commands is Uncertain.
func (a *pendingQuestion) merge(e paxos.Envelope) (paxos.Envelope, bool) {
	switch m := e.Message.(type) {
	case paxos.Proposed:
		for _, p := range m.Placed {
			delete(a.commands, paxos.CommandName{Session: p.Session, Sequence: p.Sequence})
		}
		a.placed = append(a.placed, m.Placed...)
		e.Message = paxos.Proposed{Placed: a.placed}
		return e, len(a.commands) == 0
	case paxos.Refused:
		// The commands that the refusal does not name are chosen or still pending.
		for _, name := range m.Commands {
			delete(a.commands, name)
		}
		m.Uncertain = m.Uncertain || len(a.placed) > 0 || len(a.commands) > 0
		e.Message = m
	}
	return e, true
}

// hasReply reports whether a role replies to the sender of m.
func hasReply(m paxos.Message) bool {
	switch m.(type) {
	case paxos.Survey, paxos.Prepare, paxos.Accept, paxos.Heartbeat, paxos.Highest, paxos.CatchUp,
		paxos.Propose, paxos.Init, paxos.Begin, paxos.Form, paxos.Enroll, paxos.Submit, paxos.AskRead,
		paxos.InstallState, paxos.Locate:
		return true
	}
	return false
}
