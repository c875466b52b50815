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
	for name, second := range map[string]func(d *fixture){
		"the same vote again":              func(d *fixture) { d.learn("a1", vote(1, ballot(1), "x")) },
		"an equal value, another ballot":   func(d *fixture) { d.learn("a2", vote(1, ballot(2), "x")) },
		"an equal value, another start":    func(d *fixture) { d.learn("a2", vote(1, higher, "x")) },
		"another value in the same ballot": func(d *fixture) { d.learn("a2", vote(1, ballot(1), "y")) },
		"another slot":                     func(d *fixture) { d.learn("a2", vote(2, ballot(1), "x")) },
		"slot 0":                           func(d *fixture) { d.learn("a2", vote(0, ballot(1), "x")) },
		"a stranger": func(d *fixture) {
			d.deliver("a9", paxos.Learn{Store: 12,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"no disk": func(d *fixture) {
			d.deliver("a9",
				paxos.Learn{Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"another disk of a2": func(d *fixture) {
			d.deliver("a2", paxos.Learn{Store: 99,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"a1's disk, sent by a2": func(d *fixture) {
			d.deliver("a2", paxos.Learn{Store: 11,
				Votes: []paxos.Vote{vote(1, ballot(1), "x")}})
		},
		"a forged digest": func(d *fixture) {
			v := vote(1, ballot(1), "forged")
			v.Digest = value("x").Digest()
			d.learn("a2", v)
		},
	} {
		d := newFixture(t)
		first := vote(1, ballot(1), "x")
		if name == "a forged digest" {
			first = withoutValue(first) // so that the forged value would be taken for x
		}
		d.learn("a1", first)
		second(d)
		if len(d.m.applied) > 0 || d.broken != nil {
			t.Errorf("%s made a quorum: %v %v", name, d.m.bodies(), d.broken)
		}
		d.learn("a3", vote(1, ballot(1), "x"))
		d.wantApplied("1:x")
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
	d := newFixture(t)
	d.chooseSlots(3, 2)
	d.wantApplied()
	d.chooseSlots(1)
	d.wantApplied("1:s1", "2:s2", "3:s3")
	d.learn("a3", vote(1, ballot(1), "s1"), vote(3, ballot(4), "s3"))
	d.chooseSlots(1, 2, 3, 4)
	d.wantApplied("1:s1", "2:s2", "3:s3", "4:s4")
	if d.l.Applied() != 5 {
		t.Errorf("the watermark is %d", d.l.Applied())
	}
}

func TestAVoteWithoutItsValueCountsAndTheValueMayComeLater(t *testing.T) {
	d := newFixture(t)
	d.learn("a1", withoutValue(vote(1, ballot(1), "x")))
	d.learn("a2", withoutValue(vote(1, ballot(1), "x")))
	d.wantApplied()
	d.tick(2 * pullTicks) // first another learner is asked, then the acceptors
	asked := takeSent[paxos.CatchUp](d)
	if diff := cmp.Diff([]paxos.CatchUp{{First: 1, Digests: true}}, asked["a3"]); diff != "" || len(asked["l2"]) != 1 {
		t.Fatalf("asked %v: %s", asked, diff)
	}
	d.deliver("a3", paxos.Voted{Store: 13, First: 1, Next: 2, Votes: []paxos.Vote{vote(1, ballot(7), "x")}})
	d.wantApplied("1:x") // same value, from a vote under another ballot
}

func TestTwoChosenValuesStopTheLearner(t *testing.T) {
	for name, run := range map[string]func(d *fixture){
		"before it is applied": func(d *fixture) {
			d.learn("a1", vote(2, ballot(1), "x"))
			d.learn("a2", vote(2, ballot(1), "x"))
			d.learn("a2", vote(2, ballot(2), "y"))
			d.learn("a3", vote(2, ballot(2), "y"))
		},
		"under one ballot": func(d *fixture) {
			d.learn("a1", vote(2, ballot(1), "x"), vote(2, ballot(1), "y"))
			d.learn("a2", vote(2, ballot(1), "x"), vote(2, ballot(1), "y"))
		},
		"after it is applied": func(d *fixture) {
			d.chooseSlots(1)
			d.learn("a2", vote(1, ballot(2), "y"))
			d.learn("a3", withoutValue(vote(1, ballot(2), "y")))
		},
		"one vote before and one after": func(d *fixture) {
			d.learn("a3", vote(1, ballot(2), "y"))
			d.chooseSlots(1)
			d.learn("a2", vote(1, ballot(2), "y"))
		},
		"by what another learner says": func(d *fixture) {
			d.chooseSlots(1)
			d.tick(pullTicks)
			d.deliver("l2", paxos.Chosen{First: 2, Watermark: 3,
				Entries: []paxos.Entry{{Slot: 1, Ballot: ballot(2), Value: value("y")}}})
		},
		"by what another learner says of an open slot": func(d *fixture) {
			d.chooseSlots(2)
			d.tick(pullTicks)
			d.deliver("l2", paxos.Chosen{First: 1, Watermark: 3,
				Entries: []paxos.Entry{{Slot: 2, Ballot: ballot(2), Value: value("y")}}})
		},
	} {
		d := newFixture(t)
		run(d)
		if d.broken == nil || !strings.Contains(d.broken.Error(), "two different values are chosen in slot") {
			t.Errorf("%s: %v", name, d.broken)
		}
		for _, e := range d.m.applied {
			if string(e.Value.Commands[0].Body) == "y" {
				t.Errorf("%s: the second value was applied too", name)
			}
		}
	}
}

func TestLateVoteForAnotherValueIsTreatedAsALostBallot(t *testing.T) {
	d := newFixture(t)
	d.learn("a3", vote(1, ballot(2), "y"))
	d.chooseSlots(1)
	d.learn("a3", vote(1, ballot(2), "y"), vote(1, ballot(3), "z"))
	d.learn("a2", vote(1, ballot(4), "y"), vote(1, ballot(2), "z"))
	d.wantApplied("1:s1")
}

func TestUnknownCommandStopsTheLearner(t *testing.T) {
	d := newFixture(t)
	d.learn("a1", vote(1, ballot(1), "unknown"), vote(2, ballot(1), "x"))
	d.learn("a2", vote(1, ballot(1), "unknown"), vote(2, ballot(1), "x"))
	if d.broken == nil || !strings.Contains(d.broken.Error(), "slot 1 cannot be applied") || len(d.m.applied) > 0 || d.l.Applied() != 1 {
		t.Errorf("applied %v: %v", d.m.bodies(), d.broken)
	}
}

// The votes of a valid history arrive in any order, with duplicates and losses. The learner's log must be a prefix
// of that history, and the whole history once all votes have arrived.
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
		d := newFixture(t)
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(all)-1), 0, 60).Draw(t, "votes") {
			d.learn(all[i].from, all[i].vote)
		}
		check := func() {
			if d.broken != nil {
				t.Fatal(d.broken)
			}
			for i, got := range d.m.bodies() {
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
			d.learn(s.from, v)
		}
		if check(); len(d.m.applied) != slots {
			t.Fatalf("of %d slots %d are applied", slots, len(d.m.applied))
		}
	})
}
