package crash

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
)

// logScript is an endless random log of the store, with the state after each slot. All forks of a packsDriver share it.
type logScript struct {
	cluster   paxos.ClusterID
	packBytes int64
	twins     bool       // packs have twins: the cluster has fewer than three learners
	movesAt   paxos.Slot // the slot of kv.MoveValues
	rng       *rand.Rand

	model   *kv.Machine // the reference store, in memory only
	entries []paxos.Entry
	states  [][]byte
	sources map[paxos.Slot]*snapshot.Keeper // the keeper of another learner, after its save of each slot
}

// commands generates the commands of the next slot. Slot 1 raises the cluster version to the newest, paxos.Reads.
func (s *logScript) commands() (list []any) {
	switch s.model.Applied() {
	case 1:
		for version := paxos.FirstVersion + 1; version <= paxos.Reads; version++ {
			list = append(list, kv.Raise{Version: version})
		}
		if !s.twins {
			disks := []paxos.StoreOf{{Acceptor: "a1", Store: 1}}
			list = append(list, paxos.Configure{Set: paxos.NewSet(disks, []paxos.NodeID{"l1", "l2", "l3"})})
		}
		return append(list, kv.Open{})
	case s.movesAt:
		return []any{kv.MoveValues{}}
	}
	key := fmt.Sprint("k", s.rng.IntN(6))
	op := kv.Op{Put: &kv.Put{Key: key, Value: string(fillerBytes(s.rng.Uint64(), s.rng.IntN(400)))}}
	switch s.rng.IntN(8) {
	case 0:
		op = kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}}
	case 1:
		op = kv.Op{Put: &kv.Put{Key: key, KeepValue: true}}
	case 2, 3, 4:
		list = append(list, kv.Compact{Revision: s.model.Revision() - min(s.model.Revision()-1, 4)})
	}
	return append(list, kv.Txn{Then: []kv.Op{op}})
}

// leaderSlots is the number of slots after which the leader (a value's Author) changes, so that states span several
// leaders.
const leaderSlots = 7

// extend generates the log up to a slot.
func (s *logScript) extend(to paxos.Slot) error {
	for slot := s.model.Applied(); slot <= to; slot++ {
		entry, first := paxos.Entry{Slot: slot}, 10*paxos.Sequence(slot)
		if slot > 1 {
			entry.Value.Author = paxos.Number(1 + slot/leaderSlots)
		}
		for i, command := range s.commands() {
			c := paxos.Command{Sequence: first + paxos.Sequence(i), Admitted: slot, Body: kv.Encode(command)}
			switch command.(type) {
			case kv.Open, kv.Txn, kv.Compact:
				c.Session, c.Confirmed = 1, first
			}
			entry.Value.Commands = append(entry.Value.Commands, c)
		}
		_, err := s.model.Apply(entry)
		state, laterErr := encode(s.model.View())
		if err := errors.Join(err, laterErr); err != nil {
			return err
		}
		s.entries, s.states = append(s.entries, entry), append(s.states, state)
	}
	return nil
}

// save applies the log up to a slot, saves a snapshot through the keeper k, and returns the keeper's answers.
func (s *logScript) save(k *snapshot.Keeper, m *kv.Machine, slot paxos.Slot) (_ []paxos.Message, err error) {
	for err = s.extend(slot); err == nil && m.Applied() <= slot; {
		_, err = m.Apply(s.entries[m.Applied()-1])
	}
	if err != nil {
		return nil, err
	}
	return k.Do(paxos.SaveSnapshot{Cluster: s.cluster, State: m.View()})
}

// sourceEvery is the number of slots between two saves of the other learner, from which snapshots are fetched.
const sourceEvery = 5

// source returns the other learner as it was after its save of a slot. Its successive snapshots share packs.
func (s *logScript) source(slot paxos.Slot) (*snapshot.Keeper, error) {
	if k := s.sources[slot]; k != nil {
		return k, nil
	}
	k, _, _, err := s.open(memfs.NewWith(dataDir), 1<<60)
	for m, at := kv.New(), paxos.Slot(sourceEvery); at <= slot && err == nil; at += sourceEvery {
		_, err = s.save(k, m, at)
	}
	s.sources[slot] = k
	return k, err
}

// open opens a learner's snapshots (the keeper) and packs (the shelf).
func (s *logScript) open(fs wal.FS, id uint64) (*snapshot.Keeper, *packs.Shelf, snapshot.Found, error) {
	shelf := packs.New(packs.Options{FS: fs, Dir: dataDir, ID: id, PackBytes: s.packBytes})
	k, found, err := snapshot.Open(snapshot.Options{FS: fs, Dir: dataDir, Cluster: s.cluster, Decode: kv.ReadState,
		Shelf: shelf, Sizes: snapshot.Sizes{Chunk: 600, Sync: 1500}})
	return k, shelf, found, err
}

// check reads all values of a state, and compares it with the model at a slot. The state of slot 0 is nil.
func (s *logScript) check(state paxos.State, slot paxos.Slot) error {
	if state == nil && slot == 0 {
		return nil
	}
	if state == nil || slot == 0 {
		return violationf("the disk does not have the state of slot %d", slot)
	}
	got, err := encode(state)
	if err == nil && !bytes.Equal(got, s.states[slot-1]) {
		return violationf("the state of slot %d is not what was saved", slot)
	}
	return err
}

func encode(state io.WriterTo) ([]byte, error) {
	var b bytes.Buffer
	_, err := state.WriteTo(&b)
	return b.Bytes(), err
}
