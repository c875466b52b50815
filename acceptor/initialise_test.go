package acceptor_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/acceptor"
	"paxos/paxos"
)

// An operator's Init creates a cluster from blank disks. The first acceptor, a1, coordinates: it sends Form to make the
// others forming, and then Enroll to make them members.

// lastInitReply returns the latest reply to an operator's Init or Begin.
func lastInitReply(t testing.TB, w *network) paxos.Initialised {
	t.Helper()
	if len(w.initReplies) == 0 {
		t.Fatal("nobody answered")
	}
	return w.initReplies[len(w.initReplies)-1]
}

func TestNoClusterIsCreatedWithoutInit(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	w.runTicks(300)
	if slices.ContainsFunc(w.standings(), func(s paxos.Standing) bool { return s != paxos.Blank }) || w.writes > 0 {
		t.Errorf("standings = %v after %d writes, want all blank and no write", w.standings(), w.writes)
	}
}

func TestInitMakesEveryConfiguredAcceptorAMemberOfOneCluster(t *testing.T) {
	for _, ids := range [][]paxos.NodeID{{"a1"}, {"a1", "a2", "a3"}, {"a3", "a2", "a1"}, {"a5", "a2", "a1", "a3", "a4"}} {
		for _, target := range ids {
			w := newNetwork(ids...)
			w.sendInit(target)
			w.deliverAll()
			if err := w.checkFormed(); err != nil {
				t.Errorf("Init at %s of %v: %v", target, ids, err)
				continue
			}
			if m := lastInitReply(t, w); m.Progress != paxos.InitDone || m.Cluster != w.clusterID ||
				len(w.initReplies) != 1 {
				t.Errorf("Init at %s of %v: replies = %+v, want one InitDone", target, ids, w.initReplies)
			}
			// a1 has the lowest id, so it picks the cluster id. The test network offers the id {n, 7} to the nth
			// acceptor that starts.
			startNumber := slices.Index(ids, "a1") + 1
			if w.clusterID != (paxos.ClusterID{byte(startNumber), 7}) {
				t.Errorf("the cluster id %v was not picked by a1", w.clusterID)
			}
		}
	}
}

func TestASecondInitChangesNothing(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	w.sendInit("a1")
	w.deliverAll()
	created, writes := w.clusterID, w.writes
	for _, id := range w.seeds.Acceptors {
		w.sendInit(id)
		w.deliverAll()
		if m := lastInitReply(t, w); m.Progress != paxos.InitAlready || m.Cluster != created || w.writes != writes {
			t.Errorf("second Init at %s: %+v and %d writes, want InitAlready and none", id, m, w.writes-writes)
		}
	}
}

func TestConcurrentInitsCreateOneCluster(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	w.sendInit("a2")
	w.sendInit("a1")
	w.sendInit("a3")
	w.sendInit("a1")
	w.deliverAll()
	if err := w.checkFormed(); err != nil {
		t.Fatal(err)
	}
	for _, m := range w.initReplies {
		if m.Cluster != w.clusterID {
			t.Errorf("reply = %+v, want the cluster %v", m, w.clusterID)
		}
	}
	if len(w.initReplies) != 4 {
		t.Errorf("%d of 4 Inits were answered", len(w.initReplies))
	}
}

// Any acceptor may lose power at any write, before or after the sync. Exactly one cluster must still be created.
func TestInitResumesAfterACrashAtAnyPoint(t *testing.T) {
	baseline := newNetwork("a1", "a2", "a3")
	baseline.sendInit("a1")
	baseline.deliverAll()
	for _, afterWrite := range []bool{false, true} {
		for at := 1; at <= baseline.writes; at++ {
			w := newNetwork("a1", "a2", "a3")
			w.crashAt, w.crashAfterWrite = at, afterWrite
			w.sendInit("a1")
			w.runTicks(60)
			if err := w.checkFormed(); err != nil {
				// Nothing had reached any disk, so Init must be repeated.
				if at > 1 || afterWrite {
					t.Errorf("crash at write %d (durable: %v): not resumed: %v", at, afterWrite, err)
				}
				w.sendInit("a1")
				w.runTicks(60)
			}
			if err := w.checkFormed(); err != nil {
				t.Errorf("crash at write %d (durable: %v): %v", at, afterWrite, err)
			}
		}
	}
}

func TestInitWaitsForAnAbsentAcceptorAndNamesIt(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	absent := w.nodes["a3"]
	delete(w.nodes, "a3")
	w.sendInit("a2")
	for range 120 {
		w.applyEffects("a1", w.nodes["a1"].Tick())
		w.applyEffects("a2", w.nodes["a2"].Tick())
		w.deliverAll()
	}
	if m := lastInitReply(t, w); m.Progress != paxos.InitForming || len(m.Waiting) != 1 {
		t.Errorf("reply = %+v, want InitForming, waiting for one node", m)
	}
	w.sendInit("a1")
	for range 120 {
		w.applyEffects("a1", w.nodes["a1"].Tick())
		w.deliverAll()
	}
	if m := lastInitReply(t, w); m.Progress != paxos.InitForming || !slices.Equal(m.Waiting, []paxos.NodeID{"a3"}) {
		t.Errorf("reply = %+v, want InitForming, waiting for a3", m)
	}
	w.nodes["a3"] = absent
	w.runTicks(60)
	if err := w.checkFormed(); err != nil {
		t.Error("after a3 came back: ", err)
	}
}

func TestALostDiskIsNeverMadeAMemberAgain(t *testing.T) {
	for _, lost := range []paxos.NodeID{"a1", "a2", "a3"} {
		w := newNetwork("a1", "a2", "a3")
		w.sendInit("a1")
		w.deliverAll()
		w.loseDisk(lost)
		for _, target := range []paxos.NodeID{lost, "a1", "a2", "a3"} {
			w.sendInit(target)
			w.runTicks(130)
		}
		if s := w.nodes[lost].Status(); s.Standing == paxos.Member ||
			!strings.Contains(s.Why, "once a quorum of the others runs") {
			t.Errorf("%s lost its disk: %+v", lost, s)
		}
		if len(w.failures) > 0 {
			t.Errorf("%s lost its disk: %v", lost, errors.Join(w.failures...))
		}
		w.start(lost)
		w.runTicks(60)
		if w.nodes[lost].Status().Standing == paxos.Member {
			t.Errorf("%s lost its disk, and a restart made it a member", lost)
		}
	}
}

// Disks are lost at every point of an initialisation. No voter may be replaced, and at most one cluster may exist.
// One disk is spared, because Init rightly creates a new cluster from three blank disks.
func TestADiskLostDuringTheInitialisationIsSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newNetwork("a1", "a2", "a3")
		drawAcceptor := func() paxos.NodeID { return rapid.SampledFrom(w.seeds.Acceptors).Draw(t, "acceptor") }
		losesDisks, crashes := rapid.Bool().Draw(t, "disks are lost"), rapid.Bool().Draw(t, "acceptors crash")
		spared := drawAcceptor()
		for range rapid.IntRange(5, 60).Draw(t, "steps") {
			switch n := rapid.IntRange(0, 19).Draw(t, "what"); {
			case n == 0 && losesDisks:
				if node := drawAcceptor(); node != spared {
					w.loseDisk(node)
				}
			case n == 1 && crashes:
				w.start(drawAcceptor())
			case n == 2 || len(w.queue) == 0:
				w.sendInit(drawAcceptor())
			case n == 3:
				for range 21 { // an acceptor repeats its requests every 20 ticks
					node := drawAcceptor()
					w.applyEffects(node, w.nodes[node].Tick())
				}
			default:
				i := rapid.IntRange(0, min(len(w.queue)-1, 9)).Draw(t, "which")
				e := w.queue[i]
				const duplicated, lost = 0, 1 // with any other fate, the message is delivered once
				fate := rapid.IntRange(0, 9).Draw(t, "fate")
				if fate != duplicated {
					w.queue = slices.Delete(w.queue, i, i+1)
				}
				if fate != lost {
					w.deliver(e)
				}
			}
			if err := errors.Join(w.failures...); err != nil {
				t.Fatal(err)
			}
		}
		if !losesDisks {
			w.deliverAll()
			w.sendInit("a1")
			w.runTicks(130)
			if err := w.checkFormed(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestBlankFirstAcceptorInfersDiskLossFromAFormingPeer(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	w.sendInit("a1")
	for w.disks["a2"].identity.Standing != paxos.Forming {
		e := w.queue[0]
		w.queue = w.queue[1:]
		w.deliver(e)
	}
	w.queue = nil
	w.loseDisk("a1")
	w.sendInit("a1")
	w.runTicks(60)
	if s := w.nodes["a1"].Status(); s.Standing != paxos.Blank || !strings.Contains(s.Why,
		"only this acceptor can have created") {
		t.Errorf("status = %+v, want a blank disk that explains the loss", s)
	}
	if m := lastInitReply(t, w); m.Progress != paxos.InitRefused || m.Why == "" {
		t.Errorf("reply = %+v, want a refusal with a reason", m)
	}
}

func TestNoClusterIsMadeWithADiskThatMayNotVote(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	w.muteReasons["a2"] = "the disk is damaged"
	w.start("a2")
	w.sendInit("a1")
	w.runTicks(60)
	if m := lastInitReply(t, w); m.Progress != paxos.InitRefused || !strings.Contains(m.Why, "a2") {
		t.Errorf("reply = %+v, want a refusal that names a2", m)
	}
	if w.writes > 0 {
		t.Errorf("%d records were written, want none", w.writes)
	}
	w.sendInit("a2")
	w.runTicks(60)
	if m := lastInitReply(t, w); m.Progress != paxos.InitRefused || m.Why != "the disk is damaged" {
		t.Errorf("reply = %+v, want a refusal because of the damage", m)
	}
}

func TestBlankAcceptorFormsOnlyAtTheFirstAcceptorsRequest(t *testing.T) {
	other := seeds
	other.Acceptors = []paxos.NodeID{"a1", "a2", "a3", "a4", "a5"}
	x := paxos.ClusterID{5}
	for _, c := range []struct {
		name string
		from paxos.NodeID
		m    paxos.Form
		want paxos.Standing
	}{
		{"from the first acceptor", "a1", paxos.Form{NewCluster: x, NewConfig: seeds}, paxos.Forming},
		{"from another acceptor", "a3", paxos.Form{NewCluster: x, NewConfig: seeds}, paxos.Blank},
		{"from a proposer", "p1", paxos.Form{NewCluster: x, NewConfig: seeds}, paxos.Blank},
		{"another configuration", "a1", paxos.Form{NewCluster: x, NewConfig: other}, paxos.Blank},
		{"without a cluster id", "a1", paxos.Form{NewConfig: seeds}, paxos.Blank},
	} {
		a := acceptor.New(configOf("a2"), paxos.Identity{})
		out := step(a, c.from, c.m)
		got := onlyMessage(t, out).(paxos.Formed)
		if got.Standing != c.want || (len(out.Persist) == 1) != (c.want == paxos.Forming) {
			t.Errorf("%s: %+v, written: %+v", c.name, got, out.Persist)
		}
	}
}

func TestAFormingAcceptorIsEnrolledOnlyWithItsOwnDiskAndCluster(t *testing.T) {
	forming := paxos.Identity{Standing: paxos.Forming, Cluster: cluster, Node: "a2", Store: 12, Config: seeds}
	replaced := slices.Clone(stores)
	replaced[1].Store = 77
	for _, c := range []struct {
		name string
		from paxos.NodeID
		m    paxos.Enroll
		want paxos.Standing
	}{
		{"valid", "a1", paxos.Enroll{NewCluster: cluster, Stores: stores}, paxos.Member},
		{"from another acceptor", "a3", paxos.Enroll{NewCluster: cluster, Stores: stores}, paxos.Forming},
		{"another cluster", "a1", paxos.Enroll{NewCluster: paxos.ClusterID{8}, Stores: stores}, paxos.Forming},
		{"another disk", "a1", paxos.Enroll{NewCluster: cluster, Stores: replaced}, paxos.Forming},
		{"no disk", "a1", paxos.Enroll{NewCluster: cluster}, paxos.Forming},
	} {
		a := acceptor.New(configOf("a2"), forming)
		out := step(a, c.from, c.m)
		if got := a.Status().Standing; got != c.want {
			t.Errorf("%s: standing = %v, want %v", c.name, got, c.want)
		}
		if c.want == paxos.Member {
			want := forming
			want.Standing, want.Stores = paxos.Member, stores
			wantRecords(t, out, paxos.IdentityRecord{Identity: want})
		}
	}
}

func TestBlankAcceptorRefusesToFormAfterHearingOfAMember(t *testing.T) {
	a := acceptor.New(configOf("a2"), paxos.Identity{})
	step(a, "a3", paxos.Formed{Standing: paxos.Member, Current: cluster, Store: 13})
	if why := a.WhyNotVoting(); !strings.Contains(why, "once a quorum of the others runs") {
		t.Errorf("WhyNotVoting() = %s", why)
	}
	out := step(a, "a1", paxos.Form{NewCluster: cluster, NewConfig: seeds})
	if m := onlyMessage(t, out).(paxos.Formed); m.Standing != paxos.Blank || len(out.Persist) > 0 {
		t.Errorf("a late Form made the disk %v, want blank and no write", m.Standing)
	}
}
