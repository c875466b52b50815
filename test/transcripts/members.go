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

// These are the ticks between two reports of a learner, and the ticks to wait for a lost disk.
const (
	reportTicks = 5
	healTicks   = 30
)

// membersMayChange: "members may change"; it comes before the cast.
func membersMayChange(s *Stage, _ string) error {
	if len(s.actors) > 0 {
		return errors.New("the cast is on the stage already")
	}
	s.changing = true
	return nil
}

// keepMembers gives a learner that is about to start a disk, and lets it write the members into the log.
func (s *Stage) keepMembers(a *actor, cfg *learner.Config) {
	a.snapshot = 0
	cfg.Store, cfg.ReportTicks, cfg.HealTicks = paxos.StoreID(s.draw()), reportTicks, healTicks
	cfg.Members, cfg.WantsMembers, cfg.Encode = a.machine.Members, a.machine.WantsMembers, kv.Encode
	cfg.Chores = func(paxos.LogTime) [][]byte { return nil }
}

// saveSnapshot plays the keeper of a learner's snapshots. It only notes their slots.
func (s *Stage) saveSnapshot(e paxos.Envelope) {
	m, ok := e.Message.(paxos.SaveSnapshot)
	if !ok {
		s.object("%s wants a %T, and the stage keeps no snapshots", e.From, e.Message)
		return
	}
	a := s.actor(e.From)
	saved := paxos.SnapshotSaved{Slot: m.State.Applied() - 1, Previous: a.snapshot}
	a.snapshot = saved.Slot
	s.say(string(a.id)+" saves", fmt.Sprintf("a snapshot of slot %d", saved.Slot))
	s.mail = append(s.mail, &letter{Envelope: paxos.Envelope{From: paxos.Keeper, To: a.id, Message: saved}})
}

// bring: "bring acceptor4" starts an acceptor that the seeds do not name.
func bring(s *Stage, rest string) error {
	a := &actor{id: paxos.NodeID(rest), kind: paxos.AcceptorRole}
	if !s.changing || s.actor(a.id) != nil || !strings.HasPrefix(rest, string(a.kind)) {
		return fmt.Errorf("%q: a new acceptor is needed, and members that may change", rest)
	}
	s.actors = append(s.actors, a)
	s.start(a)
	return nil
}

// change: "change learner1 to acceptor1, acceptor2, acceptor4".
func change(s *Stage, rest string) error {
	who, set, _ := strings.Cut(rest, " to ")
	acceptors, err := s.parseSet(set, nil)
	if err != nil {
		return err
	}
	return s.each(who, func(a *actor) error {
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

// configuration is the newest that a node knows, nil for none.
func (a *actor) configuration() *paxos.Configuration {
	return a.role.(interface{ Known() *paxos.Adoption }).Known().Configuration
}

// stageText describes how far a configuration has come.
func stageText(c *paxos.Configuration) string {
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
func (s *Stage) membersText(m paxos.Message) string {
	if m, ok := m.(paxos.Configured); ok {
		c := m.Configuration
		return fmt.Sprintf("configured: by slot %d %s: %s", c.At, stageText(c), s.storesText(c.Disks))
	}
	return ""
}

// membersBodyText describes the body of a Configure or a Hold, and returns "" for any other.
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

// commandText names a command. That of a learner has no session, and its number is a hash.
func commandText(session paxos.SessionID, sequence paxos.Sequence) string {
	if session == 0 {
		return "it"
	}
	return fmt.Sprintf("command %d", sequence)
}
