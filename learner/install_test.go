package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newBlankFixture returns a learner whose disk has no cluster. A restore gives such a learner its first state with
// InstallState. The learner passes the state to the keeper (paxos.Keeper), which writes snapshots, and which these
// tests play.
func newBlankFixture(t tester, m *machine, change func(*learner.Config)) *fixture {
	f := &fixture{t: t, m: m}
	cfg := learner.Config{Node: "l1", Seeds: config, PageBytes: 300}
	withDisk(&cfg)
	change(&cfg)
	f.l = learner.New(cfg, f.m)
	return f
}

func defaultConfig(*learner.Config) {}

// installReply returns the reply to an InstallState, or the zero value if there is none yet.
func (f *fixture) installReply(asker paxos.NodeID) (m paxos.StateInstalled) {
	f.t.Helper()
	for _, m = range takeSent[paxos.StateInstalled](f)[asker] {
	}
	return m
}

func TestBlankLearnerResumesFromAnInstalledState(t *testing.T) {
	f := newBlankFixture(t, &machine{}, defaultConfig)
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	f.deliver("local-1", install)
	saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]
	if len(saves) != 1 || saves[0].Cluster != cluster || saves[0].Config != config.Stamp() ||
		saves[0].State != install.State {
		t.Fatalf("saves = %+v, want one of the installed state", saves)
	}
	if m := f.installReply("local-1"); m != (paxos.StateInstalled{}) || f.l.Applied() != 1 {
		t.Errorf("before it is durable: %+v, applied %d", m, f.l.Applied())
	}
	f.deliver("local-2", install)
	if m := f.installReply("local-2"); !strings.Contains(m.Why, "is saving another state") {
		t.Errorf("a second InstallState during the save: reply = %+v", m)
	}
	digest := paxos.Digest{7}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := f.installReply("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) || f.l.Applied() != 501 {
		t.Errorf("reply = %+v, watermark = %d", m, f.l.Applied())
	}
	if len(f.sent) > 0 {
		t.Errorf("messages were sent before the cluster is known: %+v", f.sent)
	}
	f.deliver("local-3", install)
	if m := f.installReply("local-3"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("asked again: %+v", m)
	}
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		f.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	f.tick(reportTicks)
	if got := takeSent[paxos.Kept](f)["a1"]; len(got) != 1 || got[0].Last != 500 {
		t.Errorf("reports to a1 = %+v, want one of slot 500", got)
	}
	f.chooseSlots(501)
	f.wantApplied("501:s501")
}

func TestInstallStateNeedsALearnerWithoutAState(t *testing.T) {
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	withState := func(c *learner.Config) { c.Kept = paxos.SnapshotSaved{Slot: 5} }
	for want, f := range map[string]*fixture{
		"belongs to cluster":  newSavingFixture(t),
		"already has a state": newBlankFixture(t, &machine{restoredSlot: 5}, withState),
		"keeps no snapshots":  newBlankFixture(t, &machine{}, func(c *learner.Config) { c.Store = 0 }),
		"at least one slot":   newBlankFixture(t, &machine{}, defaultConfig),
	} {
		m := install
		if strings.HasPrefix(want, "at least") {
			m.State = frozenState{1}
		}
		if strings.HasPrefix(want, "belongs") {
			m.Cluster = paxos.ClusterID{99}
		}
		f.deliver("local-1", m)
		if got := f.installReply("local-1"); !strings.Contains(got.Why, want) {
			t.Errorf("%s: %+v", want, got)
		}
		if saves := takeSent[paxos.SaveSnapshot](f); len(saves) > 0 {
			t.Errorf("%s: the refused state was saved", want)
		}
	}
}

// A cluster was restored from a state, and then the learners' directories were emptied.
func TestLearnerWithoutAStateInstallsAStateOfItsOwnCluster(t *testing.T) {
	f := newSavingFixture(t)
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	f.deliver("local-1", install)
	if saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]; len(saves) != 1 || saves[0].State != install.State {
		t.Fatalf("saves = %+v with the reply %+v, want one save", saves, f.installReply("local-1"))
	}
	digest := paxos.Digest{7}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := f.installReply("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("reply = %+v, want slot 500 and its digest", m)
	}
	f.chooseSlots(501)
	f.wantApplied("501:s501")
	f.deliver("local-2", paxos.InstallState{Cluster: cluster, State: frozenState{601}})
	if m := f.installReply("local-2"); !strings.Contains(m.Why, "already has a state") {
		t.Errorf("another state: %+v", m)
	}
}

func TestInstallStateOnAFullDiskChangesNothing(t *testing.T) {
	f := newBlankFixture(t, &machine{}, defaultConfig)
	for _, asker := range []paxos.NodeID{"local-1", "local-2"} {
		f.deliver(asker, paxos.InstallState{Cluster: cluster, State: frozenState{501}})
		f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
		if m := f.installReply(asker); !strings.Contains(m.Why, "no room") || f.l.Applied() != 1 {
			t.Errorf("reply = %+v, watermark = %d", m, f.l.Applied())
		}
	}
}

func TestInstallStateKeepsTheMembersOfARunningCluster(t *testing.T) {
	f := newBlankFixture(t, &machine{}, defaultConfig)
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		f.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	f.deliver("local-1", paxos.InstallState{Cluster: cluster, State: frozenState{501}, NamesMembers: true})
	if m := f.installReply("local-1"); !strings.Contains(m.Why, "only its log") {
		t.Errorf("reply = %+v, want a refusal", m)
	}
}
