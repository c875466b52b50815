package acceptor_test

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/acceptor"
	"paxos/paxos"
)

// An acceptor keeps only the newest Config.KeepBytes of values in memory. It evicts older values, and reads them back
// from its journal through the interface acceptor.Shelf.

// fakeShelf implements acceptor.Shelf over the journal of a test disk. It counts its reads. If corrupt is set, corrupt
// may change each value or fail the read.
type fakeShelf struct {
	disk
	reads   int
	corrupt func(*paxos.Value) error
}

func (b *fakeShelf) Value(slot paxos.Slot, ballot paxos.Ballot) (value paxos.Value, err error) {
	err = errors.New("value not in the journal")
	for _, r := range b.journal {
		if r, ok := r.(paxos.AcceptedRecord); ok && r.Ballot == ballot {
			for _, p := range r.Proposals {
				if p.Slot == slot {
					value, err = p.Value, nil
				}
			}
		}
	}
	b.reads++
	if b.corrupt != nil {
		err = b.corrupt(&value)
	}
	return value, err
}

// randomMessage returns a random message from a leader, learner or candidate, with its sender. It advances number, the
// current ballot's number, and next, the first unused slot.
func randomMessage(rng *rand.Rand, number *int, next *int) (paxos.NodeID, paxos.Message) {
	b := ballot(paxos.Number(*number), "p1")
	oldSlot := paxos.Slot(1 + rng.IntN(*next))
	switch n := rng.IntN(12); {
	case n < 6:
		var proposals []paxos.Proposal
		for range 1 + rng.IntN(3) {
			proposals = append(proposals, proposal(paxos.Slot(*next), strings.Repeat("v", rng.IntN(90))))
			*next++
		}
		return "p1", accept(b, proposals...)
	case n < 7:
		*number++
		return "p1", accept(ballot(paxos.Number(*number), "p1"), proposal(oldSlot, strings.Repeat("w", rng.IntN(90))))
	case n < 8:
		return "p1", accept(b, proposal(oldSlot, "the same again"))
	case n < 9:
		*number++
		return "p1", paxos.Prepare{Ballot: ballot(paxos.Number(*number), "p1"), First: oldSlot}
	case n < 11:
		return "l1", paxos.CatchUp{First: oldSlot}
	}
	return []paxos.NodeID{"l1", "l2"}[rng.IntN(2)],
		paxos.Kept{Store: 1 + paxos.StoreID(rng.IntN(2)), Last: oldSlot, Previous: oldSlot / 2}
}

// TestEvictionChangesNoReply compares an acceptor that evicts values with one that keeps them all in memory.
func TestEvictionChangesNoReply(t *testing.T) {
	journalReads := 0
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 4))
		shelf := &fakeShelf{disk: disk{identity: identity("a1")}}
		cfg := configOf("a1")
		cfg.PageBytes, cfg.Snapshots = 400, 2
		inMemory := newMemberWith(cfg)
		cfg.Shelf, cfg.KeepBytes = shelf, rng.IntN(2)*300
		evicting := newMemberWith(cfg)
		number, next := 1, 1
		for turn := range 200 {
			if rng.IntN(50) == 0 { // restart both
				var err error
				evicting, err = shelf.start(cfg)
				if err != nil {
					t.Fatal(err)
				}
				all := cfg
				all.Shelf = nil
				if inMemory, err = shelf.start(all); err != nil {
					t.Fatal(err)
				}
			}
			var persist []paxos.Record
			wantSame := func(a, b paxos.Effects) {
				if !reflect.DeepEqual(a, b) {
					t.Fatalf("seed %d, turn %d: eviction changed the effects: %s", seed, turn, cmp.Diff(a, b))
				}
				persist = append(persist, a.Persist...)
			}
			for range 1 + rng.IntN(3) {
				from, m := randomMessage(rng, &number, &next)
				wantSame(step(inMemory, from, m), step(evicting, from, m))
			}
			wantSame(inMemory.Flush(), evicting.Flush())
			shelf.write(persist)
		}
		journalReads += shelf.reads
	}
	if journalReads < 1000 {
		t.Fatalf("only %d values were read from the shelf", journalReads)
	}
}

func TestCacheHoldsFewSmallValues(t *testing.T) {
	cfg := configOf("a1")
	cfg.Shelf, cfg.KeepBytes = &fakeShelf{}, 1<<30
	r := acceptor.NewRecovery(cfg, identity("a1"))
	for slot := range paxos.Slot(3000) {
		r.Take(paxos.AcceptedRecord{Ballot: ballot(1, "p1"), Proposals: []paxos.Proposal{proposal(slot+1, "v")}})
	}
	if n := r.Acceptor("", false).InMemory() / proposal(1, "v").Value.Size(); n != 1024 {
		t.Errorf("%d values are in memory, want the limit of 1024", n)
	}
}

// Recovery needs no more memory than a running acceptor, however long the journal is.
func TestRecoveryEvictsValuesWhileItReplays(t *testing.T) {
	shelf := &fakeShelf{disk: disk{identity: identity("a1")}}
	for slot := paxos.Slot(1); slot <= 100; slot++ {
		shelf.write([]paxos.Record{paxos.AcceptedRecord{Ballot: ballot(1, "p1"),
			Proposals: []paxos.Proposal{proposal(slot, strings.Repeat("v", 100))}}})
	}
	cfg := configOf("a1")
	cfg.Shelf, cfg.KeepBytes = shelf, 1000
	r := acceptor.NewRecovery(cfg, shelf.identity)
	for _, rec := range shelf.journal {
		r.Take(rec)
		if n := r.Acceptor("", false).InMemory(); n > cfg.KeepBytes {
			t.Fatalf("%d bytes are in memory", n)
		}
	}
	page, ok := onlyMessage(t, step(r.Acceptor("", false), "l1", paxos.CatchUp{First: 1})).(paxos.Voted)
	if !ok || len(page.Votes) != 100 {
		t.Fatalf("want 100 votes, got %+v", page)
	}
	if a := r.Acceptor("the disk is damaged", false); a.Status().Accepted != 0 ||
		a.WhyNotVoting() != "the disk is damaged" {
		t.Errorf("an acceptor that must not vote remembers %+v", a.Status())
	}
}

// An acceptor that cannot read an accepted value must stop rather than omit it.
func TestLostValueStopsTheAcceptor(t *testing.T) {
	for name, corrupt := range map[string]func(*paxos.Value) error{
		"lost":  func(*paxos.Value) error { return errors.New("the disk is gone") },
		"other": func(v *paxos.Value) error { v.Time++; return nil },
	} {
		for _, m := range []paxos.Message{paxos.Prepare{Ballot: ballot(9, "p1"), First: 1}, paxos.CatchUp{First: 1}} {
			shelf := &fakeShelf{disk: disk{identity: identity("a1")}}
			cfg := configOf("a1")
			cfg.Shelf = shelf
			a := newMemberWith(cfg)
			shelf.write(step(a, "p1", accept(ballot(1, "p1"), proposal(1, "kept"), proposal(2, "kept too"))).Persist)
			a.Flush()
			shelf.corrupt, shelf.reads = corrupt, 0
			if out := step(a, "l1", m); out.Broken == nil || !strings.Contains(out.Broken.Error(), "slot 1") {
				t.Errorf("%s: %T caused %+v, want a fatal error about slot 1", name, m, out)
			}
			if shelf.reads != 1 {
				t.Errorf("%s: the failing disk was read %d times, want 1", name, shelf.reads)
			}
		}
	}
}

// A value that is truncated while in memory leaves the eviction queue.
func TestTruncatedValuesLeaveTheEvictionQueue(t *testing.T) {
	cfg := configOf("a1")
	cfg.Shelf, cfg.KeepBytes, cfg.Snapshots = &fakeShelf{}, 1<<20, 1
	a := newMemberWith(cfg)
	for slot := paxos.Slot(1); slot <= 1000; slot++ {
		step(a, "p1", accept(ballot(1, "p1"), proposal(slot, "small")))
		if slot%10 == 0 {
			reportSnapshots(a, "l1", slot, slot-1)
		}
		a.Flush()
		if n := a.Queued(); n > 11 {
			t.Fatalf("at slot %d the eviction queue has %d values", slot, n)
		}
	}
}

var _ acceptor.Shelf = (*fakeShelf)(nil)
