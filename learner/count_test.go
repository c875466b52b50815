package learner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/learner"
	"paxos/paxos"
)

func TestQuorumNeedsTheSameSlotBallotAndDigest(t *testing.T) {
	higher := paxos.Ballot{Number: 1, Proposer: "p1", Start: 2}
	for name, second := range map[string]func(f *fixture){
		"the same vote again":              func(f *fixture) { f.learn("a1", vote(1, ballot(1), "x")) },
		"an equal value, another ballot":   func(f *fixture) { f.learn("a2", vote(1, ballot(2), "x")) },
		"an equal value, another start":    func(f *fixture) { f.learn("a2", vote(1, higher, "x")) },
		"another value in the same ballot": func(f *fixture) { f.learn("a2", vote(1, ballot(1), "y")) },
		"another slot":                     func(f *fixture) { f.learn("a2", vote(2, ballot(1), "x")) },
		"slot 0":                           func(f *fixture) { f.learn("a2", vote(0, ballot(1), "x")) },
		"a stranger": func(f *fixture) {
			f.deliver("a9", paxos.Learn{Store: 12,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"no disk": func(f *fixture) {
			f.deliver("a9",
				paxos.Learn{Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"another disk of a2": func(f *fixture) {
			f.deliver("a2", paxos.Learn{Store: 99,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"a1's disk, sent by a2": func(f *fixture) {
			f.deliver("a2", paxos.Learn{Store: 11,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"a forged digest": func(f *fixture) {
			v := vote(1, ballot(1), "forged")
			v.Digest = value("x").Digest()
			f.learn("a2", v)
		},
	} {
		f := newFixture(t)
		first := vote(1, ballot(1), "x")
		if name == "a forged digest" {
			first = withoutValue(first) // so that the forged value would be taken for x
		}
		f.learn("a1", first)
		second(f)
		if len(f.m.applied) > 0 || f.broken != nil {
			t.Errorf("%s made a quorum: %v %v", name, f.m.bodies(), f.broken)
		}
		f.learn("a3", vote(1, ballot(1), "x"))
		f.wantApplied("1:x")
	}
}

func TestNoVoteCountsBeforeTheClusterIsKnown(t *testing.T) {
	m := &machine{}
	l := learner.New(learner.Config{Node: "l1", Seeds: config, PullTicks: 3, FinishTicks: 7, BeatTicks: 5}, m)
	for _, id := range config.Acceptors {
		l.Step(paxos.Envelope{From: id, To: "l1", Message: paxos.Learn{Store: paxos.StoreIn(stores, id), Votes: []paxos.Vote{vote(1, ballot(1), "x")}}})
		l.Step(paxos.Envelope{From: id, To: "l1", Message: paxos.Learn{Votes: []paxos.Vote{vote(1, ballot(1), "x")}}})
	}
	if len(m.applied) > 0 {
		t.Error("votes were counted before the cluster is known")
	}
	surveys := 0
	for range 9 {
		surveys += len(l.Tick().Send)
	}
	if surveys != 9 {
		t.Errorf("%d surveys were sent in 9 ticks, want one to each of 3 acceptors every third tick", surveys)
	}
}

func TestSlotsAreAppliedInOrderAndOnce(t *testing.T) {
	f := newFixture(t)
	f.chooseSlots(3, 2)
	f.wantApplied()
	f.chooseSlots(1)
	f.wantApplied("1:s1", "2:s2", "3:s3")
	f.learn("a3", vote(1, ballot(1), "s1"), vote(3, ballot(4), "s3"))
	f.chooseSlots(1, 2, 3, 4)
	f.wantApplied("1:s1", "2:s2", "3:s3", "4:s4")
	if f.l.Applied() != 5 {
		t.Errorf("watermark = %d, want 5", f.l.Applied())
	}
}

func TestAVoteWithoutItsValueCountsAndTheValueMayComeLater(t *testing.T) {
	f := newFixture(t)
	f.learn("a1", withoutValue(vote(1, ballot(1), "x")))
	f.learn("a2", withoutValue(vote(1, ballot(1), "x")))
	f.wantApplied()
	f.tick(2 * pullTicks) // first another learner is asked, then the acceptors
	asked := takeSent[paxos.CatchUp](f)
	if diff := cmp.Diff([]paxos.CatchUp{{First: 1, Digests: true}}, asked["a3"]); diff != "" || len(asked["l2"]) != 1 {
		t.Fatalf("asked %v: %s", asked, diff)
	}
	f.deliver("a3", paxos.Voted{Store: 13, First: 1, Next: 2, Votes: []paxos.Vote{vote(1, ballot(7), "x")}})
	f.wantApplied("1:x") // same value, from a vote under another ballot
}

func TestTwoChosenValuesStopTheLearner(t *testing.T) {
	for name, run := range map[string]func(f *fixture){
		"before it is applied": func(f *fixture) {
			f.learn("a1", vote(2, ballot(1), "x"))
			f.learn("a2", vote(2, ballot(1), "x"))
			f.learn("a2", vote(2, ballot(2), "y"))
			f.learn("a3", vote(2, ballot(2), "y"))
		},
		"under one ballot": func(f *fixture) {
			f.learn("a1", vote(2, ballot(1), "x"), vote(2, ballot(1), "y"))
			f.learn("a2", vote(2, ballot(1), "x"), vote(2, ballot(1), "y"))
		},
		"after it is applied": func(f *fixture) {
			f.chooseSlots(1)
			f.learn("a2", vote(1, ballot(2), "y"))
			f.learn("a3", withoutValue(vote(1, ballot(2), "y")))
		},
		"one vote before and one after": func(f *fixture) {
			f.learn("a3", vote(1, ballot(2), "y"))
			f.chooseSlots(1)
			f.learn("a2", vote(1, ballot(2), "y"))
		},
		"reported by another learner": func(f *fixture) {
			f.chooseSlots(1)
			f.tick(pullTicks)
			f.deliver("l2", paxos.Chosen{First: 2, Watermark: 3,
				Entries: []paxos.Entry{{Slot: 1, Ballot: ballot(2), Value: value("y")}}})
		},
		"reported by another learner for an open slot": func(f *fixture) {
			f.chooseSlots(2)
			f.tick(pullTicks)
			f.deliver("l2", paxos.Chosen{First: 1, Watermark: 3,
				Entries: []paxos.Entry{{Slot: 2, Ballot: ballot(2), Value: value("y")}}})
		},
	} {
		f := newFixture(t)
		run(f)
		if f.broken == nil || !strings.Contains(f.broken.Error(), "two different values are chosen in slot") {
			t.Errorf("%s: %v", name, f.broken)
		}
		for _, e := range f.m.applied {
			if string(e.Value.Commands[0].Body) == "y" {
				t.Errorf("%s: the second value was applied too", name)
			}
		}
	}
}

func TestLateVoteForAnotherValueIsTreatedAsALostBallot(t *testing.T) {
	f := newFixture(t)
	f.learn("a3", vote(1, ballot(2), "y"))
	f.chooseSlots(1)
	f.learn("a3", vote(1, ballot(2), "y"), vote(1, ballot(3), "z"))
	f.learn("a2", vote(1, ballot(4), "y"), vote(1, ballot(2), "z"))
	f.wantApplied("1:s1")
}

func TestUnknownCommandStopsTheLearner(t *testing.T) {
	f := newFixture(t)
	f.learn("a1", vote(1, ballot(1), "unknown"), vote(2, ballot(1), "x"))
	f.learn("a2", vote(1, ballot(1), "unknown"), vote(2, ballot(1), "x"))
	if f.broken == nil || !strings.Contains(f.broken.Error(), "slot 1 cannot be applied") || len(f.m.applied) > 0 ||
		f.l.Applied() != 1 {
		t.Errorf("applied %v: %v", f.m.bodies(), f.broken)
	}
}

// The votes of a valid run of Paxos arrive in any order, with duplicates and losses. The learner's log must be a prefix
// of the chosen log, and the whole chosen log once all votes have arrived.
func TestLogsArePrefixesOfOneAnother(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type sentVote struct {
			from paxos.NodeID
			vote paxos.Vote
		}
		var all []sentVote
		slots := rapid.IntRange(1, 6).Draw(t, "slots")
		for s := 1; s <= slots; s++ {
			lost := rapid.SampledFrom(config.Acceptors).Draw(t, "lost") // a ballot that lost
			all = append(all, sentVote{lost, vote(paxos.Slot(s), ballot(1), "lost")})
			body := fmt.Sprint("v", s)
			for _, b := range []paxos.Ballot{ballot(2), ballot(3)} { // chosen, and proposed again
				for _, id := range config.Acceptors {
					v := vote(paxos.Slot(s), b, body)
					if rapid.Bool().Draw(t, "bare") {
						v = withoutValue(v)
					}
					all = append(all, sentVote{id, v})
				}
			}
		}
		f := newFixture(t)
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(all)-1), 0, 60).Draw(t, "votes") {
			f.learn(all[i].from, all[i].vote)
		}
		check := func() {
			if f.broken != nil {
				t.Fatal(f.broken)
			}
			for i, got := range f.m.bodies() {
				if want := fmt.Sprintf("%d:v%d", i+1, i+1); got != want {
					t.Fatalf("slot %d is %q, want %q", i+1, got, want)
				}
			}
		}
		check()
		for _, s := range all {
			v := s.vote
			whole := value("lost")
			if v.Ballot != ballot(1) {
				whole = value(fmt.Sprint("v", v.Slot))
			}
			v.Value = &whole
			f.learn(s.from, v)
		}
		if check(); len(f.m.applied) != slots {
			t.Fatalf("of %d slots %d are applied", slots, len(f.m.applied))
		}
	})
}
