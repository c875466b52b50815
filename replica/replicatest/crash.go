package replicatest

import (
	"fmt"
	"slices"
	"time"

	"paxos/replica"
)

// diskCheck runs experiments on a DiskMachine. Each relies on what those before it have shown, so it names the cause.
type diskCheck struct {
	root     string // of the machines' directories
	open     func(dir string) (replica.DiskMachine, error)
	state    func(replica.DiskMachine) any
	watchdog *watchdog
	reference
}

// reference is the run of a machine that commits each command alone, and never crashes.
type reference struct {
	steps   []step
	results [][]byte
	states  []any // by the number of commands
}

func (c *diskCheck) checkAll(steps []step) {
	c.checkRepeats(steps, 1)
	<-time.After(pause)
	c.repeat(DiskClock)
	c.with(nil, func(m *instance) {
		expect(BatchBorders, "in a single batch, ", m.compare(0))
		expect(OutsideBatch, "after Rollback, ", m.compare(0))
	})
	c.checkBatches()
	if len(steps) > 0 {
		c.checkTransfer(len(steps)/2, len(steps)-len(steps)/4)
	}
}

// checkRepeats makes the reference for steps, and repeats it.
func (c *diskCheck) checkRepeats(steps []step, times int) {
	c.with(nil, func(m *instance) {
		c.reference = reference{steps: steps, states: []any{c.state(m.machine)}}
		for i := range steps {
			m.begin()
			c.results = append(c.results, m.apply(i))
			m.commit(newReceipt(i, i+1))
			c.states = append(c.states, c.state(m.machine))
		}
	})
	for range times {
		c.repeat(MapOrder)
	}
}

func (c *diskCheck) repeat(cause Cause) {
	c.with(nil, func(m *instance) {
		for i := range c.steps {
			m.begin()
			expect(cause, "at a second machine, ", m.compareResult(i))
			m.commit(newReceipt(i, i+1))
			expect(cause, "at a second machine, ", m.compareState(i+1))
		}
	})
}

// batchRun is the run of a machine that commits the commands of each slot together.
type batchRun struct {
	commits []replica.Receipt
	durable int // commits that no crash may undo
	crashes map[Cause][]crash
}

// crash holds the images of one phase of a batch.
type crash struct {
	when    string
	images  []image
	durable int
}

func (c *diskCheck) checkBatches() {
	run := batchRun{crashes: map[Cause][]crash{}}
	c.with(nil, func(m *instance) {
		from := 0
		for to := 1; to <= len(c.steps); to++ {
			if to == m.batchEnd(from, len(c.steps)) || c.steps[to].Slot != c.steps[from].Slot {
				run.addBatch(m, from, to)
				from = to
			}
		}
		run.addBatch(m, from, from) // replaces the last receipt
	})
	for _, cause := range []Cause{NotDurable, OutsideBatch, TornCommit} {
		for _, crash := range run.crashes[cause] {
			c.reopen(crash.images, cause, crash.when, func(m *instance) { run.checkRecovery(m, crash.durable) })
		}
	}
}

// addBatch applies and commits steps[from:to], and records the crashes on the way.
func (run *batchRun) addBatch(m *instance, from, to int) {
	batch := fmt.Sprintf("a batch of %d commands up to index %d", to-from, to)
	addCrash := func(cause Cause, when string) {
		run.crashes[cause] = append(run.crashes[cause], crash{when + batch, m.files.take(), run.durable})
	}
	m.begin()
	for i := from; i < to; i++ {
		expect(BatchBorders, "in "+batch+", ", m.compareResult(i))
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
	expect(BatchBorders, "after "+batch+", ", m.compareState(to))
	checkReceipts(m.receipts(), run.commits)

	if _, isSyncer := m.machine.(replica.Syncer); !isSyncer || n%3 == 0 {
		m.sync()
		run.durable = len(run.commits)
	}
	m.files.record()
	addCrash(NotDurable, "after the Commit of ")
}

// neededAfter returns the receipts that a machine must have after commits.
func neededAfter(commits []replica.Receipt) (needed receiptSet) {
	for i, r := range commits {
		if r.Index >= commits[len(commits)-1].Obsolete && (i+1 == len(commits) || commits[i+1].Index != r.Index) {
			needed = append(needed, r.Data)
		}
	}
	return needed
}

func checkReceipts(stored receiptSet, commits []replica.Receipt) {
	last, needed := commits[len(commits)-1], neededAfter(commits)
	when := fmt.Sprintf("after a Commit with Index %d and Obsolete %d, Receipts ", last.Index, last.Obsolete)
	expect(LostReceipt, when+"lacks ", needed.firstNotIn(stored))
	expect(ExtraReceipt, when+"returns ", stored.firstNotIn(needed))
}

// firstNotIn returns a receipt that other lacks, quoted, or "".
func (s receiptSet) firstNotIn(other receiptSet) string {
	if i := slices.IndexFunc(s, func(data []byte) bool { return !other.has(data) }); i >= 0 {
		return fmt.Sprintf("%.200q", s[i])
	}
	return ""
}

// checkRecovery continues where the machine's receipts say that it stands, as a replica does.
func (run *batchRun) checkRecovery(m *instance, durable int) {
	stored, commits, index := m.receipts(), durable, 0
	for i, r := range run.commits {
		if i < durable || stored.has(r.Data) {
			commits, index = i+1, int(r.Index)
		}
	}
	expect(LostReceipt, "Receipts lacks ", neededAfter(run.commits[:commits]).firstNotIn(stored))
	expect(NotDurable, fmt.Sprintf("the receipts end at index %d, but ", index), m.compare(index))
}

// reopen checks the machine of each image. Whatever fails, even Open, has the given cause.
func (c *diskCheck) reopen(images []image, cause Cause, when string, check func(*instance)) {
	for _, files := range images {
		if f := try(nil, func([]step) { c.with(files, check) }); f != nil {
			expect(cause, "the machine crashed "+when+", and was opened again: ", f.Detail)
		}
	}
}

// checkTransfer restores a snapshot of index to, at new machines and at one that has reached index from.
func (c *diskCheck) checkTransfer(from, to int) {
	var early, late, snapshot []byte
	c.with(nil, func(m *instance) {
		m.advance(0, from)
		early = m.snapshot(func() {})
		late = m.snapshot(func() { m.advance(from, to) })
		snapshot = m.snapshot(func() {})
	})
	atNew := func(cause Cause, snapshot []byte, index int) {
		c.with(nil, func(m *instance) {
			m.restore(snapshot)
			expect(cause, "after Restore at a new machine, ", m.compare(index))
		})
	}
	atNew(MissingField, snapshot, to)
	atNew(MissingField, early, from)
	atNew(SharedFreeze, late, from)
	c.with(nil, func(m *instance) { c.checkRestore(m, snapshot, from, to) })
}

func (c *diskCheck) checkRestore(m *instance, snapshot []byte, from, to int) {
	m.advance(0, from)
	m.sync()
	m.files.recordDuring(func() { m.restore(snapshot) })
	m.files.record()
	inside := m.files.take()
	expect(StaleState, fmt.Sprintf("after Restore at index %d, ", from), m.compare(to))
	m.advance(to, to) // a replica does so, because the snapshot need not have receipts
	m.sync()
	m.files.record()
	run := batchRun{commits: []replica.Receipt{newReceipt(to, to)}}
	c.reopen(m.files.take(), NotDurable, "after Restore and a Commit", func(m *instance) { run.checkRecovery(m, 1) })
	c.reopen(inside, TornRestore, "inside Restore", func(m *instance) {
		if m.receipts().has(newReceipt(from, to).Data) || m.compare(from) != "" {
			expect(TornRestore, "it is not as before, but ", m.compare(to))
		}
		m.restore(snapshot)
		expect(TornRestore, "after a second Restore, ", m.compare(to))
	})
}
