package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newBlank returns a learner whose disk has no cluster.
func newBlank(t tester, m *machine, change func(*learner.Config)) *fixture {
	d := &fixture{t: t, m: m}
	cfg := learner.Config{Node: "l1", Seeds: config, PageBytes: 300}
	withDisk(&cfg)
	change(&cfg)
	d.l = learner.New(cfg, d.m)
	return d
}

func asIs(*learner.Config) {}

// installed returns the reply to an InstallState, or the zero value if there is none yet.
func (d *fixture) installed(asker paxos.NodeID) (m paxos.StateInstalled) {
	d.t.Helper()
	for _, m = range sentOf[paxos.StateInstalled](d)[asker] {
	}
	return m
}

func TestBlankLearnerResumesFromAnInstalledState(t *testing.T) {
	d := newBlank(t, &machine{}, asIs)
	give := paxos.InstallState{Cluster: cluster, State: frozen{501}}
	d.from("local-1", give)
	saves := sentOf[paxos.SaveSnapshot](d)[paxos.Keeper]
	if len(saves) != 1 || saves[0].Cluster != cluster || saves[0].Config != config.Stamp() ||
		saves[0].State != give.State {
		t.Fatalf("%+v", saves)
	}
	if m := d.installed("local-1"); m != (paxos.StateInstalled{}) || d.l.Applied() != 1 {
		t.Errorf("before it is durable: %+v, applied %d", m, d.l.Applied())
	}
	d.from("local-2", give)
	if m := d.installed("local-2"); !strings.Contains(m.Why, "is saving another state") {
		t.Errorf("a second one meanwhile: %+v", m)
	}
	digest := paxos.Digest{7}
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := d.installed("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) || d.l.Applied() != 501 {
		t.Errorf("%+v, applied %d", m, d.l.Applied())
	}
	if len(d.sent) > 0 {
		t.Errorf("messages were sent before the cluster is known: %+v", d.sent)
	}
	d.from("local-3", give)
	if m := d.installed("local-3"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("asked again: %+v", m)
	}
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		d.from(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	d.tick(reportTicks)
	if got := sentOf[paxos.Kept](d)["a1"]; len(got) != 1 || got[0].Last != 500 {
		t.Errorf("the acceptors hear %+v", got)
	}
	d.chosen(501)
	d.mustApply("501:s501")
}

func TestInstallStateNeedsALearnerWithoutAState(t *testing.T) {
	give := paxos.InstallState{Cluster: cluster, State: frozen{501}}
	withState := func(c *learner.Config) { c.Kept = paxos.SnapshotSaved{Slot: 5} }
	for want, d := range map[string]*fixture{
		"belongs to cluster":  newKeeper(t),
		"already has a state": newBlank(t, &machine{from: 5}, withState),
		"keeps no snapshots":  newBlank(t, &machine{}, func(c *learner.Config) { c.Store = 0 }),
		"at least one slot":   newBlank(t, &machine{}, asIs),
	} {
		m := give
		if strings.HasPrefix(want, "at least") {
			m.State = frozen{1}
		}
		if strings.HasPrefix(want, "belongs") {
			m.Cluster = paxos.ClusterID{99}
		}
		d.from("local-1", m)
		if got := d.installed("local-1"); !strings.Contains(got.Why, want) {
			t.Errorf("%s: %+v", want, got)
		}
		if saves := sentOf[paxos.SaveSnapshot](d); len(saves) > 0 {
			t.Errorf("%s: it is saved", want)
		}
	}
}

// A cluster was restored from a state, and then the learners' directories were emptied.
func TestLearnerWithoutAStateInstallsAStateOfItsOwnCluster(t *testing.T) {
	d := newKeeper(t)
	give := paxos.InstallState{Cluster: cluster, State: frozen{501}}
	d.from("local-1", give)
	if saves := sentOf[paxos.SaveSnapshot](d)[paxos.Keeper]; len(saves) != 1 || saves[0].State != give.State {
		t.Fatalf("%+v, answered %+v", saves, d.installed("local-1"))
	}
	digest := paxos.Digest{7}
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 500, Digest: digest})
	if m := d.installed("local-1"); m != (paxos.StateInstalled{Slot: 500, Digest: digest}) {
		t.Errorf("%+v", m)
	}
	d.chosen(501)
	d.mustApply("501:s501")
	d.from("local-2", paxos.InstallState{Cluster: cluster, State: frozen{601}})
	if m := d.installed("local-2"); !strings.Contains(m.Why, "already has a state") {
		t.Errorf("another state: %+v", m)
	}
}

func TestInstallStateOnAFullDiskChangesNothing(t *testing.T) {
	d := newBlank(t, &machine{}, asIs)
	for _, asker := range []paxos.NodeID{"local-1", "local-2"} {
		d.from(asker, paxos.InstallState{Cluster: cluster, State: frozen{501}})
		d.from(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
		if m := d.installed(asker); !strings.Contains(m.Why, "no room") || d.l.Applied() != 1 {
			t.Errorf("%+v, applied %d", m, d.l.Applied())
		}
	}
}

func TestInstallStateKeepsTheMembersOfARunningCluster(t *testing.T) {
	d := newBlank(t, &machine{}, asIs)
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		d.from(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	d.from("local-1", paxos.InstallState{Cluster: cluster, State: frozen{501}, NamesMembers: true})
	if m := d.installed("local-1"); !strings.Contains(m.Why, "only its log") {
		t.Errorf("it answers %+v", m)
	}
}
