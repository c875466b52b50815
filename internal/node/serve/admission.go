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

// How large things may be. What is let into the log must fit into every message
// that tells of it, or it would be chosen and never learned:
//
//   - a command: the largest value (config.MaxValueLimit, 4 MiB) and less than
//     1 MiB beside it, which is what transactions have room for;
//   - a slot's value, and so a Propose, Accept or page of a service: one such
//     command, or about 1 MiB of smaller ones;
//   - a page of Promise, Learn, Voted or Chosen: one such value, or 1 MiB of
//     smaller ones, each with its slot, ballot and digest; of no-ops, which
//     have only these, about 10 MiB;
//   - an Accept by hand: acceptLimit, the largest of all.
//
// A frame of a stream may have twice that (transport.MaxFrameBytes), and nothing comes near it.
const (
	acceptLimit    = 16 << 20
	postedCommands = 4096    // of a Propose by POST
	postedMargin   = 1 << 20 // of a Propose by POST, besides one value

	// BodyMargin is what a command's body may have besides one value: names, or the rest of a
	// transaction.
	BodyMargin = postedMargin - 1024
)

// admission is rsm.Rules.Check.
type admission func(paxos.Command) error

// Admit keeps out of the log what the state machine cannot read, and what is
// too large. The loop asks it about what comes from outside, over a stream or
// by POST. Commands without a session are for learners alone, who propose them
// over their streams; known gives the configuration that lists them.
func Admit(s *config.Settings, rules rsm.Rules, known func() *paxos.Configuration) func(paxos.Envelope) error {
	a := admission(rules.Check)
	return func(e paxos.Envelope) error {
		byHand := strings.HasPrefix(string(e.From), paxos.LocalPrefix)
		switch m := e.Message.(type) {
		case paxos.Propose:
			if byHand && len(m.Commands) > postedCommands {
				return codec.Oversize("%d commands, at most %d are allowed in one request", len(m.Commands),
					postedCommands)
			}
			most := s.MaxValueBytes + postedMargin
			if n := (paxos.Value{Commands: m.Commands}).Size(); byHand && n > most {
				return codec.Oversize("the commands have %d bytes in all, at most %d are allowed in one request", n,
					most)
			}
			c := known()
			return a.commands(m.Commands, c != nil && c.ListsLearner(e.From))
		case paxos.Accept:
			return a.accept(m, byHand)
		case paxos.Configured:
			return refuseIf(byHand)
		case paxos.Surveyed:
			return refuseIf(byHand && m.Configuration != nil)
		}
		return nil
	}
}

// refuseIf refuses a configuration that was written by hand: a node takes any newer one for one of the log.
func refuseIf(forged bool) error {
	if forged {
		return errors.New("only nodes may send configurations; POST /members at a learner changes the members")
	}
	return nil
}

func (a admission) commands(commands []paxos.Command, mayLackSession bool) error {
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

// accept checks the commands of an Accept by hand; a leader has checked its own. A person may have to adopt a learner's
// command, so acceptor.Trial decides about commands without a session.
func (a admission) accept(m paxos.Accept, byHand bool) error {
	n := 0
	for _, p := range m.Proposals {
		n += p.Value.Size()
	}
	if n > acceptLimit {
		return codec.Oversize("the proposals have %d bytes in all, at most %d are allowed", n, acceptLimit)
	}
	for _, p := range m.Proposals {
		if !byHand {
			break
		}
		if err := cmp.Or(refuseIf(p.Value.Began != 0), a.commands(p.Value.Commands, true)); err != nil {
			return err
		}
	}
	return nil
}
