package custom

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"paxos/internal/rsm"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func newMachine(user any, oldestSnapshot func() paxos.Slot) *Machine {
	return New(NewGuard(user, GuardOptions{CopiesViews: true}),
		Config{Options: rsm.Options{SnapshotSlots: 4}, OldestSnapshot: oldestSnapshot})
}

func noSnapshot() paxos.Slot { return 0 }

func encode(s paxos.State) ([]byte, error) {
	var b bytes.Buffer
	_, err := s.WriteTo(&b)
	return b.Bytes(), err
}

func skim(data []byte) (*State, error) {
	s, err := Skim(bytes.NewReader(data))
	if err == nil {
		s.SetSource(func(read func(io.Reader) error) error { return read(bytes.NewReader(data)) })
	}
	return s, err
}

// stored returns a state as a learner reads it from its file.
func stored(s paxos.State) (*State, error) {
	data, err := encode(s)
	if err != nil {
		return nil, err
	}
	return skim(data)
}

// history is a log of one session, with the results of an in-memory machine that never crashed.
type history struct {
	t      testing.TB
	chain  chain
	memory *Machine
	sent   []paxos.Command
	slots  []appliedSlot // from slot 1 on
}

type appliedSlot struct {
	entry      paxos.Entry
	outcomes   []paxos.Outcome
	checkpoint paxos.StateIs
	fields     fields
}

// newHistory opens the session, and raises the cluster's version.
func newHistory(t testing.TB, version paxos.Number) *history {
	h := &history{t: t}
	h.memory = newMachine(&h.chain, nil)
	commands := []paxos.Command{h.send("", rsm.Encode(rsm.Open{}))}
	for v := range version {
		commands = append(commands, paxos.Command{Body: rsm.Encode(rsm.Raise{Version: v + 1})})
	}
	h.choose(0, commands...)
	return h
}

func (h *history) send(key string, body []byte) paxos.Command {
	n := paxos.Sequence(len(h.sent) + 1)
	h.sent = append(h.sent, paxos.Command{Session: 1, Sequence: n, Confirmed: n - min(n, 6),
		Admitted: h.memory.Applied(), Key: key, Body: body})
	return h.sent[n-1]
}

// choose appends a slot to the log, after some log time. It returns the statuses of the slot's results.
func (h *history) choose(after paxos.LogTime, commands ...paxos.Command) (statuses []Status) {
	e := paxos.Entry{Slot: h.memory.Applied(), Value: paxos.Value{Time: h.memory.Time() + after, Commands: commands}}
	outcomes, err := h.memory.Apply(e)
	testutil.Must(h.t, err)
	h.slots = append(h.slots, appliedSlot{e, outcomes, h.memory.Checkpoint(), h.memory.state.fields})
	for _, o := range outcomes {
		testutil.Must(h.t, EachResult(o.Result, func(s Status, _ []byte) { statuses = append(statuses, s) }))
	}
	return statuses
}

// drawHistory returns a log with copies, keys, claims, fenced bundles, checks, and one bundle with a deferred part.
func drawHistory(t testing.TB, seed uint64) *history {
	const slots = 40
	h, dice := newHistory(t, paxos.LeadVersion), rand.New(rand.NewPCG(seed, 0))
	largeAt := dice.IntN(slots)
	for i := range slots {
		var commands []paxos.Command
		for range dice.IntN(4) {
			commands = append(commands, h.drawCommand(dice))
		}
		if i == largeAt {
			commands = append(commands, h.send("", Bundle(nil, []byte(large), nil)))
		}
		h.choose(paxos.LogTime(dice.IntN(400)), commands...)
	}
	return h
}

func (h *history) drawCommand(dice *rand.Rand) paxos.Command {
	command, term := fmt.Append(nil, len(h.sent)), h.memory.LastTerm()
	switch dice.IntN(8) {
	case 0:
		return h.sent[max(0, len(h.sent)-1-dice.IntN(8))]
	case 1:
		return paxos.Command{Body: [][]byte{check, check, Stamp}[dice.IntN(3)]}
	case 2:
		return h.send("", Claim{term + min(1, dice.Uint64N(3)), dice.Uint64N(2), 600, ""}.Encode())
	case 3:
		return h.send("", Options{Term: max(2, term) - dice.Uint64N(2)}.Wrap(Bundle(command, command)))
	case 4, 5:
		return h.send(fmt.Sprint(dice.IntN(3)), Options{KeyLife: 1000}.Wrap(Bundle([]byte("once"))))
	}
	return h.send("", Bundle([][]byte{command, nil, command}[:1+dice.IntN(3)]...))
}
