package acceptor_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// A person may send Paxos messages by hand. A Trial checks that such an Accept keeps the rules of a proposer. It needs
// a report (Testimony) of each acceptor's promise and votes, which the acceptor's Witness provides. The witnesses also
// reserve the slot for the value, in memory, so that one ballot cannot propose two values.

// trialGroup is three acceptors with their witnesses. It checks a hand-written Accept as a node does.
type trialGroup struct {
	acceptors [3]*acceptor.Acceptor
	witnesses [3]*acceptor.Witness
	down      [3]bool
}

func newTrialGroup() *trialGroup {
	c := &trialGroup{}
	for i, id := range seeds.Acceptors {
		c.acceptors[i] = newMember(id)
		c.restart(i)
	}
	return c
}

// restart discards the acceptor's witness, as a restart does.
func (c *trialGroup) restart(i int) { c.witnesses[i] = acceptor.NewWitness(c.acceptors[i]) }

func (c *trialGroup) send(m paxos.Message, to ...int) {
	for _, i := range to {
		step(c.acceptors[i], "p", m)
		c.acceptors[i].Flush()
	}
}

// collectTestimony returns the answers to q of all acceptors that are not down.
func (c *trialGroup) collectTestimony(q acceptor.Question) (testimony []acceptor.Testimony) {
	for i, w := range c.witnesses {
		if !c.down[i] {
			testimony = append(testimony, w.Testify(q))
		}
	}
	return testimony
}

// brokenRule returns the rule that m breaks, or "".
func (c *trialGroup) brokenRule(m paxos.Accept) string {
	trial := acceptor.NewTrial(m, paxos.First(stores, seeds.Learners))
	q := trial.Question
	if err := trial.Judge(c.collectTestimony(q)); err != nil {
		return ruleOf(err)
	}
	q.Reserve = true
	return ruleOf(trial.JudgeReserved(c.collectTestimony(q)))
}

// ruleOf returns the name of the rule that err reports as broken, the text of any other error, or "" for nil.
func ruleOf(err error) string {
	if v, ok := errors.AsType[*acceptor.Violation](err); ok && v.Lesson != "" {
		return v.Rule
	} else if err != nil {
		return err.Error()
	}
	return ""
}

// Start and session ids below 2^32 are reserved for people, so 1<<40 belongs to a node. A value's log time is the
// length of its body, so "yellow" is later than "red". Only a leader may send a value with checksums.
func TestTrialKeepsTheRulesOfAProposer(t *testing.T) {
	leader := paxos.Ballot{Number: 1, Proposer: "p1", Start: 1 << 40}
	manual, rival := ballot(5, "me"), ballot(6, "rival")
	prepare := paxos.Prepare{Ballot: manual}
	prepared := func(c *trialGroup) { c.send(prepare, 0, 1, 2) }
	nodeProposal, learnerProposal, withChecksums := proposal(2, "red"), proposal(2, "red"), proposal(2, "red")
	withChecksums.Value.Checksums = true
	nodeProposal.Value.Commands[0].Session, learnerProposal.Value.Commands[0].Session = 1<<40, 0
	for name, tc := range map[string]struct {
		before func(*trialGroup) // runs after "red" was chosen in slot 1, without the vote of acceptor 2
		accept paxos.Accept
		rule   string
	}{
		"a new slot":       {prepared, accept(manual, proposal(2, "tan")), ""},
		"a small gap":      {prepared, accept(manual, proposal(1000, "tan")), ""},
		"the chosen value": {prepared, accept(manual, proposal(1, "red")), ""},
		"another value":    {prepared, accept(manual, proposal(2, "tan"), proposal(1, "tan")), acceptor.RuleValue},
		"no promise":       {func(*trialGroup) {}, accept(manual, proposal(2, "tan")), acceptor.RulePrepare},
		"one promise": {func(c *trialGroup) { c.send(prepare, 2) },
			accept(manual, proposal(1, "tan")), acceptor.RulePrepare},
		"no witness answers": {func(c *trialGroup) { prepared(c); c.down = [3]bool{true, true} },
			accept(manual, proposal(1, "tan")), acceptor.RulePrepare},
		"one acceptor is down": {func(c *trialGroup) { c.send(prepare, 1, 2); c.down[0] = true },
			accept(manual, proposal(2, "tan")), ""},
		"a quorum that missed a vote": {
			func(c *trialGroup) { c.send(accept(leader, proposal(2, "red")), 0); prepared(c) },
			accept(manual, proposal(2, "tan")), ""},
		"preempted at some acceptors": {
			func(c *trialGroup) { c.send(prepare, 0, 1); c.send(paxos.Prepare{Ballot: rival}, 1, 2) },
			accept(manual, proposal(2, "tan")), ""},
		"preempted by votes in the slot": {
			func(c *trialGroup) { prepared(c); c.send(accept(rival, proposal(1, "red")), 0, 1) },
			accept(manual, proposal(1, "tan")), acceptor.RulePrepare},
		"the leader's ballot": {func(*trialGroup) {}, accept(leader, proposal(2, "tan")), acceptor.RuleOwnBallot},
		"the leader's Accept": {func(*trialGroup) {}, accept(leader, proposal(1, "red")), ""},
		"a second value": {func(c *trialGroup) { prepared(c); c.send(accept(manual, proposal(2, "red")), 0) },
			accept(manual, proposal(2, "tan")), acceptor.RuleOneValue},
		"a second value in flight": {
			func(c *trialGroup) { prepared(c); c.brokenRule(accept(manual, proposal(2, "red"))) },
			accept(manual, proposal(2, "tan")), acceptor.RuleOneValue},
		"forgotten reservations": {func(c *trialGroup) { prepared(c); c.restart(0); c.restart(1) },
			accept(manual, proposal(2, "tan")), acceptor.RuleOneValue},
		"two values at once": {prepared, accept(manual, proposal(2, "red"), proposal(2, "tan")), acceptor.RuleOneValue},
		"after a refusal": {func(c *trialGroup) { prepared(c); c.brokenRule(accept(manual, proposal(1, "tan"))) },
			accept(manual, proposal(1, "red")), ""},
		"a far slot":       {prepared, accept(manual, proposal(1<<20, "tan")), acceptor.RuleSlot},
		"a later time":     {prepared, accept(manual, proposal(2, "yellow")), acceptor.RuleTime},
		"a node's session": {prepared, accept(manual, nodeProposal), acceptor.RuleOwnSession},
		"no session":       {prepared, accept(manual, learnerProposal), acceptor.RuleOwnSession},
		"new checksums":    {prepared, accept(manual, withChecksums), acceptor.RuleChecksums},
		"adopted checksums": {func(c *trialGroup) { c.send(accept(leader, withChecksums), 0, 1); prepared(c) },
			accept(manual, withChecksums), acceptor.RuleChecksums},
		"repeated checksums": {func(c *trialGroup) { c.send(accept(leader, withChecksums), 0, 1) },
			accept(leader, withChecksums), acceptor.RuleChecksums},
		"an adopted command without a session": {
			func(c *trialGroup) { c.send(accept(leader, learnerProposal), 0, 1); prepared(c) },
			accept(manual, learnerProposal), ""},
		"a false watermark": {prepared,
			paxos.Accept{Ballot: manual, Chosen: 3, Proposals: []paxos.Proposal{proposal(2, "tan")}},
			acceptor.RuleWatermark},
	} {
		c := newTrialGroup()
		c.send(accept(leader, proposal(1, "red")), 0, 1)
		tc.before(c)
		if got := c.brokenRule(tc.accept); got != tc.rule {
			t.Errorf("%s: breaks rule %q, want %q", name, got, tc.rule)
		}
	}
}

// Permitted Accepts arrive late and in any order, while acceptors fail and restart.
func TestTrialLetsOnlyOneValueBeChosen(t *testing.T) {
	chosenRuns := 0
	for seed := range uint64(2000) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), newTrialGroup()
		var permitted []paxos.Accept
		voters, chosen := map[acceptor.Cast]map[int]bool{}, map[paxos.Digest]bool{}
		for turn := range 80 {
			i, b := rng.IntN(3), ballot(paxos.Number(1+turn/20+rng.IntN(2)), "me")
			switch rng.IntN(12) {
			case 0:
				c.restart(i)
			case 1:
				c.down = [3]bool{}
				c.down[i] = true
			case 2, 3, 4:
				c.send(paxos.Prepare{Ballot: b}, i)
			case 5, 6, 7, 8:
				m := accept(b, proposal(1, []string{"red", "tan"}[rng.IntN(2)]))
				if m.Proposals[0].Value.Time = 0; c.brokenRule(m) == "" {
					permitted = append(permitted, m)
				}
			default:
				if len(permitted) > 0 {
					c.send(permitted[rng.IntN(len(permitted))], i)
				}
			}
			vote := c.witnesses[i].Testify(acceptor.Question{Slots: []acceptor.SlotDigest{{Slot: 1}}}).Votes[0]
			if voters[vote] == nil {
				voters[vote] = map[int]bool{}
			}
			if voters[vote][i] = true; len(voters[vote]) >= 2 && !vote.Ballot.IsZero() {
				chosen[vote.Digest] = true
			}
		}
		if chosenRuns += len(chosen); len(chosen) > 1 {
			t.Fatalf("seed %d: two values are chosen", seed)
		}
	}
	if chosenRuns < 500 {
		t.Errorf("only %d runs chose a value", chosenRuns)
	}
}

func TestCheckPrepareLimitsHowFarABallotRises(t *testing.T) {
	c := newTrialGroup()
	a := c.acceptors[0]
	if got := ruleOf(a.CheckPrepare(ballot(1<<32, "me"))); got != acceptor.RuleBallotSize {
		t.Errorf("a jump of 2^32 breaks rule %q, want %q", got, acceptor.RuleBallotSize)
	}
	for _, number := range []paxos.Number{1000, 1 << 31, 1<<31 + 1000} {
		if err := a.CheckPrepare(ballot(number, "me")); err != nil {
			t.Errorf("ballot %d: %v", number, err)
		}
		c.send(paxos.Prepare{Ballot: ballot(number, "me")}, 0)
	}
}

func TestCheckVotesConfirmsOnlyVotesThatWereCast(t *testing.T) {
	c, red, tan := newTrialGroup(), value("red"), value("tan")
	b := ballot(2, "me")
	c.send(accept(b, proposal(1, "red")), 0)
	for name, tc := range map[string]struct {
		vote paxos.Vote
		rule string
	}{
		"cast":            {paxos.Vote{Slot: 1, Ballot: b, Digest: red.Digest(), Value: &red}, ""},
		"another digest":  {paxos.Vote{Slot: 1, Ballot: b, Digest: tan.Digest()}, acceptor.RuleVote},
		"another value":   {paxos.Vote{Slot: 1, Ballot: b, Digest: red.Digest(), Value: &tan}, acceptor.RuleVote},
		"a higher ballot": {paxos.Vote{Slot: 1, Ballot: ballot(3, "me"), Digest: red.Digest()}, acceptor.RuleVote},
		"an empty slot":   {paxos.Vote{Slot: 2}, acceptor.RuleVote},
	} {
		votes := []paxos.Vote{tc.vote}
		testimony := c.witnesses[0].Testify(acceptor.QuestionOf(votes))
		if got := ruleOf(acceptor.CheckVotes(votes, testimony)); got != tc.rule {
			t.Errorf("%s: breaks rule %q, want %q", name, got, tc.rule)
		}
	}
}
