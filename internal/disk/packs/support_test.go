package packs_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const (
	dataDir   = "/data"
	packBytes = 2000
)

var cluster = paxos.ClusterID{1}

// testLearner is a state machine with tiny packs, on a disk in memory. Its keeper saves the snapshots, and its shelf
// manages the packs. Its state has no members, so it keeps twins.
type testLearner struct {
	*kv.Machine
	t        testing.TB
	id       uint64 // the Options.ID of this start
	disk     *memfs.Disk
	shelf    *packs.Shelf
	keeper   *snapshot.Keeper
	opened   snapshot.Found // what the last start found on the disk
	log      []paxos.Entry
	peers    []*testLearner // the learners that supply copies of damaged values
	diskSize int64          // the size of the disk, or 0 for no bound
}

// newLearner returns a learner with an open session, whose values are still in memory.
func newLearner(t testing.TB, id uint64) *testLearner {
	l := &testLearner{t: t, id: id << 32, disk: memfs.NewWith(dataDir)}
	l.start()
	for version := paxos.FirstVersion + 1; version <= paxos.Reads; version++ {
		l.apply(kv.Raise{Version: version}) // up to the newest cluster version
	}
	l.apply(kv.Open{})
	return l
}

// start opens the disk, and replays the log.
func (l *testLearner) start() {
	l.t.Helper()
	l.id++
	l.shelf = packs.New(packs.Options{FS: l.disk, Dir: dataDir, ID: l.id, PackBytes: packBytes, Room: l.room,
		Copies: l.copies()})
	var err error
	l.keeper, l.opened, err = snapshot.Open(snapshot.Options{FS: l.disk, Dir: dataDir, Cluster: cluster,
		Decode: kv.ReadState, Shelf: l.shelf, Sizes: snapshot.Sizes{Chunk: 512}})
	testutil.Must(l.t, err)
	if l.Machine = kv.New(); l.opened.State != nil {
		testutil.Must(l.t, l.Restore(l.opened.State))
	}
	for _, entry := range l.log[min(int(l.Applied()-1), len(l.log)):] {
		_, err := l.Apply(entry)
		testutil.Must(l.t, err)
	}
}

func (l *testLearner) room() (int64, error) { return cmp.Or(l.diskSize, 1<<50) - l.disk.Used(), nil }

// apply applies a command in a slot of its own, and returns its encoded result.
func (l *testLearner) apply(command any) []byte {
	l.t.Helper()
	slot := l.Applied()
	c := paxos.Command{Session: 1, Sequence: paxos.Sequence(slot), Confirmed: paxos.Sequence(slot), Admitted: slot,
		Body: kv.Encode(command)}
	switch command.(type) {
	case kv.Raise, kv.MoveValues, paxos.Configure, paxos.Hold:
		c.Session = 0
	}
	l.log = append(l.log, paxos.Entry{Slot: slot, Value: paxos.Value{Commands: []paxos.Command{c}}})
	outcomes, err := l.Apply(l.log[len(l.log)-1])
	testutil.Must(l.t, err)
	return outcomes[0].Result
}

func txn(ops ...kv.Op) kv.Txn { return kv.Txn{Then: ops} }

// put gives a key a new value of 100 bytes.
func (l *testLearner) put(key int) {
	l.apply(txn(kv.Op{Put: &kv.Put{Key: fmt.Sprint("k", key), Value: fmt.Sprintf("%0100d", l.Applied())}}))
}

func (l *testLearner) trySave(view *kv.View) (paxos.SnapshotSaved, error) {
	answers, err := l.keeper.Do(paxos.SaveSnapshot{Cluster: cluster, State: view})
	if err != nil {
		return paxos.SnapshotSaved{}, err
	}
	return answers[0].(paxos.SnapshotSaved), nil
}

// save saves the state after one more slot.
func (l *testLearner) save() paxos.SnapshotSaved {
	l.t.Helper()
	l.apply(kv.Touch{})
	saved, err := l.trySave(l.View())
	testutil.Must(l.t, err)
	return saved
}

// newFilledLearner returns a learner with the given number of keys in packs, and two saved snapshots.
func newFilledLearner(t testing.TB, keys int) *testLearner {
	l := newLearner(t, 1)
	l.apply(kv.MoveValues{}) // keep the values in packs
	for key := range keys {
		l.put(key)
	}
	l.save()
	l.save()
	return l
}

func (l *testLearner) files(suffix string) []string {
	return slices.DeleteFunc(l.disk.Files(), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

// flipBit changes a bit of a file in place. A negative offset counts from the end.
func (l *testLearner) flipBit(name string, offset int) {
	b, err := l.disk.Content(name)
	testutil.Must(l.t, err)
	f, err := l.disk.Open(name)
	testutil.Must(l.t, err)
	offset = (offset + len(b)) % len(b)
	_, err = f.WriteAt([]byte{b[offset] ^ 1}, int64(offset))
	testutil.Must(l.t, err, f.Sync(), f.Close())
}

// copies returns the function that fetches the peers' copies of a value, or nil for a learner without peers.
func (l *testLearner) copies() func(kv.Head) iter.Seq[string] {
	if l.peers == nil {
		return nil
	}
	return func(h kv.Head) iter.Seq[string] {
		return func(yield func(string) bool) {
			more := yield(strings.Repeat("?", int(h.Size))) // the first answer is wrong
			for _, peer := range l.peers {
				more = more && yield(peer.View().CopyOf(h.Key, h.Mod, h.Hash))
			}
		}
	}
}

// lacksValue reads all values, and reports whether one cannot be repaired.
func (l *testLearner) lacksValue() bool {
	_, err := l.View().WriteTo(io.Discard)
	return errors.Is(err, paxos.ErrMissingValue)
}

func encode(state io.WriterTo) []byte {
	var b bytes.Buffer
	_, _ = state.WriteTo(&b)
	return b.Bytes()
}

// checkState compares the whole state with that of a machine that has applied the log in memory.
func (l *testLearner) checkState() {
	l.t.Helper()
	model := kv.New()
	for _, entry := range l.log {
		_, err := model.Apply(entry)
		testutil.Must(l.t, err)
	}
	if !bytes.Equal(encode(l.View()), encode(model.View())) {
		l.t.Fatalf("the state of slot %d is wrong", l.Applied()-1)
	}
	if l.Sizes() != model.Sizes() {
		l.t.Fatalf("sizes = %+v, want %+v", l.Sizes(), model.Sizes())
	}
}
