package serve

import (
	"cmp"
	"errors"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/node/config"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// These constants limit the size of messages. A value that enters the log must fit into every message that carries it,
// or it would be chosen but never learned. The sizes are:
//
//   - a command: the largest value (config.MaxValueLimit, 4 MiB), plus less
//     than 1 MiB for the rest of a transaction;
//   - a slot's value, and so a Propose, Accept or page of a service: one such
//     command, or about 1 MiB of smaller ones;
//   - a page of Promise, Learn, Voted or Chosen: one such value, or 1 MiB of
//     smaller ones, each with its slot, ballot and digest; a page of no-ops,
//     which have only these fields, has about 10 MiB;
//   - a manual Accept: acceptLimit, the largest of all.
//
// A frame of a stream may be twice as large (transport.MaxFrameBytes), so every message fits.
const (
	acceptLimit       = 16 << 20
	maxPostedCommands = 4096    // commands in a Propose that is sent by POST
	postedMargin      = 1 << 20 // bytes in such a Propose, in addition to one value

	// BodyMargin is the room in a command's body in addition to one value, for keys or the rest of a transaction.
	BodyMargin = postedMargin - 1024
)

// commandCheck has the type of rsm.Rules.Check.
type commandCheck func(paxos.Command) error

// Admit returns a check that keeps unreadable and oversized commands out of the log. The loop applies it to all
// messages from outside, whether they came over a stream or manually, by POST. Only learners may propose commands
// without a session, over their streams. known returns the configuration that lists the learners.
func Admit(s *config.Settings, rules rsm.Rules, known func() *paxos.Configuration) func(paxos.Envelope) error {
	a := commandCheck(rules.Check)
	return func(e paxos.Envelope) error {
		isManual := strings.HasPrefix(string(e.From), paxos.LocalPrefix)
		switch m := e.Message.(type) {
		case paxos.Propose:
			if isManual && len(m.Commands) > maxPostedCommands {
				return codec.Oversize("%d commands, at most %d are allowed in one request", len(m.Commands),
					maxPostedCommands)
			}
			limit := s.MaxValueBytes + postedMargin
			if n := (paxos.Value{Commands: m.Commands}).Size(); isManual && n > limit {
				return codec.Oversize("the commands have %d bytes in all, at most %d are allowed in one request", n,
					limit)
			}
			c := known()
			return a.checkAll(m.Commands, c != nil && c.ListsLearner(e.From))
		case paxos.Accept:
			return a.checkAccept(m, isManual)
		case paxos.Configured:
			return refuseManualConfig(isManual)
		case paxos.Surveyed:
			return refuseManualConfig(isManual && m.Configuration != nil)
		}
		return nil
	}
}

// refuseManualConfig refuses a configuration that was sent manually, because a node assumes that any newer
// configuration comes from the log.
func refuseManualConfig(isManual bool) error {
	if isManual {
		return errors.New("only nodes may send configurations; POST /members at a learner changes the members")
	}
	return nil
}

func (a commandCheck) checkAll(commands []paxos.Command, mayLackSession bool) error {
	for _, c := range commands {
		if err := a(c); err != nil {
			return err
		}
		if c.Session == 0 && !mayLackSession {
			return errors.New("a command without a session; only learners may send one, over their streams")
		}
	}
	return nil
}

// checkAccept checks the size of an Accept, and the commands of a manual Accept; a leader has already checked its
// commands. A person who runs a round manually may have to propose a learner's command again, so acceptor.Trial decides
// about commands without a session.
func (a commandCheck) checkAccept(m paxos.Accept, isManual bool) error {
	n := 0
	for _, p := range m.Proposals {
		n += p.Value.Size()
	}
	if n > acceptLimit {
		return codec.Oversize("the proposals have %d bytes in all, at most %d are allowed", n, acceptLimit)
	}
	for _, p := range m.Proposals {
		if !isManual {
			break
		}
		// Value.Began marks the start of a new configuration, which only a leader may set.
		if err := cmp.Or(refuseManualConfig(p.Value.Began != 0), a.checkAll(p.Value.Commands, true)); err != nil {
			return err
		}
	}
	return nil
}
