package salvage

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"sort"

	"paxos/internal/kv"
	"paxos/paxos"
)

// spillEvery is how many bytes of commands are applied before their values are moved out of memory.
const spillEvery = 64 << 20

// replay applies log entries to a base, the saved state that is being salvaged.
type replay struct {
	Builder
	machine *kv.Machine
	result  *Result
	// unspilled counts the bytes of the commands applied since values were last moved out of memory.
	unspilled int
}

// replay applies the entries that the plan's steps name to base, and returns the resulting state. It lets a source
// check the state after each entry, until zeros were substituted for a lost value (Result.Guessed): from then on, the
// state may differ from the original.
func (p *Plan) replay(ctx context.Context, base *kv.View, sources []*Source, b Builder, r *Result) (*kv.View, error) {
	replayer := replay{Builder: b, machine: kv.New(), result: r}
	m := replayer.machine
	if err := m.Restore(base); err != nil {
		return nil, err
	}
	for _, step := range p.Steps {
		source := sources[step.Source]
		for slot := step.First; slot <= step.Last; slot++ {
			value, err := source.Vote(ctx, slot, step.Ballot)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, err
			}
			entry := paxos.Entry{Slot: slot, Ballot: step.Ballot, Value: *value}
			if isLast, err := replayer.add(entry); isLast || err != nil {
				return m.View(), err
			}
			if source.Check != nil && r.Guessed == 0 {
				if err := source.Check(m); err != nil {
					return nil, err
				}
			}
		}
	}
	return m.View(), nil
}

// add applies an entry, and reports whether Builder.Revision ends the replay within it.
func (r *replay) add(entry paxos.Entry) (isLast bool, _ error) {
	m, revision := r.machine, r.machine.Revision()
	var before *kv.View
	if r.Revision != 0 {
		before = m.View()
	}
	if err := r.result.apply(m, entry, r.SkipLost); err != nil {
		return false, err
	} else if before != nil && m.Revision() > r.Revision {
		return true, r.applyPart(before, entry)
	}
	if r.Changed != nil && m.Revision() > revision {
		if err := r.Changed(m, revision); err != nil {
			return false, err
		}
	}
	size := 0
	for _, c := range entry.Value.Commands {
		size += len(c.Body)
	}
	r.Applied(size)
	if r.result.Bytes, r.unspilled = r.result.Bytes+int64(size), r.unspilled+size; r.unspilled < spillEvery {
		return false, nil
	}
	r.unspilled = 0
	return false, m.View().SpillUnsaved(r.Spill)
}

// applyPart goes back to the state before an entry, and applies as many of its commands as Builder.Revision allows.
func (r *replay) applyPart(before *kv.View, entry paxos.Entry) (err error) {
	applyFirst := func(n int) {
		part := paxos.Entry{Slot: entry.Slot, Ballot: entry.Ballot, Value: kv.FirstCommands(entry.Value, n)}
		err = errors.Join(err, r.machine.Restore(before), r.result.apply(r.machine, part, r.SkipLost))
	}
	allowed := sort.Search(paxos.Counting(kv.CountCommands).Of(entry.Value.Commands...), func(n int) bool {
		applyFirst(n + 1)
		return r.machine.Revision() > r.Revision
	})
	if allowed == 0 { // an empty slot would still advance the log's time, and so end leases
		return errors.Join(err, r.machine.Restore(before))
	}
	applyFirst(allowed)
	return err
}

// apply applies an entry. The entry may read a hole: a value that is damaged in all sources. With skipLost, apply
// substitutes zeros for that value, and otherwise it fails.
func (r *Result) apply(m *kv.Machine, entry paxos.Entry, skipLost bool) error {
	digest := entry.Value.Digest()
	r.Digest = sha256.Sum256(append(r.Digest[:], digest[:]...))
	for {
		_, err := m.Apply(entry)
		missing, ok := errors.AsType[*kv.MissingError](err)
		switch {
		case !ok || !missing.Change.IsHole():
			return err
		case !skipLost:
			return &LostError{Keys: []string{missing.Change.Head().Key}, Revision: m.Revision()}
		}
		missing.Change.Move(&kv.Location{Pack: zeroPack{}})
		r.Guessed = cmp.Or(r.Guessed, m.Revision())
	}
}
