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

// application implements rsm.Application.
type application struct{ *Machine }

func (m application) Decode(commands []paxos.Command, traits []rsm.Traits) (err error) {
	m.decoded = append(m.decoded[:0], make([]any, len(commands))...)
	for i := 0; i < len(commands) && err == nil; i++ {
		m.decoded[i], traits[i], err = decode(&commands[i], math.MaxInt)
	}
	return err
}

func (m application) Execute(c *paxos.Command, at paxos.Outcome) paxos.Outcome {
	switch command := m.decoded[at.Position].(type) {
	case nil:
		if options, bundle := unwrap(c.Body); bundle != nil {
			return m.executeBundle(c.Key, options, bundle, at)
		}
		m.takeCheckpoint(at.Slot) // Checkpoint is never called within a slot
	case Claim:
		at.Result = appendResult(nil, m.claim(command), nil)
	default:
		m.Perform(command, at)
	}
	return at
}

func (m *Machine) executeBundle(key string, o Options, bundle []byte, at paxos.Outcome) paxos.Outcome {
	if key != "" {
		if m.Version() >= paxos.LeadVersion { // an older snapshot would not have the life
			m.state.keyLife, m.Bounds.KeyLife = o.KeyLife, o.KeyLife
		}
		if first, known := m.Repeat(key, bundle, at); known {
			return first
		}
	}
	switch {
	case o.Term != 0 && !m.state.tenures.hasTerm(o.Term):
		at.Result = refuseAll(bundle, NotLeading)
	case m.Crowding(key) != nil:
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

func refuseAll(bundle []byte, why Status) (results []byte) {
	_ = eachCommand(bundle, func([]byte) { results = appendResult(results, why, nil) }) // Decode has checked it
	return results
}

func (m *Machine) applyBundle(bundle []byte, note *rsm.KeyNote) (results []byte) {
	// The log keeps the bundle for other learners, and the user's machine may change or keep what it gets.
	commands, results := m.parts[:0], m.scratch[:0]
	_ = eachCommand(bytes.Clone(bundle), func(c []byte) { commands = append(commands, slices.Clip(c)) }) // see Decode
	if slot := uint64(note.Outcome.Slot); m.HasOwnDisk() {
		whole := appliedBundle{checksum: crc32.Checksum(bundle, castagnoli), time: m.Time(), KeyNote: *note}
		results = m.applyToDisk(results, commands, whole)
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
	m.state.results, m.unchecked = paxos.Digest(hash.Sum(m.state.results[:0])), true
	return bytes.Clone(results)
}

func (m *Machine) logTime() time.Duration { return time.Duration(m.Time()) * time.Millisecond }

// applyEach counts and applies commands of a bundle, and appends to the results of its earlier commands.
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

func (m application) EndSlot() {
	if m.HasOwnDisk() { // each snapshot makes receipts obsolete
		m.CountIncrement(m.disk.slotResults, 0)
	}
}

func (m application) BeginSlot(*paxos.Entry) { m.disk.slotResults = 0 }
func (m application) IsEmpty() bool          { return m.Empty() }
func (application) StoredBytes() int         { return 0 }
func (application) LimitBytes() int          { return 0 }
