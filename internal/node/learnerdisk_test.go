package node_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// slotState is a state that consists only of its slot number.
type slotState paxos.Slot

func (m slotState) Applied() paxos.Slot { return paxos.Slot(m) + 1 }

func (m slotState) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(binary.LittleEndian.AppendUint64(nil, uint64(m)))
	return int64(n), err
}

func readSlotState(r io.Reader) (paxos.State, error) {
	var b [8]byte
	_, err := io.ReadFull(r, b[:])
	return slotState(binary.LittleEndian.Uint64(b[:])), err
}

var learnerOptions = node.LearnerOptions{Node: "l1", Seeds: config, FreshStore: 21, Decode: readSlotState}

func openLearner(t testing.TB, disk *memfs.Disk, store paxos.StoreID) *node.LearnerDisk {
	t.Helper()
	opts := learnerOptions
	opts.FreshStore = store
	d, _, err := node.OpenLearnerDisk(disk, dir, opts)
	testutil.Must(t, err)
	return d
}

func saveSlotState(d *node.LearnerDisk, slot paxos.Slot, cluster paxos.ClusterID) error {
	_, err := d.Keeper.Do(paxos.SaveSnapshot{Cluster: cluster, Config: config.Stamp(), State: slotState(slot)})
	return err
}

func TestLearnerDiskKeepsItsStoreIDAndCountsStarts(t *testing.T) {
	disk := memfs.NewWith(dir)
	for start := uint64(1); start < 5; start++ {
		d := openLearner(t, disk, paxos.StoreID(20+start))
		if d.Store() != 21 || d.Starts() != start || !d.Cluster().IsZero() {
			t.Fatalf("start %d: store %v, %d starts, cluster %v", start, d.Store(), d.Starts(), d.Cluster())
		}
		testutil.Must(t, d.Close())
		disk.Crash(memfs.Lose)
	}
}

func TestLearnerDiskIsBoundToTheClusterOfItsFirstSnapshot(t *testing.T) {
	disk := memfs.NewWith(dir)
	d := openLearner(t, disk, 21)
	testutil.Must(t, saveSlotState(d, 10, paxos.ClusterID{1}))
	if err := saveSlotState(d, 20, paxos.ClusterID{2}); err == nil {
		t.Fatal("the snapshot of another cluster is kept")
	}
	if err := d.Adopt(paxos.ClusterID{2}); err == nil || !strings.Contains(err.Error(), "belongs to cluster 0100") {
		t.Fatalf("another cluster is adopted: %v", err)
	}
	testutil.Must(t, d.Adopt(paxos.ClusterID{1}))
	disk.Crash(memfs.Lose)
	d, found, err := node.OpenLearnerDisk(disk, dir, learnerOptions)
	testutil.Must(t, err)
	if d.Cluster() != (paxos.ClusterID{1}) || found.Kept.Slot != 10 || found.State != slotState(10) {
		t.Fatalf("found %+v of cluster %v", found, d.Cluster())
	}
}

func TestAdoptedClusterIsDurable(t *testing.T) {
	disk := memfs.NewWith(dir)
	testutil.Must(t, openLearner(t, disk, 21).Adopt(paxos.ClusterID{1}))
	disk.Crash(memfs.Lose)
	if d := openLearner(t, disk, 22); d.Cluster() != (paxos.ClusterID{1}) {
		t.Fatalf("the cluster is %v", d.Cluster())
	}
}

func TestForeignLearnerDiskIsRefused(t *testing.T) {
	for want, c := range map[string]struct {
		damage func(*memfs.Disk) error
		opts   func(*node.LearnerOptions)
	}{
		"belongs to l1, this is l2": {opts: func(o *node.LearnerOptions) { o.Node = "l2" }},
		"made for the acceptors [a1], the configuration": {opts: func(o *node.LearnerOptions) {
			o.Seeds.Acceptors = []paxos.NodeID{"a1", "a2"}
		}},
		"identity is damaged at byte 0": {damage: func(d *memfs.Disk) error {
			return d.Put(dir+"/identity",
				[]byte("{}"))
		}},
		"holds snapshots but no identity": {damage: func(d *memfs.Disk) error { return d.Remove(dir + "/identity") }},
		"holds an acceptor's journal, but this node is a learner": {damage: func(d *memfs.Disk) error {
			return d.Put(dir+"/0000000000000001.wal", nil)
		}},
		"holds an acceptor's journal, but": {damage: func(d *memfs.Disk) error { return d.Put(dir+"/x.wal", nil) }},
	} {
		disk := memfs.NewWith(dir)
		d := openLearner(t, disk, 21)
		testutil.Must(t, saveSlotState(d, 10, paxos.ClusterID{1}))
		opts := learnerOptions
		if c.opts != nil {
			c.opts(&opts)
		}
		if c.damage != nil {
			testutil.Must(t, c.damage(disk))
			if strings.Contains(want, "journal") {
				testutil.Must(t, disk.Remove(dir+"/identity"))
			}
		}
		if _, _, err := node.OpenLearnerDisk(disk, dir, opts); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "vote") {
			t.Errorf("error = %v, want %q", err, want)
		}
	}
	// A learner must also refuse an acceptor's directory.
	disk := newMemberDisk(t)
	if _, _, err := node.OpenLearnerDisk(disk, dir, learnerOptions); err == nil || !strings.Contains(err.Error(), "belongs to a1, this is l1") {
		t.Errorf("opening an acceptor's directory: error = %v, want a refusal", err)
	}
}

func TestCrashWhileBindingLeavesALearnerDiskBlankOrBound(t *testing.T) {
	for name, pick := range crashPolicies() {
		for n := 1; ; n++ {
			disk := memfs.NewWith(dir)
			cutPowerAt(disk, n)
			var store paxos.StoreID
			d, _, err := node.OpenLearnerDisk(disk, dir, learnerOptions)
			if err == nil {
				store = d.Store()
				err = saveSlotState(d, 10, paxos.ClusterID{1})
			}
			if err == nil {
				break
			}
			disk.Crash(pick)
			what := fmt.Sprintf("crash before operation %d, %s survives", n, name)
			opts := learnerOptions
			opts.FreshStore = 22
			d, found, err := node.OpenLearnerDisk(disk, dir, opts)
			if err != nil {
				t.Fatalf("%s: %v", what, err)
			}
			if store != 0 && d.Store() != store || found.Kept.Slot != 0 && d.Cluster().IsZero() {
				t.Fatalf("%s: store %v, cluster %v, %+v", what, d.Store(), d.Cluster(), found.Kept)
			}
			testutil.Must(t, saveSlotState(d, 20, paxos.ClusterID{1}))
		}
	}
}

// fakeKeeper records the tasks that it receives. The keeper is the part of a node that stores snapshots.
type fakeKeeper []paxos.Message

func (k *fakeKeeper) Take(m paxos.Message) { *k = append(*k, m) }

func TestTasksGoToTheKeeperAndItsAnswersToTheRole(t *testing.T) {
	w, k := &fakeIO{}, &fakeKeeper{}
	var answers []paxos.Envelope
	r := &fakeRole{step: func(e paxos.Envelope) paxos.Effects {
		if e.From == paxos.Keeper {
			answers = append(answers, e)
			return paxos.Effects{}
		}
		return paxos.Effects{Persist: []paxos.Record{promiseRecord(1)}, Send: []paxos.Envelope{
			header.Envelope(paxos.Keeper, paxos.ReadPart{To: "l2"}), header.Envelope("p1", paxos.Survey{}), header.Envelope(paxos.Keeper, paxos.ReadPart{To: "l3"})}}
	}}
	l := node.New(node.Options{Role: r, Store: w, Network: w, Keeper: k, Tick: time.Millisecond, Now: time.Now})
	testutil.Must(t, l.Turn([]node.Item{{Envelope: heartbeat(1)}}, 0))
	if diff := cmp.Diff(fakeKeeper{paxos.ReadPart{To: "l2"}, paxos.ReadPart{To: "l3"}}, *k); diff != "" {
		t.Fatal(diff)
	}
	ioCalls := w.takeCalls()
	if len(ioCalls) != 2 || len(ioCalls[1].sent) != 1 || ioCalls[1].sent[0].To != "p1" {
		t.Fatalf("I/O calls = %+v, want one write and one message to p1", ioCalls)
	}
	testutil.Must(t, l.Turn([]node.Item{{Envelope: node.FromKeeper("a1", paxos.SnapshotSaved{Slot: 7})}}, 0))
	if len(answers) != 1 || answers[0].Message != (paxos.SnapshotSaved{Slot: 7}) {
		t.Fatalf("the role received %+v, want SnapshotSaved of slot 7", answers)
	}
	// The keeper gets no task from a turn whose records are not durable.
	*k, w.fail = nil, errDisk
	wantError(t, l.Turn([]node.Item{{Envelope: heartbeat(2)}}, 0), errDisk)
	if len(*k) != 0 {
		t.Fatalf("the keeper was given %+v", *k)
	}
}

func TestNodeWithoutAKeeperDropsItsTasks(t *testing.T) {
	w := &fakeIO{}
	r := &fakeRole{tick: func() paxos.Effects {
		return paxos.Effects{Send: []paxos.Envelope{header.Envelope(paxos.Keeper, paxos.ReadPart{})}}
	}}
	testutil.Must(t, newLoop(r, w).Turn(nil, 1))
	if ioCalls := w.takeCalls(); len(ioCalls) != 0 {
		t.Fatalf("the keeper's task went to the network: %+v", ioCalls)
	}
}
