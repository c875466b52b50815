package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newBlankFixture returns a learner whose disk has no cluster.
func newBlankFixture(t tester, m *machine, change func(*learner.Config)) *fixture {
	d := &fixture{t: t, m: m}
	cfg := learner.Config{Node: "l1", Seeds: config, PageBytes: 300}
	withDisk(&cfg)
	change(&cfg)
	d.l = learner.New(cfg, d.m)
	return d
}

func defaultConfig(*learner.Config) {}

// installReply returns the reply to an InstallState, or the zero value if there is none yet.
func (d *fixture) installReply(asker paxos.NodeID) (m paxos.StateInstalled) {
	d.t.Helper()
	for _, m = range takeSent[paxos.StateInstalled](d)[asker] {
	}
	return m
}

func TestBlankLearnerResumesFromAnInstalledState(t *testing.T) {
	d := newBlankFixture(t, &machine{}, defaultConfig)
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	d.deliver("local-1", install)
	saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]
	if len(saves) != 1 || saves[0].Cluster != cluster || saves[0].Config != config.Stamp() ||
		saves[0].State != install.State {
		t.Fatalf("%+v", saves)
	}
	if m := d.installReply("local-1"); m != (paxos.StateInstalled{}) || d.l.Applied() != 1 {
		t.Errorf("before it is durable: %+v, applied %d", m, d.l.Applied())
	}
	d.deliver("local-2", install)
	if m := d.installReply("local-2"); !strings.Contains(m.Why, "is saving another state") {
		t.Errorf("a second one meanwhile: %+v", m)
	}
	digest := paxos.Digest{7}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := d.installReply("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) || d.l.Applied() != 501 {
		t.Errorf("%+v, applied %d", m, d.l.Applied())
	}
	if len(d.sent) > 0 {
		t.Errorf("messages were sent before the cluster is known: %+v", d.sent)
	}
	d.deliver("local-3", install)
	if m := d.installReply("local-3"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("asked again: %+v", m)
	}
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		d.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	d.tick(reportTicks)
	if got := takeSent[paxos.Kept](d)["a1"]; len(got) != 1 || got[0].Last != 500 {
		t.Errorf("the acceptors hear %+v", got)
	}
	d.chooseSlots(501)
	d.wantApplied("501:s501")
}

func TestInstallStateNeedsALearnerWithoutAState(t *testing.T) {
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	withState := func(c *learner.Config) { c.Kept = paxos.SnapshotSaved{Slot: 5} }
	for want, d := range map[string]*fixture{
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
		d.deliver("local-1", m)
		if got := d.installReply("local-1"); !strings.Contains(got.Why, want) {
			t.Errorf("%s: %+v", want, got)
		}
		if saves := takeSent[paxos.SaveSnapshot](d); len(saves) > 0 {
			t.Errorf("%s: it is saved", want)
		}
	}
}

// A cluster was restored from a state, and then the learners' directories were emptied.
func TestLearnerWithoutAStateInstallsAStateOfItsOwnCluster(t *testing.T) {
	d := newSavingFixture(t)
	install := paxos.InstallState{Cluster: cluster, State: frozenState{501}}
	d.deliver("local-1", install)
	if saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]; len(saves) != 1 || saves[0].State != install.State {
		t.Fatalf("%+v, answered %+v", saves, d.installReply("local-1"))
	}
	digest := paxos.Digest{7}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := d.installReply("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("%+v", m)
	}
	d.chooseSlots(501)
	d.wantApplied("501:s501")
	d.deliver("local-2", paxos.InstallState{Cluster: cluster, State: frozenState{601}})
	if m := d.installReply("local-2"); !strings.Contains(m.Why, "already has a state") {
		t.Errorf("another state: %+v", m)
	}
}

func TestInstallStateOnAFullDiskChangesNothing(t *testing.T) {
	d := newBlankFixture(t, &machine{}, defaultConfig)
	for _, asker := range []paxos.NodeID{"local-1", "local-2"} {
		d.deliver(asker, paxos.InstallState{Cluster: cluster, State: frozenState{501}})
		d.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
		if m := d.installReply(asker); !strings.Contains(m.Why, "no room") || d.l.Applied() != 1 {
			t.Errorf("%+v, applied %d", m, d.l.Applied())
		}
	}
}

func TestInstallStateKeepsTheMembersOfARunningCluster(t *testing.T) {
	d := newBlankFixture(t, &machine{}, defaultConfig)
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		d.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	d.deliver("local-1", paxos.InstallState{Cluster: cluster, State: frozenState{501}, NamesMembers: true})
	if m := d.installReply("local-1"); !strings.Contains(m.Why, "only its log") {
		t.Errorf("it answers %+v", m)
	}
}
