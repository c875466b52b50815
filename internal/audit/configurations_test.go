package audit

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// change is a cluster in which slots 1 and 2 are chosen, and acceptor4 is to replace acceptor3.
type change struct {
	*stage
	initial, decided, begun, complete *paxos.Configuration
}

var (
	oldBallot = b(1, 1)
	newBallot = paxos.Ballot{Config: 1, Number: 2, Proposer: proposer(2), Start: 1}
)

func newChange(t *testing.T) *change {
	c := &change{stage: live(t)}
	c.chooses(oldBallot, named(1, 1), named(1, 2))
	disks, learners := memberOf("acceptor1").Stores, configuration().Learners
	newcomer := paxos.StoreOf{Acceptor: "acceptor4", Store: storeOf("acceptor4")}
	next := paxos.NewSet(append(disks[:2:2], newcomer), learners)
	c.initial = &paxos.Configuration{At: 1, Set: paxos.NewSet(disks, learners), Since: 1}
	c.decided = &paxos.Configuration{Number: 1, At: 2, Set: next, Before: c.initial}
	c.begun = &paxos.Configuration{Number: 1, At: 3, Set: next, Since: 3, Before: c.initial}
	c.complete = &paxos.Configuration{Number: 1, At: 4, Set: next, Since: 3}
	return c
}

func (c *change) becomes(id paxos.NodeID, standing paxos.Standing, knows *paxos.Configuration) {
	on := memberOf(id)
	on.Standing, on.Stores, on.Configuration = standing, nil, knows
	c.wrote(id, paxos.IdentityRecord{Identity: on})
}

func (c *change) states(told *paxos.Configuration) {
	c.says("learner1", paxos.Configured{Configuration: told})
}

// The steps of the change, in their order.
const (
	atStart = iota
	atDecided
	atElected
	atBegan
	atBegun
	atSaved
	atComplete
)

func (c *change) goOnTo(last int) {
	began := paxos.Value{Time: 5, Began: 1}
	steps := []func(){
		atDecided: func() {
			c.Found("acceptor4", 1, paxos.Identity{}, nil, "")
			c.becomes("acceptor4", paxos.Waiting, c.initial)
			for _, id := range c.decided.ListedAcceptors() {
				c.becomes(id, paxos.Member, c.decided)
			}
		},
		atElected: func() { c.leads(newBallot, 3, 1, 2) },
		atBegan:   func() { c.choose(newBallot, 3, began); c.choose(newBallot, 4, named(1, 4)) },
		atBegun:   func() { c.states(c.begun) },
		atSaved:   func() { c.says("learner1", paxos.Kept{Last: 3}) },
		atComplete: func() {
			c.says("learner2", paxos.Kept{Last: 3})
			c.becomes("acceptor3", paxos.Left, c.complete)
		},
	}
	for _, step := range steps[1 : last+1] {
		step()
	}
}

func (c *change) choose(ballot paxos.Ballot, slot paxos.Slot, v paxos.Value) {
	c.proposes(ballot, slot, v)
	c.votes(ballot, slot, v, 1, 2)
}

// promisesAsNewcomer makes acceptor4 write a promise for newBallot.
func (c *change) promisesAsNewcomer() { c.wrote("acceptor4", paxos.PromisedRecord{Ballot: newBallot}) }

func altered(c *paxos.Configuration, alter func(*paxos.Configuration)) *paxos.Configuration {
	n := *c
	alter(&n)
	return &n
}

func TestCorrectChangeOfMembersPasses(t *testing.T) {
	c := newChange(t)
	c.goOnTo(atComplete)
	c.wants()
	if n := c.Counts().Changes; n != 1 {
		t.Errorf("%d changes are counted", n)
	}
}

// violations lists what must not happen during a change of members: the step after which it happens, and the objection
// that the judge must raise.
var violations = []struct {
	after         int
	checker, says string
	do            func(*change)
}{
	{atStart, Configuration, "slot 3 is not", func(c *change) { c.states(c.begun) }},
	{atDecided, Configuration, "was stated", func(c *change) {
		c.states(altered(c.decided, func(n *paxos.Configuration) { n.Time++ }))
	}},
	{atBegan, Configuration, "states other disks", func(c *change) {
		c.states(altered(c.begun, func(n *paxos.Configuration) { n.Set = c.initial.Set }))
	}},
	{atBegun, Configuration, "another beginning", func(c *change) {
		c.states(altered(c.begun, func(n *paxos.Configuration) { n.At, n.Since = 4, 4 }))
	}},
	{atBegan, Configuration, "but the value does not", func(c *change) {
		c.states(altered(c.begun, func(n *paxos.Configuration) { n.At, n.Since = 4, 4 }))
	}},
	{atDecided, Configuration, "chosen under the previous", func(c *change) {
		c.choose(oldBallot, 3, paxos.Value{Began: 1})
		c.states(c.begun)
	}},
	{atBegun, Configuration, "the next configuration began", func(c *change) { c.choose(oldBallot, 5, named(1, 5)) }},
	{atSaved, Configuration, "1 of 2 learners have saved", func(c *change) { c.states(c.complete) }},
	{atStart, Configuration, "one more disk", func(c *change) {
		var disks []paxos.StoreOf
		for n := range MaxAcceptors {
			disks = append(disks, paxos.StoreOf{Acceptor: "acceptor9", Store: paxos.StoreID(n + 1)})
		}
		c.states(altered(c.decided, func(n *paxos.Configuration) { n.Disks = disks }))
	}},
	{atStart, NoVote, "not on its disk", func(c *change) { c.leads(newBallot, 3, 1) }},
	{atElected, NoVote, "does not list its disk", func(c *change) { c.votes(newBallot, 3, named(1, 3), 3) }},
	{atComplete, NoVote, "that is left", func(c *change) {
		c.says("acceptor3", paxos.HighestIs{Store: storeOf("acceptor3"), Slot: 9})
	}},
	{atStart, WrittenBeforeSaid, "speaks with the configuration", func(c *change) {
		from := paxos.Header{Node: "acceptor1", Cluster: cluster, At: 2}
		c.Turned("acceptor1", 1, nil, []paxos.Envelope{from.Envelope("somebody", paxos.Survey{})})
	}},
	{atDecided, Identity, "that of slot 1", func(c *change) { c.becomes("acceptor1", paxos.Member, c.initial) }},
	{atDecided, Identity, "identity, waiting", func(c *change) { c.becomes("acceptor4", paxos.Waiting, c.decided) }},
	{atComplete, Identity, "was left", func(c *change) { c.becomes("acceptor3", paxos.Member, c.complete) }},
	{atSaved, Identity, "not among the members", func(c *change) { c.becomes("acceptor3", paxos.Member, c.complete) }},
	{atElected, Highest, "bound by configuration 0", func(c *change) {
		c.says("acceptor1", paxos.HighestIs{Store: storeOf("acceptor1"), Slot: 9})
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *change) { // too few old disks
		c.leads(newBallot, 3, 1)
		c.promisesAsNewcomer()
		c.proposes(newBallot, 3, named(1, 3))
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *change) { // too few new disks
		c.leads(newBallot, 3, 1, 3)
		c.proposes(newBallot, 3, named(1, 3))
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *change) { // the old disks chose another value
		c.proposes(oldBallot, 3, named(1, 3))
		c.votes(oldBallot, 3, named(1, 3), 2, 3)
		c.leads(newBallot, 3, 1, 3)
		c.promisesAsNewcomer()
		c.proposes(newBallot, 3, paxos.Value{Began: 1})
	}},
	{atDecided, BelowFloor, "", func(c *change) { // the floor relies on a leaving learner's snapshots
		c.choose(oldBallot, 3, named(1, 3))
		c.says("learner1", paxos.Kept{Last: 2, Previous: 2})
		c.says("learner2", paxos.Kept{Last: 2, Previous: 2})
		c.Judge.options.Snapshots = 2
		c.becomes("acceptor1", paxos.Member, altered(c.decided, func(n *paxos.Configuration) {
			n.At, n.Learners = 3, []paxos.NodeID{"learner1", "learner3"}
		}))
		c.wrote("acceptor1", paxos.FloorRecord{Floor: 2, Promise: oldBallot})
	}},
}

func TestViolationsDuringAChangeOfMembersAreReported(t *testing.T) {
	for i, v := range violations {
		c := newChange(t)
		c.goOnTo(v.after)
		c.wants()
		v.do(c)
		if !slices.ContainsFunc(c.Objections(), func(o Objection) bool {
			return o.Checker == v.checker && strings.Contains(o.Text, v.says)
		}) {
			t.Errorf("violation %d: %s was to say %q: %v", i, v.checker, v.says, c.Objections())
		}
	}
}
