package crash

import (
	"fmt"
	"math/rand/v2"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// acceptorDriver writes to an acceptor's disk, and knows what the disk must hold after a crash. Each of its writes is
// on the disk completely or not at all, and only if all earlier writes are.
type acceptorDriver struct {
	cluster       paxos.ClusterID
	store         paxos.StoreID
	segmentBytes  int64
	writes        []atomicWrite
	acked         int // number of writes that were acknowledged
	truncated     int // number of leading writes known to be deleted with their segments
	oldestSegment string
	starts        startCounter
	currentOp     string

	fs   wal.FS
	mem  *memfs.Disk
	disk *node.Disk
}

// atomicWrite is an identity, or the records of one call of Disk.Keep, which writes and syncs them as one batch.
type atomicWrite struct {
	identity *paxos.Identity
	records  []paxos.Record
}

func (a *acceptorDriver) fork() diskDriver {
	out := *a
	out.writes = a.writes[:len(a.writes):len(a.writes)]
	out.fs, out.mem, out.disk = nil, nil, nil
	return &out
}

func (a *acceptorDriver) activity() string { return a.currentOp }

func (a *acceptorDriver) close() error {
	if err := a.disk.Close(); err != nil {
		return violationf("close: %v", err)
	}
	return nil
}

// options makes segments small, and the disk operations deterministic.
func (a *acceptorDriver) options() wal.Options {
	return wal.Options{SegmentBytes: a.segmentBytes, Inline: true}
}

func (a *acceptorDriver) open(fs wal.FS, mem *memfs.Disk) error {
	a.fs, a.mem, a.currentOp = fs, mem, "start"
	a.starts.attempts++
	disk, found, err := node.OpenDisk(fs, dataDir, "a1", a.options())
	if err != nil {
		return violationf("open: %v", err)
	}
	a.disk = disk
	return a.checkRecovery(disk, found)
}

// do performs one of the steps that acceptorLifecycle describes.
func (a *acceptorDriver) do(s step) error {
	if s.kind == "restart" {
		if err := a.close(); err != nil {
			return err
		}
		return a.open(a.fs, a.mem)
	}
	// If a power cut interrupted the initialisation, finish it first.
	if standing := a.identityAfter(len(a.writes)).Standing; standing != paxos.Member && s.kind != "form" &&
		s.kind != "join" {
		first := "join"
		if standing == paxos.Blank {
			first = "form"
		}
		if err := a.do(step{kind: first}); err != nil {
			return err
		}
		return a.do(s)
	}
	records := a.records(s)
	a.currentOp = operationKind(records)
	for _, rec := range records {
		if id, ok := rec.(paxos.IdentityRecord); ok {
			a.writes = append(a.writes, atomicWrite{identity: &id.Identity})
		}
	}
	if a.starts.reported == 0 {
		a.starts.attempts++ // The disk counts starts from its first identity on.
	}
	if journal := withoutIdentities(records); len(journal) > 0 {
		a.writes = append(a.writes, atomicWrite{records: journal})
	}
	if err := a.disk.Keep(records); err != nil {
		return violationf("keep: %v", err)
	}
	a.acked = len(a.writes)
	if a.starts.reported == 0 {
		if err := a.starts.check(a.disk.Starts()); err != nil {
			return err
		}
	}
	if segments := filesWithSuffix(a.mem, ".wal"); len(segments) > 0 {
		a.oldestSegment = segments[0]
	}
	return nil
}

func withoutIdentities(records []paxos.Record) (out []paxos.Record) {
	for _, rec := range records {
		if _, ok := rec.(paxos.IdentityRecord); !ok {
			out = append(out, rec)
		}
	}
	return out
}

func operationKind(records []paxos.Record) string {
	what := "journal"
	for _, rec := range records {
		switch rec.(type) {
		case paxos.IdentityRecord:
			return "identity"
		case paxos.FloorRecord:
			what = "truncation"
		}
	}
	return what
}

// records returns the records that a step writes. They are legal for an acceptor at this point: promises rise, and
// nothing is accepted below the promise or the floor.
func (a *acceptorDriver) records(s step) []paxos.Record {
	now := a.stateAfter(len(a.writes))
	ballot := now.promise
	if ballot.IsZero() || s.kind == "promise" || s.kind == "batch" || s.kind == "again" {
		ballot = paxos.Ballot{Number: ballot.Number + 1, Proposer: paxos.NodeID(fmt.Sprint("p", 1+ballot.Number%3)), Start: 9}
	}
	slot := max(now.highest+1, now.floor)
	accept := func(sizes ...int) paxos.Record {
		rec := paxos.AcceptedRecord{Ballot: ballot}
		for _, size := range sizes {
			rec.Proposals = append(rec.Proposals, paxos.Proposal{Slot: slot, Value: valueOf(ballot, slot, size)})
			slot++
		}
		return rec
	}
	switch id := (paxos.Identity{Cluster: a.cluster, Node: "a1", Store: a.store, Config: seeds}); s.kind {
	case "form":
		id.Standing = paxos.Forming
		return []paxos.Record{paxos.IdentityRecord{Identity: id}}
	case "join":
		id.Standing = paxos.Member
		id.Stores = []paxos.StoreOf{{Acceptor: "a1", Store: a.store}, {Acceptor: "a2", Store: 1 << 62}, {Acceptor: "a3", Store: 1 << 61}}
		return []paxos.Record{paxos.IdentityRecord{Identity: id}}
	case "accept":
		return []paxos.Record{accept(s.sizes...)}
	case "again":
		slot = max(now.highest, now.floor)
		return []paxos.Record{accept(s.sizes...)}
	case "batch":
		list := []paxos.Record{paxos.PromisedRecord{Ballot: ballot}}
		for _, size := range s.sizes {
			list = append(list, accept(size))
		}
		eras := paxos.ExtendEras(now.history.Eras, max(now.highest+1, now.floor), ballot.Author())
		return append(list, paxos.HistoryRecord{History: paxos.History{Next: slot, Eras: eras}})
	case "floor":
		list := []paxos.Record{}
		if len(s.sizes) > 0 {
			list = append(list, accept(s.sizes...))
		}
		floor := slot - min(paxos.Slot(s.n), slot-1)
		if floor <= now.floor {
			return append(list, accept(30))
		}
		return append(list, paxos.FloorRecord{Floor: floor, Time: paxos.LogTime(floor), Promise: ballot,
			Position: paxos.Number(now.recordCount + len(list) + 1), History: now.history.For(1)})
	}
	return []paxos.Record{paxos.PromisedRecord{Ballot: ballot}}
}

// valueOf returns a value as a leader of the newest cluster version would propose it.
func valueOf(ballot paxos.Ballot, slot paxos.Slot, size int) paxos.Value {
	v := paxos.Value{Time: paxos.LogTime(slot), Author: ballot.Author(), Commands: []paxos.Command{
		{Session: 5, Sequence: paxos.Sequence(slot), Admitted: slot, Client: "c1",
			Body: fillerBytes(uint64(slot), size)}}}
	v.Checksums = v.HasLargeBody()
	return v
}

// acceptorLifecycle generates an acceptor's steps. Seed 0 is handwritten, and has: an initialisation with a restart in
// the middle; batches of one and of several records and sectors; values larger than a sector and than a segment;
// changes to the next segment, with and without a link (an empty batch) in the old one; truncations that drop no, one
// and several segments, also together with votes; and restarts.
//
// The steps "form" and "join" write the identity of a forming acceptor and of a member. "accept" votes for values of
// the given sizes in one record. "batch" writes a promise, a record for each value, and the log's history, which says
// which leader wrote which slots. "again" votes again in the highest slot under a new ballot, and "floor" truncates all
// but the last n slots.
func acceptorLifecycle(seed uint64, rng *rand.Rand) lifecycle {
	a := &acceptorDriver{cluster: clusterOf(seed), store: paxos.StoreID(seed<<8 | 1), segmentBytes: 4096}
	after := []step{{kind: "batch", sizes: []int{40, 700}}, {kind: "accept", sizes: []int{900}}}
	if seed == 0 {
		return lifecycle{a, []step{
			{kind: "form"}, {kind: "restart"}, {kind: "join"}, {kind: "promise"}, {kind: "accept", sizes: []int{50}},
			{kind: "accept", sizes: []int{30, 30, 30}}, {kind: "batch", sizes: []int{700, 20}}, {kind: "restart"},
			{kind: "accept", sizes: []int{1300}}, {kind: "floor", n: 1}, {kind: "accept", sizes: []int{900, 900}},
			{kind: "again", sizes: []int{450}},
			{kind: "floor", n: 1}, {kind: "restart"}, {kind: "promise"}, {kind: "accept", sizes: []int{2600}},
			{kind: "accept", sizes: []int{1400}}, {kind: "accept", sizes: []int{6000}},
			{kind: "batch", sizes: []int{1000, 1000}},
			{kind: "floor", sizes: []int{800}, n: 2}, {kind: "restart"}, {kind: "accept", sizes: []int{60}},
			{kind: "promise"},
		}, after}
	}
	a.segmentBytes = []int64{2048, 2560, 4096}[rng.IntN(3)]
	steps := []step{{kind: "form"}, {kind: "join"}}
	if rng.IntN(2) == 0 {
		steps = []step{{kind: "form"}, {kind: "restart"}, {kind: "join"}}
	}
	for range 8 + rng.IntN(10) {
		s := step{kind: []string{"promise", "accept", "accept", "accept", "batch", "batch", "again", "floor", "floor",
			"restart"}[rng.IntN(10)]}
		for range 1 + rng.IntN(3) {
			s.sizes = append(s.sizes, rng.IntN(1+rng.IntN(3600)))
		}
		if s.n = rng.IntN(5); s.kind == "floor" && rng.IntN(2) == 0 || s.kind == "promise" {
			s.sizes = nil
		}
		steps = append(steps, s)
	}
	return lifecycle{a, append(steps, step{kind: "accept", sizes: []int{rng.IntN(1500)}}), after}
}
