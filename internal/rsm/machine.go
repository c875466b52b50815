package rsm

import (
	"cmp"
	"math/bits"
	"slices"

	"paxos/paxos"
)

// Application is the state machine below a Machine. For each slot the Machine calls Decode, BeginSlot, Execute for
// each command that is new, and EndSlot.
type Application interface {
	// Decode parses the commands of a slot, and sets traits[i] for commands[i]. It must not change the state, so that a
	// slot with an unknown command has no effect at all.
	Decode(commands []paxos.Command, traits []Traits) error
	BeginSlot(*paxos.Entry)
	// Execute applies the command at at.Position, and returns at with the result filled in. It must not change the
	// result later. It passes this package's own commands to Machine.Perform.
	Execute(c *paxos.Command, at paxos.Outcome) paxos.Outcome
	EndSlot()

	// IsEmpty reports whether no user has ever changed the state.
	IsEmpty() bool
	// StoredBytes estimates the size of the application's part of a snapshot, and LimitBytes returns the limit on the
	// state's memory, or 0. Both must depend on the log alone.
	StoredBytes() int
	LimitBytes() int
}

// Traits describes a command to the Machine.
type Traits struct {
	Opens      bool     // the command is an Open
	Idempotent bool     // a second copy changes nothing, so learners may propose it without a session
	Parts      int      // for a bundle, the number of users' commands that travel under its one name
	PartKeys   ClassSet // the classes of the idempotency keys of those parts
}

// Options say when snapshots are due. All learners need the same options, or they take their snapshots at different
// slots.
type Options struct {
	SnapshotBytes int    // of log between two snapshots, and more for a large state; default 256 MiB
	SnapshotSlots uint64 // default 100,000
}

// Machine applies the log to an Application. Only one goroutine may use it.
type Machine struct {
	*State
	Bounds      Bounds
	app         Application
	options     Options
	snapshotDue bool
	traits      []Traits // reused for each slot

	increment increment // of this slot
}

// New returns a machine that changes state and app. To restore a snapshot, overwrite *state and call Restored.
func New(state *State, app Application, o Options) *Machine {
	o = Options{cmp.Or(max(o.SnapshotBytes, 0), 256<<20), cmp.Or(o.SnapshotSlots, 100_000)}
	return &Machine{State: state, Bounds: defaultBounds, app: app, options: o}
}

// Restored tells the machine that its state was replaced.
func (m *Machine) Restored() { m.snapshotDue = false }

// SnapshotDue reports whether to take a snapshot after the last Apply. Learners with equal Options agree on that,
// whichever snapshot they were restored from.
func (m *Machine) SnapshotDue() bool { return m.snapshotDue }

// maxDropsPerSlot is how many expired idempotency keys a slot forgets at most, apart from two more for each of its
// commands.
const maxDropsPerSlot = 256

// Apply applies one slot, and returns an outcome for each command. After an error nothing has changed.
func (m *Machine) Apply(entry paxos.Entry) ([]paxos.Outcome, error) {
	commands := entry.Value.Commands
	m.traits = slices.Grow(m.traits[:0], len(commands))[:len(commands)]
	clear(m.traits)
	if err := m.app.Decode(commands, m.traits); err != nil {
		return nil, err
	}
	// A value that was proposed again may have an older timestamp than the slot before it.
	m.next, m.time, m.snapshotDue = entry.Slot+1, max(m.time, entry.Value.Time), false
	if m.version >= paxos.HistoryVersion {
		// The eras record which leader first proposed each slot, to detect logs that have diverged.
		m.eras = paxos.ExtendEras(m.eras, entry.Slot, entry.Value.Author)
	}
	work := len(commands)
	for i := range m.traits {
		work += m.traits[i].Parts
	}
	m.dropKeys(maxDropsPerSlot + 2*work)
	if entry.Value.Began != 0 { // the leader marks the first slot of a new configuration
		m.setMembers(m.members.Begin(entry.Value.Began, m.position()))
	}
	m.app.BeginSlot(&entry)
	outcomes := make([]paxos.Outcome, len(commands))
	for i := range commands {
		c := &commands[i]
		at := paxos.Outcome{Session: c.Session, Sequence: c.Sequence, Slot: entry.Slot, Position: uint32(i)}
		outcomes[i] = m.applyOnce(c, at, &m.traits[i])
	}
	m.app.EndSlot()
	m.countTowardsSnapshot(&entry)
	return outcomes, nil
}

// applyOnce executes a command, unless the table of past commands shows that an earlier copy was executed, or might
// have been.
func (m *Machine) applyOnce(c *paxos.Command, at paxos.Outcome, traits *Traits) paxos.Outcome {
	if c.Session == 0 {
		if !traits.Idempotent {
			at.Verdict = paxos.Expired
			return at
		}
		return m.app.Execute(c, at)
	}
	if first, known := m.earlierOutcome(c.Name()); known {
		return first
	}
	if verdict, refused := m.mustRefuse(c, traits); refused {
		at.Verdict = verdict
		return at
	}
	outcome := m.app.Execute(c, at)
	m.recordOutcome(c, outcome, at.Slot, m.time)
	m.dropKeys(0) // only now, after the whole command: a key forgotten earlier might come again in the same bundle
	m.enforceBounds(c.Session)
	return outcome
}

// Perform applies one of this package's own commands. It ignores any other value.
func (m *Machine) Perform(command any, at paxos.Outcome) {
	switch c := command.(type) {
	case ExpireSession:
		m.expire(c, m.time)
	case Raise:
		if c.Version == m.version+1 && (!c.IfEmpty || m.app.IsEmpty()) {
			if m.version = c.Version; c.Version == paxos.PacksVersion {
				m.logBytes = 0 // see countTowardsSnapshot
			}
		}
	case paxos.Configure, paxos.Hold:
		// Only learners send commands without a session. A user who may write must not be able to add a member.
		if at.Session == 0 && m.version >= paxos.MembersVersion {
			m.setMembers(ChangeMembers(m.members, c, m.position(), m.version))
		}
	}
}

// A snapshot is as large as the state, however short the log since the last snapshot. So the snapshot of a large state
// is due only when the log has grown by 1/logDivisor of the state's size. An acceptor that cannot hold so much log asks
// for earlier snapshots.
const (
	logDivisor        = 4
	maxIntervalFactor = 2 // before paxos.MachinesVersion, the interval is at most this multiple of SnapshotBytes
)

// An incremental save, which writes only the changes, is due after 1/incrementDivisor of SnapshotBytes. If the part
// that every save writes in full exceeds 1/logDivisor of that interval, the interval grows, up to SnapshotBytes.
const incrementDivisor = 8

// An increment is the changes between two incremental saves. unsavedIncrements is how many of them a learner with a
// slow disk holds in memory. Together they may take as much memory as the state's limit, which is what full snapshots
// need for a second state. A learner holds more increments only if their log is below an eighth of that limit.
const unsavedIncrements = 5

// increment holds the arguments of CountIncrement.
type increment struct {
	counted        bool
	changed, fixed int
}

// CountIncrement is for an application whose snapshots write only the changes. Such an application must call it in
// every EndSlot, with the bytes that the slot has changed, and the fixed bytes that every snapshot writes.
func (m *Machine) CountIncrement(changed, fixed int) { m.increment = increment{true, changed, fixed} }

// countTowardsSnapshot decides whether a snapshot is due. One is also due at fixed slots, so that learners with
// different options have snapshots in common: only states of the same slot can be compared.
//
// The count of bytes is a part of the state, and learners stop if their states differ. So it must not depend on the
// options: from paxos.PacksVersion on it is never reset, and a snapshot is due whenever it passes a multiple of the
// interval.
func (m *Machine) countTowardsSnapshot(entry *paxos.Entry) {
	before, interval := m.logBytes, max(1, m.interval())
	m.logBytes += uint64(max(entry.Value.Size(), m.increment.changed))
	m.increment = increment{}
	m.snapshotDue = m.snapshotDue || uint64(entry.Slot)%m.options.SnapshotSlots == 0
	if m.version >= paxos.PacksVersion {
		m.snapshotDue = m.snapshotDue || m.logBytes/interval > before/interval
	} else if m.snapshotDue = m.snapshotDue || m.logBytes >= interval; m.snapshotDue {
		m.logBytes = 0
	}
}

// interval returns the bytes of log between two snapshots. It is SnapshotBytes, or more for a large state (see
// logDivisor), or less for an application that saves only its changes (see incrementDivisor). The rule depends on the
// cluster's version, so that learners of different releases agree.
func (m *Machine) interval() uint64 {
	base, part := uint64(m.options.SnapshotBytes), (m.app.StoredBytes()+m.StoredBytes())/logDivisor
	switch {
	case m.version < paxos.MachinesVersion:
		return min(max(base, uint64(part)), maxIntervalFactor*base)
	case m.version < paxos.PacksVersion:
		return max(base, uint64(part))
	}
	bytes := max(base, nearPowerOfTwo(part))
	if m.increment.counted {
		bytes = min(max(base/incrementDivisor, nearPowerOfTwo(logDivisor*(m.increment.fixed+m.StoredBytes()))), base)
		if limit := m.app.LimitBytes(); limit > 0 {
			bytes = min(bytes, uint64(limit/unsavedIncrements))
		}
	}
	return bytes
}

// nearPowerOfTwo returns a power of two near n. An interval that grew smoothly with the state could move its next
// multiple away as fast as the count approaches it.
func nearPowerOfTwo(n int) uint64 { return 1 << bits.Len(uint(n)/3*2) }
