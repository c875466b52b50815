package transcripts

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"paxos/acceptor"
	"paxos/internal/base/human"
	"paxos/internal/kv"
	"paxos/internal/session"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// This file has the commands of a transcript's script that print or check the nodes' state.

// cmdShow prints the state of nodes.
func cmdShow(s *Runner, args string) error {
	return s.forEachNode(args, func(a *node) error {
		s.print(fmt.Sprintf("%-*s%s", leftColumnWidth, a.id, s.stateText(a)))
		if a.kind == paxos.AcceptorRole {
			entries, _ := a.acceptedEntries()
			for _, slot := range slices.Sorted(maps.Keys(entries)) {
				e := entries[slot]
				s.print(fmt.Sprintf("%-*sslot %d accepted under %v: %s", leftColumnWidth, "", slot, e.Ballot,
					ValueText(e.Value)))
			}
		}
		return nil
	})
}

func (s *Runner) stateText(a *node) string {
	switch role := a.role.(type) {
	case *proposer.Proposer:
		st := role.Status()
		text := st.Phase.String()
		if st.Phase != proposer.Following {
			text += fmt.Sprintf(" with ballot %v", st.Ballot)
		}
		if st.InFlight+st.Waiting > 0 {
			text += fmt.Sprintf("; %d slots in flight, %d commands waiting", st.InFlight, st.Waiting)
		}
		return text + watermarksText(st.Chosen, 0)
	case *acceptor.Acceptor:
		st := role.Status()
		return fmt.Sprintf("%v of %s, with %s; promised %v%s%s", st.Standing, s.names.cluster(st.Cluster),
			s.names.store(st.Store),
			st.Promise, watermarksText(0, st.Floor), s.reasonText(st.Why))
	case *learner.Learner:
		return fmt.Sprintf("applied below slot %d; slots with votes above: %d", role.Status().Applied,
			role.Status().Open)
	case *session.Session:
		return fmt.Sprintf("%d commands sent, %d not answered", role.Status().Sequence, role.Status().Pending)
	}
	return "down"
}

// whyNotVoting returns why an acceptor does not vote, or "".
func (a *node) whyNotVoting() string {
	if role, ok := a.role.(*acceptor.Acceptor); ok {
		return role.WhyNotVoting()
	}
	return ""
}

func (a *node) pendingCommands() int {
	if role, ok := a.role.(*session.Session); ok {
		return role.Status().Pending
	}
	return 0
}

// cmdLog prints what learners have applied, slot by slot, and the resulting values.
func cmdLog(s *Runner, args string) error {
	return s.forEachNode(args, func(a *node) error {
		for _, e := range a.log() {
			s.print(fmt.Sprintf("%-*sslot %d: %s", leftColumnWidth, a.id, e.Slot, ValueText(e.Value)))
		}
		values := strings.Join(a.valueTexts(), ", ")
		if values == "" {
			values = "none"
		}
		s.print(fmt.Sprintf("%-*svalues: %s", leftColumnWidth, a.id, values))
		return nil
	})
}

func (a *node) valueTexts() []string {
	var list []string
	for _, v := range a.values() {
		list = append(list, strconv.Quote(v.Value))
	}
	return list
}

func (a *node) logTexts() []string {
	var list []string
	for _, e := range a.log() {
		list = append(list, ValueText(e.Value))
	}
	return list
}

// cmdExpect fails the transcript unless a fact holds. Unlike the printed conversation, -rewrite never changes an
// expectation. The forms are `leader: proposer1`, `log learners: "a", no-op`, `values learner1: "a"`, `answer client1
// command 1: applied in slot 1`, `standing acceptor1: member`, and `slot 4: "a"` or `slot 4: open` for what all disks
// together have chosen.
func cmdExpect(s *Runner, args string) error {
	about, want, ok := strings.Cut(args, ":")
	if !ok {
		return fmt.Errorf("%q: a colon is needed", args)
	}
	want = strings.TrimSpace(want)
	what, subject, _ := strings.Cut(about, " ")
	check := func(got string) error {
		if got == "" {
			got = "nothing"
		}
		if got != want {
			return fmt.Errorf("expected %s: %s; got: %s", about, want, got)
		}
		return nil
	}
	switch what {
	case "leader":
		if len(s.leaders()) == 0 {
			return check("nobody")
		}
		return check(human.List(s.leaders()))
	case "log":
		return s.forEachNode(subject, func(a *node) error { return check(strings.Join(a.logTexts(), ", ")) })
	case "values":
		return s.forEachNode(subject, func(a *node) error { return check(strings.Join(a.valueTexts(), ", ")) })
	case "answer":
		return check(s.answers[subject])
	case "standing":
		return s.forEachNode(subject, func(a *node) error { return check(a.identity.Standing.String()) })
	case "slot":
		n, err := parseNumber(subject)
		if err != nil {
			return err
		}
		if value, ok := s.judge.Chosen(paxos.Slot(n)); ok {
			return check(ValueText(value))
		}
		return check("open")
	}
	return fmt.Errorf("%q cannot be expected", what)
}

// acceptedEntries returns the last accepted entry of each slot on an acceptor's disk, and the slot below which the disk
// is truncated.
func (a *node) acceptedEntries() (entries map[paxos.Slot]paxos.Entry, floor paxos.Slot) {
	entries = map[paxos.Slot]paxos.Entry{}
	for _, rec := range a.disk {
		switch r := rec.(type) {
		case paxos.AcceptedRecord:
			for _, p := range r.Proposals {
				entries[p.Slot] = paxos.Entry{Slot: p.Slot, Ballot: r.Ballot, Value: p.Value}
			}
		case paxos.FloorRecord:
			floor = max(floor, r.Floor)
		}
	}
	return entries, floor
}

// log returns what a learner has applied, in slot order.
func (a *node) log() []paxos.Entry {
	l, ok := a.role.(*learner.Learner)
	if !ok {
		return nil
	}
	return l.Chosen(1, 1<<40)
}

// values returns the values that were appended to a learner's state.
func (a *node) values() []kv.Value {
	if a.machine == nil {
		return nil
	}
	list, _ := a.machine.Values(0, 0, 1<<30)
	return list
}
