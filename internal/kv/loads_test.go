package kv_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// After a kv.MoveValues command, a state keeps its values on disk. A load is one read of a value from there. These
// tests count the loads of commands and reads.

// countedValue is a kv.Pack of one value.
type countedValue struct {
	text  string
	loads *int
}

func (v countedValue) Load(*kv.Location, int) string {
	*v.loads++
	return v.text
}

// diskDriver is a driver whose values can move to packs that count their loads.
type diskDriver struct {
	*driver
	loads int
}

// newDiskDriver returns a driver with the given number of keys with the prefix k/, in memory.
func newDiskDriver(t *testing.T, keys, valueBytes int) *diskDriver {
	d := &diskDriver{driver: newDriver(t)}
	d.next = openSequence
	for version := d.m.Version() + 1; version <= paxos.PacksVersion; version++ {
		d.applyOne(0, maintenanceCommand(kv.Raise{Version: version}))
	}
	value := strings.Repeat("v", valueBytes)
	for i := range keys {
		d.mustApply(singlePut(fmt.Sprintf("k/%05d", i), value))
	}
	return d
}

// save moves all values to packs, as a learner does, and resets the count of loads.
func (d *diskDriver) save() {
	d.applyOne(0, maintenanceCommand(kv.MoveValues{}))
	for c := range d.m.View().Changes() {
		c.Move(&kv.Location{Pack: countedValue{c.Value(), &d.loads}, Hash: c.Head().Hash})
	}
	d.loads = 0
}

// wantLoads checks the number of loads since the last call.
func (d *diskDriver) wantLoads(what string, n int) {
	d.t.Helper()
	if d.loads != n {
		d.t.Errorf("%s: %d loads, want %d", what, d.loads, n)
	}
	d.loads = 0
}

func (d *diskDriver) userView() kv.UserView {
	view, _ := d.m.View().As(kv.Identity{})
	return view
}

// The conditions of each command load as many values as fit into 64 MiB. One more load, of any kind, must fail.
func TestCommandLoadsAtMost64MiB(t *testing.T) {
	const keys = 16
	for size, valuesWithinBound := range map[int]int{1 << 20: 64, 100 << 10: 640} {
		d, first := newDiskDriver(t, keys, size), kv.Span{Key: "k/00000"}
		compareAll := kv.Compare{Span: kv.Prefix("k/"), Target: kv.TargetValue, Relation: kv.NotEqual}
		compareOne := kv.Compare{Span: first, Target: kv.TargetValue, Relation: kv.NotEqual}
		conditionsAtBound := slices.Concat(slices.Repeat([]kv.Compare{compareAll}, valuesWithinBound/keys),
			slices.Repeat([]kv.Compare{compareOne}, 64<<20/size-valuesWithinBound))
		extraLoads := map[string]kv.Op{
			"compare":   {Txn: &kv.Txn{If: []kv.Compare{compareOne}}},
			"sort":      {Range: &kv.Range{Span: first, KeysOnly: true, Sort: kv.Sort{By: kv.SortByValue}}},
			"keep":      {Put: &kv.Put{Key: first.Key, KeepValue: true}},
			"increment": {Increment: &kv.Increment{Key: first.Key}},
			"append":    {Append: &kv.ListAppend{Key: first.Key, Item: "1"}},
		}
		command := func(ops ...kv.Op) kv.Flat { return kv.Flat{Txn: kv.Txn{If: conditionsAtBound, Then: ops}} }
		d.mustApply(command(extraLoads["compare"])) // a state in memory has no such bound
		d.applyOne(0, maintenanceCommand(kv.MoveValues{}))
		d.wantFailure(kv.FailWork, command(extraLoads["compare"])) // also before the save, or learners could disagree
		d.save()
		d.mustApply(command())
		d.wantLoads("at the bound", 64<<20/size)
		for name, op := range extraLoads {
			d.wantFailure(kv.FailWork, command(kv.Op{Put: &kv.Put{Key: "undone"}}, op))
			d.wantLoads(name, 64<<20/size)
		}
	}
}

func TestSortByValueCountsEachValueAs4KiB(t *testing.T) {
	const fitting = 64 << 20 / (4 << 10)
	d := newDiskDriver(t, fitting+1, 1)
	d.save()
	sorted := kv.Range{Span: kv.Prefix("k/"), Limit: 5, Sort: kv.Sort{By: kv.SortByValue}}
	if _, fail := d.userView().Range(sorted); fail == nil || fail.Code != kv.FailWork {
		t.Error(fail)
	}
	d.wantLoads("beyond the bound", 0)
	sorted.Key = "k/00001"
	refusing := &kv.Loads{Reserve: func(bytes int) bool { return bytes != fitting }}
	if _, fail := d.userView().Deferring(refusing).Range(sorted); fail == nil || fail.Code != kv.FailResult {
		t.Error(fail)
	}
	d.wantLoads("without room", 0)
	if got, fail := d.userView().Range(sorted); fail != nil || got.KVs[4].Value != "v" {
		t.Error(got, fail)
	}
	d.wantLoads("at the bound", fitting)
}

// A view from Deferring collects its loads in a kv.Loads, and performs them only in Load.
func TestDeferringLoadsNothingUntilLoad(t *testing.T) {
	d, span := newDiskDriver(t, 3, 2), kv.Prefix("k/")
	d.mustApply(singlePut("k/00000", "vv"))
	var token kv.Revision
	for range 3 {
		token = d.mustApply(kv.Acquire{Name: "l", TTL: 60000, Value: "vv"}).Place.Token
	}
	d.applyOne(0, appendCommand(1, d.next+1, "vv"))
	inMemory := d.userView()
	d.save()
	all := func(results ...any) any { return results }
	sortedByMod := kv.Txn{If: []kv.Compare{{Span: span, Target: kv.TargetMod, Relation: kv.Greater}},
		Then: []kv.Op{{Range: &kv.Range{Span: span, Limit: 1, Sort: kv.Sort{By: kv.SortByMod}}}}}
	for name, c := range map[string]struct {
		values int // how many values the read loads
		read   func(kv.UserView) any
	}{
		"range":       {3, func(v kv.UserView) any { return all(v.Range(kv.Range{Span: span})) }},
		"keys only":   {0, func(v kv.UserView) any { return all(v.Range(kv.Range{Span: span, KeysOnly: true})) }},
		"sort by mod": {1, func(v kv.UserView) any { return v.Read(kv.Flat{Txn: sortedByMod}, 1000) }},
		"too large":   {0, func(v kv.UserView) any { return v.Read(kv.Flat{Txn: sortedByMod}, 1) }},
		"events":      {5, func(v kv.UserView) any { return all(v.Events(1, span, 0, 0, true)) }},
		"no events":   {0, func(v kv.UserView) any { return all(v.ReadableEvents(1, kv.EventPage{}, 100)) }},
		"queue":       {3, func(v kv.UserView) any { return all(v.Queue(kv.Locks, "l")) }},
		"place":       {2, func(v kv.UserView) any { return all(v.Place(kv.Locks, "l", token)) }},
	} {
		var loads kv.Loads
		got := c.read(d.userView().Deferring(&loads))
		if d.wantLoads(name, 0); loads.Bytes() != int64(2*c.values) {
			t.Errorf("%s: Loads.Bytes = %d, want %d", name, loads.Bytes(), 2*c.values)
		}
		loads.Load()
		if d.wantLoads(name, c.values); !reflect.DeepEqual(got, c.read(inMemory)) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.read(inMemory))
		}
	}
}

func TestPagedEventsReturnEachEventOnce(t *testing.T) {
	d, span := newDiskDriver(t, 20, 300<<10), kv.Span{Key: "k/00002", End: "l"}
	d.mustApply(deleteAll())
	d.mustApply(singlePut("k/later", "v"))
	want, end, _ := d.userView().Events(1, span, 0, 0, true)
	for _, bytes := range []int{1, 1 << 20, 3 << 20} {
		var got []kv.Event
		for from, position := kv.Revision(1), 0; from < end; {
			skipped := position
			page, next, fail := d.userView().SpanEvents(from, span,
				kv.EventPage{Bytes: bytes, Prev: true, Position: &position})
			if fail != nil || len(page)*300<<10 > bytes+2<<20 ||
				skipped+position > 0 && page[0].KV.Mod != page[len(page)-1].KV.Mod {
				t.Fatalf("the page from revision %d, position %d has %d events; failure %v",
					from, skipped, len(page), fail)
			}
			got, from = append(got, page...), next
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("pages of %d bytes have %d events, want %d", bytes, len(got), len(want))
		}
	}
	for _, position := range []int{1, 1 << 30} {
		if _, _, fail := d.userView().SpanEvents(2, span, kv.EventPage{Position: new(position)}); fail == nil {
			t.Errorf("position %d is beyond the revision, and was accepted", position)
		}
	}
}
