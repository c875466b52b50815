package transcripts

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/base/human"
	"paxos/internal/kv"
	"paxos/learner"
	"paxos/paxos"
)

// This file has the commands of a transcript's script that change the members. The script's command "cast" creates the
// nodes, which error messages call "the stage".
//
// reportTicks is the time between two reports of a learner, and healTicks the wait before a lost disk is replaced.
const (
	reportTicks = 5
	healTicks   = 30
)

// cmdMembersMayChange handles "members may change". It must come before "cast".
func cmdMembersMayChange(s *Runner, _ string) error {
	if len(s.nodes) > 0 {
		return errors.New("the cast is on the stage already")
	}
	s.membersMayChange = true
	return nil
}

// enableMembership configures a learner that is about to start: it gets a disk, and may write the members into the log.
func (s *Runner) enableMembership(a *node, cfg *learner.Config) {
	a.snapshot = 0
	cfg.Store, cfg.ReportTicks, cfg.HealTicks = paxos.StoreID(s.nextID()), reportTicks, healTicks
	cfg.Members, cfg.WantsMembers, cfg.Encode = a.machine.Members, a.machine.WantsMembers, kv.Encode
	cfg.Chores = func(paxos.LogTime) [][]byte { return nil }
}

// saveSnapshot acts as the goroutine that saves a learner's snapshots. It records only their slots.
func (s *Runner) saveSnapshot(e paxos.Envelope) {
	m, ok := e.Message.(paxos.SaveSnapshot)
	if !ok {
		s.addViolation("%s wants a %T, and the stage keeps no snapshots", e.From, e.Message)
		return
	}
	a := s.findNode(e.From)
	saved := paxos.SnapshotSaved{Slot: m.State.Applied() - 1, Previous: a.snapshot}
	a.snapshot = saved.Slot
	s.printLine(string(a.id)+" saves", fmt.Sprintf("a snapshot of slot %d", saved.Slot))
	s.inTransit = append(s.inTransit,
		&pendingMessage{Envelope: paxos.Envelope{From: paxos.Keeper, To: a.id, Message: saved}})
}

// cmdBring handles "bring acceptor4", which starts an acceptor that is not one of the initial members.
func cmdBring(s *Runner, args string) error {
	a := &node{id: paxos.NodeID(args), kind: paxos.AcceptorRole}
	if !s.membersMayChange || s.findNode(a.id) != nil || !strings.HasPrefix(args, string(a.kind)) {
		return fmt.Errorf("%q: a new acceptor is needed, and members that may change", args)
	}
	s.nodes = append(s.nodes, a)
	s.start(a)
	return nil
}

// cmdChange makes a learner propose new acceptors: "change learner1 to acceptor1, acceptor2, acceptor4".
func cmdChange(s *Runner, args string) error {
	who, set, _ := strings.Cut(args, " to ")
	acceptors, err := s.parseSet(set, nil)
	if err != nil {
		return err
	}
	return s.forEachNode(who, func(a *node) error {
		l, ok := a.role.(*learner.Learner)
		if !ok {
			return fmt.Errorf("%s is no learner that is up", a.id)
		}
		command, err := l.Plan(&learner.Wanted{Acceptors: acceptors, Learners: s.config.Learners, AtOnce: true}, 0)
		if err == nil {
			l.Change(command)
			s.turn(a, nil, false)
		}
		return err
	})
}

// configuration returns the newest configuration that a node knows, or nil.
func (a *node) configuration() *paxos.Configuration {
	return a.role.(interface{ Known() *paxos.Adoption }).Known().Configuration
}

// configurationText describes how far a configuration has got. It is "in the log" at first, has begun once the old
// acceptors choose no more values, and is complete once they may be deleted.
func configurationText(c *paxos.Configuration) string {
	switch {
	case c == nil || c.At == 0:
		return "no configuration"
	case c.Complete():
		return fmt.Sprintf("configuration %d, complete", c.Number)
	case c.Since > 0:
		return fmt.Sprintf("configuration %d, begun", c.Number)
	}
	return fmt.Sprintf("configuration %d, in the log", c.Number)
}

// membersText describes the messages about membership.
func (s *Runner) membersText(m paxos.Message) string {
	if m, ok := m.(paxos.Configured); ok {
		c := m.Configuration
		return fmt.Sprintf("configured: by slot %d %s: %s", c.At, configurationText(c), s.storesText(c.Disks))
	}
	return ""
}

// membersBodyText describes the body of a command that changes members (Configure), or by which a learner reports its
// snapshot of a change (Hold). It returns "" for any other command.
func membersBodyText(body []byte) string {
	operands := body[min(2, len(body)):]
	r := codec.NewReader(operands)
	if c := paxos.ReadConfigure(&r); bytes.Equal(body, kv.Encode(c)) {
		return "configure " + strings.ReplaceAll(human.List(c.Acceptors()), ", ", "/")
	}
	r = codec.NewReader(operands)
	if h := paxos.ReadHold(&r); bytes.Equal(body, kv.Encode(h)) {
		return fmt.Sprintf("%s holds slot %d", h.Learner, h.Base)
	}
	return ""
}

// commandText names a command. A learner's command has no session, and a hash as its number, so it is just "it".
func commandText(session paxos.SessionID, sequence paxos.Sequence) string {
	if session == 0 {
		return "it"
	}
	return fmt.Sprintf("command %d", sequence)
}
