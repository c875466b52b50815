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
	// Execute applies the command c. The argument at is the command's outcome so far, with only its name, its slot and
	// its position in the slot. Execute returns that outcome with the result filled in, and must not change the result
	// later. It passes this package's own commands to Machine.Perform.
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

// Options say when snapshots are due: after a number of bytes of log, and at fixed slots (see countTowardsSnapshot).
// All learners need the same options, or they take their snapshots at different slots.
type Options struct {
	SnapshotBytes int    // bytes of log between two snapshots, which interval adjusts; default 256 MiB
	SnapshotSlots uint64 // a snapshot is also due at each multiple of this slot number; default 100,000
}

// Machine applies the log to an Application. Only one goroutine may use it.
type Machine struct {
	*State
	Bounds      Bounds
	app         Application
	options     Options
	snapshotDue bool
	traits      []Traits // reused for each slot

	increment increment // what the application has reported for the current slot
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
	// Each command, and each part of a bundle, may add an idempotency key. So a larger slot forgets more expired keys.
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
// have been. The table cannot recognise copies of a command without a session, so such a command is executed only if it
// is idempotent.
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
	// With 0, dropKeys forgets no expired keys, only the oldest client-generated keys that exceed their bound. That
	// must wait until the whole command is applied: a key that was forgotten earlier might come again in the same
	// bundle.
	m.dropKeys(0)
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
				m.logBytes = 0 // the count of bytes has another rule from here on; see countTowardsSnapshot
			}
		}
	case paxos.Configure, paxos.Hold:
		// Only learners send commands without a session. A user who may write must not be able to add a member.
		if at.Session == 0 && m.version >= paxos.MembersVersion {
			m.setMembers(ChangeMembers(m.members, c, m.position(), m.version))
		}
	}
}

// The rest of this file decides when a snapshot is due. The interval is the number of bytes of log between two
// snapshots. It starts from Options.SnapshotBytes, and is adjusted for the two kinds of snapshot.
//
// A full snapshot writes the whole state, however short the log since the last snapshot. So the interval of a large
// state grows to 1/logDivisor of the state's size. An acceptor that cannot hold so much log asks for earlier snapshots.
const (
	logDivisor        = 4
	maxIntervalFactor = 2 // before paxos.MachinesVersion, the interval is at most this multiple of SnapshotBytes
)

// An incremental snapshot writes only the data that has changed since the last snapshot. That is cheap, so its interval
// is only 1/incrementDivisor of SnapshotBytes.
//
// Such a snapshot also has a fixed part, which is written whole each time: the table of sessions and idempotency keys,
// and the bytes that the application reports as fixed, such as the leases of package kv. If the fixed part is large,
// the interval grows to about logDivisor times its size, but not beyond SnapshotBytes.
const incrementDivisor = 8

// unsavedIncrements is the number of intervals whose changes must fit into Application.LimitBytes together. So the
// interval of incremental snapshots is at most that limit divided by unsavedIncrements.
//
// A learner keeps changed data in memory until a snapshot has saved it. If its disk is slow, it goes on applying until
// it holds the changes of about this many intervals, and then waits (see Saver in learner/internal/snapshots). The
// memory for them is available, because a process budgets the limit twice: a full snapshot keeps an old copy of the
// state alive while it is written, and an incremental one does not. The Saver tolerates a few more intervals, but only
// while the commands in them total less than an eighth of the limit.
const unsavedIncrements = 5

// increment is what the application has reported about one slot: the arguments of CountIncrement. counted says that
// CountIncrement was called, and so that the application's snapshots are incremental.
type increment struct {
	counted        bool
	changed, fixed int
}

// CountIncrement is for an application whose snapshots are incremental. Such an application must call it in every
// EndSlot. changed is the bytes of its data that the slot has changed, and fixed is the bytes that it writes in every
// snapshot, whatever has changed.
func (m *Machine) CountIncrement(changed, fixed int) { m.increment = increment{true, changed, fixed} }

// countTowardsSnapshot adds the slot's bytes to m.logBytes, and decides whether a snapshot is due. A slot counts with
// its size in the log, or with the bytes that it has changed (see CountIncrement) if those are more. A snapshot is also
// due at each multiple of SnapshotSlots, so that learners with different options have snapshots in common: only states
// of the same slot can be compared.
//
// m.logBytes is a part of the state, and learners stop if their states differ. So it must not depend on the options:
// from paxos.PacksVersion on it is never reset, and a snapshot is due whenever it passes a multiple of the interval.
// Before that version, a snapshot is due when the count reaches the interval, and each snapshot resets the count.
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

// interval returns the bytes of log between two snapshots. It is SnapshotBytes, or more for the full snapshots of a
// large state (see logDivisor), or less for incremental snapshots (see incrementDivisor and unsavedIncrements). The
// rule depends on the cluster's version, so that learners of different releases agree.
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

// nearPowerOfTwo returns the power of two between 2/3 and 4/3 of n. Rounding keeps the interval constant while the
// state grows a little. A snapshot is due when logBytes passes a multiple of the interval. If the interval grew with
// every write, its multiples would grow too, and logBytes might never catch up with the next one.
func nearPowerOfTwo(n int) uint64 { return 1 << bits.Len(uint(n)/3*2) }
