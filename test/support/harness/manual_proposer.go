package harness

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"sync"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/paxos"
)

// ManualProposer sends Paxos messages by hand, under the proposer name "me", as a reader of docs/guides/course.md does.
// It records the acknowledged writes and the accepted values, to check that the messages do no damage.
type ManualProposer struct {
	api       *API
	header    paxos.Envelope // an acceptor's reply, for its cluster and configuration
	Acceptors []paxos.NodeID
	store     *client.Client
	Written   []string   // acknowledged keys; each is its own value
	LastSlot  paxos.Slot // of the last acknowledged write

	mu       sync.Mutex
	accepted map[string]paxos.Digest // by ballot and slot
	Answers  map[string]int          // counts of responses, by route and status
}

// NewManualProposer waits until the cluster has the newest version, and writes one key.
func (a *API) NewManualProposer() *ManualProposer {
	s := &ManualProposer{api: a, Acceptors: a.IDs(paxos.AcceptorRole),
		store: a.Store(), accepted: map[string]paxos.Digest{}, Answers: map[string]int{}}
	a.AwaitVersion(paxos.Reads) // the newest version that this program reads
	s.Write()
	s.api.Await(Patience, "an acceptor knows the cluster", func() bool {
		_, body, _ := a.Post(s.Acceptors[0], "/survey", paxos.Survey{})
		s.header, _ = paxos.DecodeJSON(paxos.KindSurveyed, body)
		return !s.header.Cluster.IsZero()
	})
	return s
}

// Write writes a new key.
func (s *ManualProposer) Write() {
	key := fmt.Sprint("key", len(s.Written))
	s.api.Await(Patience, "a write is acknowledged", func() bool {
		w, err := s.store.Put(Context(s.api.t), key, key)
		s.LastSlot = w.Slot
		return err == nil
	})
	s.Written = append(s.Written, key)
}

// Envelope addresses a message to a node.
func (s *ManualProposer) Envelope(to paxos.NodeID, m paxos.Message) paxos.Envelope {
	return paxos.Envelope{From: "me", To: to, Cluster: s.header.Cluster, Config: s.header.Config, Message: m}
}

// Post posts a message, and returns the status and the body of the answer. The status is 0 if the node is down.
func (s *ManualProposer) Post(to paxos.NodeID, m paxos.Message, binary bool) (int, []byte) {
	contentType, body := "application/x-paxos", paxos.AppendEnvelope(nil, s.Envelope(to, m))
	if !binary {
		contentType = "application/json"
		body, _ = paxos.EncodeJSON(s.Envelope(to, m))
	}
	r, err := s.api.HTTP.Post(s.api.At(to, "/"+m.Kind().String()), contentType, bytes.NewReader(body))
	if err != nil {
		return 0, nil
	}
	defer func() { _ = r.Body.Close() }()
	body, _ = io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Answers[fmt.Sprint(m.Kind(), " ", r.StatusCode)]++
	if r.StatusCode == http.StatusInternalServerError {
		s.api.t.Errorf("%s answers %+v with %s", to, m, body)
	}
	if accept, ok := m.(paxos.Accept); ok && r.StatusCode == http.StatusOK {
		for _, p := range accept.Proposals {
			ballotAndSlot := fmt.Sprint(accept.Ballot, accept.Ballot.Start, " in slot ", p.Slot)
			if old, had := s.accepted[ballotAndSlot]; had && old != p.Value.Digest() {
				s.api.t.Errorf("two values were accepted under ballot %s", ballotAndSlot)
			}
			s.accepted[ballotAndSlot] = p.Value.Digest()
		}
	}
	return r.StatusCode, body
}

// Ask sends m to an acceptor, and returns the reply if it has type T.
func Ask[T paxos.Message](s *ManualProposer, to paxos.NodeID, m paxos.Message) (answer T, ok bool) {
	_, body := s.Post(to, m, true)
	e, _ := paxos.DecodeEnvelope(body)
	answer, ok = e.Message.(T)
	return answer, ok
}

// Survey returns the highest promise, and the first slot that no acceptor has used.
func (s *ManualProposer) Survey() (promise paxos.Ballot, unused paxos.Slot) {
	for _, id := range s.Acceptors {
		if m, _ := Ask[paxos.Surveyed](s, id, paxos.Survey{}); promise.Less(m.Promise) {
			promise = m.Promise
		}
		m, _ := Ask[paxos.HighestIs](s, id, paxos.Highest{})
		unused = max(unused, m.Slot+1)
	}
	return promise, unused
}

// BallotAbove returns a ballot of the proposer "me" that is higher than b.
func BallotAbove(b paxos.Ballot) paxos.Ballot {
	return paxos.Ballot{Config: b.Config, Number: b.Number + 1, Proposer: "me", Start: 1}
}

// Proposal returns an Accept for one slot.
func Proposal(b paxos.Ballot, slot paxos.Slot, v paxos.Value) paxos.Accept {
	return paxos.Accept{Ballot: b, Proposals: []paxos.Proposal{{Slot: slot, Value: v}}}
}

// CheckAll fails the test unless all nodes run, every learner has every acknowledged write, and audit finds no
// violation.
func (s *ManualProposer) CheckAll(audit func() (code int, output string)) {
	s.Write()
	for _, id := range s.api.IDs(paxos.LearnerRole) {
		for _, key := range s.Written {
			s.api.Await(Patience, fmt.Sprint(id, " answers for ", key), func() bool {
				status, body, _ := s.api.Fetch(id, "/kv/"+key+"?consistency=linearizable")
				if status == http.StatusNotFound || status == http.StatusOK && string(body) != key {
					s.api.t.Fatalf("%s has lost %s: %d %s", id, key, status, body)
				}
				return status == http.StatusOK
			})
		}
	}
	s.api.CheckAlive()
	s.api.Await(Patience, "audit sees enough nodes", func() bool {
		code, out := audit()
		if code == exit.Failure {
			s.api.t.Fatalf("audit objects:\n%s", out)
		}
		return code == exit.OK
	})
}
