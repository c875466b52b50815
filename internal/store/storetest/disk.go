package storetest

import (
	"strings"
	"sync/atomic"
	"testing"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/store"
)

// Disk is a fake kv.Pack, a file of values. It keeps the values in memory, and counts its loads.
type Disk struct {
	onLoad atomic.Pointer[func(size int)]
	values []string
	loads  atomic.Int64
}

// Load implements kv.Pack.
func (d *Disk) Load(at *kv.Location, size int) string {
	d.loads.Add(1)
	if f := d.onLoad.Load(); f != nil {
		(*f)(size)
	}
	return strings.Clone(d.values[at.Index])
}

// OnLoad sets a function that each load calls.
func (d *Disk) OnLoad(f func(size int)) { d.onLoad.Store(&f) }

// Loads returns the number of loads since its last call.
func (d *Disk) Loads() int { return int(d.loads.Swap(0)) }

// MoveValues applies kv.MoveValues to a store made by New, and moves its current values to a Disk.
func MoveValues(t testing.TB, r *store.Reader) *Disk {
	t.Helper()
	d := &Disk{}
	err := r.Loop.Inspect(t.Context(), func() {
		applyWithoutSession(r.Machine, kv.Encode(kv.MoveValues{}))
		for c := range r.Machine.View().Changes() {
			d.values = append(d.values, c.Value())
		}
		var index uint32
		for c := range r.Machine.View().Changes() {
			c.Move(&kv.Location{Pack: d, Hash: c.Head().Hash, Index: index})
			index++
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// RequireReservations fails the test if the bytes loaded from now on ever exceed the bytes reserved in an account. The
// count is cumulative, so call it before each read.
func (d *Disk) RequireReservations(t testing.TB, memory *budget.Account) {
	var loaded atomic.Int64
	d.OnLoad(func(size int) {
		if bytes, held := loaded.Add(int64(size)), memory.Status().Held; bytes > held {
			t.Errorf("%d bytes are loaded, and %d reserved", bytes, held)
		}
	})
}
