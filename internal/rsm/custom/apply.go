package custom

import (
	"bytes"
	"crypto/sha256"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// application implements rsm.Application for a user's state machine. Users' commands arrive in bundles. A bundle is a
// list of commands that the log treats as one command, with one session and sequence number, and at most one
// idempotency key.
type application struct{ *Machine }

func (m application) Decode(commands []paxos.Command, traits []rsm.Traits) (err error) {
	m.decoded = append(m.decoded[:0], make([]any, len(commands))...)
	for i := 0; i < len(commands) && err == nil; i++ {
		m.decoded[i], traits[i], err = decode(&commands[i], math.MaxInt)
	}
	return err
}

// Execute applies one command of the log: a bundle, a checkpoint command (which takes a digest of the state, for
// learners to compare), a Claim, or a command of package rsm.
func (m application) Execute(c *paxos.Command, at paxos.Outcome) paxos.Outcome {
	switch command := m.decoded[at.Position].(type) {
	case nil:
		if options, bundle := unwrap(c.Body); bundle != nil {
			return m.executeBundle(c.Key, options, bundle, at)
		}
		m.takeCheckpoint(at.Slot) // decode returns nil only for a bundle or a checkpoint command
	case Claim:
		at.Result = appendResult(nil, m.claim(command), nil)
	default:
		m.Perform(command, at)
	}
	return at
}

// executeBundle applies a bundle. If its idempotency key was used before, it returns the earlier outcome instead, or
// the verdict KeyReused for another body. It refuses the bundle if the table of keys is full, or if the bundle may run
// only in a leadership term (see Claim) that is over.
func (m *Machine) executeBundle(key string, o Options, bundle []byte, at paxos.Outcome) paxos.Outcome {
	if key != "" {
		if m.Version() >= paxos.LeadVersion { // an older snapshot format cannot store keyLife
			m.state.keyLife, m.Bounds.KeyLife = o.KeyLife, o.KeyLife
		}
		if first, known := m.Repeat(key, bundle, at); known {
			return first
		}
	}
	switch {
	case o.Term != 0 && !m.state.tenures.hasTerm(o.Term):
		at.Result = refuseAll(bundle, NotLeading)
	case m.CheckKeyRoom(key) != nil:
		at.Result = refuseAll(bundle, NoRoomForKey)
	default:
		note := rsm.KeyNote{Key: key, Outcome: at}
		if key != "" {
			note.Body = sha256.Sum256(bundle)
		}
		if note.Outcome.Result = m.applyBundle(bundle, &note); key != "" {
			m.Remember(note)
		}
		return note.Outcome
	}
	return at
}

// refuseAll returns the result of a bundle in which every command has the status why.
func refuseAll(bundle []byte, why Status) (results []byte) {
	_ = eachCommand(bundle, func([]byte) { results = appendResult(results, why, nil) }) // Decode has checked it
	return results
}

// applyBundle passes a bundle's commands to the user's machine, adds their results to the state's hash, and returns
// them.
func (m *Machine) applyBundle(bundle []byte, note *rsm.KeyNote) (results []byte) {
	// Copy the bundle: the log keeps it for other learners, and the user's machine may change or keep its input.
	commands, results := m.parts[:0], m.scratch[:0]
	_ = eachCommand(bytes.Clone(bundle), func(c []byte) { commands = append(commands, slices.Clip(c)) }) // see Decode
	if slot := uint64(note.Outcome.Slot); m.HasOwnDisk() {
		applied := appliedBundle{checksum: crc32.Checksum(bundle, castagnoli), time: m.Time(), KeyNote: *note}
		results = m.applyToDisk(results, commands, applied)
	} else if timed, ok := m.guard.machine.(timedApplier); ok {
		results = m.applyEach(results, commands, func(c []byte) []byte { return timed.ApplyAt(slot, m.logTime(), c) })
	} else {
		results = m.applyEach(results, commands, m.guard.memory.Apply)
	}
	clear(commands)
	m.parts, m.scratch = commands, results
	hash := sha256.New()
	hash.Write(m.state.results[:])
	hash.Write(results)
	m.state.results, m.needsCheckpoint = paxos.Digest(hash.Sum(m.state.results[:0])), true
	return bytes.Clone(results)
}

func (m *Machine) logTime() time.Duration { return time.Duration(m.Time()) * time.Millisecond }

// applyEach counts and applies commands of a bundle, and appends their results to results. Once the results reach
// fullResultBytes, the remaining commands are not applied but marked Deferred, so that the results fit into a message.
func (m *Machine) applyEach(results []byte, commands [][]byte, apply func(command []byte) []byte) []byte {
	for _, command := range commands {
		if len(results) >= fullResultBytes {
			results = appendResult(results, Deferred, nil)
			continue
		}
		m.state.commands++
		if result := apply(command); len(result) > MaxResultBytes {
			results = appendResult(results, ResultLost, nil)
		} else {
			results = appendResult(results, Applied, result)
		}
		m.progress.Add(1)
	}
	return results
}

// EndSlot counts the slot's results towards the next snapshot, if the user's machine has its own disk. Such a machine
// stores the results in receipts (see disk.go) until a snapshot makes them obsolete, so their size decides when a
// snapshot is due.
func (m application) EndSlot() {
	if m.HasOwnDisk() {
		m.CountIncrement(m.disk.slotResults, 0)
	}
}

func (m application) BeginSlot(*paxos.Entry) { m.disk.slotResults = 0 }
func (m application) IsEmpty() bool          { return m.Empty() }
func (application) StoredBytes() int         { return 0 }
func (application) LimitBytes() int          { return 0 }
