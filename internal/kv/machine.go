package kv

import (
	"bytes"
	"fmt"
	"slices"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// This file applies the commands of a slot. Package rsm runs the slot and drops duplicates, and calls the methods of
// application in this order: Decode, BeginSlot, Execute for each command, and EndSlot.
//
// A change is one put or deletion of one key. Compacted changes are swept (freed) gradually, some in each slot. A Flat
// is a transaction from the etcd or Consul front end. A bundle is one command that carries several concurrent writes,
// its parts. A plain command only puts keys, and has a fast path (plain.go). To burn an idempotency key is to make sure
// that no command with that key is applied later.

// Options tunes a machine. All learners must use the same options, or they take their snapshots at different slots. A
// zero field selects the default.
type Options struct {
	SnapshotBytes int    // bytes of log between snapshots, more for a large state; default 256 MiB
	SnapshotSlots uint64 // default 100,000
}

// state is the machine's own View, the only one that changes.
type state = View

// Machine applies the log. It has all methods of View, which read its current state. Only one goroutine may use it.
type Machine struct {
	state
	layer *rsm.Machine // the replication layer: applies the log to state.log, and calls application
	view  *View        // caches the result of View; nil after a change
	// before is the state before the slot that is being applied, if a command of that slot may read the disk.
	before *View

	// Buffers that each Apply reuses.
	operations []operation
	puts       []plainPut // of all commands that only put keys (plain.go)
	parts      []part     // of all bundles
	buffer     []byte
	results    []byte // of a bundle
	responses  plainResponses
	charges    []quotaCharge // of the current command
	hasCompact bool          // the slot has a Compact
	burnt      *rsm.KeyNote  // the idempotency key that the current command burns
	trailEnd   uint32        // the end of the history (changes.end) when the slot began

	hasMoveValues bool // the slot has a MoveValues
	storedBefore  int  // storedBytes when the slot began

	// The user of the current command, and the failure if that user is not authenticated.
	caller      caller
	authFailure *Failure
	cached      cachedCaller
	ownedResult []byte
}

// sweepBatch is how many compacted changes each slot sweeps (frees), in addition to a few for each of its commands.
const sweepBatch = 256

// New returns the state before the first slot.
func New(options ...Options) *Machine {
	var o Options
	if len(options) > 0 {
		o = options[len(options)-1]
	}
	m := &Machine{state: newView()}
	m.layer = rsm.New(&m.log, application{m}, rsm.Options(o))
	return m
}

// Apply implements learner.Machine: it applies one slot, and returns an outcome for each command. The error wraps
// ErrUnknownCommand if a command cannot be read, and is a *MissingError if one needs a damaged value. After an error
// nothing has changed.
func (m *Machine) Apply(entry paxos.Entry) (outcomes []paxos.Outcome, err error) {
	defer m.endApply(&err)
	return m.layer.Apply(entry)
}

// endApply clears the buffers. If the slot panicked on a damaged value, it restores the state from before the slot.
func (m *Machine) endApply(err *error) {
	before := m.before
	m.before = nil
	clear(m.operations) // these three refer to the entry's memory
	clear(m.puts)
	clear(m.parts)
	if before == nil {
		return
	}
	switch cause := recover().(type) {
	case nil:
	case *MissingError:
		m.burnt, m.hasMoveValues, m.hasCompact = nil, false, false
		_ = m.Restore(before) // it is a *View
		*err = cause
	default:
		panic(cause)
	}
}

// application implements rsm.Application. It keeps those methods out of the API of Machine.
type application struct{ *Machine }

func (m application) Decode(commands []paxos.Command, traits []rsm.Traits) error {
	m.operations, m.puts, m.parts = m.operations[:0], m.puts[:0], m.parts[:0]
	for i := range commands {
		o, err := m.readOperation(&commands[i])
		if err != nil {
			return err
		}
		m.operations, traits[i] = append(m.operations, o), o.traits()
		if m.onDisk && m.before == nil && o.mayLoad() {
			m.before = m.View()
		}
	}
	return nil
}

// mayLoad reports whether an operation may read a value from disk. Unconditional puts do not, so their slots need no
// copy of the state to roll back to.
func (o *operation) mayLoad() bool {
	isConditional := func(p part) bool { return p.isUpdate || p.conditional != nil }
	return o.other != nil || slices.ContainsFunc(o.parts, isConditional)
}

// traits tells package rsm whether a command may be applied twice, and so needs no session, and which parts it has.
func (o *operation) traits() rsm.Traits {
	switch c := o.other.(type) {
	case Expire, Limit, MoveValues, endOldPassword:
		return rsm.Traits{Idempotent: true}
	case Compact:
		return rsm.Traits{Idempotent: c.Automatic}
	}
	traits := rsm.TraitsOf(o.other)
	traits.Parts = len(o.parts)
	for i := range o.parts {
		traits.PartKeys = traits.PartKeys.With(string(o.parts[i].key))
	}
	return traits
}

func (m application) BeginSlot(entry *paxos.Entry) {
	m.view, m.slotBytes, m.storedBefore = nil, 0, m.storedBytes()
	m.sweep(sweepBatch + 2*len(m.parts))
	// Began is set in the slot from which a new configuration of members applies.
	if entry.Value.Began != 0 {
		m.dropLimitsOfFormerMembers()
	}
	m.trailEnd = m.changes.end
}

func (m application) Execute(c *paxos.Command, at paxos.Outcome) paxos.Outcome {
	o, before := &m.operations[at.Position], m.revision
	at = m.executeOperation(c, o, at)
	if m.revision > before {
		_, isExpiry := o.other.(Expire)
		m.authors.record(before+1, Author{o.identity.User, isExpiry})
	}
	return at
}

// executeOperation executes o, the decoded form of c. at has the command's name and position in the log, and is
// returned with the result filled in. A command without a session comes from a learner, and has neither a user nor an
// idempotency key.
func (m *Machine) executeOperation(c *paxos.Command, o *operation, at paxos.Outcome) paxos.Outcome {
	if c.Session == 0 {
		at.Result = bytes.Clone(m.execute(at, o.other))
		return at
	}
	m.identifyCommand(o)
	if o.parts != nil {
		at.Result = m.applyBundle(at, o.parts)
		return at
	}
	at = m.executeOnce(at, c.Key, o.body, o)
	at.Result = bytes.Clone(at.Result)
	return at
}

// EndSlot sweeps compacted changes in proportion to the slot's new changes, and decides whether the state is full.
func (m application) EndSlot() {
	m.sweepAfter(int(m.changes.end - m.trailEnd))
	m.endSlotOnDisk()
	m.updateFull()
}

func (m application) IsEmpty() bool    { return m.Empty() }
func (m application) StoredBytes() int { return m.storedBytes() }
func (m application) LimitBytes() int  { return m.Limit().Bytes }

// executeOnce executes a command, unless its idempotency key was already used or burnt. The result is valid until the
// next command.
func (m *Machine) executeOnce(at paxos.Outcome, key string, body []byte, o *operation) paxos.Outcome {
	if fail := m.authorize(o); fail != nil {
		at.Result = m.failedResult(fail) // not recorded under the key: a retry may succeed once the right is granted
		return at
	}
	if key != "" {
		key = m.recordedKey(m.caller, key)
		if first, known := m.log.Repeat(key, body, at); known {
			// Another user must not even learn whether the bodies differ.
			recorded, _ := m.state.Outcome(key) // first lacks the owner if the bodies differ
			if fail := m.caller.mayReadOutcome(recorded); fail != nil {
				first = at
				first.Result = m.failedResult(fail)
			}
			return first
		}
	}
	if fail := m.checkKeyCapacity(key); fail != nil {
		// The table has no room for the key, so the failure is not recorded, and the command may be retried.
		at.Result = m.failedResult(fail)
		return at
	}
	m.updateFull()
	switch {
	case o.other == nil:
		at.Result = m.applyPlain(&o.plain)
	case o.isPart:
		at.Result = m.conditionalPut(o.other.(Flat), o.readLimit)
	default:
		at.Result = m.execute(at, o.other)
	}
	if key != "" && lacksRoom(at.Result) {
		key = "" // the command may be retried with its key when there is room
	}
	at.Result = m.withOwner(at.Result)
	if key != "" {
		m.recordKeys(&rsm.KeyNote{Key: key, Body: o.digest(body), Outcome: at}, m.burnt)
	} else if m.burnt != nil {
		m.recordKeys(nil, m.burnt)
	}
	m.burnt = nil
	return at
}

// failedResult returns the encoded result of a refused command. It is valid until the next command.
func (m *Machine) failedResult(fail *Failure) []byte {
	return m.withOwner(EncodeResult(Result{Revision: m.revision, Failure: fail}))
}

// execute executes a command and returns its encoded result, which is valid until the next command.
func (m *Machine) execute(at paxos.Outcome, o any) []byte {
	switch o := o.(type) {
	case burnKey:
		return m.burnKey(at, string(o))
	case burn:
		name := paxos.CommandName(o)
		if name.Session == at.Session && name.Sequence == at.Sequence {
			return paxos.AppendOutcome(nil, at) // a burn of itself reports that it took effect
		}
		return paxos.AppendOutcome(nil, m.layer.Burn(name, at))
	}
	res := m.perform(at, o)
	switch o.(type) {
	case Txn, Flat:
	case Revoke, Expire:
		res.Succeeded = res.Failure == nil
		return m.encodeResult(m.endCommand(res, false))
	default:
		res.Succeeded = res.Failure == nil
	}
	return m.encodeResult(m.endCommand(res, true))
}

// perform dispatches a decoded command to the code for its type.
func (m *Machine) perform(at paxos.Outcome, o any) Result {
	if m.full && storesData(o) {
		return Result{Failure: m.refuseGrowth()}
	}
	switch o := o.(type) {
	case appendValue:
		m.put(newChange(valueKey(at.Slot, at.Position), string(o), m.onDisk), 0)
	case Txn:
		return m.txn(&o, newBudget(MaxResult, MaxWork, false))
	case Flat:
		return m.txn(&o.Txn, newBudget(MaxFlatResult, MaxWork, true))
	case Renew:
		return m.renew(o)
	case Grant:
		return leaseResult(m.grantToCaller(o))
	case KeepAlive:
		return leaseResult(m.keepAlive(o.ID))
	case Revoke:
		l := m.lease(o.ID)
		if l == nil {
			return Result{Failure: noLease(o.ID)}
		}
		m.endLease(l)
	case Expire:
		m.expire(o)
	case Compact:
		if o.Automatic && o.Revision == m.revision+1 && m.Version() >= paxos.OwnersVersion {
			m.revision++ // a revision without changes, so that the one before it can be compacted
		}
		m.hasCompact = true
		return Result{Failure: m.compact(o)}
	case userCommand:
		return Result{Failure: m.changeUsers(o)}
	case ExpireSession, Raise, paxos.Configure, paxos.Hold:
		m.layer.Perform(o, at)
		m.dropLimitsOfFormerMembers()
	case Limit:
		m.setLimit(at, o)
	case Skip:
		return Result{Failure: m.skip(o)}
	case Quota:
		return Result{Failure: m.setQuota(o)}
	case RemoveQuota:
		return Result{Failure: m.removeQuota(o.Prefix)}
	case MoveValues:
		m.hasMoveValues = m.hasMoveValues || at.Session == 0
	case Acquire:
		return m.acquire(o)
	case Release:
		return m.release(o)
	case Proclaim:
		return m.proclaim(o)
	}
	return Result{}
}

func leaseResult(l *lease, fail *Failure) Result {
	if fail != nil {
		return Result{Failure: fail}
	}
	return Result{Lease: l.info()}
}

// compact only raises the revision below which reads fail. sweep frees the memory later.
func (s *store) compact(c Compact) *Failure {
	if c.Revision <= s.compacted {
		if c.Automatic {
			return nil
		}
		return failure(FailCompacted, "revision %d is compacted already", s.compacted)
	}
	if c.Revision > s.revision {
		return failure(FailFuture, "the store is at revision %d, not yet at %d", s.revision, c.Revision)
	}
	s.compacted = c.Revision
	return nil
}

// View returns the current state, in constant time.
func (m *Machine) View() *View {
	if m.view == nil {
		m.view = m.state.freeze()
	}
	return m.view
}

// Freeze implements learner.Machine. It returns View().
func (m *Machine) Freeze() paxos.State { return m.View() }

// Restore implements learner.Machine. It replaces the machine's state by s, which must come from Read or Freeze.
func (m *Machine) Restore(s paxos.State) error {
	v, ok := s.(*View)
	if !ok {
		return fmt.Errorf("kv: a state of type %T", s)
	}
	m.state, m.view = v.thaw(), nil
	m.layer.Restored()
	return nil
}

// SnapshotDue reports whether a snapshot should be taken after the last Apply. Learners with equal Options agree on
// that, whatever state they were restored from.
func (m *Machine) SnapshotDue() bool { return m.layer.SnapshotDue() }
