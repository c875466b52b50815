package transcripts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"paxos/paxos"
	"paxos/proposer"
)

// This file has the commands of a transcript's script that inject faults. In their error messages, a node is "on the
// stage" if the script has created it.

// parseSet parses a list of nodes, such as "proposer1, acceptors". The word "rest" means every node that is not in
// except.
func (s *Runner) parseSet(text string, except []paxos.NodeID) ([]paxos.NodeID, error) {
	var list []paxos.NodeID
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		id := paxos.NodeID(word)
		switch {
		case word == "rest":
			for _, a := range s.nodes {
				if !slices.Contains(except, a.id) {
					list = append(list, a.id)
				}
			}
		case word == "acceptors" || word == "proposers" || word == "learners" || word == "clients":
			list = append(list, s.ids(paxos.RoleName(strings.TrimSuffix(word, "s")))...)
		case id == user || s.findNode(id) != nil:
			list = append(list, id)
		default:
			return nil, fmt.Errorf("there is no %q on the stage", word)
		}
	}
	return list, nil
}

// parseFilter parses "a, b → c" or "a | b" (both directions), optionally followed by a colon and kinds of message. ""
// matches every message.
func (s *Runner) parseFilter(text string) (f filter, err error) {
	text, kinds, _ := strings.Cut(text, ":")
	f.kinds = strings.FieldsFunc(kinds, func(r rune) bool { return r == ',' || r == ' ' })
	if strings.TrimSpace(text) == "" {
		return f, nil
	}
	left, right, oneWay := strings.Cut(text, "→")
	if !oneWay {
		if left, right, f.twoWay = strings.Cut(text, "|"); !f.twoWay {
			return f, fmt.Errorf("%q: a → b or a | b is needed", text)
		}
	}
	if f.from, err = s.parseSet(left, nil); err != nil {
		return f, err
	}
	if f.to, err = s.parseSet(right, f.from); err != nil {
		return f, err
	}
	if len(f.from) == 0 || len(f.to) == 0 {
		return f, fmt.Errorf("%q: nodes are needed on both sides", text)
	}
	return f, nil
}

// cmdCut makes links lose all messages, until "heal".
func cmdCut(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	for _, l := range f.links() {
		s.cuts[l] = true
	}
	return err
}

// cmdHeal repairs the given links, or all.
func cmdHeal(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	if args == "" {
		clear(s.cuts)
	}
	for _, l := range f.links() {
		delete(s.cuts, l)
	}
	return err
}

// cmdHold delays the messages that match a filter, until "release".
func cmdHold(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	f.text = args
	s.holds = append(s.holds, f)
	return err
}

// cmdRelease ends the hold that has the same filter text, or all holds. Their messages can be delivered again.
func cmdRelease(s *Runner, args string) error {
	before := len(s.holds)
	s.holds = slices.DeleteFunc(s.holds, func(f filter) bool { return args == "" || f.text == args })
	if len(s.holds) == before {
		return errors.New("nothing is held so")
	}
	for _, msg := range s.inTransit {
		msg.held = msg.held && s.matchesHold(msg)
	}
	return nil
}

// cmdDrop discards the messages in transit that match a filter.
func cmdDrop(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	if err == nil {
		s.Drop(f)
	}
	return err
}

// cmdRepeat sends the last delivered message that matches a filter again.
func cmdRepeat(s *Runner, args string) error {
	f, err := s.parseFilter(args)
	if err == nil && !s.Repeat(f) {
		err = errors.New("no such message was delivered before")
	}
	return err
}

// cmdCrash handles "crash a", which crashes a now, and "crash a before it writes" or "crash a after it writes", which
// crash it at its next disk write, before it sends anything.
func cmdCrash(s *Runner, args string) error {
	set, when := args, ""
	for _, w := range []string{"before", "after"} {
		if left, ok := strings.CutSuffix(args, " "+w+" it writes"); ok {
			set, when = left, w
		}
	}
	return s.forEachNode(set, func(a *node) error {
		switch {
		case a.role == nil:
			return fmt.Errorf("%s is down already", a.id)
		case when == "":
			s.Crash(a, "")
		default:
			a.crashAtWrite = when
		}
		return nil
	})
}

func cmdRestart(s *Runner, args string) error {
	return s.forEachNode(args, func(a *node) error {
		if a.role != nil {
			return fmt.Errorf("%s is up already", a.id)
		}
		s.Restart(a)
		return nil
	})
}

// cmdKnock handles "knock at proposer1: acceptor1, client1". The listed nodes learn that proposer1 is down, as from a
// refused connection.
func cmdKnock(s *Runner, args string) error {
	name, set, ok := strings.Cut(strings.TrimPrefix(args, "at "), ": ")
	target := s.findNode(paxos.NodeID(name))
	if !ok || target == nil {
		return fmt.Errorf("%q: at a node: those who knock", args)
	}
	if target.role != nil {
		return fmt.Errorf("%s is up, and would answer", name)
	}
	return s.forEachNode(set, func(a *node) error {
		if a.role == nil {
			return fmt.Errorf("%s is down", a.id)
		}
		s.turn(a, []*pendingMessage{{Envelope: paxos.Envelope{From: a.id, To: a.id,
			Message: paxos.Gone{Node: target.id}}}}, false)
		return nil
	})
}

// cmdWipe empties the disk of an acceptor that is down.
func cmdWipe(s *Runner, args string) error {
	return s.forEachNode(args, func(a *node) error {
		if a.role != nil || a.kind != paxos.AcceptorRole {
			return fmt.Errorf("%s: an acceptor that is down is needed", a.id)
		}
		a.disk, a.identity, a.starts, a.rolledBack = nil, paxos.Identity{}, 0, false
		return nil
	})
}

// cmdSave keeps a copy of an acceptor's disk.
func cmdSave(s *Runner, args string) error {
	return s.forEachNode(args, func(a *node) error {
		if a.kind != paxos.AcceptorRole {
			return fmt.Errorf("%s: an acceptor is needed", a.id)
		}
		a.saved = &node{identity: a.identity, disk: slices.Clone(a.disk), starts: a.starts}
		return nil
	})
}

// cmdPutBack handles "put back acceptor1": it replaces the disk with its saved copy.
func cmdPutBack(s *Runner, args string) error {
	return s.forEachNode(strings.TrimPrefix(args, "back "), func(a *node) error {
		if a.role != nil || a.saved == nil {
			return fmt.Errorf("%s: an acceptor that is down, and whose disk was saved, is needed", a.id)
		}
		s.printLine(string(a.id)+" is given",
			fmt.Sprintf("an old copy of its disk: %d records, and it had %d", len(a.saved.disk), len(a.disk)))
		a.disk, a.identity, a.starts = slices.Clone(a.saved.disk), a.saved.identity, a.saved.starts
		a.rolledBack = true
		return nil
	})
}

// promiseOn returns the last promise that was written to a disk.
func promiseOn(disk []paxos.Record) (b paxos.Ballot) {
	for _, rec := range disk {
		switch rec := rec.(type) {
		case paxos.PromisedRecord:
			b = rec.Ballot
		case paxos.AcceptedRecord:
			b = rec.Ballot
		case paxos.FloorRecord:
			b = rec.Promise
		}
	}
	return b
}

// cmdTruncate handles "truncate acceptor1 below 4". It writes the record of a truncation to the disk of an acceptor
// that is down.
func cmdTruncate(s *Runner, args string) error {
	set, below, _ := strings.Cut(args, " below ")
	floor, err := parseNumber(below)
	if err != nil {
		return err
	}
	return s.forEachNode(set, func(a *node) error {
		if a.role != nil || a.kind != paxos.AcceptorRole {
			return fmt.Errorf("%s: an acceptor that is down is needed", a.id)
		}
		for slot := paxos.Slot(1); slot < paxos.Slot(floor); slot++ {
			if _, ok := s.judge.Chosen(slot); !ok {
				return fmt.Errorf("slot %d is not chosen: no acceptor would truncate it", slot)
			}
		}
		s.write(a, paxos.FloorRecord{Floor: paxos.Slot(floor), Promise: promiseOn(a.disk),
			Position: paxos.Number(len(a.disk) + 1)})
		return nil
	})
}

// cmdStop makes a leader hand over: "stop proposer1, then proposer2".
func cmdStop(s *Runner, args string) error {
	who, successor, _ := strings.Cut(args, ", then ")
	return s.forEachNode(who, func(a *node) error {
		p, ok := a.role.(*proposer.Proposer)
		if !ok {
			return fmt.Errorf("%s is no proposer", a.id)
		}
		p.Stop(paxos.NodeID(successor), 10)
		return nil
	})
}

func (s *Runner) forEachNode(set string, do func(*node) error) error {
	ids, err := s.parseSet(set, nil)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if a := s.findNode(id); a != nil {
			if err := do(a); err != nil {
				return err
			}
		}
	}
	return nil
}
