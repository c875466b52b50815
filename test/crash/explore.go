package crash

import (
	"fmt"
	"math/rand/v2"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
)

// bounds limit how many of the possible crash states are tried.
type bounds struct {
	maxExhaustive int // a crash point with at most this many states has all of them tried
	samples       int // otherwise, this many are tried
	recrashEvery  int // for one in this many new states, the recovery is crashed at every point too
	killEvery     int // at one in this many points, the process is killed without a power cut
	damageEvery   int // one in this many bit flips and stale-sector checks is tried; 0 for no damage at all
}

// Sums holds counts by name, such as the number of checked states.
type Sums map[string]int64

const (
	statesKey     = "states"          // crash states that were recovered and checked
	distinctKey   = "distinct states" // crash states with distinct disk contents
	damagedKey    = "damage states"
	lifecyclesKey = "lives"
)

// explorer crashes one lifecycle, a sequence of disk operations of one node, at every crash point: before each change
// of the disk, and within writes. A crash state is one possible content of the disk after such a crash.
type explorer struct {
	kind   string
	seed   uint64
	bounds bounds
	wrapFS func(wal.FS) wal.FS // plants a bug in the file system; may be nil
	add    func(Sums)          // receives the new counts from time to time; may be nil

	lifecycle lifecycle
	rng       *rand.Rand
	seen      map[uint64]struct{}
	counts    Sums
	failed    *Failure
}

// Failure describes a crash state that failed a check.
type Failure struct {
	Where     string // the crash state, in the syntax of the flag -at
	Operation string // the operation that was in progress
	Damage    string // additional damage to the disk, or ""
	Err       error
}

// Error returns the crash state and the failed check.
func (f *Failure) Error() string {
	text := fmt.Sprintf("%s (%s): ", f.Where, f.Operation)
	if f.Damage != "" {
		text += f.Damage + ": "
	}
	return text + f.Err.Error()
}

// run explores a lifecycle and returns the first failure, if any.
func (e *explorer) run(l lifecycle) *Failure {
	e.lifecycle = l
	e.rng = rand.New(rand.NewPCG(e.seed, 11))
	e.seen, e.counts = map[uint64]struct{}{}, Sums{}
	disk := memfs.NewWith(dataDir)
	root := crashPath{kind: e.kind, seed: e.seed}
	o := e.lifecycle.driver
	t, err := e.runNode(disk, o, e.lifecycle.steps, e.crashExhaustively(root))
	if err != nil {
		e.fail(root, o, "", err)
	} else if e.bounds.damageEvery > 0 {
		e.tryAllDamage(root, disk, o, t.lastBatch)
	}
	e.counts[lifecyclesKey]++
	e.flushCounts()
	return e.failed
}

func (e *explorer) flushCounts() {
	if e.add != nil {
		e.add(e.counts)
	}
	e.counts = Sums{}
}

func (e *explorer) fail(at crashPath, o diskDriver, damageText string, err error) {
	if e.failed == nil {
		e.failed = &Failure{Where: at.String(), Operation: o.activity(), Damage: damageText, Err: err}
	}
}

// runNode starts the node on a disk, runs the steps, and closes the node. The driver o performs these operations, and
// returns an error if the node recovers anything other than what it has acknowledged or was writing. runNode calls
// onPoint, if not nil, at every crash point and at the end.
func (e *explorer) runNode(disk *memfs.Disk, o diskDriver, steps []step,
	onPoint func(crashPoint, *memfs.Disk, diskDriver)) (*recordingFS, error) {
	t := &recordingFS{disk: disk}
	if onPoint != nil {
		t.onPoint = func(p crashPoint, d *memfs.Disk) { onPoint(p, d, o) }
	}
	err := o.open(e.fs(t), disk)
	for i := 0; i < len(steps) && err == nil; i++ {
		err = o.do(steps[i])
	}
	if err == nil {
		err = o.close()
	}
	if err == nil && onPoint != nil {
		onPoint(crashPoint{change: t.changes}, disk, o)
	}
	return t, err
}

func (e *explorer) fs(t *recordingFS) wal.FS {
	if e.wrapFS == nil {
		return t
	}
	return e.wrapFS(t)
}

// crashExhaustively returns the callback for the crash points of a lifecycle's first run. It cuts the power with each
// possible outcome. After a failed sync (p.failed), and at some other points, it kills the process, restarts it, and
// only then cuts the power.
func (e *explorer) crashExhaustively(root crashPath) func(crashPoint, *memfs.Disk, diskDriver) {
	return func(p crashPoint, d *memfs.Disk, o diskDriver) {
		if e.failed != nil {
			return
		}
		if !p.failed {
			forEachCrashState(d, e.bounds.maxExhaustive, e.bounds.samples, e.rng,
				func(after *memfs.Disk, choices []int) bool {
					e.checkCrashState(root.then(runEnd{at: p, choices: choices}), after, o.fork(), true)
					return e.failed == nil
				})
		}
		if p.failed || p.sectors == 0 && e.rng.IntN(e.bounds.killEvery) == 0 {
			e.restartAfterKill(root.then(runEnd{at: p, killed: true}), d.Clone(), o.fork())
		}
		if e.counts[statesKey] > 5000 {
			e.flushCounts()
		}
	}
}

// restartAfterKill restarts the node on the files that the dead process left, synced or not.
func (e *explorer) restartAfterKill(at crashPath, d *memfs.Disk, o diskDriver) {
	d.Kill()
	if _, err := e.runNode(d, o, e.lifecycle.afterRecovery, e.crashRandomly(at)); err != nil {
		e.fail(at, o, "", err)
	}
}

// crashRandomly returns a callback that cuts the power at each crash point, with one random outcome.
func (e *explorer) crashRandomly(at crashPath) func(crashPoint, *memfs.Disk, diskDriver) {
	return func(p crashPoint, d *memfs.Disk, o diskDriver) {
		if e.failed != nil || p.failed {
			return
		}
		pick := []func(i, n int) int{loseAll, keepAll, func(_, n int) int { return e.rng.IntN(n) }}[e.rng.IntN(3)]
		after, choices, _ := crashCopy(d, pick)
		e.checkCrashState(at.then(runEnd{at: p, choices: choices}), after, o.fork(), false)
	}
}

// checkCrashState recovers a disk after a power cut, and checks it. first says that this is the lifecycle's first
// crash. If such a state is new, the node continues and the power is cut twice more. Sometimes the recovery itself is
// crashed.
func (e *explorer) checkCrashState(at crashPath, d *memfs.Disk, o diskDriver, first bool) {
	fresh := e.count(o, d, first)
	if fresh && first && e.rng.IntN(e.bounds.recrashEvery) == 0 {
		if _, err := e.runNode(d.Clone(), o.fork(), e.lifecycle.afterRecovery, e.crashRandomly(at)); err != nil {
			e.fail(at, o, "", err)
			return
		}
	}
	before := d.Clone()
	t := &recordingFS{disk: d}
	if err := o.open(e.fs(t), d); err != nil {
		e.fail(at, o, "", err)
		return
	}
	if !fresh || !first {
		return
	}
	e.crashAgain(at, t.changes, d.Clone(), o)
	for _, s := range e.lifecycle.afterRecovery {
		if err := o.do(s); err != nil {
			e.fail(at, o, "", err)
			return
		}
	}
	e.crashAgain(at, t.changes, d.Clone(), o)
	if e.bounds.damageEvery > 0 && e.rng.IntN(e.bounds.damageEvery) == 0 {
		e.tryStaleSectors(at, before, d, o, t.lastBatch)
	}
}

// crashAgain cuts the power once more, loses all unsynced changes, and checks the recovery.
func (e *explorer) crashAgain(at crashPath, changes int, d *memfs.Disk, o diskDriver) {
	d.Crash(memfs.Lose)
	next := o.fork()
	e.count(next, d, false)
	if err := next.open(e.fs(&recordingFS{disk: d}), d); err != nil {
		e.fail(at.then(runEnd{at: crashPoint{change: changes}, choices: []int{0}}), next, "", err)
	}
}

// count counts a crash state, and reports whether its bytes were not seen before. first says that the state follows the
// lifecycle's first crash.
func (e *explorer) count(o diskDriver, d *memfs.Disk, first bool) bool {
	e.counts[statesKey]++
	if first {
		e.counts[statesKey+": "+o.activity()]++
	} else {
		e.counts[statesKey+": a start after another crash"]++
	}
	sum := d.Fingerprint()
	if _, seen := e.seen[sum]; seen {
		return false
	}
	e.seen[sum] = struct{}{}
	e.counts[distinctKey]++
	return true
}

// tryAllDamage tries every kind of damage on the disk of a finished lifecycle.
func (e *explorer) tryAllDamage(at crashPath, d *memfs.Disk, o diskDriver, batch extent) {
	n := 0
	err := forEachDamage(d, batch, e.rng, func(dmg damage) bool {
		if n++; dmg.kind != "flip" || n%e.bounds.damageEvery == 0 {
			e.checkDamaged(at, dmg, d, o)
		}
		return e.failed == nil
	})
	if err != nil {
		e.fail(at, o, "", err)
	}
}

// tryStaleSectors checks each damage that resets one sector of the journal on d to its content on the disk before.
func (e *explorer) tryStaleSectors(at crashPath, before, d *memfs.Disk, o diskDriver, batch extent) {
	list, err := staleSectors(before, d, batch)
	if err != nil {
		e.fail(at, o, "", err)
	}
	for _, dmg := range list {
		e.checkDamaged(at, dmg, d, o)
	}
}

// checkDamaged applies a damage to a copy of d, starts the node on that copy, and counts the verdict.
func (e *explorer) checkDamaged(at crashPath, dmg damage, d *memfs.Disk, o diskDriver) {
	disk, err := dmg.apply(d)
	v := verdict("")
	if err == nil {
		v, err = o.fork().checkDamaged(disk, dmg)
	}
	e.counts[damagedKey]++
	e.counts[damagedKey+": "+string(v)]++
	if err != nil {
		e.fail(at, o, fmt.Sprintf("%s: %v", dmg.kind, dmg.files), err)
	}
}
