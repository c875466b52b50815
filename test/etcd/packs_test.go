package etcd

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
)

// packedMachine moves its values to tiny packs at a random slot. It saves at random, and reopens after a power cut. The
// keeper stores its snapshots, and the shelf its packs.
type packedMachine struct {
	*ourMachine
	rng     *rand.Rand
	movesAt paxos.Slot
	disk    *memfs.Disk
	keeper  *snapshot.Keeper
	shelf   *packs.Shelf
}

var cluster = paxos.ClusterID{1}

func (m *packedMachine) open() (found snapshot.Found, err error) {
	m.shelf = packs.New(packs.Options{FS: m.disk, Dir: "/data", ID: m.rng.Uint64(), PackBytes: 2000})
	m.keeper, found, err = snapshot.Open(snapshot.Options{FS: m.disk, Dir: "/data", Cluster: cluster,
		Decode: kv.ReadState, Shelf: m.shelf, Sizes: snapshot.Sizes{Chunk: 4096}})
	return found, err
}

func (m *packedMachine) save() error {
	_, err := m.keeper.Do(paxos.SaveSnapshot{Cluster: cluster, State: m.m.View()})
	return err
}

// moveValues applies the commands that a learner would propose.
func (m *packedMachine) moveValues() error {
	var commands []paxos.Command
	for v := m.m.Version() + 1; v <= paxos.PacksVersion; v++ {
		commands = append(commands, paxos.Command{Sequence: paxos.Sequence(v), Body: kv.Encode(kv.Raise{Version: v})})
	}
	commands = append(commands, paxos.Command{Sequence: 1, Body: kv.Encode(kv.MoveValues{})})
	m.slot++
	_, err := m.m.Apply(paxos.Entry{Slot: m.slot, Value: paxos.Value{Time: paxos.LogTime(m.slot), Commands: commands}})
	return err
}

func (m *packedMachine) do(s step) (_ result, err error) {
	if m.slot >= m.movesAt && !m.m.OnDisk() {
		err = m.moveValues()
	} else if m.rng.IntN(8) == 0 {
		err = m.save()
	}
	a, stepErr := m.ourMachine.do(s)
	return a, errors.Join(err, stepErr)
}

func (m *packedMachine) reopen() error {
	if err := m.save(); err != nil {
		return err
	}
	m.disk.Crash(m.rng.IntN)
	found, err := m.open()
	if err != nil || found.Kept.Slot != m.slot || len(found.Damaged) > 0 {
		return errors.Join(err,
			fmt.Errorf("slot %d was saved, but reopening found %+v %q", m.slot, found.Kept, found.Damaged))
	}
	m.m = kv.New()
	return m.m.Restore(found.State)
}

func TestPacksAnswerAsEtcdDoes(t *testing.T) {
	seed := envUint(t, "PAXOS_ETCD_SEED", uint64(time.Now().UnixNano()))
	sequences := envUint(t, "PAXOS_ETCD_SEQUENCES", 150)
	t.Logf("PAXOS_ETCD_SEED=%d PAXOS_ETCD_SEQUENCES=%d", seed, sequences)
	theirs, plain := newStores(t)
	rng := rand.New(rand.NewPCG(seed, 0x9ac5))
	ours := &packedMachine{ourMachine: plain.(*ourMachine), rng: rng, movesAt: paxos.Slot(rng.Uint64N(sequences)),
		disk: memfs.NewWith("/data")}
	if _, err := ours.open(); err != nil {
		t.Fatal(err)
	}
	l := newComparison(theirs, ours)
	if _, err := l.runSequences(seed, sequences); err != nil {
		t.Fatalf("%v\nafter %v", err, l.recent)
	}
	if !ours.m.OnDisk() {
		t.Error("the values are still in memory")
	}
	t.Logf("%d steps; the values moved at slot %d of %d: %+v",
		l.counts["steps"], ours.movesAt, ours.slot, ours.shelf.Stats())
}
