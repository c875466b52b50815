package service

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A learner takes extra snapshots while its packs hold garbage (NeedsSave). It gives up after maxFutileSaves saves that
// change nothing, until the state of the packs changes.
func TestExtraSavesEndWithoutProgress(t *testing.T) {
	var saves extraSaves
	keeper, state, now := snapshot.Stats{LastTook: 5 * time.Second}, packsState{}, time.Unix(0, 0)
	runAndWantSaves := func(total int64, seconds int, when string) {
		for range seconds {
			if now = now.Add(time.Second); saves.isDue(state, keeper, now) {
				keeper.Saved++
			}
		}
		if keeper.Saved != total {
			t.Fatalf("%s: %d saves, want %d", when, keeper.Saved, total)
		}
	}
	runAndWantSaves(0, 100, "while the packs are tidy")
	state.NeedsSave = true
	runAndWantSaves(2, 10, "in the time of two saves")
	runAndWantSaves(maxFutileSaves, 1000, "while nothing changes")
	state.DamagedPacks++
	runAndWantSaves(2*maxFutileSaves, 1000, "after a new flaw")
}

// The id of a cluster that this release created is marked. Only such a cluster moves large values to disk by itself.
func TestValuesMoveToDiskAutomaticallyOnlyInANewCluster(t *testing.T) {
	for cluster, want := range map[paxos.ClusterID]bool{{7}: false, paxos.ClusterID{7}.Marked(): true} {
		m := buildNode(t, paxos.LearnerRole).stateMachine
		testutil.Must(t, m.disk.Adopt(cluster))
		m.free, m.limit.own.DiskBytes = 6<<30, 1<<30
		apply := func(command any) {
			value := paxos.Value{Commands: []paxos.Command{{Sequence: 1, Body: kv.Encode(command)}}}
			_, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: value})
			testutil.Must(t, err)
		}
		for m.Version() < paxos.OldestVersion {
			apply(kv.Raise{Version: m.Version() + 1})
		}
		session := func(n paxos.Sequence, command any) paxos.Command {
			return paxos.Command{Session: 1, Sequence: n, Admitted: m.Applied(), Body: kv.Encode(command)}
		}
		put := func(p kv.Put) kv.Txn { return kv.Txn{Then: []kv.Op{{Put: &p}}} }
		all := []paxos.Command{session(1, kv.Open{}),
			session(2, put(kv.Put{Key: "k", Value: strings.Repeat("v", 1<<20)}))}
		for n := range paxos.Sequence(255) { // these revisions share the memory of one value
			all = append(all, session(3+n, put(kv.Put{Key: "k", KeepValue: true})))
		}
		_, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: paxos.Value{Commands: all}})
		if testutil.Must(t, err); m.wantsDisk() != want {
			t.Errorf("cluster %v: wantsDisk() = %v, want %v", cluster, !want, want)
		}
		if m.limit.own.DiskBytes = 300 << 20; m.wantsDisk() {
			t.Error("the values move to a disk that they would nearly fill")
		}
	}
}
