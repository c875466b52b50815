package custom

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// A DiskMachine is a user's state machine that keeps its data on its own disk, and Machine is the adapter through which
// the learner uses it. The two write to their disks independently. The learner saves partial states, which lack the
// machine's data, and only after the machine has made their commands durable. So after a crash the machine is ahead.
// The learner then replays the log to rebuild its table of sessions and idempotency keys. It takes the results of those
// commands from the machine's receipts, which were stored atomically with their effects.
//
// The user's commands are numbered from 1, and this number is their index. A bundle is one command of the log, which
// carries several of them. A batch is one transaction of the DiskMachine. Its receipt lists the bundles that the batch
// has applied, with their results.

// These are aliases for the types of package replica, which documents them.
type (
	DiskMachine = interface {
		Begin() (Batch, error)
		Receipts() ([][]byte, error)
		Freeze() (View, error)
		Restore(io.Reader) error
	}
	Batch = interface {
		Apply(index uint64, logTime time.Duration, command []byte) ([]byte, error)
		Commit(Receipt) error
		Rollback() error
	}
	Receipt = struct {
		Index    uint64
		Data     []byte
		Obsolete uint64
	}
	View = interface {
		io.WriterTo
		io.Closer
	}
)

// A batch ends with the learner's turn, or after the bundle that reaches one of these limits. Only the MaxBatch of the
// user's machine can end a batch within a bundle.
const (
	batchCommands = 4096
	batchBytes    = 4 << 20 // of commands and results
)

// DiskHint is the advice for a DiskMachine whose files do not match its learner's directory.
const DiskHint = "the machine's files and Config.Dir belong together: put back the ones that do. Or, if the other " +
	"replicas are healthy, move the machine's files and the directory learner aside, and it fetches their state"

// diskState holds a Machine's bookkeeping for its DiskMachine.
type diskState struct {
	index   uint64                   // the index of the last command that the DiskMachine has committed
	replays map[uint64]appliedBundle // the bundles in the receipts, by the index before each

	maxBatch    int    // the most commands in a batch; 0 if the machine sets no limit
	receipt     []byte // the receipt of the open batch, so far
	batchBytes  int
	slotResults int // bytes of results in the current slot

	frozen []position // the states that the learner may restart from, oldest first
	// obsolete is the index below which receipts are no longer needed.
	obsolete     uint64
	dueSnapshots int // how many snapshots to save without waiting for more log
}

// position locates a saved state by its last slot and by the index of its last command.
type position struct {
	slot  paxos.Slot
	index uint64
}

// HasOwnDisk implements node.DiskMachine. It reports whether the user's machine is a DiskMachine.
func (m *Machine) HasOwnDisk() bool { return m.guard.HasOwnDisk() }

// Replaying reports whether a DiskMachine has applied more commands than the learner has.
func (m *Machine) Replaying() bool { return m.state.commands < m.disk.index }

// Index returns the index of the last command that the user's machine has applied.
func (m *Machine) Index() uint64 { return max(m.state.commands, m.disk.index) }

// StoredIndex returns the index of the last command in a DiskMachine that no Machine owns yet. It fails if the machine
// has applied no command but reports that it has data.
func (g *Guard) StoredIndex() (index uint64, err error) {
	err = g.run("Receipts", 0, func() (err error) {
		if index, _, err = readReceipts(g.disk); err == nil && index == 0 {
			abortOnError("IsEmpty", g.checkEmpty())
		}
		return err
	})
	return index, err
}

// checkEmpty returns an error if the user's machine can tell whether it has data, and has some.
func (g *Guard) checkEmpty() error {
	machine, ok := g.machine.(emptyChecker)
	if !ok {
		return nil
	}
	if isEmpty, err := machine.IsEmpty(); isEmpty || err != nil {
		return err
	}
	return errors.New("the machine has data but no receipts, so the other replicas would never get that data; move " +
		"its files aside, open all replicas on new directories with empty machines, and pass the data to InitFrom")
}

// readReceipts loads the DiskMachine's limit on a batch, its index, and the bundles to replay.
func (m *Machine) readReceipts() (err error) {
	if limiter, ok := m.guard.machine.(batchLimiter); ok {
		m.disk.maxBatch = min(max(limiter.MaxBatch(), 0), batchCommands)
	}
	m.disk.index, m.disk.replays, err = readReceipts(m.guard.disk)
	if err == nil && m.disk.index == 0 && m.config.Initial != nil { // its files may come from a StateMachine
		m.mayHaveState, err = m.config.Initial.Exists()
	}
	return err
}

// checkReceipts returns an error unless the receipts lead from the learner's state to that of the machine.
func (m *Machine) checkReceipts() error {
	d, at := &m.disk, m.state.commands
	for at < d.index && d.replays[at].commands > 0 {
		at += d.replays[at].commands
	}
	switch {
	case at > d.index:
		return fmt.Errorf("it has %d commands, but had made %d durable; %s", d.index, at, DiskHint)
	case at < d.index:
		return fmt.Errorf("it has %d commands, but no receipt for command %d; %s", d.index, at+1, DiskHint)
	}
	return nil
}

// applyToDisk applies the commands of a whole bundle to a DiskMachine, and appends their results to results. For
// commands that the machine has already applied, it takes the results from the receipts.
func (m *Machine) applyToDisk(results []byte, commands [][]byte, bundle appliedBundle) []byte {
	d := &m.disk
	for len(commands) > 0 && m.Replaying() {
		before := m.state.commands
		stored, parts := d.replays[before], 0
		err := EachResult(stored.Outcome.Result, func(Status, []byte) { parts++ })
		if err != nil || stored.checksum != bundle.checksum || stored.Outcome.Slot != bundle.Outcome.Slot ||
			parts > len(commands) {
			abortOnError("Receipts", fmt.Errorf("its command %d is not that of the log; %s", before+1, DiskHint))
		}
		delete(d.replays, before)
		m.state.commands += stored.commands
		results, commands = append(results, stored.Outcome.Result...), commands[parts:]
	}
	for len(commands) > 0 {
		results, commands = m.applyToBatch(results, commands, bundle)
	}
	d.slotResults += len(results)
	return results
}

// applyToBatch applies as many of a bundle's commands as the batch has room for, and adds them to the batch's receipt
// as one piece of the bundle. It commits the batch if that is full. It returns results with the new results appended,
// and the remaining commands.
//
// Once the results reach fullResultBytes, the remaining commands get the status Deferred, and are not applied.
func (m *Machine) applyToBatch(results []byte, commands [][]byte, piece appliedBundle) (_ []byte, rest [][]byte) {
	d, before, from, n := &m.disk, m.state.commands, len(results), len(commands)
	if d.maxBatch > 0 {
		n = min(n, d.maxBatch-int(before-d.index))
	}
	m.begin()
	results, rest = m.applyEach(results, commands[:n], func(command []byte) []byte {
		d.batchBytes += len(command)
		result, err := m.guard.batch.Apply(m.state.commands, m.logTime(), command)
		abortOnError("Apply", err)
		return result
	}), commands[n:]
	if len(results) >= fullResultBytes { // defer all the rest now: a piece of only deferred commands is not allowed
		results, rest = m.applyEach(results, rest, nil), nil
	}
	piece.commands, piece.Outcome.Result = m.state.commands-before, results[from:]
	d.receipt, d.batchBytes = piece.append(d.receipt), d.batchBytes+len(results)-from
	if d.batchBytes >= batchBytes || int(m.state.commands-d.index) >= cmp.Or(d.maxBatch, batchCommands) {
		m.commit()
	}
	return results, rest
}

// addReceipts advances the slot, the time and the idempotency keys of a frozen state to the last receipt. While the
// machine is Replaying, its data is that far ahead of the learner.
func (m *Machine) addReceipts(s *State) {
	s.State = s.Thaw()
	for layer := rsm.New(&s.State, nil, rsm.Options{}); m.disk.replays[s.commands].commands > 0; {
		a := m.disk.replays[s.commands]
		s.commands += a.commands
		s.Jump(paxos.Position{Slot: a.Outcome.Slot, Time: a.time})
		if a.Key != "" {
			layer.RememberAgain(a.KeyNote)
		}
	}
}

// begin opens a batch unless one is open. Like commit, it must be called within Guard.run.
func (m *Machine) begin() {
	if m.guard.batch == nil {
		batch, err := m.guard.disk.Begin()
		abortOnError("Begin", err)
		m.guard.batch, m.disk.receipt, m.disk.batchBytes = batch, newReceipt(m.state.commands), 0
	}
}

// commit ends the open batch, if there is one.
func (m *Machine) commit() {
	if m.guard.batch == nil {
		return
	}
	// Receipts become obsolete only below the oldest snapshot, because the learner starts from that one if the newer
	// one is damaged.
	d := &m.disk
	for oldest := m.config.OldestSnapshot(); len(d.frozen) > 0 && d.frozen[0].slot <= oldest; {
		d.obsolete, d.frozen = d.frozen[0].index, d.frozen[1:]
	}
	abortOnError("Commit", m.guard.batch.Commit(Receipt{m.state.commands, sealReceipt(d.receipt), d.obsolete}))
	m.guard.batch, d.index, d.receipt = nil, m.state.commands, nil
}

// Commit implements node.DiskMachine. It commits the open batch, if there is one.
func (m *Machine) Commit() error {
	if m.guard.batch == nil {
		return nil
	}
	return m.guard.run("Commit", m.Applied()-1, func() error { m.commit(); return nil })
}

// FreezePartial implements node.DiskMachine. It returns the state without the machine's data. It first commits and
// syncs the machine, because the acceptors may truncate the log that the result covers.
func (m *Machine) FreezePartial() paxos.State {
	s := &State{State: m.State.Freeze(), ownState: m.state.ownState}
	if err := m.guard.run("Sync", m.Applied()-1, func() error {
		m.commit()
		if disk, ok := m.guard.machine.(syncer); ok {
			return disk.Sync()
		}
		return nil
	}); err != nil {
		s.data = failedData{err}
	}
	m.disk.frozen = append(m.disk.frozen, position{m.Applied() - 1, s.commands})
	m.disk.dueSnapshots = max(0, m.disk.dueSnapshots-1)
	return s
}

// SnapshotDue implements learner.Machine.
func (m *Machine) SnapshotDue() bool { return m.disk.dueSnapshots > 0 || m.Machine.SnapshotDue() }

// restoreDisk brings the machine to the restored state, unless it has already reached that. data is nil for a partial
// state.
func (m *Machine) restoreDisk(data storedData) error {
	d, index := &m.disk, m.state.commands
	d.frozen = append(d.frozen, position{m.Applied() - 1, index})
	maps.DeleteFunc(d.replays, func(before uint64, _ appliedBundle) bool { return before < index })
	if data == nil {
		abortOnError("Receipts", m.checkReceipts())
		return nil
	}
	d.dueSnapshots = 2 // each start would read the full snapshot, until two partial ones have replaced it
	if d.index > 0 && d.index >= index {
		return nil
	}
	if err := data.open(m.guard.restore); err != nil {
		return err
	}
	last, _, err := readReceipts(m.guard.disk)
	if abortOnError("Receipts", err); last > index {
		return fmt.Errorf("the snapshot has the receipts of another cluster, up to command %d; leave them out of "+
			"the data for InitFrom, and begin again on new directories", last)
	}
	m.begin() // write a receipt, because the snapshot may have had none
	m.commit()
	return nil
}
