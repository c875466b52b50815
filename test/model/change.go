package model

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"paxos/acceptor"
	"paxos/internal/rsm"
	"paxos/paxos"
	"paxos/proposer"
)

// The search of a change runs two proposers and up to six acceptors, with the real state machines. Its network is that
// of the other search, but an Accept travels slot by slot, as it does when it is sent again.
//
// Configured is not a message: any node may learn any configuration of the chosen prefix at any time. Acceptors are not
// told that a configuration has begun, because they have no rule for that. Likewise a leader may receive any Configure
// or Hold that learners could have proposed. The search answers surveys and heartbeats itself: it says that nobody
// leads, and that the newcomers are or are not ready. Nacks are lost: a proposer gives up its ballot when it campaigns
// again. No node crashes, and nothing is truncated. Real learners are shown the votes of each state, and asked to read.

const mostDisks = 6

const theLearner paxos.NodeID = "l1"

var setSyntax = regexp.MustCompile(`^([1-6]+)(?:r([1-6])w([1-6]))?$`)

// diskAt returns the disk of the acceptor at a place.
func diskAt(place int) paxos.StoreOf {
	n := place - firstAcceptor + 1
	return paxos.StoreOf{Acceptor: paxos.NodeID(fmt.Sprint("a", n)), Store: paxos.StoreID(10 + n)}
}

// parseChange returns, for each configuration number, the sets of acceptors that it may have.
func parseChange(text string) (sets [][]paxos.Set, err error) {
	for part := range strings.SplitSeq(text, ",") {
		var choices []paxos.Set
		for choice := range strings.SplitSeq(part, "+") {
			m := setSyntax.FindStringSubmatch(choice)
			if m == nil {
				return nil, fmt.Errorf("%q is no set: digits from 1 to %d are needed, e.g. 123 or 123r1w3",
					choice, mostDisks)
			}
			var disks []paxos.StoreOf
			for _, digit := range m[1] {
				disks = append(disks, diskAt(firstAcceptor+int(digit-'1')))
			}
			set := paxos.NewSet(disks, []paxos.NodeID{theLearner})
			if m[2] != "" {
				set.Read, set.Write = uint32(m[2][0]-'0'), uint32(m[3][0]-'0')
			}
			if err := set.Check(); err != nil {
				return nil, fmt.Errorf("the set %s: %w", choice, err)
			}
			choices = append(choices, set)
		}
		sets = append(sets, choices)
	}
	if len(sets) < 2 || len(sets[0]) > 1 {
		return nil, fmt.Errorf("the change %q: one first set and a next one are needed, e.g. 1,2", text)
	}
	return sets, nil
}

func (o Options) checkChange() error {
	switch {
	case o.Change == "" && o.Decided:
		return errors.New("decided, and no change: name one, e.g. -change 123,124")
	case o.Change == "":
		return nil
	case o.Crashes+o.Restarts > 0 || o.Beats || o.Pages || o.Learner || o.Lives:
		return errors.New("a change has no crashes, restarts, beats, pages, learner or lives; leave them out")
	}
	_, err := parseChange(o.Change)
	return err
}

// newRoom creates the room for a place, with the search's initial configuration.
func (s *changeSearch) newRoom(place int) paxos.Role {
	c := s.start.Configuration
	if place < firstAcceptor {
		p := s.opts.newProposer(names[place], 1)
		adopt(p, c)
		return p
	}
	disk := diskAt(place)
	id := paxos.Identity{Standing: paxos.Waiting, Cluster: cluster, Node: disk.Acceptor, Store: disk.Store,
		Configuration: c}
	if c.Lists(disk) {
		id.Standing = paxos.Member
	}
	a := acceptor.New(acceptor.Config{Node: disk.Acceptor, Seeds: configuration, PageBytes: 1 << 20}, id)
	if s.opts.plant.acceptor != nil {
		return s.opts.plant.acceptor(a)
	}
	return a
}

// hear runs a turn in which a room receives a message from a node that knows the configuration of a slot.
func hear(role paxos.Role, from paxos.NodeID, at paxos.Slot, m paxos.Message) paxos.Effects {
	return turn(role, paxos.Header{Node: from, Cluster: cluster, Config: stamp, At: at}.Envelope(role.Header().Node, m))
}

// adopt lets a new proposer or learner find its cluster.
func adopt(role paxos.Role, c *paxos.Configuration) {
	for _, d := range c.ListedDisks() {
		hear(role, d.Acceptor, 0,
			paxos.Surveyed{Standing: paxos.Member, Store: d.Store, Life: firstLife, Configuration: c})
	}
}

// play does one step with a real room.
func (s *changeSearch) play(role paxos.Role, step uint32) paxos.Effects {
	switch step & stepKinds {
	case stepCampaign:
		return stand(role.(proposerRoom), step&stepContent == newcomersReady)
	case stepFinish:
		first := s.start.Configuration.At + 1 // no disk has what came before the search
		return hear(role, theLearner, 0, paxos.Finish{First: first, Next: role.(proposerRoom).Status().Chosen})
	}
	e := s.words.get(step & stepContent).envelope
	if s.opts.plant.hears != nil {
		e = s.opts.plant.hears(0, e)
	}
	return hear(role, e.From, 0, e.Message)
}

// newcomersReady is the content of a stepCampaign in which all disks say that they know the newest configuration.
const newcomersReady = 1

// stand advances a proposer's time until it prepares another ballot. A leader moves to a newer configuration if one is
// ready.
func stand(p proposerRoom, ready bool) (sum paxos.Effects) {
	before := p.Status()
	c, at := before.Configuration, paxos.Slot(0)
	if ready {
		at = c.At
	}
	if ready && before.Leading && before.Ballot.Config < c.Number {
		for _, d := range c.ListedDisks() {
			heard := paxos.Heard{Ballot: before.Ballot, Store: d.Store, Life: firstLife}
			sum = joined(sum, hear(p, d.Acceptor, at, heard))
		}
	}
	for range 10000 {
		if now := p.Status(); now.Phase == proposer.Preparing && now.Ballot != before.Ballot || sum.Broken != nil {
			return sum
		}
		out := flushed(p, p.Tick())
		sum = joined(sum, out)
		i := slices.IndexFunc(out.Send, func(e paxos.Envelope) bool { return e.Message.Kind() == paxos.KindSurvey })
		if i < 0 {
			continue
		}
		question := out.Send[i].Message.(paxos.Survey).Question
		for _, d := range c.ListedDisks() {
			sum = joined(sum, hear(p, d.Acceptor, at, paxos.Surveyed{Question: question,
				Standing: paxos.Member, Store: d.Store, Life: firstLife, Silent: electionTicks}))
		}
	}
	sum.Broken = errors.New("nobody leads, all disks answer, and it does not stand for election")
	return sum
}

// word is a message in transit. Its place is the receiver's, or -1 if the receiver takes no steps.
type word struct {
	envelope paxos.Envelope
	place    int
	key      key
}

// word returns the number of a message.
func (s *changeSearch) word(from, to paxos.NodeID, m paxos.Message) uint32 {
	e := paxos.Envelope{From: from, To: to, Message: m}
	k := keyOf(paxos.AppendEnvelope(nil, e))
	return s.words.intern(k, func(w *word) { *w = word{e, slices.Index(s.names, to), k} })
}

// wordsOf returns the numbers of the messages that a room sent, omitting those that no node uses.
func (s *changeSearch) wordsOf(sent []paxos.Envelope) (ids []uint32) {
	for _, e := range sent {
		m, ok := s.opts.normal(e.Message)
		switch m := m.(type) {
		case paxos.Nack:
		case paxos.Accept:
			for _, p := range m.Proposals {
				one := paxos.Accept{Ballot: m.Ballot, Chosen: m.Chosen, Proposals: []paxos.Proposal{p}}
				ids = append(ids, s.word(e.From, e.To, one))
			}
		default:
			if ok {
				ids = append(ids, s.word(e.From, e.To, m))
			}
		}
	}
	return ids
}

// proposal returns the step that delivers a Configure or a Hold to a leader. Its body is only a name.
func (s *changeSearch) proposal(command any) uint32 {
	var name string
	switch c := command.(type) {
	case paxos.Configure:
		name = fmt.Sprintf("configure(%v r%dw%d after slot %d)", c.Acceptors(), c.Read, c.Write, c.Base)
	case paxos.Hold:
		name = fmt.Sprintf("hold(slot %d)", c.Base)
	}
	s.commands[name] = command
	chore := paxos.Command{Sequence: paxos.Sequence(keyOf([]byte(name)).lo), Body: []byte(name)}
	return stepSubmit | s.word(theLearner, "", paxos.Propose{Commands: []paxos.Command{chore}})
}

// proposals are what a learner with this state may propose.
func (s *changeSearch) proposals(m paxos.Members) (steps []uint32) {
	c := m.Configuration
	if m.Awaits(theLearner) {
		return []uint32{s.proposal(paxos.Hold{Base: c.At, Learner: theLearner, Previous: c.At})}
	}
	if next := int(c.Number) + 1; c.Complete() && next < len(s.sets) {
		for _, set := range s.sets[next] {
			steps = append(steps, s.proposal(paxos.Configure{Base: c.At, Set: set}))
		}
	}
	return steps
}

// membersMachine is a state machine that has only members, and remembers what was applied.
type membersMachine struct {
	applied
	below    paxos.Slot // slots that were applied before
	members  paxos.Members
	commands map[string]any
}

// Applied implements learner.Machine.
func (m *membersMachine) Applied() paxos.Slot { return m.below + m.applied.Applied() }

// Apply implements learner.Machine.
func (m *membersMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	at := paxos.Position{Slot: e.Slot}
	if e.Value.Began != 0 {
		m.members, _ = m.members.Begin(e.Value.Began, at)
	}
	for _, c := range e.Value.Commands {
		m.members, _ = rsm.ChangeMembers(m.members, m.commands[string(c.Body)], at, paxos.Reads)
	}
	return m.applied.Apply(e)
}

// newMachine returns a machine in the search's initial state.
func (s *changeSearch) newMachine() *membersMachine {
	return &membersMachine{below: s.start.Configuration.At, members: s.start, commands: s.commands}
}

func compareVotes(a, b *vote) int {
	return cmp.Or(cmp.Compare(a.slot, b.slot), a.ballot.Compare(b.ballot))
}
