package members

import "fmt"

// A space is a model with bounds, and a way to visit it.
type space struct {
	name string
	run  func() result
	walk bool // random walks, not a search to the end
	long bool // left out of the short run
}

func searched[S comparable](name string, m model[S]) space {
	return space{name: name, run: func() result { return search(m) }}
}

func walked[S comparable](name string, m model[S], walks int) space {
	return space{name: name, run: func() result { return walk(m, walks) }, walk: true}
}

func long(s space) space {
	s.long = true
	return s
}

// chain returns a model in which each configuration may follow the one before it.
func chain(slots int, ballots []int, sets ...quorums) *ballotModel {
	m := &ballotModel{slots: slots, ballots: ballots}
	for i, q := range sets {
		m.configs = append(m.configs, config{q, i, max(0, i-1)})
	}
	return m
}

// applied returns a change from the state in which Configure is applied.
func applied(slots int, ballots []int, old, next quorums) *ballotModel {
	m := chain(slots, ballots, old, next)
	m.applied = true
	return m
}

func oneToAnother(slots int, ballots ...int) *ballotModel {
	return chain(slots, ballots, majorities("a"), majorities("b"))
}

func finishing(m *ballotModel) *ballotModel {
	m.finishes = true
	return m
}

func oneToTwo() *ballotModel { return chain(3, []int{0, 1, 1}, majorities("a"), majorities("ab")) }

func oneOfTwoSuccessors() *ballotModel {
	m := chain(3, []int{0, 0, 1, 2}, majorities("a"), majorities("b"))
	m.configs = append(m.configs, config{majorities("c"), 1, 0})
	return m
}

func twoChanges() *ballotModel {
	return chain(5, []int{0, 1, 2}, majorities("a"), majorities("b"), majorities("c"))
}

// oneOfThreeReplaced heals disk c: d has its id.
func oneOfThreeReplaced(slots int, ballots ...int) *ballotModel {
	m := applied(slots, ballots, majorities("abc"), majorities("abd"))
	m.sameID = setOf("cd")
	return m
}

func threeToOne(slots int, ballots ...int) *ballotModel {
	return applied(slots, ballots, majorities("abc"), majorities("a"))
}

func fromSizes(read, write int) *ballotModel {
	return applied(3, []int{0, 1, 1}, sized("abc", read, write), majorities("d"))
}

func slowRead() *ballotModel {
	m := chain(3, []int{0, 1, 1}, majorities("a"), majorities("b"))
	m.slowRead = true
	return m
}

// soundSpaces have the right rules, and must have no violation. Each space that is walked gets so many walks.
func soundSpaces(walks int) []space {
	large := func(name string, sets ...quorums) space {
		return walked(name, finishing(chain(6, []int{0, 1, 0, 1, 2}, sets...)), walks)
	}
	fourLearners := &snapshotModel{learners: setOf("abcd"), changes: 4, swaps: 3, commands: 4}
	three := majorities("abc")
	return append([]space{
		searched("ballots: 1 to another 1", finishing(oneToAnother(3, 0, 1, 0, 1))),
		searched("ballots: 1 to another 1, a slow read", slowRead()),
		searched("ballots: 1 to 2", finishing(oneToTwo())),
		searched("ballots: 1 to one of two successors", oneOfTwoSuccessors()),
		searched("ballots: 1 to 1 to 1", finishing(twoChanges())),
		searched("ballots: one of 3 replaced", oneOfThreeReplaced(3, 0, 1)),
		searched("ballots: 3 to 1", threeToOne(3, 0, 1, 1)),
		searched("ballots: read 1, write 3 to 1", fromSizes(1, 3)),
		searched("ballots: read 3, write 1 to 1", fromSizes(3, 1)),
		long(searched("ballots: 1 to another 1, 4 slots", oneToAnother(4, 0, 1, 0, 1))),
		long(searched("ballots: one of 3 replaced, Finish", finishing(oneOfThreeReplaced(3, 0, 1)))),
		long(searched("ballots: one of 3 replaced, 3 ballots", oneOfThreeReplaced(3, 0, 1, 1))),
		large("ballots: 3 to 5 to 3", three, majorities("abcde"), majorities("cde")),
		large("ballots: 3 to 3 others to 2", three, majorities("def"), majorities("gh")),
		large("ballots: unequal sizes", sized("abc", 1, 3), sized("bcde", 3, 2), three),
		searched("queries: 2 in flight, 3 disks", twoQueries("")),
		walked("queries: 4 in flight, 5 disks", &queryModel{quorums: majorities("abcde"), slots: 3, queries: 4}, walks),
		searched("healing: two processes of each id", &healingModel{}),
		searched("healing: disks that left are emptied", &healingModel{emptiesLeft: true}),
		searched("snapshots: one change", snapshots(1, 0, "")),
		long(searched("snapshots: one change, one swap", snapshots(1, 1, ""))),
		long(searched("snapshots: two changes", snapshots(2, 0, ""))),
		walked("snapshots: 4 learners", fourLearners, walks),
		searched("init: gossip shows a node of the cluster", &initModel{}),
	}, electionSpaces()...)
}

func twoQueries(b bug) *queryModel {
	return &queryModel{quorums: majorities("abc"), slots: 1, queries: 2, bug: b}
}

func snapshots(changes, swaps int, b bug) *snapshotModel {
	return &snapshotModel{learners: setOf("abc"), changes: changes, swaps: swaps, commands: 1, bug: b}
}

// election returns a change in which any disk may die if the claim is whenPossible, and else any newcomer.
func election(old, next quorums, c claim, b bug) *electionModel {
	m := &electionModel{old: old, new: next, mortal: next.disks &^ old.disks, claim: c, bug: b}
	if c == whenPossible {
		m.mortal = old.disks | next.disks
	}
	return m
}

// electionSpaces check each claim for several changes, with and without the last resort: it gains nothing.
func electionSpaces() []space {
	three := majorities("abc")
	changes := [][2]quorums{
		{majorities("a"), majorities("b")},
		{majorities("a"), three},
		{three, majorities("abd")},
		{three, majorities("ade")},
		{three, majorities("abcde")},
		{majorities("abcde"), three},
		{sized("abc", 1, 3), majorities("abd")},
		{sized("abcd", 3, 2), sized("abce", 2, 3)},
		{sized("abcd", 3, 2), majorities("abe")},
	}
	var spaces []space
	for _, c := range []claim{whenPossible, unlessEverReady, alwaysBegins} {
		var models []*electionModel
		for _, change := range changes {
			if old, next := change[0], change[1]; c != alwaysBegins || next.canLead(old.disks) {
				m := election(old, next, c, "")
				other := *m
				other.lastResort = true
				models = append(models, m, &other)
			}
		}
		name := map[claim]string{
			whenPossible:    "election: leads whenever it can",
			unlessEverReady: "election: newcomers never ready",
			alwaysBegins:    "election: those who stay are enough",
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

// limits have the right rules, and a violation that no rule prevents.
func limits() []space {
	return []space{
		searched("newcomers die after the move", election(majorities("abc"), majorities("ade"), always, "")),
		searched("init while gossip shows nobody of the cluster", &initModel{isolated: true}),
	}
}

// plantedSpaces have one bug each, which the search must find.
func plantedSpaces() []space {
	ballots := func(b bug, m *ballotModel) space {
		m.bug = b
		return searched(string(b), m)
	}
	elect := func(b bug, c claim, old, next quorums) space {
		return searched(string(b), election(old, next, c, b))
	}
	save := func(b bug, changes, swaps int) space { return searched(string(b), snapshots(changes, swaps, b)) }
	three := majorities("abc")
	return []space{
		ballots(oldDisksNotAsked, oneToAnother(3, 0, 1, 1)),
		ballots(disksCountedByID, oneOfThreeReplaced(3, 0, 1)),
		ballots(beganTooLow, oneToAnother(3, 0, 1, 1)),
		ballots(begunByAnyValue, oneToAnother(3, 0, 1, 1)),
		ballots(finishAsksNewOnly, finishing(oneToAnother(3, 0, 1, 1))),
		ballots(leadsBelowSince, oneToAnother(3, 0, 1, 1)),
		ballots(boundIgnoredByReads, oneToAnother(3, 0, 1, 1)),
		ballots(numberBeforeConfig, oneToAnother(3, 0, 1, 0)),
		ballots(usedBeforeChosen, oneOfTwoSuccessors()),
		ballots(nextBeforeBegun, twoChanges()),
		ballots(votesByNewest, threeToOne(2, 0, 0)),
		ballots(boundByReadOnly, fromSizes(1, 3)),
		ballots(readsBelowAt, slowRead()),
		searched(string(earlierReplyCounts), twoQueries(earlierReplyCounts)),
		searched(string(laterSlotIgnored), twoQueries(laterSlotIgnored)),
		searched(string(readJoinsQuery), twoQueries(readJoinsQuery)),
		elect(standsUnready, unlessEverReady, three, majorities("ade")),
		elect(silenceCountsAsBound, unlessEverReady, three, majorities("ade")),
		elect(oneRefusalUnseats, whenPossible, three, majorities("ade")),
		elect(movesWithoutOldDisks, whenPossible, sized("abcd", 3, 2), majorities("abe")),
		searched(string(oneStreamForAnID), &healingModel{bug: oneStreamForAnID}),
		searched(string(healsAVotingDisk), &healingModel{bug: healsAVotingDisk, emptiesLeft: true}),
		save(lateHoldCounts, 2, 0),
		save(holdersKept, 1, 1),
		save(leaversSnapshotCounts, 1, 0),
		save(leavingLearnersNotAsked, 1, 0),
		save(learnersFixed, 1, 0),
		searched(string(initAsksSeedsOnly), &initModel{bug: initAsksSeedsOnly}),
		searched(string(initAsksAcceptorsOnly), &initModel{bug: initAsksAcceptorsOnly}),
		searched(string(initIgnoresSilence), &initModel{bug: initIgnoresSilence}),
	}
}
