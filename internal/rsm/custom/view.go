package custom

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"paxos/learner"
	"paxos/paxos"
)

// Freeze implements learner.Machine. The state can be written once, and needs paxos.Release. Unless the user's machine
// can freeze itself, Freeze copies its whole snapshot into memory. If Freeze fails, writing the state fails.
//
// While a DiskMachine is Replaying, it is ahead of its learner, so the frozen state is that of a later slot. Such a
// state may only be used to begin a new cluster.
func (m *Machine) Freeze() paxos.State {
	s, g, slot := &State{State: m.State.Freeze(), ownState: m.state.ownState}, m.guard, m.Applied()-1
	if m.Replaying() {
		m.addReceipts(s)
	}
	if err := g.run("Snapshot", slot, func() error {
		m.commit()
		s.data = g.freeze(slot)
		return nil
	}); err != nil {
		s.data = failedData{err}
	}
	return s
}

// freeze returns a snapshot of the user's data: a view if the user's machine can freeze itself, and otherwise a copy in
// memory.
func (g *Guard) freeze(slot paxos.Slot) io.WriterTo {
	if g.HasOwnDisk() {
		frozen, err := g.disk.Freeze()
		if err != nil {
			return failedData{g.reportSnapshot("Freeze", slot, err)}
		}
		return g.newView(frozen, slot)
	}
	if f, ok := g.machine.(freezer); ok {
		return g.newView(f.Freeze(), slot)
	}
	return copyToMemory(func(w io.Writer) error { return g.reportSnapshot("Snapshot", slot, g.memory.Snapshot(w)) })
}

// reportSnapshot passes the result of the user's method to OnSnapshot. If that result is an error, it returns an error
// that wraps paxos.ErrNoView.
func (g *Guard) reportSnapshot(method string, slot paxos.Slot, err error) error {
	if err != nil {
		err = &learner.MachineError{Slot: slot, Method: method, Err: err}
	}
	if g.options.OnSnapshot != nil {
		g.options.OnSnapshot(err)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %v", paxos.ErrNoView, err) // the user's error must not match a disk error
}

func copyToMemory(write func(io.Writer) error) io.WriterTo {
	data := new(encodedData)
	if err := write(data); err != nil {
		return failedData{err}
	}
	return data
}

// encodedData is a user's snapshot in memory. It grows by adding chunks. A single buffer would be copied whenever it
// grows, and would allocate up to four times the snapshot's size while Apply waits.
type encodedData struct {
	chunks [][]byte // all but the last are full
	size   int
}

// Each chunk is as large as all chunks before it, within these bounds.
const minChunkBytes, maxChunkBytes = 4 << 10, 1 << 20

func (d *encodedData) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		if n := len(d.chunks); n == 0 || len(d.chunks[n-1]) == cap(d.chunks[n-1]) {
			d.chunks = append(d.chunks, make([]byte, 0, min(max(d.size, minChunkBytes), maxChunkBytes)))
		}
		last := &d.chunks[len(d.chunks)-1]
		n := min(len(rest), cap(*last)-len(*last))
		*last, rest, d.size = append(*last, rest[:n]...), rest[n:], d.size+n
	}
	return len(b), nil
}

func (d *encodedData) WriteTo(w io.Writer) (int64, error) {
	out := stickyWriter{w: w}
	for _, chunk := range d.chunks {
		_, _ = out.Write(chunk) // out keeps the first error
	}
	return out.written, out.err
}

// failedData stands for a snapshot that the user's machine could not take.
type failedData struct{ err error }

func (d failedData) WriteTo(io.Writer) (int64, error) { return 0, d.err }

// view is a point-in-time snapshot that the user's Freeze has returned. It is used once: the caller for which claim
// returns true must call finish.
type view struct {
	guard     *Guard
	frozen    io.WriterTo
	slot      paxos.Slot
	isClaimed atomic.Bool
	written   bool
}

// abandonAfter is the time after which a view is released if nobody has claimed it. A node that stops drops the
// snapshots that it has not written yet, while its loop may be waiting in Apply for their views.
const abandonAfter = 2 * time.Second

func (g *Guard) newView(frozen io.WriterTo, slot paxos.Slot) io.WriterTo {
	v := &view{guard: g, frozen: frozen, slot: slot}
	if g.views.Add(1); g.options.CopiesViews {
		defer v.finish()
		return copyToMemory(func(w io.Writer) error { _, err := v.WriteTo(w); return err })
	}
	time.AfterFunc(abandonAfter, v.release)
	return v
}

func (v *view) claim() bool { return !v.isClaimed.Swap(true) }

func (v *view) release() {
	if v.claim() {
		v.finish()
	}
}

// finish closes the user's view. A view without Close gets a call of WriteTo, in which it may free its resources.
func (v *view) finish() {
	defer v.guard.views.Done()
	if closer, ok := v.frozen.(io.Closer); ok {
		_ = protect("Close", v.slot, closer.Close) // the view was only read
	} else if !v.written {
		_, _ = v.writeTo(&stickyWriter{err: errors.New("the snapshot is not needed")})
	}
	v.frozen = nil
}

// WriteTo distinguishes the errors of w, which come from the disk, from those of the user's code.
func (v *view) WriteTo(w io.Writer) (int64, error) { return v.writeTo(&stickyWriter{w: w}) }

func (v *view) writeTo(out *stickyWriter) (_ int64, err error) {
	v.written = true
	panicked := protect("WriteTo", v.slot, func() error {
		_, err = v.frozen.WriteTo(out)
		return nil
	})
	switch {
	case out.err != nil:
		return out.written, out.err
	case panicked != nil:
		return out.written, panicked
	}
	return out.written, v.guard.reportSnapshot("WriteTo", v.slot, err)
}

// stickyWriter counts the bytes written to w, and fails every write after the first error.
type stickyWriter struct {
	w       io.Writer
	written int64
	err     error // the first error
}

func (w *stickyWriter) Write(b []byte) (n int, _ error) {
	if w.err == nil {
		n, w.err = w.w.Write(b)
		w.written += int64(n)
	}
	return n, w.err
}
