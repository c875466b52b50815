package replicatest

import (
	"fmt"
	"slices"
	"time"

	"paxos/replica"
)

// diskCheck runs experiments on a DiskMachine. Each experiment relies on the earlier ones having passed, so the first
// that fails identifies the Cause.
//
// A step is one command of the log, and its index is its position, from 1. Each Commit stores a receipt with the index
// that it has reached. An image is a copy of the machine's files, as a crash would leave them.
type diskCheck struct {
	root     string // parent of the machines' directories
	open     func(dir string) (replica.DiskMachine, error)
	state    func(replica.DiskMachine) any
	watchdog *watchdog
	reference
}

// reference records the expected results and states. They come from a machine that commits each command in its own
// batch and never crashes.
type reference struct {
	steps   []step
	results [][]byte
	states  []any // states[n] is the state after n commands
}

// checkAll runs all experiments on steps. It repeats the reference run after a jump of the clock, to find a machine
// that reads the time. A failure ends it with a panic, which catchFailure recovers.
func (c *diskCheck) checkAll(steps []step) {
	c.checkRepeats(steps, 1)
	<-time.After(clockJump)
	c.replayReference(DiskClock)
	c.withInstance(nil, func(m *instance) {
		failOnDifference(BatchBorders, "in a single batch, ", m.compare(0))
		failOnDifference(OutsideBatch, "after Rollback, ", m.compare(0))
	})
	c.checkBatches()
	if len(steps) > 0 {
		c.checkTransfer(len(steps)/2, len(steps)-len(steps)/4)
	}
}

// checkRepeats records the reference run of steps, and replays it the given number of times.
func (c *diskCheck) checkRepeats(steps []step, times int) {
	c.withInstance(nil, func(m *instance) {
		c.reference = reference{steps: steps, states: []any{c.state(m.machine)}}
		for i := range steps {
			m.begin()
			c.results = append(c.results, m.apply(i))
			m.commit(newReceipt(i, i+1))
			c.states = append(c.states, c.state(m.machine))
		}
	})
	for range times {
		c.replayReference(MapOrder)
	}
}

// replayReference repeats the reference run on a new machine, and fails with cause if a result or state differs.
func (c *diskCheck) replayReference(cause Cause) {
	c.withInstance(nil, func(m *instance) {
		for i := range c.steps {
			m.begin()
			failOnDifference(cause, "at a second machine, ", m.compareResult(i))
			m.commit(newReceipt(i, i+1))
			failOnDifference(cause, "at a second machine, ", m.compareState(i+1))
		}
	})
}

// batchRun is the run of a machine that commits the commands of each slot together.
type batchRun struct {
	commits []replica.Receipt
	durable int // number of commits that must survive a crash
	crashes map[Cause][]crashPoint
}

// crashPoint holds the file images that a crash in one phase of a batch could leave.
type crashPoint struct {
	when    string
	images  []image
	durable int
}

// checkBatches commits the steps in batches, and then checks recovery from every crash image recorded meanwhile.
func (c *diskCheck) checkBatches() {
	run := batchRun{crashes: map[Cause][]crashPoint{}}
	c.withInstance(nil, func(m *instance) {
		from := 0
		for to := 1; to <= len(c.steps); to++ {
			if to == m.batchEnd(from, len(c.steps)) || c.steps[to].Slot != c.steps[from].Slot {
				run.addBatch(m, from, to)
				from = to
			}
		}
		run.addBatch(m, from, from) // an empty batch, which replaces the last receipt
	})
	for _, cause := range []Cause{NotDurable, OutsideBatch, TornCommit} {
		for _, crash := range run.crashes[cause] {
			c.reopen(crash.images, cause, crash.when, func(m *instance) { run.checkRecovery(m, crash.durable) })
		}
	}
}

// addBatch applies and commits steps[from:to], and records the images that a crash before, inside and after the Commit
// could leave. A machine that is a replica.Syncer is synced only after every third batch, so it may lose the others.
func (run *batchRun) addBatch(m *instance, from, to int) {
	batch := fmt.Sprintf("a batch of %d commands up to index %d", to-from, to)
	addCrash := func(cause Cause, when string) {
		run.crashes[cause] = append(run.crashes[cause], crashPoint{when + batch, m.files.takeImages(), run.durable})
	}
	m.begin()
	for i := from; i < to; i++ {
		failOnDifference(BatchBorders, "in "+batch+", ", m.compareResult(i))
		m.files.record()
	}
	addCrash(OutsideBatch, "before the Commit of ")

	receipt, n := newReceipt(from, to), len(run.commits)
	if n >= 2 {
		receipt.Obsolete = run.commits[n-2-(n-2)%3].Index // as with a snapshot after every third batch
	}
	m.files.recordDuring(func() { m.commit(receipt) })
	run.commits = append(run.commits, receipt)
	addCrash(TornCommit, "inside the Commit of ")
	failOnDifference(BatchBorders, "after "+batch+", ", m.compareState(to))
	checkReceipts(m.receipts(), run.commits)

	if _, isSyncer := m.machine.(replica.Syncer); !isSyncer || n%3 == 0 {
		m.sync()
		run.durable = len(run.commits)
	}
	m.files.record()
	addCrash(NotDurable, "after the Commit of ")
}

// requiredReceipts returns the receipts that a machine must keep after commits: all that are neither obsolete nor
// replaced.
func requiredReceipts(commits []replica.Receipt) (needed receiptSet) {
	for i, r := range commits {
		if r.Index >= commits[len(commits)-1].Obsolete && (i+1 == len(commits) || commits[i+1].Index != r.Index) {
			needed = append(needed, r.Data)
		}
	}
	return needed
}

// checkReceipts fails unless stored holds exactly the required receipts.
func checkReceipts(stored receiptSet, commits []replica.Receipt) {
	last, needed := commits[len(commits)-1], requiredReceipts(commits)
	when := fmt.Sprintf("after a Commit with Index %d and Obsolete %d, Receipts ", last.Index, last.Obsolete)
	failOnDifference(LostReceipt, when+"lacks ", needed.firstNotIn(stored))
	failOnDifference(ExtraReceipt, when+"returns ", stored.firstNotIn(needed))
}

// firstNotIn returns a receipt that other lacks, quoted, or "".
func (s receiptSet) firstNotIn(other receiptSet) string {
	if i := slices.IndexFunc(s, func(data []byte) bool { return !other.has(data) }); i >= 0 {
		return fmt.Sprintf("%.200q", s[i])
	}
	return ""
}

// checkRecovery checks a reopened machine. Like a replica, it resumes at the index of the last stored receipt. The
// first durable commits must have survived.
func (run *batchRun) checkRecovery(m *instance, durable int) {
	stored, commits, index := m.receipts(), durable, 0
	for i, r := range run.commits {
		if i < durable || stored.has(r.Data) {
			commits, index = i+1, int(r.Index)
		}
	}
	failOnDifference(LostReceipt, "Receipts lacks ", requiredReceipts(run.commits[:commits]).firstNotIn(stored))
	failOnDifference(NotDurable, fmt.Sprintf("the receipts end at index %d, but ", index), m.compare(index))
}

// reopen opens a machine on each image and runs check. Any failure, even of Open, is reported with the given cause.
func (c *diskCheck) reopen(images []image, cause Cause, when string, check func(*instance)) {
	for _, files := range images {
		if f := catchFailure(nil, func([]step) { c.withInstance(files, check) }); f != nil {
			failOnDifference(cause, "the machine crashed "+when+", and was opened again: ", f.Detail)
		}
	}
}

// checkTransfer takes snapshots at the indexes from and to, and restores them on new machines. It also restores the
// later snapshot on a machine that has reached index from.
func (c *diskCheck) checkTransfer(from, to int) {
	var early, late, snapshot []byte
	c.withInstance(nil, func(m *instance) {
		m.advance(0, from)
		early = m.snapshot(func() {})
		late = m.snapshot(func() { m.advance(from, to) })
		snapshot = m.snapshot(func() {})
	})
	checkAtNewMachine := func(cause Cause, snapshot []byte, index int) {
		c.withInstance(nil, func(m *instance) {
			m.restore(snapshot)
			failOnDifference(cause, "after Restore at a new machine, ", m.compare(index))
		})
	}
	checkAtNewMachine(MissingField, snapshot, to)
	checkAtNewMachine(MissingField, early, from)
	checkAtNewMachine(SharedFreeze, late, from)
	c.withInstance(nil, func(m *instance) { c.checkRestore(m, snapshot, from, to) })
}

// checkRestore restores a snapshot of index to on a machine at index from, with crashes during and after Restore.
func (c *diskCheck) checkRestore(m *instance, snapshot []byte, from, to int) {
	m.advance(0, from)
	m.sync()
	m.files.recordDuring(func() { m.restore(snapshot) })
	m.files.record()
	inside := m.files.takeImages()
	failOnDifference(StaleState, fmt.Sprintf("after Restore at index %d, ", from), m.compare(to))
	m.advance(to, to) // an empty commit, as on a replica: the snapshot need not have receipts
	m.sync()
	m.files.record()
	run := batchRun{commits: []replica.Receipt{newReceipt(to, to)}}
	c.reopen(m.files.takeImages(), NotDurable, "after Restore and a Commit",
		func(m *instance) { run.checkRecovery(m, 1) })
	c.reopen(inside, TornRestore, "inside Restore", func(m *instance) {
		if m.receipts().has(newReceipt(from, to).Data) || m.compare(from) != "" {
			failOnDifference(TornRestore, "it is not as before, but ", m.compare(to))
		}
		m.restore(snapshot)
		failOnDifference(TornRestore, "after a second Restore, ", m.compare(to))
	})
}
