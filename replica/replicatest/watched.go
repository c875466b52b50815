package replicatest

import (
	"bytes"
	"io"
	"time"

	"paxos/replica"
)

// watchedMachine wraps a StateMachine and reports each call to a watchdog.
type watchedMachine[M replica.StateMachine] struct {
	machine  M
	watchdog *watchdog
}

// timedWatchedMachine adds ApplyAt. It is a separate type, because the cluster of a TimedApplier behaves differently:
// it proposes commands while it is idle.
type timedWatchedMachine[M replica.StateMachine] struct{ watchedMachine[M] }

func (m watchedMachine[M]) forSimulator() replica.StateMachine {
	if _, ok := any(m.machine).(replica.TimedApplier); ok {
		return timedWatchedMachine[M]{m}
	}
	return m
}

func (m timedWatchedMachine[M]) ApplyAt(slot uint64, logTime time.Duration, command []byte) []byte {
	return m.apply(step{Slot: slot, LogTime: logTime, Command: command})
}

func (m watchedMachine[M]) Apply(command []byte) []byte { return m.apply(step{Command: command}) }

func (m watchedMachine[M]) apply(st step) []byte {
	if timed, ok := any(m.machine).(replica.TimedApplier); ok {
		defer m.watchdog.enter("ApplyAt", st.Command)()
		return bytes.Clone(timed.ApplyAt(st.Slot, st.LogTime, bytes.Clone(st.Command)))
	}
	defer m.watchdog.enter("Apply", st.Command)()
	return bytes.Clone(m.machine.Apply(bytes.Clone(st.Command)))
}

func (m watchedMachine[M]) Snapshot(w io.Writer) error {
	defer m.watchdog.enter("Snapshot")()
	return m.machine.Snapshot(w)
}

func (m watchedMachine[M]) snapshot() []byte {
	var b bytes.Buffer
	must(m.Snapshot(&b))
	return b.Bytes()
}

func (m watchedMachine[M]) Restore(r io.Reader) error {
	defer m.watchdog.enter("Restore")()
	return m.machine.Restore(r)
}

func (m watchedMachine[M]) mustRestore(snapshot []byte) watchedMachine[M] {
	must(m.Restore(bytes.NewReader(snapshot)))
	return m
}

func (m watchedMachine[M]) Digest() []byte { return m.watchdog.digest(m.machine) }

// digest returns nil unless machine is a Digester.
func (w *watchdog) digest(machine any) []byte {
	if d, ok := machine.(replica.Digester); ok {
		defer w.enter("Digest")()
		return bytes.Clone(d.Digest())
	}
	return nil
}

func (m watchedMachine[M]) Freeze() io.WriterTo {
	if f, ok := any(m.machine).(replica.Freezer); ok {
		defer m.watchdog.enter("Freeze")()
		return watchedView{f.Freeze(), m.watchdog}
	}
	return bytes.NewReader(m.snapshot())
}

// watchedView wraps a frozen view, reports its calls to a watchdog, and closes it after WriteTo.
type watchedView struct {
	view     io.WriterTo
	watchdog *watchdog
}

func (v watchedView) WriteTo(w io.Writer) (int64, error) {
	if closer, ok := v.view.(io.Closer); ok {
		defer func() {
			defer v.watchdog.enter("the view's Close")()
			_ = closer.Close() // a replica ignores the error too
		}()
	}
	defer v.watchdog.enter("the view's WriteTo")()
	return v.view.WriteTo(w)
}
