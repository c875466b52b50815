package kv_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A change of members takes three steps in the log. paxos.Configure proposes a new configuration; its Base is the slot
// of the current one. A slot with Began puts the new configuration into force. Then the learners report with paxos.Hold
// that they have a snapshot of that slot, which completes the change.
//
// A maintenance command is one that learners propose without a session. raiseCommand increases the cluster version.

func singleAcceptorSet(id paxos.NodeID) paxos.Set {
	return paxos.NewSet([]paxos.StoreOf{{Acceptor: id, Store: 7}}, []paxos.NodeID{"l1", "l2"})
}

// newConfiguredTestbed returns a machine whose first configuration is in slot 2.
func newConfiguredTestbed(t *testing.T) *testbed {
	b := newTestbed(t)
	b.applyOne(1, raiseCommand(2))
	b.applyOne(2, maintenanceCommand(paxos.Configure{Set: singleAcceptorSet("a1")}))
	return b
}

// roundTrip encodes a state and reads it back.
func roundTrip(t *testing.T, v *kv.View) *kv.View {
	t.Helper()
	var state bytes.Buffer
	_, err := v.WriteTo(&state)
	testutil.Must(t, err)
	read, err := kv.Read(&state)
	testutil.Must(t, err)
	return read
}

func TestMembersFollowLogAndSurviveSnapshots(t *testing.T) {
	b := newConfiguredTestbed(t)
	only := func(command any) paxos.Value {
		return paxos.Value{Commands: []paxos.Command{maintenanceCommand(command)}}
	}
	for _, c := range []struct {
		value    paxos.Value
		at       paxos.Slot // the slot that last changed the configuration
		holders  int        // learners that have reported a snapshot
		due      bool       // a snapshot is due
		complete bool
	}{
		{only(paxos.Configure{Base: 2, Set: singleAcceptorSet("a2")}), 3, 0, false, false},
		{paxos.Value{Began: 1}, 4, 0, true, false},
		{paxos.Value{Began: 1}, 4, 0, false, false},
		{only(paxos.Hold{Base: 4, Learner: "l2"}), 4, 1, false, false},
		{only(paxos.Hold{Base: 4, Learner: "l1"}), 7, 0, false, true},
	} {
		slot := b.m.Applied()
		_, err := b.m.Apply(paxos.Entry{Slot: slot, Value: c.value})
		testutil.Must(t, err)
		m := b.m.Members()
		if m.Configuration.At != c.at || len(m.Holders) != c.holders || m.Configuration.Complete() != c.complete ||
			b.m.SnapshotDue() != c.due {
			t.Fatalf("after slot %d: configuration %+v, holders %v, snapshot due: %v",
				slot, m.Configuration, m.Holders, b.m.SnapshotDue())
		}
		b.m = restoreMachine(t, b.m.View()) // the next slot is applied to what a snapshot kept
		if diff := cmp.Diff(m, b.m.Members()); diff != "" {
			t.Fatalf("the snapshot of slot %d: %s", slot, diff)
		}
	}
}

func restoreMachine(t *testing.T, v *kv.View) *kv.Machine {
	m := kv.New()
	testutil.Must(t, m.Restore(roundTrip(t, v)))
	return m
}

func TestMembersChangeOnlyFromVersion2AndNeverByASession(t *testing.T) {
	b, first := newTestbed(t), paxos.Configure{Set: singleAcceptorSet("a1")}
	if b.applyOne(1, maintenanceCommand(first)); b.m.Members().Configuration != nil || b.m.WantsMembers() {
		t.Error("a machine of version 1 has or requests a configuration")
	}
	b.applyOne(1, raiseCommand(2))
	byClient := paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(first)}
	if b.applyOne(1, byClient); b.m.Members().Configuration != nil || !b.m.WantsMembers() {
		t.Error("a session changed the members")
	}
	if kv.Check(byClient) == nil || kv.Check(maintenanceCommand(first)) != nil {
		t.Errorf("Check with a session = %v, want an error; without = %v, want nil",
			kv.Check(byClient), kv.Check(maintenanceCommand(first)))
	}
	if !kv.AddsNoData(kv.Encode(first)) || !kv.AddsNoData(kv.Encode(paxos.Hold{Learner: "l1"})) {
		t.Error("full disks keep the members from changing")
	}
	if b.applyOne(1, maintenanceCommand(first)); b.m.Members().Configuration == nil || b.m.WantsMembers() {
		t.Error("a learner's command did nothing")
	}
}

// Recovered returns the first state of a cluster that replaces a lost one. Configuration.Instead lists the ids of all
// clusters that it replaces, the latest first.
func TestRecoveredHasCompleteConfigurationAndNamesOldClusters(t *testing.T) {
	b := newConfiguredTestbed(t)
	b.applyOne(3, maintenanceCommand(paxos.Configure{Base: 2, Set: singleAcceptorSet("a2")}))
	if c := b.m.View().Successor(1000).Members().Configuration; c != nil {
		t.Errorf("a restored backup has the members of its old cluster: %+v", c)
	}
	once := b.m.View().Recovered(1000, singleAcceptorSet("a3"), []paxos.ClusterID{{1}})
	twice := roundTrip(t, once).Recovered(2000, singleAcceptorSet("a4"), []paxos.ClusterID{{2}})
	want := &paxos.Configuration{Number: 3, At: 1999, Time: 3, Set: singleAcceptorSet("a4"), Since: 2000,
		Instead: []paxos.ClusterID{{2}, {1}}}
	if diff := cmp.Diff(want, roundTrip(t, twice).Members().Configuration); diff != "" || twice.Applied() != 2000 {
		t.Errorf("Applied = %d, want 2000; configuration (-want +got): %s", twice.Applied(), diff)
	}
	old := roundTrip(t, newFilledTestbed(t).m.View().Recovered(1000, singleAcceptorSet("a3"), []paxos.ClusterID{{1}}))
	if old.Version() != paxos.OldestVersion || old.Members().Configuration == nil {
		t.Errorf("a state of version 1 became one of version %d with %+v", old.Version(), old.Members())
	}
}
