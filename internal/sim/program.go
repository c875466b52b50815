package sim

import (
	"io"
	"math/rand/v2"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/rsm"
	"paxos/internal/rsm/custom"
	"paxos/internal/store"
	"paxos/paxos"
)

// Program is a custom state machine, which a world replicates instead of the store. The simulated users send its
// commands, and read. The checkers of the protocol, of exactly-once and of fresh reads apply, and learners must agree
// on all results. The checkers of keys and leases do not apply.
type Program struct {
	New     func() custom.StateMachine
	Command func(*rand.Rand) []byte
}

// DrawProgram returns a random scenario of whole machines that replicates p. It takes snapshots often, and its users
// are busy.
func DrawProgram(seed uint64, p *Program) Scenario {
	s := variant{layout: wholeMachines, hasUpgrade: variantOf(seed).hasUpgrade}.draw(seed)
	s.Program, s.Restored, s.Members.Recovered, s.OldVolume = p, false, false, false
	s.SnapshotSlots, s.Think, s.DiskLimit = min(s.SnapshotSlots, 15), min(s.Think, 250_000), 0
	s.Quotas = false
	s.ChunkBytes = 8000 // a custom state may be large
	return s
}

func newCustom(machine custom.StateMachine, o rsm.Options) *custom.Machine {
	return custom.New(custom.NewGuard(machine, custom.GuardOptions{CopiesViews: true}), custom.Config{Options: o})
}

// storeMachine is the store, set to keep few old revisions. It implements node.Machine. packs is nil unless the
// scenario moves the values to disk.
type storeMachine struct {
	*kv.Machine
	packs *Packs
}

// Chores returns the maintenance commands that are due. With packs, they include the move of the values to disk.
func (m storeMachine) Chores(now paxos.LogTime) [][]byte {
	if m.packs == nil {
		return m.Machine.Chores(now, kv.History{Revisions: 200, Bytes: 1 << 16})
	}
	chores := m.Machine.Chores(now, kv.History{Revisions: m.packs.Revisions})
	if !m.OnDisk() && m.Version() >= paxos.PacksVersion && m.Applied()%firstSlot > m.packs.After {
		chores = append(chores, kv.Encode(kv.MoveValues{}))
	}
	return chores
}

func (storeMachine) Full() bool { return false }

// newMachine returns the world's state machine, before the first slot.
func (w *World) newMachine() node.Machine {
	if p := w.scenario.Program; p != nil {
		return newCustom(p.New(), rsm.Options{SnapshotSlots: w.scenario.SnapshotSlots})
	}
	return storeMachine{kv.New(kv.Options{SnapshotSlots: w.scenario.SnapshotSlots}), w.scenario.Packs}
}

func (s *Scenario) rules() rsm.Rules {
	if s.Program != nil {
		return custom.Rules(custom.MaxResultBytes)
	}
	return store.Rules(kv.Limits{})
}

// makeProgramCall makes c a read, or a command of the world's Program. roll is a random number below 100.
func (u *user) makeProgramCall(c *call, roll int) {
	if c.kind = read; roll >= 20 && !u.reader {
		c.kind, c.body = programCommand,
			custom.Bundle(u.w.scenario.Program.Command(rand.New(rand.NewPCG(u.w.randomID(), 0))))
	}
}

// Step is a command that a Program applied.
type Step struct {
	Slot    uint64
	LogTime time.Duration
	Command []byte
}

// recorder is a state machine that lists its commands. A world applies the chosen log of a Program to it.
type recorder struct{ steps []Step }

func (r *recorder) ApplyAt(slot uint64, logTime time.Duration, command []byte) []byte {
	r.steps = append(r.steps, Step{slot, logTime, command})
	return nil
}

func (*recorder) Apply([]byte) []byte      { return nil }
func (*recorder) Snapshot(io.Writer) error { return nil }
func (*recorder) Restore(io.Reader) error  { return nil }
