package node_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// acceptorState is what an acceptor must remember.
type acceptorState struct {
	promise  paxos.Ballot
	floor    paxos.Slot
	accepted map[paxos.Slot]string // ballot and size, of slots from floor on
	position paxos.Number          // the number of records ever written
}

func (m acceptorState) clone() acceptorState {
	m.accepted = maps.Clone(m.accepted)
	return m
}

// after returns the state that results from also writing these records.
func (m acceptorState) after(records []paxos.Record) acceptorState {
	m = m.clone()
	raise := func(b paxos.Ballot) {
		if m.promise.Less(b) {
			m.promise = b
		}
	}
	for _, r := range records {
		m.position++
		switch r := r.(type) {
		case paxos.PromisedRecord:
			raise(r.Ballot)
		case paxos.AcceptedRecord:
			raise(r.Ballot)
			for _, p := range r.Proposals {
				m.accepted[p.Slot] = fmt.Sprint(r.Ballot, p.Value.Size())
			}
		case paxos.FloorRecord:
			raise(r.Promise)
			m.floor = r.Floor
		}
		for slot := range m.accepted {
			if slot < m.floor {
				delete(m.accepted, slot)
			}
		}
	}
	return m
}

func emptyState() acceptorState { return acceptorState{floor: 1, accepted: map[paxos.Slot]string{}} }

// randomBatches returns random batches of records such as an acceptor writes: promises, votes and floors. Some votes
// are for old slots under higher ballots.
func randomBatches(rng *rand.Rand, batches int) (list [][]paxos.Record) {
	ballot, floor, next, position := 1, paxos.Slot(1), paxos.Slot(1), paxos.Number(0)
	for range batches {
		var batch []paxos.Record
		for range 1 + rng.IntN(3) {
			b := paxos.Ballot{Number: paxos.Number(ballot), Proposer: "p1", Start: 1}
			position++
			switch n := rng.IntN(10); {
			case n < 2:
				ballot++
				batch = append(batch, promiseRecord(ballot))
			case n < 3 && next > floor+1:
				floor += 1 + paxos.Slot(rng.IntN(int(next-floor)))
				batch = append(batch, paxos.FloorRecord{Floor: floor, Time: 1, Promise: b, Position: position})
			default:
				slot := next
				if rng.IntN(4) == 0 && next > floor {
					slot = floor + paxos.Slot(rng.IntN(int(next-floor)))
					ballot++
					b.Number++
				} else {
					next++
				}
				body := make([]byte, rng.IntN(900))
				batch = append(batch, paxos.AcceptedRecord{Ballot: b, Chosen: floor, Proposals: []paxos.Proposal{
					{Slot: slot, Value: paxos.Value{Time: 1, Commands: []paxos.Command{{Session: 1, Sequence: 1, Body: body}}}}}})
			}
		}
		list = append(list, batch)
	}
	return list
}

// reopen opens the disk, and folds its records into an acceptorState. It also checks that an acceptor can restore them.
func reopen(t *testing.T, disk *memfs.Disk, what string) (*node.Disk, acceptorState) {
	t.Helper()
	d, found, err := node.OpenDisk(disk, dir, "a1", smallSegments)
	if err != nil || found.Mute != "" {
		t.Fatalf("%s: %v, mute: %s", what, err, found.Mute)
	}
	a := acceptor.New(memberConfig, found.Identity)
	for _, r := range found.Records {
		if err := a.Restore(r); err != nil {
			t.Fatalf("%s: Restore failed: %v", what, err)
		}
	}
	got := emptyState().after(found.Records)
	for _, e := range a.Step(proposerHeader.Envelope("a1", paxos.Survey{})).Send {
		s := e.Message.(paxos.Surveyed)
		if s.Promise != got.promise || s.Floor != got.floor {
			t.Fatalf("%s: the acceptor remembers promise %v and floor %d, its disk %v and %d", what, s.Promise, s.Floor, got.promise, got.floor)
		}
		// The position also counts truncated records, which are no longer on the disk.
		got.position = s.Life.Position
		if s.Life.Began != s.Life.Position {
			t.Fatalf("%s: Began = %d and Position = %d, want them equal", what, s.Life.Began, s.Life.Position)
		}
	}
	return d, got
}

func newEmptyMemberDisk(t *testing.T) *memfs.Disk {
	t.Helper()
	disk := memfs.NewWith(dir)
	d, _ := open(t, disk)
	testutil.Must(t, d.Keep([]paxos.Record{
		paxos.IdentityRecord{Identity: formingIdentity},
		paxos.IdentityRecord{Identity: memberIdentity},
	}))
	testutil.Must(t, d.Close())
	return disk
}

func countSegments(disk *memfs.Disk) (n int) {
	for _, f := range disk.Files() {
		if strings.HasSuffix(f, ".wal") {
			n++
		}
	}
	return n
}

func TestTruncationKeepsAllSlotsFromTheFloorOn(t *testing.T) {
	dropped := 0
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 3))
		disk, want := newEmptyMemberDisk(t), emptyState()
		d, _ := reopen(t, disk, "new")
		for n, batch := range randomBatches(rng, 60) {
			testutil.Must(t, d.Keep(batch))
			want = want.after(batch)
			if rng.IntN(5) > 0 {
				continue
			}
			// A crash or a plain restart between two batches.
			if rng.IntN(2) == 0 {
				disk.Crash(rng.IntN)
			} else {
				testutil.Must(t, d.Close())
			}
			what := fmt.Sprintf("seed %d, batch %d", seed, n)
			var got acceptorState
			if d, got = reopen(t, disk, what); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: the disk remembers\n%+v, not\n%+v", what, got, want)
			}
		}
		if oldest := "/data/0000000000000001.wal"; !strings.Contains(strings.Join(disk.Files(), " "), oldest) {
			dropped++
		}
		testutil.Must(t, d.Close())
	}
	if dropped < 30 {
		t.Fatalf("only %d of 40 disks dropped a segment", dropped)
	}
}

func TestACrashAtAnyOperationOfATruncationForgetsNothing(t *testing.T) {
	batches := randomBatches(rand.New(rand.NewPCG(11, 3)), 25)
	states := []acceptorState{emptyState()}
	for _, b := range batches {
		states = append(states, states[len(states)-1].after(b))
	}
	crashes := 0
	for name, pick := range crashPolicies() {
		for n := 1; ; n++ {
			disk := newEmptyMemberDisk(t)
			d, _ := reopen(t, disk, "new")
			cutPowerAt(disk, n)
			done := 0
			for done < len(batches) && d.Keep(batches[done]) == nil {
				done++
			}
			if done == len(batches) {
				break
			}
			disk.Crash(pick)
			crashes++
			what := fmt.Sprintf("crash before operation %d, %s survives", n, name)
			_, got := reopen(t, disk, what)
			if !reflect.DeepEqual(got, states[done]) && !reflect.DeepEqual(got, states[done+1]) {
				t.Fatalf("%s: after %d batches the disk remembers\n%+v, not\n%+v", what, done, got, states[done])
			}
			disk.Crash(memfs.Lose)
			if _, again := reopen(t, disk, what+", then another"); !reflect.DeepEqual(got, again) {
				t.Fatalf("%s: the recovered state was not durable", what)
			}
		}
	}
	if crashes < 150 {
		t.Fatalf("only %d crashes", crashes)
	}
}

func TestJournalStaysBoundedOverManyWrites(t *testing.T) {
	disk := newEmptyMemberDisk(t)
	d, _ := reopen(t, disk, "new")
	maxSegments := 0
	for n := range 3000 {
		batch := []paxos.Record{voteRecord(n+1, string(make([]byte, 300)))}
		if n%50 == 49 {
			// Everything but the last twenty slots is in snapshots.
			b := paxos.Ballot{Number: paxos.Number(n + 1), Proposer: "p1", Start: 1}
			batch = append(batch, paxos.FloorRecord{Floor: paxos.Slot(n - 20), Time: 1, Promise: b, Position: paxos.Number(n + 1 + n/50 + 1)})
		}
		testutil.Must(t, d.Keep(batch))
		maxSegments = max(maxSegments, countSegments(disk))
		if n%400 == 399 {
			testutil.Must(t, d.Close())
			d, _ = reopen(t, disk, fmt.Sprint("restart after ", n))
		}
	}
	// Expect seventy slots of one or two sectors each, and one segment in preparation.
	if s := d.Stats(); maxSegments > 20 || s.DiskBytes > 20*smallSegments.SegmentBytes ||
		int(s.Segments) != countSegments(disk) {
		t.Fatalf("up to %d segments; at the end %+v", maxSegments, s)
	}
	testutil.Must(t, d.Close())
}

func TestSegmentWithASlotAboveTheFloorStays(t *testing.T) {
	disk := newEmptyMemberDisk(t)
	d, _ := reopen(t, disk, "new")
	for n := range 30 {
		testutil.Must(t, d.Keep([]paxos.Record{voteRecord(n+1, string(make([]byte, 1000)))}))
	}
	before := countSegments(disk)
	position := paxos.Number(30)
	floor := func(n int) {
		position++
		b := paxos.Ballot{Number: 30, Proposer: "p1", Start: 1}
		testutil.Must(t, d.Keep([]paxos.Record{
			paxos.FloorRecord{Floor: paxos.Slot(n), Time: 1, Promise: b, Position: position},
		}))
	}
	floor(2)
	if countSegments(disk) < before {
		t.Fatalf("%d segments became %d for one slot", before, countSegments(disk))
	}
	floor(10)
	some := countSegments(disk)
	floor(31)
	if all := countSegments(disk); some >= before || all > 3 {
		t.Fatalf("%d segments became %d, then %d", before, some, all)
	}
	testutil.Must(t, d.Close())
	if _, got := reopen(t, disk, "at the end"); got.promise.Number != 30 || got.floor != 31 || len(got.accepted) != 0 {
		t.Fatalf("state = %+v, want promise 30, floor 31 and no votes", got)
	}
}
