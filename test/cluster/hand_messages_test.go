//go:build full

package cluster

import (
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// manualProposer plays a person who sends Paxos messages by hand, through HTTP. It also restarts nodes.
//
// The embedded ManualProposer sends the messages. Its Survey returns the acceptors' highest promise and the first
// unused slot, and its Write makes an ordinary write. Nodes refuse a manual message that breaks a rule of Paxos, and
// name that rule.
type manualProposer struct {
	*harness.ManualProposer
	*driver
	rng *rand.Rand
}

// runManualProposer runs a test on ten nodes and on three machines.
func runManualProposer(t *testing.T, seed uint64, test func(*testing.T, *manualProposer)) {
	t.Parallel()
	for name, o := range map[string]testcluster.Options{"ten nodes": {}, "three machines": {Machines: 3}} {
		t.Run(name, func(t *testing.T) {
			runWithDriver(t, o, func(t *testing.T, c *driver) {
				s := &manualProposer{c.NewManualProposer(), c, rand.New(rand.NewPCG(seed, 0))}
				test(t, s)
				s.CheckAll(func() (int, string) { return c.ctl("audit") })
			})
		})
	}
}

// appendValue returns a Paxos value that opens a session and appends text to the list that GET /read shows.
func appendValue(session paxos.SessionID, admitted paxos.Slot, text string) paxos.Value {
	return paxos.Value{Commands: []paxos.Command{
		{Session: session, Sequence: 1, Admitted: admitted, Body: kv.Encode(kv.Open{})},
		{Session: session, Sequence: 2, Admitted: admitted, Body: kv.Append(text)}}}
}

// runRound runs both phases correctly at a quorum, and returns the value chosen in slot. It proposes preferred if Paxos
// allows that. A real proposer may preempt it, so it retries until it succeeds.
func (s *manualProposer) runRound(quorum []paxos.NodeID, slot paxos.Slot, preferred paxos.Value) (chosen paxos.Value) {
	var refusal []byte
	err := harness.Until(s.t.Context(), harness.Patience, "a round by hand succeeds", func() bool {
		promise, _ := s.Survey()
		b, best := harness.BallotAbove(promise), paxos.Entry{Value: preferred}
		for _, id := range quorum {
			m, ok := harness.Ask[paxos.Promise](s.ManualProposer, id, paxos.Prepare{Ballot: b, First: slot})
			if !ok {
				return false
			}
			if len(m.Entries) > 0 && m.Entries[0].Slot == slot && best.Ballot.Less(m.Entries[0].Ballot) {
				best = m.Entries[0]
			}
		}
		chosen = best.Value
		return !slices.ContainsFunc(quorum, func(id paxos.NodeID) bool {
			var status int
			status, refusal = s.Post(id, harness.Proposal(b, slot, chosen), false)
			return status != http.StatusOK
		})
	})
	if err != nil {
		s.t.Fatalf("%v; the last answer to an Accept: %s", err, refusal)
	}
	return chosen
}

// wantRefusal sends a message until it is refused for breaking the named rule. It retries because a real proposer may
// interfere, and cause another refusal.
func (s *manualProposer) wantRefusal(rule string, to paxos.NodeID, message func() paxos.Message) {
	s.t.Helper()
	s.Await(harness.Patience, "a refusal with the rule "+rule, func() bool {
		status, body := s.Post(to, message(), false)
		if status/100 == 2 {
			s.t.Fatalf("%s does not refuse what breaks the rule %s: %d %s", to, rule, status, body)
		}
		return status == http.StatusConflict && strings.Contains(string(body), rule)
	})
}

func (s *manualProposer) restart(id paxos.NodeID, meanwhile func()) {
	s.kill(id)
	meanwhile()
	s.start(id)
	s.AwaitAnswer(id, "/health", http.StatusOK, "")
}

func TestHandMessagesThatBreakARuleAreRefused(t *testing.T) {
	runManualProposer(t, 1, func(t *testing.T, s *manualProposer) {
		late := s.Acceptors[2]
		s.restart(late, s.Write)
		chosen := s.LastSlot // late has missed this slot, unless a new leader has proposed it again
		noOp := paxos.Value{}
		for _, id := range s.Acceptors {
			s.wantRefusal("prepare-first", id, func() paxos.Message {
				return harness.Proposal(paxos.Ballot{Number: 1000, Proposer: "me", Start: 1}, chosen, noOp)
			})
		}
		s.wantRefusal("value-rule", late, func() paxos.Message {
			promise, _ := s.Survey()
			for _, id := range s.Acceptors {
				s.Post(id, paxos.Prepare{Ballot: harness.BallotAbove(promise), First: chosen}, false)
			}
			return harness.Proposal(harness.BallotAbove(promise), chosen, noOp)
		})
		s.Write()
		s.wantRefusal("own-ballot", late, func() paxos.Message {
			promise, unused := s.Survey()
			return harness.Proposal(promise, unused, noOp)
		})
		s.wantRefusal("true-vote", s.IDs(paxos.LearnerRole)[0], func() paxos.Message {
			m, _ := harness.Ask[paxos.Surveyed](s.ManualProposer, late, paxos.Survey{})
			return paxos.Learn{Store: m.Store, Life: m.Life,
				Votes: []paxos.Vote{{Slot: chosen, Ballot: m.Promise, Digest: noOp.Digest(), Value: &noOp}}}
		})

		// A correct round succeeds, and a second proposer has to adopt its value.
		var slot paxos.Slot
		var blue paxos.Value
		s.Await(harness.Patience, "blue is chosen", func() bool {
			_, slot = s.Survey()
			blue = appendValue(7, slot, "blue")
			return s.runRound(s.Acceptors[:2], slot, blue).Digest() == blue.Digest()
		})
		if got := s.runRound(s.Acceptors[1:], slot, appendValue(8, slot, "red")); got.Digest() != blue.Digest() {
			t.Errorf("the second proposer chose %+v", got)
		}
		s.AwaitAnswer(s.IDs(paxos.ClientRole)[0], "/read", http.StatusOK, `"value":"blue"`)
	})
}

// The first slots of a log hold the learners' own commands. A manual proposer may not invent such commands, but must be
// able to adopt them.
func TestHandMessagesAdoptEverySlotOfALog(t *testing.T) {
	runManualProposer(t, 1, func(t *testing.T, s *manualProposer) {
		_, unused := s.Survey()
		ofLearner := func(c paxos.Command) bool { return c.Session == 0 }
		var adopted []paxos.Command
		for slot := paxos.Slot(1); slot < unused; slot++ {
			adopted = append(adopted, s.runRound(s.Acceptors, slot, paxos.Value{}).Commands...)
		}
		if !slices.ContainsFunc(adopted, ofLearner) {
			t.Errorf("no command of a learner was adopted: %+v", adopted)
		}
	})
}

// PAXOS_TEST_SEED replays a seed's choices, though not the timing of the nodes.
func TestRandomManualMessagesLoseNoWrite(t *testing.T) {
	steps, seed := 40, uint64(1)
	if testutil.Long() {
		steps, seed = 1500, rand.Uint64()
	}
	if given, err := strconv.ParseUint(os.Getenv("PAXOS_TEST_SEED"), 10, 64); err == nil {
		seed = given
	}
	runManualProposer(t, seed, func(t *testing.T, s *manualProposer) {
		t.Logf("seed %d", seed)
		for step := 0; step < steps && !t.Failed(); step++ {
			switch step % 10 {
			case 3:
				s.restart(pick(s.rng, s.IDs("")...), s.sendRandomMessages)
			case 6: // an acceptor misses a slot
				s.restart(pick(s.rng, s.Acceptors...), s.Write)
			case 8:
				s.Write()
				s.restart(s.leader(), s.sendRandomMessages)
			case 0, 4:
				s.Write()
			}
			s.sendRandomMessages()
		}
		_, unused := s.Survey()
		s.runRound(s.Acceptors[:2], unused, paxos.Value{})
		t.Logf("%d writes; answers: %v", len(s.Written), s.Answers)
	})
}

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

// sendRandomMessages prepares one ballot at some acceptors, and then concurrently sends Accepts and forged votes under
// it.
func (s *manualProposer) sendRandomMessages() {
	d := s.rng
	promise, unused := s.Survey()
	next, huge := promise, harness.BallotAbove(promise)
	next.Number, huge.Number = promise.Number+1, promise.Number+pick[paxos.Number](d, 1000, 1<<32, 1<<63)
	higher := harness.BallotAbove(promise)
	b := pick(d, higher, higher, higher, higher, promise, next, huge, harness.BallotAbove(paxos.Ballot{}))
	slot := pick(d, unused, unused, unused+3, unused-1, unused-1, 1+paxos.Slot(d.Uint64N(uint64(max(unused, 1)))),
		unused+1<<19)
	values := []paxos.Value{{}, {}, appendValue(paxos.SessionID(1+d.Uint32N(1000)), unused, "red"),
		s.invalidValue(unused)}
	for _, id := range s.Acceptors {
		if d.IntN(5) > 0 {
			m, _ := harness.Ask[paxos.Promise](s.ManualProposer, id, paxos.Prepare{Ballot: b, First: slot})
			for _, e := range m.Entries[:min(1, len(m.Entries))] {
				values = append(values, e.Value)
			}
		}
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	for range 5 {
		to, value, binary := pick(d, s.Acceptors...), pick(d, values...), d.IntN(2) == 0
		accept := harness.Proposal(b, slot, value)
		accept.Chosen = pick(d, 0, 0, 0, 1, slot+1, 1<<40)
		var m paxos.Message = accept
		if d.IntN(5) == 0 {
			voter, _ := harness.Ask[paxos.Surveyed](s.ManualProposer, to, paxos.Survey{})
			voter.Life.Run += paxos.StartID(d.IntN(2)) // a life from another start, as of a cloned disk
			to, m = pick(d, s.IDs(paxos.LearnerRole)...), paxos.Learn{Store: voter.Store, Life: voter.Life,
				Votes: []paxos.Vote{{Slot: slot, Ballot: b, Digest: value.Digest(), Value: &value}}}
		}
		sending.Go(func() { s.Post(to, m, binary) })
	}
}

// invalidValue returns a value that no node would propose.
func (s *manualProposer) invalidValue(admitted paxos.Slot) paxos.Value {
	v := appendValue(9, admitted, "odd")
	switch c := &v.Commands[1]; s.rng.IntN(6) {
	case 0:
		v.Time = 1 << 62
	case 1:
		v.Began = 1 // the marker of a change of members
	case 2:
		c.Body = []byte{0xff, 0xff}
	case 3:
		c.Client = paxos.Keeper // the id of a part of a learner, not of a client service
	case 4:
		c.Body = kv.Encode(kv.Raise{Version: paxos.Reads}) // raises the cluster version to the newest
	case 5: // reuse the session and sequence number of a client service's next command
		var h struct {
			State struct {
				Session paxos.SessionID `json:"session"`
				Last    paxos.Sequence  `json:"last_sequence"`
			}
		}
		s.Get(pick(s.rng, s.IDs(paxos.ClientRole)...), "/health", &h)
		c.Session, c.Sequence = h.State.Session, h.State.Last+1
	}
	return v
}
