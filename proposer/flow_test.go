package proposer_test

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// newCongestedFixture returns a proposer whose links are all congested but still deliver. The test may change them:
// raising Losses reports a lost message, Calm is the time since the last delivery, and Room is how many more bytes the
// link can take.
func newCongestedFixture(t *testing.T) (*fixture, map[paxos.NodeID]*paxos.Link) {
	cfg, links := configOf("p1", 7), map[paxos.NodeID]*paxos.Link{}
	for _, id := range config.Acceptors {
		links[id] = &paxos.Link{Losses: 1, Patience: resendTicks, Room: 1}
	}
	cfg.Links = func(id paxos.NodeID) paxos.Link { return *links[id] }
	return &fixture{t: t, p: proposer.New(cfg)}, links
}

func TestLeaderResendsOnlyWhatMayBeLost(t *testing.T) {
	for name, fault := range map[string]func(*fixture, *paxos.Link){
		"a loss":      func(_ *fixture, link *paxos.Link) { link.Losses++ },
		"no progress": func(_ *fixture, link *paxos.Link) { link.Calm = link.Patience },
		"a refusal": func(f *fixture, _ *paxos.Link) {
			f.deliver("a2", paxos.Nack{Ballot: f.ballot, Reason: paxos.UnknownConfiguration})
		},
	} {
		f, links := newCongestedFixture(t)
		f.elect()
		f.propose(1, 1)
		if f.tickWithHeartbeats(10 * resendTicks); len(takeSent[paxos.Accept](f)) != 3 {
			t.Errorf("%s: a value was sent again while it was on its way", name)
		}
		fault(f, links["a2"])
		if f.tickWithHeartbeats(3 * resendTicks); len(takeSent[paxos.Accept](f)) != 1 {
			t.Errorf("%s: want one copy, for a2", name)
		}
	}
}

func TestCommandsWaitForTheLinksOfAQuorumAndSmallOnesGoFirst(t *testing.T) {
	f, links := newCongestedFixture(t)
	f.elect()
	links["a2"].Room, links["a3"].Room = 0, -1
	large := []paxos.Command{command(1), command(2)}
	large[0].Body, large[1].Body = make([]byte, 100<<10), make([]byte, 100<<10)
	f.deliver("c1", paxos.Propose{Attempt: 1, Commands: large})
	if f.tickWithHeartbeats(2); len(f.proposals("a1")) != 1 {
		t.Fatal("want one slot in flight while only a1's link has room")
	}
	f.propose(2, 3)
	links["a2"].Room = 1
	if f.flush(); !slices.Equal(formatProposals(f.proposals("a1")), []string{"2:body 3"}) {
		t.Error("the small command does not get the next slot for itself")
	}
}

func TestCandidateWaitsForPagesThatArriveSlowly(t *testing.T) {
	f, _ := newCongestedFixture(t)
	f.campaign()
	f.sent = nil
	f.tick(5 * electionTicks)
	prepares := takeSent[paxos.Prepare](f)
	if len(prepares) < 5*3 || slices.ContainsFunc(prepares, func(m paxos.Prepare) bool { return m.First == 1 }) {
		t.Errorf("want only requests for empty pages, in every election timeout: %v", prepares)
	}
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a2", paxos.Promise{})
	f.wantLeading()
}
