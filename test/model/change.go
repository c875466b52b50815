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

// This file sets up the model checker's second search, in which the set of acceptors changes. It runs two real
// proposers and up to six real acceptors (disks). As in the main search, a sent message may arrive at any time, but an
// Accept is split into one message per slot, as when it is sent again.
//
// A change has three commands (docs/design/membership.md). Configure puts the next configuration into the log. Began
// marks the slot from which the old acceptors choose nothing. Hold reports a learner's snapshot, which completes the
// change.
//
// The announcement of a configuration (paxos.Configured) needs no sender here: any node may learn any configuration of
// the chosen prefix at any time. Acceptors are not told that a configuration has begun, because they have no rule for
// that. Likewise a leader may receive any Configure or Hold that learners could have proposed. The search answers
// surveys and heartbeats itself: it reports that nobody leads, and that the new acceptors are or are not ready. Nacks
// are lost: a proposer gives up its ballot when it campaigns again. No node crashes, and nothing is truncated. In each
// state, real learners receive all votes and are asked for a read.

const maxDisks = 6

const learnerID paxos.NodeID = "l1"

// setSyntax matches a set of acceptors, one digit each, with optional quorum sizes: "123" or "123r1w3".
var setSyntax = regexp.MustCompile(`^([1-6]+)(?:r([1-6])w([1-6]))?$`)

// diskAt returns the disk of the acceptor with this index in a state.
func diskAt(index int) paxos.StoreOf {
	n := index - firstAcceptor + 1
	return paxos.StoreOf{Acceptor: paxos.NodeID(fmt.Sprint("a", n)), Store: paxos.StoreID(10 + n)}
}

// parseChange parses Options.Change. It returns, for each configuration number, the sets of acceptors that the
// configuration may have.
func parseChange(text string) (sets [][]paxos.Set, err error) {
	for part := range strings.SplitSeq(text, ",") {
		var choices []paxos.Set
		for choice := range strings.SplitSeq(part, "+") {
			m := setSyntax.FindStringSubmatch(choice)
			if m == nil {
				return nil, fmt.Errorf("%q is no set: digits from 1 to %d are needed, e.g. 123 or 123r1w3",
					choice, maxDisks)
			}
			var disks []paxos.StoreOf
			for _, digit := range m[1] {
				disks = append(disks, diskAt(firstAcceptor+int(digit-'1')))
			}
			set := paxos.NewSet(disks, []paxos.NodeID{learnerID})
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

// checkChange validates the options that concern a change of acceptors.
func (o Options) checkChange() error {
	switch {
	case o.Change == "" && o.Decided:
		return errors.New("-decided is set, but no change: name one, e.g. -change 123,124")
	case o.Change == "":
		return nil
	case o.Crashes+o.Restarts > 0 || o.Heartbeats || o.Pages || o.Learner || o.Lives:
		return errors.New("a change has no crashes, restarts, beats, pages, learner or lives; leave them out")
	}
	_, err := parseChange(o.Change)
	return err
}

// newRole creates the proposer or acceptor with this index, with the search's initial configuration.
func (s *changeSearch) newRole(index int) paxos.Role {
	c := s.initialMembers.Configuration
	if index < firstAcceptor {
		p := s.opts.newProposer(nodeNames[index], 1)
		adopt(p, c)
		return p
	}
	disk := diskAt(index)
	id := paxos.Identity{Standing: paxos.Waiting, Cluster: cluster, Node: disk.Acceptor, Store: disk.Store,
		Configuration: c}
	if c.Lists(disk) {
		id.Standing = paxos.Member
	}
	a := acceptor.New(acceptor.Config{Node: disk.Acceptor, Seeds: seeds, PageBytes: 1 << 20}, id)
	if s.opts.bug.acceptor != nil {
		return s.opts.bug.acceptor(a)
	}
	return a
}

// receive runs a turn in which role receives m. The sender knows the configuration that was decided in configSlot.
func receive(role paxos.Role, from paxos.NodeID, configSlot paxos.Slot, m paxos.Message) paxos.Effects {
	return runTurn(role,
		paxos.Header{Node: from, Cluster: cluster, Config: stamp, At: configSlot}.Envelope(role.Header().Node, m))
}

// adopt makes a new proposer or learner adopt the cluster, by sending it a survey reply from each disk.
func adopt(role paxos.Role, c *paxos.Configuration) {
	for _, d := range c.ListedDisks() {
		receive(role, d.Acceptor, 0,
			paxos.Surveyed{Standing: paxos.Member, Store: d.Store, Life: firstLife, Configuration: c})
	}
}

// runStep runs one step, encoded as in space.go, on a real role.
func (s *changeSearch) runStep(role paxos.Role, step uint32) paxos.Effects {
	switch step & stepKindMask {
	case stepCampaign:
		return campaignInChange(role.(proposerRole), step&stepArgMask == newcomersReady)
	case stepFinish:
		first := s.initialMembers.Configuration.At + 1 // no disk holds the slots before the search's start
		return receive(role, learnerID, 0, paxos.Finish{First: first, Next: role.(proposerRole).Status().Chosen})
	}
	e := s.messages.get(step & stepArgMask).envelope
	if s.opts.bug.rewrite != nil {
		e = s.opts.bug.rewrite(0, e)
	}
	return receive(role, e.From, 0, e.Message)
}

// newcomersReady is the argument of a stepCampaign in which all disks report that they know the newest configuration.
const newcomersReady = 1

// campaignInChange advances a proposer's time until it prepares another ballot. If ready is set, the disks report that
// they know the newest configuration, so a leader takes a ballot of that configuration.
func campaignInChange(p proposerRole, ready bool) (sum paxos.Effects) {
	before := p.Status()
	c, at := before.Configuration, paxos.Slot(0)
	if ready {
		at = c.At
	}
	if ready && before.Leading && before.Ballot.Config < c.Number {
		for _, d := range c.ListedDisks() {
			reply := paxos.Heard{Ballot: before.Ballot, Store: d.Store, Life: firstLife}
			sum = mergeEffects(sum, receive(p, d.Acceptor, at, reply))
		}
	}
	for range 10000 {
		if now := p.Status(); now.Phase == proposer.Preparing && now.Ballot != before.Ballot || sum.Broken != nil {
			return sum
		}
		out := withFlush(p, p.Tick())
		sum = mergeEffects(sum, out)
		i := slices.IndexFunc(out.Send, func(e paxos.Envelope) bool { return e.Message.Kind() == paxos.KindSurvey })
		if i < 0 {
			continue
		}
		question := out.Send[i].Message.(paxos.Survey).Question
		for _, d := range c.ListedDisks() {
			sum = mergeEffects(sum, receive(p, d.Acceptor, at, paxos.Surveyed{Question: question,
				Standing: paxos.Member, Store: d.Store, Life: firstLife, Silent: electionTicks}))
		}
	}
	sum.Broken = errors.New("the proposer does not campaign, although nobody leads and all acceptors answer")
	return sum
}

// changeMessage is a message in transit. index is the receiver's index in a state, or -1 if the receiver takes no
// steps.
type changeMessage struct {
	envelope paxos.Envelope
	index    int
	key      key
}

// internMessage returns the ID of a message. Equal messages share one ID.
func (s *changeSearch) internMessage(from, to paxos.NodeID, m paxos.Message) uint32 {
	e := paxos.Envelope{From: from, To: to, Message: m}
	k := keyOf(paxos.AppendEnvelope(nil, e))
	return s.messages.intern(k, func(w *changeMessage) { *w = changeMessage{e, slices.Index(s.names, to), k} })
}

// internMessages returns the IDs of the messages that a role sent, omitting the kinds that no node here uses.
func (s *changeSearch) internMessages(sent []paxos.Envelope) (ids []uint32) {
	for _, e := range sent {
		m, ok := s.opts.normalise(e.Message)
		switch m := m.(type) {
		case paxos.Nack:
		case paxos.Accept:
			for _, p := range m.Proposals {
				single := paxos.Accept{Ballot: m.Ballot, Chosen: m.Chosen, Proposals: []paxos.Proposal{p}}
				ids = append(ids, s.internMessage(e.From, e.To, single))
			}
		default:
			if ok {
				ids = append(ids, s.internMessage(e.From, e.To, m))
			}
		}
	}
	return ids
}

// proposal returns the step that delivers a Configure or a Hold to a leader. The command's body is only a name, which
// s.commands maps back to the command.
func (s *changeSearch) proposal(command any) uint32 {
	var name string
	switch c := command.(type) {
	case paxos.Configure:
		name = fmt.Sprintf("configure(%v r%dw%d after slot %d)", c.Acceptors(), c.Read, c.Write, c.Base)
	case paxos.Hold:
		name = fmt.Sprintf("hold(slot %d)", c.Base)
	}
	s.commands[name] = command
	cmd := paxos.Command{Sequence: paxos.Sequence(keyOf([]byte(name)).lo), Body: []byte(name)}
	return stepSubmit | s.internMessage(learnerID, "", paxos.Propose{Commands: []paxos.Command{cmd}})
}

// proposals returns the steps for the commands that a learner with these members may propose.
func (s *changeSearch) proposals(m paxos.Members) (steps []uint32) {
	c := m.Configuration
	if m.Awaits(learnerID) {
		return []uint32{s.proposal(paxos.Hold{Base: c.At, Learner: learnerID, Previous: c.At})}
	}
	if next := int(c.Number) + 1; c.Complete() && next < len(s.sets) {
		for _, set := range s.sets[next] {
			steps = append(steps, s.proposal(paxos.Configure{Base: c.At, Set: set}))
		}
	}
	return steps
}

// membersMachine is a state machine that holds only the cluster's members, and records what was applied.
type membersMachine struct {
	recordingMachine
	initialSlots paxos.Slot // how many slots were applied before the search's start
	members      paxos.Members
	commands     map[string]any
}

// Applied implements learner.Machine.
func (m *membersMachine) Applied() paxos.Slot { return m.initialSlots + m.recordingMachine.Applied() }

// Apply implements learner.Machine. It follows the rules of the newest cluster version, paxos.Reads.
func (m *membersMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	at := paxos.Position{Slot: e.Slot}
	if e.Value.Began != 0 {
		m.members, _ = m.members.Begin(e.Value.Began, at)
	}
	for _, c := range e.Value.Commands {
		m.members, _ = rsm.ChangeMembers(m.members, m.commands[string(c.Body)], at, paxos.Reads)
	}
	return m.recordingMachine.Apply(e)
}

// newMachine returns a machine in the search's initial state.
func (s *changeSearch) newMachine() *membersMachine {
	return &membersMachine{initialSlots: s.initialMembers.Configuration.At, members: s.initialMembers,
		commands: s.commands}
}

func compareVotes(a, b *vote) int {
	return cmp.Or(cmp.Compare(a.slot, b.slot), a.ballot.Compare(b.ballot))
}
