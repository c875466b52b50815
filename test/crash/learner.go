package crash

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// learnerDriver is the diskDriver of a learner. It writes to the learner's disk, and knows which snapshots the disk
// must hold after a crash. The keeper (snapshot.Keeper) is the component that stores snapshots: a state must be on the
// disk once the keeper has confirmed its save. The learner receives at most one snapshot from another learner at a
// time, which is incoming.
type learnerDriver struct {
	cluster        paxos.ClusterID
	stores         []paxos.StoreID // the store ids (ids of a disk) that the disk may have
	lastStore      paxos.StoreID   // the last id that was offered to a blank disk
	starts         startCounter
	inCluster      bool // the disk is known to belong to the cluster
	maybeInCluster bool // the disk may belong to the cluster
	sizes          snapshot.Sizes

	saved     []savedSnapshot // acknowledged, the newest first, two at most
	saving    *savedSnapshot  // the save in progress, or nil
	incoming  *transfer
	corrupted []string // the names of the snapshots that corruptNewest has damaged
	currentOp string

	fs   wal.FS
	mem  *memfs.Disk
	disk *node.LearnerDisk
}

// savedSnapshot is a snapshot's expected content. Its digest is zero until the keeper has reported it.
type savedSnapshot struct {
	state  toyState
	digest paxos.Digest
}

func (i savedSnapshot) slot() paxos.Slot { return i.state.slot }

// transfer is a snapshot on its way from another learner.
type transfer struct {
	snapshot savedSnapshot
	full     paxos.SnapshotPart // a single part with all bytes
	sent     int                // at most this many bytes are stored
	next     int                // the offset that the keeper needs next; -1 if unknown, after a start
}

// toyState is a minimal state: a slot and some bytes.
type toyState struct {
	slot paxos.Slot
	body []byte
}

func (s toyState) Applied() paxos.Slot { return s.slot + 1 }

// Version returns the newest cluster version, paxos.Reads, so that the keeper records it in the identity before its
// first snapshot.
func (toyState) Version() paxos.Number { return paxos.Reads }

func (s toyState) WriteTo(w io.Writer) (int64, error) {
	b := binary.LittleEndian.AppendUint64(nil, uint64(s.slot))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(s.body)))
	n, err := w.Write(append(b, s.body...))
	return int64(n), err
}

func readToyState(r io.Reader) (paxos.State, error) {
	var head [12]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(head[8:])
	if n > 1<<20 {
		return nil, fmt.Errorf("a state of %d bytes", n)
	}
	s := toyState{paxos.Slot(binary.LittleEndian.Uint64(head[:])), make([]byte, n)}
	_, err := io.ReadFull(r, s.body)
	return s, err
}

func (l *learnerDriver) fork() diskDriver {
	out := *l
	out.stores = l.stores[:len(l.stores):len(l.stores)]
	out.saved = l.saved[:len(l.saved):len(l.saved)]
	out.corrupted = l.corrupted[:len(l.corrupted):len(l.corrupted)]
	if l.saving != nil {
		saving := *l.saving
		out.saving = &saving
	}
	if l.incoming != nil {
		incoming := *l.incoming
		out.incoming = &incoming
	}
	out.fs, out.mem, out.disk = nil, nil, nil
	return &out
}

func (l *learnerDriver) activity() string { return l.currentOp }

func (l *learnerDriver) close() error {
	if err := l.disk.Close(); err != nil {
		return violationf("close: %v", err)
	}
	return nil
}

func (l *learnerDriver) options(store paxos.StoreID) node.LearnerOptions {
	return node.LearnerOptions{Node: "l1", Seeds: seeds, FreshStore: store, Decode: readToyState, Sizes: l.sizes}
}

func (l *learnerDriver) open(fs wal.FS, mem *memfs.Disk) error {
	l.fs, l.mem, l.currentOp = fs, mem, "start"
	l.starts.attempts++
	if l.starts.reported == 0 {
		l.lastStore++
		l.stores = append(l.stores, l.lastStore)
	}
	if l.incoming != nil {
		l.incoming.next = -1
	}
	disk, found, err := node.OpenLearnerDisk(fs, dataDir, l.options(l.lastStore))
	if err != nil {
		return violationf("open: %v", err)
	}
	l.disk = disk
	return l.checkRecovery(disk, found)
}

func (l *learnerDriver) newest() (slot paxos.Slot) {
	if len(l.saved) > 0 {
		slot = l.saved[0].slot()
	}
	return slot
}

// do performs one of the steps that learnerLifecycle describes.
func (l *learnerDriver) do(s step) error {
	switch s.kind {
	case "restart":
		if err := l.close(); err != nil {
			return err
		}
		return l.open(l.fs, l.mem)
	case "adopt":
		l.currentOp, l.maybeInCluster = "identity", true
		if err := l.disk.Adopt(l.cluster); err != nil {
			return violationf("adopt: %v", err)
		}
		l.inCluster = true
		return nil
	case "save":
		return l.save(s.sizes[0], paxos.Slot(1+s.n))
	case "part":
		return l.sendPart(s)
	case "rest":
		for first := true; first || l.incoming != nil; first = false {
			if err := l.sendPart(s); err != nil {
				return err
			}
		}
		return nil
	}
	return l.corruptNewest()
}

// save saves a snapshot with size bytes of state, ahead slots after the newest snapshot.
func (l *learnerDriver) save(size int, ahead paxos.Slot) error {
	slot := l.newest() + ahead
	l.currentOp, l.maybeInCluster = "snapshot", true
	l.saving = &savedSnapshot{state: toyState{slot, fillerBytes(uint64(slot), size)}}
	answers, err := l.disk.Keeper.Do(paxos.SaveSnapshot{Cluster: l.cluster, Config: seeds.Stamp(),
		State: l.saving.state})
	if err != nil || len(answers) != 1 {
		return violationf("save: %v, %v", answers, err)
	}
	return l.confirmSave(answers[0])
}

// confirmSave handles the keeper's confirmation that the save in progress is durable.
func (l *learnerDriver) confirmSave(answer paxos.Message) error {
	saved, ok := answer.(paxos.SnapshotSaved)
	if !ok || saved.Slot != l.saving.slot() || saved.Previous != l.newest() {
		return violationf("the snapshot of slot %d follows that of slot %d, and the keeper answers %+v",
			l.saving.slot(), l.newest(), answer)
	}
	l.saving.digest = saved.Digest
	l.addSaved(*l.saving)
	l.inCluster = true
	return nil
}

// addSaved records the newest snapshot, and abandons any save or transfer that could only yield an older one.
func (l *learnerDriver) addSaved(i savedSnapshot) {
	list := []savedSnapshot{i}
	l.saved = append(list, l.saved[:min(1, len(l.saved))]...)
	l.saving = nil
	if l.incoming != nil && l.incoming.snapshot.slot() <= i.slot() {
		l.incoming = nil
	}
}

// sendPart passes some bytes of the incoming snapshot to the keeper. After a restart the stored length is unknown, so
// the first part is offered again, and the keeper replies with the offset that it needs.
func (l *learnerDriver) sendPart(s step) error {
	if l.incoming == nil {
		if err := l.beginTransfer(s); err != nil {
			return err
		}
	}
	c := l.incoming
	l.currentOp, l.maybeInCluster = "transfer", true
	part, size := c.full, len(c.full.Bytes)
	from := max(c.next, 0)
	to := min(size, from+max(s.n, 1))
	part.Offset, part.Bytes = paxos.Number(from), part.Bytes[from:to]
	if c.sent = max(c.sent, to); c.sent == size {
		l.saving = &savedSnapshot{state: c.snapshot.state, digest: c.snapshot.digest}
	}
	answers, err := l.disk.Keeper.Do(paxos.WritePart{From: "l2", Part: part})
	if err != nil || len(answers) == 0 {
		return violationf("a part: %v, %v", answers, err)
	}
	written, ok := answers[len(answers)-1].(paxos.PartWritten)
	switch {
	case !ok || written.From != "l2" || written.Slot != c.snapshot.slot() || written.Damaged != "":
		return violationf("a part is answered by %+v", answers)
	case written.State == nil && (int(written.Next) > c.sent || int(written.Next) >= size || len(answers) != 1):
		return violationf("%d bytes of %d were sent, and the keeper answers %+v", c.sent, size, answers)
	case written.State == nil:
		// Bytes that the keeper did not accept are not stored, and nothing is saved without the last byte. So a restart
		// must not find this snapshot.
		c.next, c.sent, l.saving = int(written.Next), int(written.Next), nil
		return nil
	case len(answers) != 2 || l.saving == nil || !sameToyState(written.State, c.snapshot.state):
		return violationf("%d bytes of %d were sent, and the keeper has another state than that: %+v", c.sent, size,
			answers)
	}
	return l.confirmSave(answers[0])
}

// beginTransfer saves a newer snapshot at another learner, and makes it the incoming transfer.
func (l *learnerDriver) beginTransfer(s step) error {
	size := 900
	if len(s.sizes) > 0 {
		size = s.sizes[0]
	}
	slot := l.newest() + 3
	state := toyState{slot, fillerBytes(uint64(slot), size)}
	disk := memfs.NewWith(dataDir)
	k, _, err := snapshot.Open(snapshot.Options{FS: disk, Dir: dataDir, Cluster: l.cluster, Decode: readToyState,
		Sizes: l.sizes})
	if err != nil {
		return err
	}
	if _, err := k.Do(paxos.SaveSnapshot{Cluster: l.cluster, Config: seeds.Stamp(), State: state}); err != nil {
		return err
	}
	answers, err := k.Do(paxos.ReadPart{To: "l1"})
	if err != nil {
		return err
	}
	whole := answers[0].(paxos.PartRead).Part
	l.incoming = &transfer{snapshot: savedSnapshot{state, whole.Digest}, full: whole}
	return nil
}

func sameToyState(have paxos.State, want toyState) bool {
	s, ok := have.(toyState)
	return ok && s.slot == want.slot && bytes.Equal(s.body, want.body)
}

// corruptNewest damages the newest snapshot while the learner is down, and starts the learner again.
func (l *learnerDriver) corruptNewest() error {
	if err := l.close(); err != nil {
		return err
	}
	if len(l.saved) > 0 {
		name := snapshotName(l.newest())
		b, err := l.mem.Content(dataDir + "/" + name)
		if err != nil {
			return violationf("the newest snapshot is not there: %v", err)
		}
		b[len(b)/2] ^= 4
		if err := l.mem.Put(dataDir+"/"+name, b); err != nil {
			return err
		}
		l.saved, l.corrupted = l.saved[1:], append(l.corrupted, name)
	}
	return l.open(l.fs, l.mem)
}

// learnerLifecycle generates a learner's steps. Seed 0 is handwritten: the learner adopts its cluster, and saves
// snapshots of no, one and many chunks until some are pruned. It receives two in parts with restarts in between,
// abandons a third, and twice finds its newest snapshot damaged.
//
// The step "adopt" writes the cluster's id into the identity. "part" sends n bytes of a transfer, "rest" sends all
// remaining parts, and "spoil" is corruptNewest.
func learnerLifecycle(seed uint64, rng *rand.Rand) lifecycle {
	l := &learnerDriver{cluster: clusterOf(seed), lastStore: paxos.StoreID(seed<<20 | 1<<10),
		sizes: snapshot.Sizes{Chunk: 600, Sync: 1500}}
	after := []step{{kind: "rest", n: 700}, {kind: "save", sizes: []int{700}}}
	if seed == 0 {
		return lifecycle{l, []step{
			{kind: "restart"}, {kind: "adopt"}, {kind: "save", sizes: []int{0}},
			{kind: "save", sizes: []int{500}, n: 4}, {kind: "restart"},
			{kind: "save", sizes: []int{3100}}, {kind: "part", sizes: []int{2500}, n: 700}, {kind: "part", n: 100},
			{kind: "restart"}, {kind: "part", n: 900},
			{kind: "rest", n: 511}, {kind: "spoil"}, {kind: "save", sizes: []int{40}},
			{kind: "part", sizes: []int{900}, n: 300}, {kind: "restart"},
			{kind: "save", sizes: []int{1300}, n: 9}, {kind: "rest", sizes: []int{1800}, n: 1 << 20}, {kind: "spoil"},
			{kind: "save", sizes: []int{800}}, {kind: "part", sizes: []int{1100}, n: 650},
		}, after}
	}
	l.sizes = snapshot.Sizes{Chunk: 100 + rng.IntN(1000), Sync: 300 + rng.IntN(3000)}
	var steps []step
	for range 7 + rng.IntN(8) {
		what := []string{"adopt", "save", "save", "save", "part", "part", "part", "rest", "restart",
			"spoil"}[rng.IntN(10)]
		steps = append(steps, step{what, []int{rng.IntN(1 + rng.IntN(4000))}, 1 + rng.IntN(1200)})
		if what == "save" {
			steps[len(steps)-1].n = rng.IntN(6)
		}
	}
	return lifecycle{l, append(steps, step{"save", []int{rng.IntN(1500)}, 0}), after}
}
