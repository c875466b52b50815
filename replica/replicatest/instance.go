package replicatest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"

	"paxos/replica"
)

// instance is an open DiskMachine whose calls a watchdog monitors. An error of the machine ends the experiment. The
// embedded diskCheck supplies the commands (steps), and the results and states of the reference run, which never
// crashes. An image is a copy of the machine's files at one moment; the field files records such images.
type instance struct {
	*diskCheck
	machine replica.DiskMachine
	files   recorder
	batch   replica.Batch // nil unless a batch is open
}

// withInstance opens a machine on a copy of files, calls f, and removes the machine.
func (c *diskCheck) withInstance(files image, f func(*instance)) {
	dir, err := os.MkdirTemp(c.root, "")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	must(os.CopyFS(dir, files))
	m := &instance{diskCheck: c, files: recorder{dir: dir}}
	m.call("DiskSimulation.Open", func() (err error) { m.machine, err = c.open(dir); return err })
	defer m.close()
	f(m)
}

// call runs f, a call of the machine's named method, under the watchdog. An error ends the experiment.
func (m *instance) call(method string, f func() error, commands ...[]byte) {
	defer m.watchdog.enter(method, commands...)()
	if err := f(); err != nil {
		failOnDifference(Panics, method+" returns: ", fmt.Sprintln(err))
	}
}

func (m *instance) close() {
	if m.batch != nil { // the experiment has failed, and a further error would hide why
		m.call("Rollback", func() error { _ = m.batch.Rollback(); return nil })
	}
	if closer, ok := m.machine.(io.Closer); ok {
		m.call("Close", closer.Close)
	}
}

func (m *instance) begin() {
	m.call("Begin", func() error {
		batch, err := m.machine.Begin()
		if err == nil {
			m.batch = batch
		}
		return err
	})
}

// apply applies steps[i], whose index is i+1, in the open batch.
func (m *instance) apply(i int) (result []byte) {
	st := m.steps[i]
	m.call("Apply", func() (err error) {
		result, err = m.batch.Apply(uint64(i+1), st.LogTime, bytes.Clone(st.Command))
		return err
	}, st.Command)
	return bytes.Clone(result)
}

func (m *instance) commit(r replica.Receipt) {
	r.Data = bytes.Clone(r.Data)
	m.call("Commit", func() error { return m.batch.Commit(r) })
	m.batch = nil
}

// batchEnd returns the end of the first batch of steps[from:to], given the machine's MaxBatch.
func (m *instance) batchEnd(from, to int) int {
	if limiter, ok := m.machine.(replica.BatchLimiter); ok && limiter.MaxBatch() > 0 {
		return min(to, from+limiter.MaxBatch())
	}
	return to
}

// advance applies and commits steps[from:to].
func (m *instance) advance(from, to int) {
	end := m.batchEnd(from, to)
	m.begin()
	for i := from; i < end; i++ {
		m.apply(i)
	}
	if m.commit(newReceipt(from, end)); end < to {
		m.advance(end, to)
	}
}

// newReceipt returns the receipt of steps[from:to]. Like a real one, it is not valid text.
func newReceipt(from, to int) replica.Receipt {
	return replica.Receipt{Index: uint64(to), Data: fmt.Appendf(nil, "index %d, %d commands\x00\xff\n", to, to-from)}
}

// receiptSet holds the Data of receipts.
type receiptSet [][]byte

func (s receiptSet) has(data []byte) bool {
	return slices.ContainsFunc(s, func(other []byte) bool { return bytes.Equal(data, other) })
}

func (m *instance) receipts() (stored receiptSet) {
	m.call("Receipts", func() (err error) { stored, err = m.machine.Receipts(); return err })
	return stored
}

// sync makes the committed batches durable.
func (m *instance) sync() {
	if s, ok := m.machine.(replica.Syncer); ok {
		m.call("Sync", s.Sync)
	}
}

// snapshot freezes the machine, calls change, and only then writes the frozen view. It returns the written bytes, which
// change must not have affected.
func (m *instance) snapshot(change func()) []byte {
	var view replica.View
	m.call("Freeze", func() (err error) { view, err = m.machine.Freeze(); return err })
	return m.watchdog.writeAfter(watchedView{view, m.watchdog}, change)
}

// restore restores the snapshot, and records file images when the machine has read none, half and all of it.
func (m *instance) restore(snapshot []byte) {
	half, record := len(snapshot)/2, recordingReader{&m.files}
	r := io.MultiReader(record, bytes.NewReader(snapshot[:half]), record, bytes.NewReader(snapshot[half:]), record)
	m.call("Restore", func() error { return m.machine.Restore(r) })
}

// compareResult applies steps[i], and returns how the result differs from that of the reference run, or "".
func (m *instance) compareResult(i int) string {
	if got := m.apply(i); !bytes.Equal(got, m.results[i]) {
		return fmt.Sprintf("command %d returns %.200q instead of %.200q", i+1, got, m.results[i])
	}
	return ""
}

// compareState returns how the state differs from that of the reference after n commands, or "".
func (m *instance) compareState(n int) string {
	if d := diff(m.states[n], m.state(m.machine)); d != "" {
		return fmt.Sprintf("the state is not that after %d commands (-want +got):\n%s", n, d)
	}
	return ""
}

// compare checks that the machine is in the state after n commands, and returns the difference, or "". It also applies
// as many later commands as fit into one batch, compares their results, and rolls them back.
func (m *instance) compare(n int) string {
	d := m.compareState(n)
	m.begin()
	for i := n; i < m.batchEnd(n, len(m.steps)) && d == ""; i++ {
		d = m.compareResult(i)
	}
	m.call("Rollback", m.batch.Rollback)
	m.batch = nil
	return d
}
