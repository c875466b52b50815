package audit

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// memberChange is a test cluster in which slots 1 and 2 are chosen, and acceptor4 is to replace acceptor3. Its fields
// are the configurations that the change passes through. At is the slot that recorded each, and Since is the first slot
// chosen under the new members. Before is the old configuration, which is needed until the change is complete.
type memberChange struct {
	*testCluster
	initial, decided, begun, complete *paxos.Configuration
}

var (
	oldBallot = ballotOf(1, 1)
	newBallot = paxos.Ballot{Config: 1, Number: 2, Proposer: proposer(2), Start: 1}
)

func newMemberChange(t *testing.T) *memberChange {
	c := &memberChange{testCluster: newLiveCluster(t)}
	c.chooseValues(oldBallot, commandValue(1, 1), commandValue(1, 2))
	disks, learners := memberIdentity("acceptor1").Stores, testSeeds().Learners
	newcomer := paxos.StoreOf{Acceptor: "acceptor4", Store: storeOf("acceptor4")}
	next := paxos.NewSet(append(disks[:2:2], newcomer), learners)
	c.initial = &paxos.Configuration{At: 1, Set: paxos.NewSet(disks, learners), Since: 1}
	c.decided = &paxos.Configuration{Number: 1, At: 2, Set: next, Before: c.initial}
	c.begun = &paxos.Configuration{Number: 1, At: 3, Set: next, Since: 3, Before: c.initial}
	c.complete = &paxos.Configuration{Number: 1, At: 4, Set: next, Since: 3}
	return c
}

func (c *memberChange) writeIdentity(id paxos.NodeID, standing paxos.Standing, known *paxos.Configuration) {
	identity := memberIdentity(id)
	identity.Standing, identity.Stores, identity.Configuration = standing, nil, known
	c.write(id, paxos.IdentityRecord{Identity: identity})
}

func (c *memberChange) sendConfiguration(config *paxos.Configuration) {
	c.send("learner1", paxos.Configured{Configuration: config})
}

// The steps of the change, in their order.
const (
	atStart      = iota
	atDecided    // the acceptors have stored the new configuration
	atElected    // a leader is elected under it
	atFirstValue // its first value, marked with Began, is chosen in slot 3
	atAnnounced  // a learner has announced that it has begun
	atSaved      // one learner has a snapshot of slot 3
	atComplete   // both learners have one, and acceptor3 has left
)

// advanceTo performs the steps of a correct change, up to and including last.
func (c *memberChange) advanceTo(last int) {
	firstValue := paxos.Value{Time: 5, Began: 1}
	steps := []func(){
		atDecided: func() {
			c.Found("acceptor4", 1, paxos.Identity{}, nil, "")
			c.writeIdentity("acceptor4", paxos.Waiting, c.initial)
			for _, id := range c.decided.ListedAcceptors() {
				c.writeIdentity(id, paxos.Member, c.decided)
			}
		},
		// The numbers are the first slot, and then the acceptors that promise.
		atElected:    func() { c.elect(newBallot, 3, 1, 2) },
		atFirstValue: func() { c.choose(newBallot, 3, firstValue); c.choose(newBallot, 4, commandValue(1, 4)) },
		atAnnounced:  func() { c.sendConfiguration(c.begun) },
		atSaved:      func() { c.send("learner1", paxos.Kept{Last: 3}) },
		atComplete: func() {
			c.send("learner2", paxos.Kept{Last: 3})
			c.writeIdentity("acceptor3", paxos.Left, c.complete)
		},
	}
	for _, step := range steps[1 : last+1] {
		step()
	}
}

func (c *memberChange) choose(ballot paxos.Ballot, slot paxos.Slot, v paxos.Value) {
	c.propose(ballot, slot, v)
	c.castVotes(ballot, slot, v, 1, 2)
}

// promiseAtNewDisk makes acceptor4 write a promise for newBallot.
func (c *memberChange) promiseAtNewDisk() {
	c.write("acceptor4", paxos.PromisedRecord{Ballot: newBallot})
}

func modifiedCopy(c *paxos.Configuration, alter func(*paxos.Configuration)) *paxos.Configuration {
	n := *c
	alter(&n)
	return &n
}

func TestCorrectChangeOfMembersPasses(t *testing.T) {
	c := newMemberChange(t)
	c.advanceTo(atComplete)
	c.wantObjections()
	if n := c.Counts().Changes; n != 1 {
		t.Errorf("%d changes are counted, want 1", n)
	}
}

// violations lists what must not happen during a change of members: the step after which it happens, the rule (checker)
// that the judge must report, and a part of the report's text.
var violations = []struct {
	after             int
	checker, wantText string
	do                func(*memberChange)
}{
	{atStart, Configuration, "slot 3 is not", func(c *memberChange) { c.sendConfiguration(c.begun) }},
	{atDecided, Configuration, "was stated", func(c *memberChange) {
		c.sendConfiguration(modifiedCopy(c.decided, func(n *paxos.Configuration) { n.Time++ }))
	}},
	{atFirstValue, Configuration, "states other disks", func(c *memberChange) {
		c.sendConfiguration(modifiedCopy(c.begun, func(n *paxos.Configuration) { n.Set = c.initial.Set }))
	}},
	{atAnnounced, Configuration, "another beginning", func(c *memberChange) {
		c.sendConfiguration(modifiedCopy(c.begun, func(n *paxos.Configuration) { n.At, n.Since = 4, 4 }))
	}},
	{atFirstValue, Configuration, "but the value does not", func(c *memberChange) {
		c.sendConfiguration(modifiedCopy(c.begun, func(n *paxos.Configuration) { n.At, n.Since = 4, 4 }))
	}},
	{atDecided, Configuration, "chosen under the previous", func(c *memberChange) {
		c.choose(oldBallot, 3, paxos.Value{Began: 1})
		c.sendConfiguration(c.begun)
	}},
	{atAnnounced, Configuration, "the next configuration began",
		func(c *memberChange) { c.choose(oldBallot, 5, commandValue(1, 5)) }},
	{atSaved, Configuration, "1 of 2 learners have saved", func(c *memberChange) { c.sendConfiguration(c.complete) }},
	{atStart, Configuration, "one more disk", func(c *memberChange) {
		var disks []paxos.StoreOf
		for n := range MaxAcceptors {
			disks = append(disks, paxos.StoreOf{Acceptor: "acceptor9", Store: paxos.StoreID(n + 1)})
		}
		c.sendConfiguration(modifiedCopy(c.decided, func(n *paxos.Configuration) { n.Disks = disks }))
	}},
	{atStart, NoVote, "not on its disk", func(c *memberChange) { c.elect(newBallot, 3, 1) }},
	{atElected, NoVote, "does not list its disk",
		func(c *memberChange) { c.castVotes(newBallot, 3, commandValue(1, 3), 3) }},
	{atComplete, NoVote, "that is left", func(c *memberChange) {
		c.send("acceptor3", paxos.HighestIs{Store: storeOf("acceptor3"), Slot: 9})
	}},
	{atStart, WrittenBeforeSaid, "speaks with the configuration", func(c *memberChange) {
		from := paxos.Header{Node: "acceptor1", Cluster: cluster, At: 2}
		c.Turned("acceptor1", 1, nil, []paxos.Envelope{from.Envelope("somebody", paxos.Survey{})})
	}},
	{atDecided, Identity, "that of slot 1",
		func(c *memberChange) { c.writeIdentity("acceptor1", paxos.Member, c.initial) }},
	{atDecided, Identity, "identity, waiting",
		func(c *memberChange) { c.writeIdentity("acceptor4", paxos.Waiting, c.decided) }},
	{atComplete, Identity, "was left",
		func(c *memberChange) { c.writeIdentity("acceptor3", paxos.Member, c.complete) }},
	{atSaved, Identity, "not among the members",
		func(c *memberChange) { c.writeIdentity("acceptor3", paxos.Member, c.complete) }},
	{atElected, Highest, "bound by configuration 0", func(c *memberChange) {
		c.send("acceptor1", paxos.HighestIs{Store: storeOf("acceptor1"), Slot: 9})
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *memberChange) { // too few old disks
		c.elect(newBallot, 3, 1)
		c.promiseAtNewDisk()
		c.propose(newBallot, 3, commandValue(1, 3))
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *memberChange) { // too few new disks
		c.elect(newBallot, 3, 1, 3)
		c.propose(newBallot, 3, commandValue(1, 3))
	}},
	{atDecided, SafeProposal, "no quorum has promised", func(c *memberChange) { // the old disks chose another value
		c.propose(oldBallot, 3, commandValue(1, 3))
		c.castVotes(oldBallot, 3, commandValue(1, 3), 2, 3)
		c.elect(newBallot, 3, 1, 3)
		c.promiseAtNewDisk()
		c.propose(newBallot, 3, paxos.Value{Began: 1})
	}},
	{atDecided, BelowFloor, "", func(c *memberChange) { // the floor relies on a leaving learner's snapshots
		c.choose(oldBallot, 3, commandValue(1, 3))
		c.send("learner1", paxos.Kept{Last: 2, Previous: 2})
		c.send("learner2", paxos.Kept{Last: 2, Previous: 2})
		c.Judge.options.Snapshots = 2
		c.writeIdentity("acceptor1", paxos.Member, modifiedCopy(c.decided, func(n *paxos.Configuration) {
			n.At, n.Learners = 3, []paxos.NodeID{"learner1", "learner3"}
		}))
		c.write("acceptor1", paxos.FloorRecord{Floor: 2, Promise: oldBallot})
	}},
}

func TestViolationsDuringAChangeOfMembersAreReported(t *testing.T) {
	for i, v := range violations {
		c := newMemberChange(t)
		c.advanceTo(v.after)
		c.wantObjections()
		v.do(c)
		if !slices.ContainsFunc(c.Objections(), func(o Objection) bool {
			return o.Checker == v.checker && strings.Contains(o.Text, v.wantText)
		}) {
			t.Errorf("violation %d: want an objection of %s with %q: %v", i, v.checker, v.wantText, c.Objections())
		}
	}
}
