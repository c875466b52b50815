//go:build full

package integration

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/exit"
	"paxos/kv"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// inBothShapes runs a test on ten nodes and on three machines.
func inBothShapes(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	for name, o := range map[string]local.Options{"ten nodes": {}, "three machines": {Machines: 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, bootExactly(t, o))
		})
	}
}

// student sends messages by hand, and remembers what must stay true.
type student struct {
	*cluster
	dice      *rand.Rand
	header    paxos.Envelope // an acceptor's answer
	acceptors []paxos.NodeID
	users     *client.Client
	written   []string   // acknowledged keys; each is its own value
	lastSlot  paxos.Slot // of the last acknowledged write

	mu       sync.Mutex
	accepted map[string]paxos.Digest // by ballot and slot
	answers  map[string]int          // by route and status
}

func newStudent(c *cluster, seed uint64) *student {
	s := &student{cluster: c, dice: rand.New(rand.NewPCG(seed, 0)), acceptors: c.IDs(paxos.AcceptorRole),
		users: c.store(), accepted: map[string]paxos.Digest{}, answers: map[string]int{}}
	c.awaitVersion(paxos.Reads)
	s.write()
	s.Await(outlive, "an acceptor knows the cluster", func() bool {
		_, body, _ := c.Post(s.acceptors[0], "/survey", paxos.Survey{})
		s.header, _ = paxos.DecodeJSON(paxos.KindSurveyed, body)
		return !s.header.Cluster.IsZero()
	})
	return s
}

func (s *student) write() {
	key := fmt.Sprint("key", len(s.written))
	s.Await(outlive, "a write is acknowledged", func() bool {
		w, err := s.users.Put(soon(s.t), key, key)
		s.lastSlot = w.Slot
		return err == nil
	})
	s.written = append(s.written, key)
}

func (s *student) envelope(to paxos.NodeID, m paxos.Message) paxos.Envelope {
	return paxos.Envelope{From: "me", To: to, Cluster: s.header.Cluster, Config: s.header.Config, Message: m}
}

// tell posts a message, and returns the status and the body of the answer. The status is 0 if the node is down.
func (s *student) tell(to paxos.NodeID, m paxos.Message, binary bool) (int, []byte) {
	form, body := "application/x-paxos", paxos.AppendEnvelope(nil, s.envelope(to, m))
	if !binary {
		form = "application/json"
		body, _ = paxos.EncodeJSON(s.envelope(to, m))
	}
	r, err := s.HTTP.Post(s.At(to, "/"+m.Kind().String()), form, bytes.NewReader(body))
	if err != nil {
		return 0, nil
	}
	defer func() { _ = r.Body.Close() }()
	body, _ = io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[fmt.Sprint(m.Kind(), " ", r.StatusCode)]++
	if r.StatusCode == http.StatusInternalServerError {
		s.t.Errorf("%s answers %+v with %s", to, m, body)
	}
	if accept, ok := m.(paxos.Accept); ok && r.StatusCode == http.StatusOK {
		for _, p := range accept.Proposals {
			place := fmt.Sprint(accept.Ballot, accept.Ballot.Start, " in slot ", p.Slot)
			if old, had := s.accepted[place]; had && old != p.Value.Digest() {
				s.t.Errorf("two values were accepted under ballot %s", place)
			}
			s.accepted[place] = p.Value.Digest()
		}
	}
	return r.StatusCode, body
}

// ask returns an acceptor's answer to m, if it is a T.
func ask[T paxos.Message](s *student, to paxos.NodeID, m paxos.Message) (answer T, ok bool) {
	_, body := s.tell(to, m, true)
	e, _ := paxos.DecodeEnvelope(body)
	answer, ok = e.Message.(T)
	return answer, ok
}

// look returns the highest promise, and the first slot that no acceptor has used.
func (s *student) look() (promise paxos.Ballot, unused paxos.Slot) {
	for _, id := range s.acceptors {
		if m, _ := ask[paxos.Surveyed](s, id, paxos.Survey{}); promise.Less(m.Promise) {
			promise = m.Promise
		}
		m, _ := ask[paxos.HighestIs](s, id, paxos.Highest{})
		unused = max(unused, m.Slot+1)
	}
	return promise, unused
}

func above(b paxos.Ballot) paxos.Ballot {
	return paxos.Ballot{Config: b.Config, Number: b.Number + 1, Proposer: "me", Start: 1}
}

// sent returns a value that appends text to the log of values.
func sent(session paxos.SessionID, admitted paxos.Slot, text string) paxos.Value {
	return paxos.Value{Commands: []paxos.Command{
		{Session: session, Sequence: 1, Admitted: admitted, Body: kv.Encode(kv.Open{})},
		{Session: session, Sequence: 2, Admitted: admitted, Body: kv.Append(text)}}}
}

func proposal(b paxos.Ballot, slot paxos.Slot, v paxos.Value) paxos.Accept {
	return paxos.Accept{Ballot: b, Proposals: []paxos.Proposal{{Slot: slot, Value: v}}}
}

// round plays both phases by the rules at a quorum, and returns the value that it had chosen in slot. It proposes
// wish if it may. A proposer may overtake it, so it tries until it succeeds.
func (s *student) round(quorum []paxos.NodeID, slot paxos.Slot, wish paxos.Value) (chosen paxos.Value) {
	var refusal []byte
	err := harness.Until(s.t.Context(), outlive, "a round by hand succeeds", func() bool {
		promise, _ := s.look()
		b, best := above(promise), paxos.Entry{Value: wish}
		for _, id := range quorum {
			m, ok := ask[paxos.Promise](s, id, paxos.Prepare{Ballot: b, First: slot})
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
			status, refusal = s.tell(id, proposal(b, slot, chosen), false)
			return status != http.StatusOK
		})
	})
	if err != nil {
		s.t.Fatalf("%v; the last answer to an Accept: %s", err, refusal)
	}
	return chosen
}

// refuses sends a message until it is refused with this rule. A proposer may interfere, and cause another refusal.
func (s *student) refuses(rule string, to paxos.NodeID, message func() paxos.Message) {
	s.t.Helper()
	s.Await(outlive, "a refusal with the rule "+rule, func() bool {
		status, body := s.tell(to, message(), false)
		if status/100 == 2 {
			s.t.Fatalf("%s does not refuse what breaks the rule %s: %d %s", to, rule, status, body)
		}
		return status == http.StatusConflict && strings.Contains(string(body), rule)
	})
}

// checkAll fails the test unless all nodes run, every learner has every acknowledged write, and audit is content.
func (s *student) checkAll() {
	s.write()
	for _, id := range s.IDs(paxos.LearnerRole) {
		for _, key := range s.written {
			s.Await(outlive, fmt.Sprint(id, " answers for ", key), func() bool {
				status, body, _ := s.Fetch(id, "/kv/"+key+"?consistency=linearizable")
				if status == http.StatusNotFound || status == http.StatusOK && string(body) != key {
					s.t.Fatalf("%s has lost %s: %d %s", id, key, status, body)
				}
				return status == http.StatusOK
			})
		}
	}
	s.alive()
	s.Await(outlive, "audit sees enough nodes", func() bool {
		code, out := s.ctl("audit --data " + s.Dir())
		if code == exit.Failure {
			s.t.Fatalf("audit objects:\n%s", out)
		}
		return code == exit.OK
	})
}

func (s *student) restart(id paxos.NodeID, meanwhile func()) {
	s.must(s.Kill(id))
	meanwhile()
	s.must(s.Start(id))
	s.must(s.WaitAnswering(soon(s.t), nil))
}

func TestHandMessagesThatBreakARuleAreRefused(t *testing.T) {
	inBothShapes(t, func(t *testing.T, c *cluster) {
		s := newStudent(c, 1)
		late := s.acceptors[2]
		s.restart(late, s.write)
		chosen := s.lastSlot // late has missed it, unless a new leader has proposed it again
		noOp := paxos.Value{}
		for _, id := range s.acceptors {
			s.refuses("prepare-first", id, func() paxos.Message {
				return proposal(paxos.Ballot{Number: 1000, Proposer: "me", Start: 1}, chosen, noOp)
			})
		}
		s.refuses("value-rule", late, func() paxos.Message {
			promise, _ := s.look()
			for _, id := range s.acceptors {
				s.tell(id, paxos.Prepare{Ballot: above(promise), First: chosen}, false)
			}
			return proposal(above(promise), chosen, noOp)
		})
		s.write()
		s.refuses("own-ballot", late, func() paxos.Message {
			promise, unused := s.look()
			return proposal(promise, unused, noOp)
		})
		s.refuses("true-vote", c.IDs(paxos.LearnerRole)[0], func() paxos.Message {
			m, _ := ask[paxos.Surveyed](s, late, paxos.Survey{})
			return paxos.Learn{Store: m.Store, Life: m.Life,
				Votes: []paxos.Vote{{Slot: chosen, Ballot: m.Promise, Digest: noOp.Digest(), Value: &noOp}}}
		})

		// A round by the rules works, and a second proposer has to adopt its value.
		var slot paxos.Slot
		var blue paxos.Value
		s.Await(outlive, "blue is chosen", func() bool {
			_, slot = s.look()
			blue = sent(7, slot, "blue")
			return s.round(s.acceptors[:2], slot, blue).Digest() == blue.Digest()
		})
		if got := s.round(s.acceptors[1:], slot, sent(8, slot, "red")); got.Digest() != blue.Digest() {
			t.Errorf("the second proposer chose %+v", got)
		}
		c.awaitAnswer(c.IDs(paxos.ClientRole)[0], "/read", http.StatusOK, `"value":"blue"`)
		s.checkAll()
	})
}

// The first slots of a log hold the learners' own commands, which a person must not invent, but has to adopt.
func TestHandMessagesAdoptEverySlotOfALog(t *testing.T) {
	inBothShapes(t, func(t *testing.T, c *cluster) {
		s := newStudent(c, 1)
		_, unused := s.look()
		ofLearner := func(c paxos.Command) bool { return c.Session == 0 }
		var adopted []paxos.Command
		for slot := paxos.Slot(1); slot < unused; slot++ {
			adopted = append(adopted, s.round(s.acceptors, slot, paxos.Value{}).Commands...)
		}
		if !slices.ContainsFunc(adopted, ofLearner) {
			t.Errorf("no command of a learner was adopted: %+v", adopted)
		}
		s.checkAll()
	})
}

// PAXOS_TEST_SEED replays a seed's choices, though not the timing of the nodes.
func TestHandMessagesAtRandomLoseNoWrite(t *testing.T) {
	steps, seed := 40, uint64(1)
	if long() {
		steps, seed = 1500, rand.Uint64()
	}
	if given, err := strconv.ParseUint(os.Getenv("PAXOS_TEST_SEED"), 10, 64); err == nil {
		seed = given
	}
	inBothShapes(t, func(t *testing.T, c *cluster) {
		t.Logf("seed %d", seed)
		s := newStudent(c, seed)
		for step := 0; step < steps && !t.Failed(); step++ {
			switch step % 10 {
			case 3:
				s.restart(pick(s.dice, c.IDs("")...), s.playAtRandom)
			case 6: // an acceptor misses a slot
				s.restart(pick(s.dice, s.acceptors...), s.write)
			case 8:
				s.write()
				s.restart(c.leader(), s.playAtRandom)
			case 0, 4:
				s.write()
			}
			s.playAtRandom()
		}
		_, unused := s.look()
		s.round(s.acceptors[:2], unused, paxos.Value{})
		s.checkAll()
		t.Logf("%d writes; answers: %v", len(s.written), s.answers)
	})
}

func pick[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

// playAtRandom prepares one ballot at some acceptors, and then sends Accepts and votes under it, all at once.
func (s *student) playAtRandom() {
	d := s.dice
	promise, unused := s.look()
	next, huge := promise, above(promise)
	next.Number, huge.Number = promise.Number+1, promise.Number+pick[paxos.Number](d, 1000, 1<<32, 1<<63)
	b := pick(d, above(promise), above(promise), above(promise), above(promise),
		promise, next, huge, above(paxos.Ballot{}))
	slot := pick(d, unused, unused, unused+3, unused-1, unused-1, 1+paxos.Slot(d.Uint64N(uint64(max(unused, 1)))),
		unused+1<<19)
	values := []paxos.Value{{}, {}, sent(paxos.SessionID(1+d.Uint32N(1000)), unused, "red"), s.oddValue(unused)}
	for _, id := range s.acceptors {
		if d.IntN(5) > 0 {
			m, _ := ask[paxos.Promise](s, id, paxos.Prepare{Ballot: b, First: slot})
			for _, e := range m.Entries[:min(1, len(m.Entries))] {
				values = append(values, e.Value)
			}
		}
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	for range 5 {
		to, value, binary := pick(d, s.acceptors...), pick(d, values...), d.IntN(2) == 0
		accept := proposal(b, slot, value)
		accept.Chosen = pick(d, 0, 0, 0, 1, slot+1, 1<<40)
		var m paxos.Message = accept
		if d.IntN(5) == 0 {
			voter, _ := ask[paxos.Surveyed](s, to, paxos.Survey{})
			voter.Life.Run += paxos.StartID(d.IntN(2)) // as if the disk were a clone
			to, m = pick(d, s.IDs(paxos.LearnerRole)...), paxos.Learn{Store: voter.Store, Life: voter.Life,
				Votes: []paxos.Vote{{Slot: slot, Ballot: b, Digest: value.Digest(), Value: &value}}}
		}
		sending.Go(func() { s.tell(to, m, binary) })
	}
}

// oddValue returns a value that no node would propose.
func (s *student) oddValue(admitted paxos.Slot) paxos.Value {
	v := sent(9, admitted, "odd")
	switch c := &v.Commands[1]; s.dice.IntN(6) {
	case 0:
		v.Time = 1 << 62
	case 1:
		v.Began = 1
	case 2:
		c.Body = []byte{0xff, 0xff}
	case 3:
		c.Client = paxos.Keeper
	case 4:
		c.Body = kv.Encode(kv.Raise{Version: paxos.Reads})
	case 5: // the name of a client service's next command
		var h struct {
			State struct {
				Session paxos.SessionID `json:"session"`
				Last    paxos.Sequence  `json:"last_sequence"`
			}
		}
		s.Get(pick(s.dice, s.IDs(paxos.ClientRole)...), "/health", &h)
		c.Session, c.Sequence = h.State.Session, h.State.Last+1
	}
	return v
}
