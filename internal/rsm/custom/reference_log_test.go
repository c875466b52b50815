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

// saveAndLoad returns a state as a learner would read it from its file.
func saveAndLoad(s paxos.State) (*State, error) {
	data, err := encode(s)
	if err != nil {
		return nil, err
	}
	return skim(data)
}

// referenceLog is a log of one session, with the results of an in-memory machine that never crashed.
type referenceLog struct {
	t       testing.TB
	chain   hashChain
	machine *Machine
	sent    []paxos.Command
	slots   []appliedSlot // from slot 1 on
}

type appliedSlot struct {
	entry      paxos.Entry
	outcomes   []paxos.Outcome
	checkpoint paxos.StateIs
	state      ownState
}

// newReferenceLog opens the session, and raises the cluster's version.
func newReferenceLog(t testing.TB, version paxos.Number) *referenceLog {
	h := &referenceLog{t: t}
	h.machine = newMachine(&h.chain, nil)
	commands := []paxos.Command{h.newCommand("", rsm.Encode(rsm.Open{}))}
	for v := range version {
		commands = append(commands, paxos.Command{Body: rsm.Encode(rsm.Raise{Version: v + 1})})
	}
	h.appendSlot(0, commands...)
	return h
}

func (h *referenceLog) newCommand(key string, body []byte) paxos.Command {
	n := paxos.Sequence(len(h.sent) + 1)
	h.sent = append(h.sent, paxos.Command{Session: 1, Sequence: n, Confirmed: n - min(n, 6),
		Admitted: h.machine.Applied(), Key: key, Body: body})
	return h.sent[n-1]
}

// appendSlot appends a slot to the log, after some log time. It returns the statuses of the slot's results.
func (h *referenceLog) appendSlot(after paxos.LogTime, commands ...paxos.Command) (statuses []Status) {
	e := paxos.Entry{Slot: h.machine.Applied(), Value: paxos.Value{Time: h.machine.Time() + after, Commands: commands}}
	outcomes, err := h.machine.Apply(e)
	testutil.Must(h.t, err)
	h.slots = append(h.slots, appliedSlot{e, outcomes, h.machine.Checkpoint(), h.machine.state.ownState})
	for _, o := range outcomes {
		testutil.Must(h.t, EachResult(o.Result, func(s Status, _ []byte) { statuses = append(statuses, s) }))
	}
	return statuses
}

// newRandomLog returns a log with duplicate commands, idempotency keys, claims to lead a task, bundles that are valid
// only during such a claim's term, checkpoints, and one bundle whose last command is deferred.
func newRandomLog(t testing.TB, seed uint64) *referenceLog {
	const slots = 40
	h, rng := newReferenceLog(t, paxos.LeadVersion), rand.New(rand.NewPCG(seed, 0))
	largeAt := rng.IntN(slots)
	for i := range slots {
		var commands []paxos.Command
		for range rng.IntN(4) {
			commands = append(commands, h.randomCommand(rng))
		}
		if i == largeAt {
			commands = append(commands, h.newCommand("", Bundle(nil, []byte(largeCommand), nil)))
		}
		h.appendSlot(paxos.LogTime(rng.IntN(400)), commands...)
	}
	return h
}

func (h *referenceLog) randomCommand(rng *rand.Rand) paxos.Command {
	command, term := fmt.Append(nil, len(h.sent)), h.machine.LastTerm()
	switch rng.IntN(8) {
	case 0:
		return h.sent[max(0, len(h.sent)-1-rng.IntN(8))]
	case 1:
		return paxos.Command{Body: [][]byte{checkpointBody, checkpointBody, Stamp}[rng.IntN(3)]}
	case 2:
		return h.newCommand("", Claim{term + min(1, rng.Uint64N(3)), rng.Uint64N(2), 600, ""}.Encode())
	case 3:
		return h.newCommand("", Options{Term: max(2, term) - rng.Uint64N(2)}.Wrap(Bundle(command, command)))
	case 4, 5:
		return h.newCommand(fmt.Sprint(rng.IntN(3)), Options{KeyLife: 1000}.Wrap(Bundle([]byte("once"))))
	}
	return h.newCommand("", Bundle([][]byte{command, nil, command}[:1+rng.IntN(3)]...))
}
