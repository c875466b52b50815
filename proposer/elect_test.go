package proposer_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

// An acceptor answers a survey with the ticks for which it has heard no leader. In these cases it is "silent" if that
// is at least an election timeout, and "away" if it does not answer.
func TestElectionNeedsAQuorumThatHearsNoLeader(t *testing.T) {
	const e = electionTicks
	for _, c := range []struct {
		name      string
		silent    map[paxos.NodeID]uint32
		campaigns bool
	}{
		{"all are silent", allSilent, true},
		{"a quorum is silent", map[paxos.NodeID]uint32{"a1": e, "a2": 0, "a3": e}, true},
		{"a quorum is silent, the rest is away", map[paxos.NodeID]uint32{"a1": e, "a3": e + 50}, true},
		{"one is silent", map[paxos.NodeID]uint32{"a1": e, "a2": 0, "a3": e - 1}, false},
		{"one is silent, the rest is away", map[paxos.NodeID]uint32{"a2": e}, false},
		{"nobody answers", nil, false},
	} {
		f := newFixture(t)
		f.tickWithSurveys(3, map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0}) // so that it knows the cluster
		for range 200 {
			f.tickWithSurveys(1, c.silent)
			if f.p.Status().Phase != proposer.Following {
				break
			}
		}
		if campaigns := len(takeSent[paxos.Prepare](f)) > 0; campaigns != c.campaigns {
			t.Errorf("%s: started an election: %v", c.name, campaigns)
		}
	}
}

func TestOnlyRecentReportsOfSilenceFromMembersCount(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(f *fixture, m *paxos.Surveyed)
	}{
		{"another disk", func(_ *fixture, m *paxos.Surveyed) { m.Store = 99 }},
		{"a disk that does not vote", func(_ *fixture, m *paxos.Surveyed) { m.Standing = paxos.Mute }},
		{"a reply to an old survey",
			func(f *fixture, m *paxos.Surveyed) { m.Question = f.surveyNumber - min(f.surveyNumber, 3) }},
		{"a reply from before a restart", func(_ *fixture, m *paxos.Surveyed) { m.Question = 5000 }},
	} {
		f := newFixture(t)
		f.tickWithSurveys(10, map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0})
		for range 200 {
			for _, id := range config.Acceptors {
				m := f.surveyReply(id, electionTicks)
				c.change(f, &m)
				f.deliver(id, m)
			}
			f.tick(1)
		}
		if n := len(takeSent[paxos.Prepare](f)); n > 0 {
			t.Errorf("%s started a campaign", c.name)
		}
	}
}

func TestProposerSurveysAgainBeforeItCampaigns(t *testing.T) {
	for _, silent := range []uint32{0, electionTicks} {
		f := newFixture(t)
		resurveyed := false
		for n := 1; n <= 100 && !resurveyed; n++ {
			before := f.surveyNumber
			f.tick(1)
			resurveyed = f.surveyNumber-before > paxos.Number(n%surveyTicks) // a survey beyond the periodic ones
			if !resurveyed {
				f.answerSurvey(electionTicks)
			}
			if f.p.Status().Phase != proposer.Following {
				t.Fatal("campaigned on replies from before the wait")
			}
		}
		f.answerSurvey(silent)
		if campaigns := len(takeSent[paxos.Prepare](f)) > 0; !resurveyed || campaigns != (silent > 0) {
			t.Errorf("surveyed again: %v; leader last heard %d ticks ago; campaigned: %v",
				resurveyed, silent, campaigns)
		}
	}
}

func TestNewBallotExceedsEveryKnownBallot(t *testing.T) {
	f := newFixture(t)
	m := f.surveyReply("a1", 0)
	m.Promise = paxos.Ballot{Number: 41, Proposer: "p3", Start: 1}
	f.deliver("a2", f.surveyReply("a2", 0))
	f.deliver("a1", f.surveyReply("a1", 0))
	f.deliver("a1", m)
	want := paxos.Ballot{Number: 42, Proposer: "p1", Start: 7}
	if got := f.campaign(); got != want {
		t.Errorf("campaigned with %+v, want %+v", got, want)
	}
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: 60, Proposer: "p2"}})
	if got := f.campaign(); got.Number != 61 {
		t.Errorf("after a promise of 60, campaigned with %v", got)
	}
}

// An acceptor's report is its promise, which may come in several pages. In the expected proposals, "1:y" is the value y
// in slot 1, and "3:-" is a no-op.
func TestNothingIsProposedBeforeAQuorumsReportsAreComplete(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	b0 := paxos.Ballot{Number: 0, Proposer: "p0", Start: 1}
	f.sent = nil
	wantNotLeading := func(what string) {
		t.Helper()
		f.flush()
		if f.p.Status().Leading || len(takeSent[paxos.Accept](f)) > 0 {
			t.Fatalf("leads after %s", what)
		}
	}
	f.replyPromise("a1", paxos.Promise{Next: 3, Entries: []paxos.Entry{entry(2, b0, "x")}})
	wantNotLeading("one report")
	f.replyPromise("a1", paxos.Promise{Next: 3, Entries: []paxos.Entry{entry(2, b0, "x")}})
	wantNotLeading("one report twice")
	f.replyPromise("a2", paxos.Promise{Ballot: paxos.Ballot{Number: f.ballot.Number, Proposer: "p1", Start: 6}})
	wantNotLeading("a promise of a former start's ballot")
	f.replyPromise("a2", paxos.Promise{Store: 13})
	wantNotLeading("a promise of another disk")
	f.replyPromise("p2", paxos.Promise{Store: 12})
	wantNotLeading("a promise of a stranger")
	f.replyPromise("a2", paxos.Promise{First: 2, Next: 9})
	wantNotLeading("a page that was not asked for")
	f.replyPromise("a2", paxos.Promise{Next: 1, More: true})
	wantNotLeading("a page without progress")
	f.replyPromise("a2", paxos.Promise{Next: 3, More: true, Entries: []paxos.Entry{entry(1, b0, "y")}})
	wantNotLeading("one report and a page")
	if next := takeSent[paxos.Prepare](f); !slices.Equal(next, []paxos.Prepare{{Ballot: f.ballot, First: 3}}) {
		t.Errorf("sent %+v, want a Prepare for the page from slot 3", next)
	}
	f.replyPromise("a2", paxos.Promise{Next: 3, More: true, Entries: []paxos.Entry{entry(1, b0, "z")}})
	wantNotLeading("the same page again")
	f.replyPromise("a2", paxos.Promise{First: 4, Next: 9})
	wantNotLeading("a page beyond a gap")
	f.replyPromise("a2", paxos.Promise{First: 3, Next: 6, Entries: []paxos.Entry{entry(5, b0, "w")}})
	f.wantLeading()
	f.flush()
	if diff := cmp.Diff([]string{"1:y", "2:x", "3:-", "4:-", "5:w"}, formatProposals(f.proposals("a3"))); diff != "" {
		t.Error(diff)
	}
}

func TestValueOfTheHighestBallotIsProposedAgain(t *testing.T) {
	low := paxos.Ballot{Number: 1, Proposer: "p1", Start: 9}
	mid := paxos.Ballot{Number: 1, Proposer: "p2", Start: 1}
	high := paxos.Ballot{Number: 1, Proposer: "p2", Start: 2}
	for _, reports := range [][]paxos.NodeID{{"a1", "a2"}, {"a2", "a1"}, {"a3", "a2"}, {"a2", "a3"}} {
		f := newFixture(t)
		f.campaign()
		f.replyPromise(reports[0], paxos.Promise{Next: 7,
			Entries: []paxos.Entry{entry(2, mid, "m"), entry(4, low, "l"), entry(6, high, "")}})
		f.replyPromise(reports[1], paxos.Promise{Next: 6,
			Entries: []paxos.Entry{entry(2, high, "h"), entry(4, mid, "m"), entry(5, low, "only")}})
		f.wantLeading()
		f.propose(1, 1)
		f.flush()
		want := []string{"1:-", "2:h", "3:-", "4:m", "5:only", "6:-", "7:body 1"}
		if got := formatProposals(f.proposals("a1")); !slices.Equal(got, want) && !slices.Equal(got, want[:6]) {
			t.Errorf("reports of %v: proposed %v, want %v", reports, got, want)
		}
	}
}

func TestNothingIsProposedBelowTheHighestFloorOrWatermark(t *testing.T) {
	b := paxos.Ballot{Number: 0, Proposer: "p0", Start: 1}
	for name, m := range map[string]paxos.Promise{
		"floor": {Floor: 4, Next: 4}, "watermark": {Chosen: 4},
	} {
		f := newFixture(t)
		f.campaign()
		f.replyPromise("a1", paxos.Promise{Next: 7,
			Entries: []paxos.Entry{entry(1, b, "a"), entry(2, b, "b"), entry(6, b, "f")}})
		f.replyPromise("a2", m)
		f.wantLeading()
		f.flush()
		if diff := cmp.Diff([]string{"4:-", "5:-", "6:f"}, formatProposals(f.proposals("a1"))); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestFloorOfAnIncompletePromiseCounts(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a3", paxos.Promise{Floor: 5, Next: 6, More: true})
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a2", paxos.Promise{})
	f.wantLeading()
	f.propose(1, 1)
	f.flush()
	if diff := cmp.Diff([]string{"5:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
}

func TestCandidateRetriesAndFinallyGivesUp(t *testing.T) {
	f := newFixture(t)
	b := f.campaign()
	f.replyPromise("a1", paxos.Promise{Next: 3, More: true})
	f.sent = nil
	f.tick(resendTicks)
	want := []paxos.Prepare{{Ballot: b, First: 3}, {Ballot: b, First: 1}, {Ballot: b, First: 1}}
	if diff := cmp.Diff(want, takeSent[paxos.Prepare](f)); diff != "" {
		t.Error(diff)
	}
	f.tick(electionTicks)
	if s := f.p.Status(); s.Phase != proposer.Following {
		t.Errorf("the proposer still campaigns: %+v", s)
	}
	f.replyPromise("a2", paxos.Promise{Ballot: b})
	f.replyPromise("a3", paxos.Promise{Ballot: b})
	if f.p.Status().Leading {
		t.Error("late promises elected the proposer with an abandoned ballot")
	}
	if again := f.campaign(); !b.Less(again) {
		t.Errorf("next ballot = %v, want one above %v", again, b)
	}
}

func TestACandidateThatIsPreemptedGivesUpAtOnce(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: f.ballot.Number, Proposer: "p2"}})
	if f.p.Status().Phase != proposer.Following {
		t.Error("the preempted candidate still campaigns")
	}
}

func TestHandoverSkipsOnlyTheWait(t *testing.T) {
	b := paxos.Ballot{Number: 30, Proposer: "p2", Start: 1}
	newFollowerOfB := func() *fixture {
		f := newFixture(t)
		for range 4 {
			for _, id := range config.Acceptors {
				m := f.surveyReply(id, 0)
				m.Promise, m.Led = b, b
				f.deliver(id, m)
			}
			f.tick(1)
		}
		f.sent = nil
		return f
	}
	f := newFollowerOfB()
	f.deliver("p2", paxos.Handover{Ballot: b})
	if got := takeSent[paxos.Prepare](f); len(got) != 3 || got[0].Ballot.Number != 31 || f.p.Status().Leading {
		t.Errorf("after a handover, the proposer sent %+v", got)
	}
	for name, stale := range map[string]paxos.Ballot{
		"with an old ballot":          {Number: 29, Proposer: "p2", Start: 1},
		"with a ballot too far ahead": {Number: 32, Proposer: "p2", Start: 1},
	} {
		f := newFollowerOfB()
		f.deliver("p2", paxos.Handover{Ballot: stale})
		if len(takeSent[paxos.Prepare](f)) > 0 {
			t.Errorf("a handover %s disturbed the leader", name)
		}
	}
	withoutCluster := newFixture(t)
	withoutCluster.deliver("p2", paxos.Handover{Ballot: paxos.Ballot{Number: 1, Proposer: "p2"}})
	if len(takeSent[paxos.Prepare](withoutCluster)) > 0 {
		t.Error("campaigned in an unknown cluster")
	}
}
