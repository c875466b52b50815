package members

import "fmt"

// A space is a model with bounds, and a way to visit its states.
type space struct {
	name       string
	run        func() result
	randomWalk bool // visited by random walks instead of an exhaustive search
	long       bool // left out of the short run
}

func exhaustiveSpace[S comparable](name string, m model[S]) space {
	return space{name: name, run: func() result { return search(m) }}
}

func randomWalkSpace[S comparable](name string, m model[S], walks int) space {
	return space{name: name, run: func() result { return walk(m, walks) }, randomWalk: true}
}

func longOnly(s space) space {
	s.long = true
	return s
}

// configChain returns a model in which each configuration may follow the one before it. ballots has the index of each
// ballot's configuration. Disks (acceptors) are named by letters: majorities("abc") is three disks with majority
// quorums.
func configChain(slots int, ballots []int, sets ...quorums) *ballotModel {
	m := &ballotModel{slots: slots, ballots: ballots}
	for i, q := range sets {
		m.configs = append(m.configs, config{q, i, max(0, i-1)})
	}
	return m
}

// configuredChange returns a model of one change that starts with the next configuration already in the log.
func configuredChange(slots int, ballots []int, old, next quorums) *ballotModel {
	m := configChain(slots, ballots, old, next)
	m.startsConfigured = true
	return m
}

func oneDiskReplaced(slots int, ballots ...int) *ballotModel {
	return configChain(slots, ballots, majorities("a"), majorities("b"))
}

// withFinish lets the model's leaders propose again in old slots.
func withFinish(m *ballotModel) *ballotModel {
	m.finishes = true
	return m
}

func oneDiskToTwo() *ballotModel {
	return configChain(3, []int{0, 1, 1}, majorities("a"), majorities("ab"))
}

// oneOfTwoSuccessors returns a model in which two configurations compete to follow the first.
func oneOfTwoSuccessors() *ballotModel {
	m := configChain(3, []int{0, 0, 1, 2}, majorities("a"), majorities("b"))
	m.configs = append(m.configs, config{majorities("c"), 1, 0})
	return m
}

func twoChanges() *ballotModel {
	return configChain(5, []int{0, 1, 2}, majorities("a"), majorities("b"), majorities("c"))
}

// oneOfThreeReplaced returns a model in which disk d replaces disk c, under the same acceptor id.
func oneOfThreeReplaced(slots int, ballots ...int) *ballotModel {
	m := configuredChange(slots, ballots, majorities("abc"), majorities("abd"))
	m.sameID = setOf("cd")
	return m
}

func threeDisksToOne(slots int, ballots ...int) *ballotModel {
	return configuredChange(slots, ballots, majorities("abc"), majorities("a"))
}

// fromQuorumSizes returns a model in which one disk replaces three that have these quorum sizes.
func fromQuorumSizes(read, write int) *ballotModel {
	return configuredChange(3, []int{0, 1, 1}, withSizes("abc", read, write), majorities("d"))
}

// slowRead returns a model with one read whose replies arrive late.
func slowRead() *ballotModel {
	m := configChain(3, []int{0, 1, 1}, majorities("a"), majorities("b"))
	m.slowRead = true
	return m
}

// correctSpaces returns the spaces with the correct rules, which must have no violation. walks is the number of random
// walks in each large space. A name such as "3 to 1" gives the number of disks before and after a change.
func correctSpaces(walks int) []space {
	large := func(name string, sets ...quorums) space {
		return randomWalkSpace(name, withFinish(configChain(6, []int{0, 1, 0, 1, 2}, sets...)), walks)
	}
	fourLearners := &snapshotModel{learners: setOf("abcd"), changes: 4, swaps: 3, commands: 4}
	three := majorities("abc")
	return append([]space{
		exhaustiveSpace("ballots: 1 to another 1", withFinish(oneDiskReplaced(3, 0, 1, 0, 1))),
		exhaustiveSpace("ballots: 1 to another 1, a slow read", slowRead()),
		exhaustiveSpace("ballots: 1 to 2", withFinish(oneDiskToTwo())),
		exhaustiveSpace("ballots: 1 to one of two successors", oneOfTwoSuccessors()),
		exhaustiveSpace("ballots: 1 to 1 to 1", withFinish(twoChanges())),
		exhaustiveSpace("ballots: one of 3 replaced", oneOfThreeReplaced(3, 0, 1)),
		exhaustiveSpace("ballots: 3 to 1", threeDisksToOne(3, 0, 1, 1)),
		exhaustiveSpace("ballots: read 1, write 3 to 1", fromQuorumSizes(1, 3)),
		exhaustiveSpace("ballots: read 3, write 1 to 1", fromQuorumSizes(3, 1)),
		longOnly(exhaustiveSpace("ballots: 1 to another 1, 4 slots", oneDiskReplaced(4, 0, 1, 0, 1))),
		longOnly(exhaustiveSpace("ballots: one of 3 replaced, Finish", withFinish(oneOfThreeReplaced(3, 0, 1)))),
		longOnly(exhaustiveSpace("ballots: one of 3 replaced, 3 ballots", oneOfThreeReplaced(3, 0, 1, 1))),
		large("ballots: 3 to 5 to 3", three, majorities("abcde"), majorities("cde")),
		large("ballots: 3 to 3 others to 2", three, majorities("def"), majorities("gh")),
		large("ballots: unequal sizes", withSizes("abc", 1, 3), withSizes("bcde", 3, 2), three),
		exhaustiveSpace("queries: 2 in flight, 3 disks", newQueryModel("")),
		randomWalkSpace("queries: 4 in flight, 5 disks",
			&queryModel{quorums: majorities("abcde"), slots: 3, queries: 4}, walks),
		exhaustiveSpace("healing: two processes of each id", &healingModel{}),
		exhaustiveSpace("healing: disks that left are emptied", &healingModel{emptiesRemovedDisks: true}),
		exhaustiveSpace("snapshots: one change", newSnapshotModel(1, 0, "")),
		longOnly(exhaustiveSpace("snapshots: one change, one swap", newSnapshotModel(1, 1, ""))),
		longOnly(exhaustiveSpace("snapshots: two changes", newSnapshotModel(2, 0, ""))),
		randomWalkSpace("snapshots: 4 learners", fourLearners, walks),
		exhaustiveSpace("init: gossip shows a node of the cluster", &initModel{}),
	}, electionSpaces()...)
}

func newQueryModel(b bug) *queryModel {
	return &queryModel{quorums: majorities("abc"), slots: 1, queries: 2, bug: b}
}

func newSnapshotModel(changes, swaps int, b bug) *snapshotModel {
	return &snapshotModel{learners: setOf("abc"), changes: changes, swaps: swaps, commands: 1, bug: b}
}

// newElectionModel returns a model of the election during one change of members, which must satisfy the claim of
// progress c. If c is whenPossible, any disk may die, and otherwise only new disks.
func newElectionModel(old, next quorums, c progressClaim, b bug) *electionModel {
	m := &electionModel{old: old, new: next, mortalDisks: next.disks &^ old.disks, claim: c, bug: b}
	if c == whenPossible {
		m.mortalDisks = old.disks | next.disks
	}
	return m
}

// electionSpaces checks each claim of progress for several changes. The claims hold with and without the optional rule
// electionModel.lastResort, so the product does not need that rule.
func electionSpaces() []space {
	three := majorities("abc")
	changes := [][2]quorums{
		{majorities("a"), majorities("b")},
		{majorities("a"), three},
		{three, majorities("abd")},
		{three, majorities("ade")},
		{three, majorities("abcde")},
		{majorities("abcde"), three},
		{withSizes("abc", 1, 3), majorities("abd")},
		{withSizes("abcd", 3, 2), withSizes("abce", 2, 3)},
		{withSizes("abcd", 3, 2), majorities("abe")},
	}
	var spaces []space
	for _, c := range []progressClaim{whenPossible, unlessEverReady, alwaysBegins} {
		var models []*electionModel
		for _, change := range changes {
			if old, next := change[0], change[1]; c != alwaysBegins || next.canLead(old.disks) {
				m := newElectionModel(old, next, c, "")
				other := *m
				other.lastResort = true
				models = append(models, m, &other)
			}
		}
		name := map[progressClaim]string{
			whenPossible:    "election: leads whenever it can",
			unlessEverReady: "election: new disks are never ready",
			alwaysBegins:    "election: the remaining disks suffice",
		}[c]
		spaces = append(spaces, space{name: name, run: func() result { return searchAll(models) }})
	}
	return spaces
}

func searchAll(models []*electionModel) result {
	var sum result
	for _, m := range models {
		r := search(m)
		if r.violation != "" {
			r.violation = fmt.Sprintf("%v to %v: %s", m.old.disks, m.new.disks, r.violation)
			return r
		}
		sum.states += r.states
	}
	return sum
}

// knownLimits returns the spaces that have the right rules, and a violation that no rule can prevent.
func knownLimits() []space {
	return []space{
		exhaustiveSpace("new disks die after the leader moves to them",
			newElectionModel(majorities("abc"), majorities("ade"), alwaysChooses, "")),
		exhaustiveSpace("init while gossip shows no node of the cluster", &initModel{isolated: true}),
	}
}

// plantedSpaces returns spaces with one bug each, which the search must find.
func plantedSpaces() []space {
	ballots := func(b bug, m *ballotModel) space {
		m.bug = b
		return exhaustiveSpace(string(b), m)
	}
	elect := func(b bug, c progressClaim, old, next quorums) space {
		return exhaustiveSpace(string(b), newElectionModel(old, next, c, b))
	}
	snapshot := func(b bug, changes, swaps int) space {
		return exhaustiveSpace(string(b), newSnapshotModel(changes, swaps, b))
	}
	three := majorities("abc")
	return []space{
		ballots(oldDisksNotAsked, oneDiskReplaced(3, 0, 1, 1)),
		ballots(disksCountedByID, oneOfThreeReplaced(3, 0, 1)),
		ballots(beganTooLow, oneDiskReplaced(3, 0, 1, 1)),
		ballots(begunByAnyValue, oneDiskReplaced(3, 0, 1, 1)),
		ballots(finishAsksNewOnly, withFinish(oneDiskReplaced(3, 0, 1, 1))),
		ballots(leadsBelowSince, oneDiskReplaced(3, 0, 1, 1)),
		ballots(boundIgnoredByReads, oneDiskReplaced(3, 0, 1, 1)),
		ballots(numberBeforeConfig, oneDiskReplaced(3, 0, 1, 0)),
		ballots(usedBeforeChosen, oneOfTwoSuccessors()),
		ballots(nextBeforeBegun, twoChanges()),
		ballots(votesByNewest, threeDisksToOne(2, 0, 0)),
		ballots(boundByReadOnly, fromQuorumSizes(1, 3)),
		ballots(readsBelowAt, slowRead()),
		exhaustiveSpace(string(earlierReplyCounts), newQueryModel(earlierReplyCounts)),
		exhaustiveSpace(string(laterSlotIgnored), newQueryModel(laterSlotIgnored)),
		exhaustiveSpace(string(readJoinsQuery), newQueryModel(readJoinsQuery)),
		elect(campaignsUnready, unlessEverReady, three, majorities("ade")),
		elect(silenceCountsAsBound, unlessEverReady, three, majorities("ade")),
		elect(oneRefusalEndsLeadership, whenPossible, three, majorities("ade")),
		elect(movesWithoutOldDisks, whenPossible, withSizes("abcd", 3, 2), majorities("abe")),
		exhaustiveSpace(string(oneStreamForAnID), &healingModel{bug: oneStreamForAnID}),
		exhaustiveSpace(string(healsAVotingDisk), &healingModel{bug: healsAVotingDisk, emptiesRemovedDisks: true}),
		snapshot(lateHoldCounts, 2, 0),
		snapshot(holdersKept, 1, 1),
		snapshot(leaversSnapshotCounts, 1, 0),
		snapshot(leavingLearnersNotAsked, 1, 0),
		snapshot(learnersFixed, 1, 0),
		exhaustiveSpace(string(initAsksSeedsOnly), &initModel{bug: initAsksSeedsOnly}),
		exhaustiveSpace(string(initAsksAcceptorsOnly), &initModel{bug: initAsksAcceptorsOnly}),
		exhaustiveSpace(string(initIgnoresSilence), &initModel{bug: initIgnoresSilence}),
	}
}
