package proposer_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

// newLeaderWithFullDisks returns a leader to which the given acceptors have reported full disks, in their replies to a
// heartbeat (Heard). Commands with even sequence numbers free space.
func newLeaderWithFullDisks(t *testing.T, ids ...paxos.NodeID) (*fixture, paxos.Ballot) {
	cfg := configOf("p1", 7)
	cfg.AddsNoData = func(c paxos.Command) bool { return c.Sequence%2 == 0 }
	f := &fixture{t: t, p: proposer.New(cfg)}
	b := f.elect()
	for _, id := range []paxos.NodeID{"a1", "a2", "a3"} {
		f.deliver(id, paxos.Heard{Ballot: b, Store: paxos.StoreIn(stores, id), Full: slices.Contains(ids, id)})
	}
	f.sent = nil
	return f, b
}

func TestFullDisksAdmitOnlyCommandsThatFreeRoom(t *testing.T) {
	for name, c := range map[string]struct {
		full    []paxos.NodeID
		refused []paxos.CommandName
	}{
		"all have room": {nil, nil},
		"two have room": {[]paxos.NodeID{"a3"}, nil},
		"one has room":  {[]paxos.NodeID{"a1", "a3"}, commandNames(1, 3)},
		"none has room": {[]paxos.NodeID{"a1", "a2", "a3"}, commandNames(1, 3)},
	} {
		f, _ := newLeaderWithFullDisks(t, c.full...)
		f.propose(1, 1, 2, 3, 4)
		f.flush()
		var refused []paxos.CommandName
		for _, m := range takeSent[paxos.Refused](f) {
			if m.Reason != paxos.DiskFull || m.Uncertain || m.Attempt != 1 {
				t.Errorf("%s: %+v", name, m)
			}
			refused = append(refused, m.Commands...)
		}
		if diff := cmp.Diff(c.refused, refused); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		admitted := 0
		for _, p := range f.proposals("a1") {
			admitted += len(p.Value.Commands)
		}
		if admitted+len(refused) != 4 {
			t.Errorf("%s: %d admitted and %d refused, want 4 in all", name, admitted, len(refused))
		}
	}
}

func TestCommandsAreAdmittedAgainOnceSpaceIsFreed(t *testing.T) {
	f, b := newLeaderWithFullDisks(t, "a1", "a3")
	f.deliver("a1", paxos.Heard{Ballot: b, Store: paxos.StoreIn(stores, "a1")})
	f.deliver("a3", paxos.Heard{Ballot: b, Store: paxos.StoreIn(stores, "a3")})
	f.propose(1, 1)
	f.flush()
	if got := takeSent[paxos.Refused](f); len(got) > 0 || len(f.proposals("a1")) != 1 {
		t.Errorf("refused: %+v", got)
	}
}

func TestFullDiskDoesNotRefuseACopyOfACommandInFlight(t *testing.T) {
	f, b := newLeaderWithFullDisks(t)
	f.propose(1, 1)
	f.flush()
	f.deliver("a1", paxos.Heard{Ballot: b, Store: paxos.StoreIn(stores, "a1"), Full: true})
	f.deliver("a2", paxos.Heard{Ballot: b, Store: paxos.StoreIn(stores, "a2"), Full: true})
	f.propose(2, 1)
	f.flush()
	if got := takeSent[paxos.Refused](f); len(got) > 0 {
		t.Errorf("a command that may still be chosen was refused: %+v", got)
	}
}

func TestFullDiskOfASilentAcceptorIsIgnored(t *testing.T) {
	f, _ := newLeaderWithFullDisks(t, "a3")
	f.tickWithHeartbeats(configOf("p1", 7).ElectionTicks)
	f.sent = nil
	f.propose(1, 1)
	f.flush()
	if got := takeSent[paxos.Refused](f); len(got) > 0 || len(f.proposals("a1")) != 1 {
		t.Errorf("a3 does not answer any more; refused: %+v", got)
	}
}

func TestFullDiskGetsProposalsOnlyWhenTheQuorumNeedsIt(t *testing.T) {
	f, _ := newLeaderWithFullDisks(t, "a3")
	f.propose(1, 1)
	f.flush()
	if st := f.p.Status(); len(f.proposals("a3")) > 0 || st.Tolerated() != 0 {
		t.Errorf("a3 got %v and Tolerated = %d, want nothing and 0", f.proposals("a3"), st.Tolerated())
	}
	f, _ = newLeaderWithFullDisks(t, "a2", "a3")
	f.propose(1, 2)
	f.flush()
	if len(f.proposals("a3")) != 1 {
		t.Error("a3 did not get the command that frees space")
	}
}
