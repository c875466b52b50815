package routes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/acceptor"
	"paxos/internal/node/httpio"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A person may write Prepare, Accept and Learn in a short form (docs/guides/course.md):
//
//	/prepare  {"ballot":100}
//	/accept   {"ballot":100,"value":"blue"}
//	/learn    {"ballot":100,"value":"blue","acceptor":"acceptor1"}
//
// This file expands the short form into the full form, which manual.go then checks as usual, and shortens the answer.

const (
	// A short ballot is only a number. It gets this start, and this proposer unless the message names one.
	shortProposer paxos.NodeID  = "you"
	shortStart    paxos.StartID = 1
	// shortSessions is the first session id used for short values. Lower ids are free for people to use.
	shortSessions = 1 << 31
)

// jsonObject is a JSON object whose fields are not decoded yet.
type jsonObject map[string]json.RawMessage

// set encodes a field. It ignores the error, because the protocol's types always encode.
func (o jsonObject) set(name string, value any) { o[name], _ = json.Marshal(value) }

// take decodes and removes a field, if it is there.
func (o jsonObject) take(name string, into any) error {
	text, has := o[name]
	if delete(o, name); !has {
		return nil
	}
	if err := paxos.StrictJSON(text, into); err != nil {
		return fmt.Errorf("field %q: %w", name, err)
	}
	return nil
}

// isShort reports whether a field is there, and is neither an object nor null.
func (o jsonObject) isShort(name string) bool {
	return len(o[name]) > 0 && o[name][0] != '{' && o[name][0] != 'n'
}

// expand returns the full form of a body that may have short fields. It sets m.short if the ballot is short.
func (s *Server) expand(c *gin.Context, m *postedMessage, body []byte) ([]byte, error) {
	var o jsonObject
	if json.Unmarshal(body, &o) != nil {
		return body, nil // the decoder of the full form reports the error
	}
	_, hasValue := o["value"]
	if m.short = o.isShort("ballot"); !m.short && !hasValue {
		return body, nil
	}
	if _, hasBallot := o["ballot"]; !hasBallot {
		return nil, errors.New(`field "ballot" is missing`)
	}
	if m.short {
		b := paxos.Ballot{Config: s.Configuration().Number, Proposer: shortProposer, Start: shortStart}
		if err := cmp.Or(o.take("ballot", &b.Number), o.take("proposer", &b.Proposer)); err != nil {
			return nil, err
		}
		if err := paxos.CheckNodeID(b.Proposer); err != nil {
			return nil, fmt.Errorf(`field "proposer": %w`, err)
		}
		o.set("ballot", b)
	}
	var err error
	switch _, hasFirst := o["first"]; {
	case m.kind == paxos.KindPrepare && m.short && !hasFirst:
		var slot paxos.Slot
		slot, err = s.takeSlot(c, o)
		o.set("first", slot)
	case m.kind == paxos.KindAccept:
		err = s.expandAccept(c, o)
	case m.kind == paxos.KindLearn:
		err = s.expandLearn(c, o)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(o)
}

// expandAccept turns the fields "slot" and "value" of an Accept into its one proposal.
func (s *Server) expandAccept(c *gin.Context, o jsonObject) error {
	text, hasValue := o["value"]
	switch _, hasProposals := o["proposals"]; {
	case hasValue && hasProposals:
		return errors.New(`"value" and "proposals" exclude each other`)
	case hasProposals:
		return nil
	case !hasValue:
		return errors.New(`field "value" is missing`)
	}
	slot, err := s.takeSlot(c, o)
	if err != nil {
		return err
	}
	value, err := s.readShortValue(c, slot, text)
	delete(o, "value")
	o.set("proposals", []paxos.Proposal{{Slot: slot, Value: value}})
	return err
}

// expandLearn turns the fields "acceptor", "ballot", "slot" and "value" of a Learn into that acceptor's one vote.
func (s *Server) expandLearn(c *gin.Context, o jsonObject) (err error) {
	var voter paxos.NodeID
	var vote paxos.Vote
	if err := cmp.Or(o.take("acceptor", &voter), o.take("ballot", &vote.Ballot)); err != nil {
		return err
	}
	members := s.Configuration()
	store := paxos.StoreIn(members.Disks, voter)
	if store == 0 || !o.isShort("value") {
		return fmt.Errorf(`a vote needs a "value" in text, and an "acceptor", one of %q`, members.Acceptors())
	}
	if vote.Slot, err = s.takeSlot(c, o); err != nil {
		return err
	}
	value, err := s.readShortValue(c, vote.Slot, o["value"])
	vote.Digest = value.Digest()
	delete(o, "value")
	o.set("store", store)
	o.set("votes", []paxos.Vote{vote})
	return err
}

// takeSlot removes the field "slot" and returns it. The default is the first slot in which no node has proposed a
// value, at any acceptor that answers. That slot stays the same while the proposers are held, so the messages of a
// manual round need not name it.
func (s *Server) takeSlot(c *gin.Context, o jsonObject) (slot paxos.Slot, err error) {
	if _, given := o["slot"]; given {
		if err = o.take("slot", &slot); err == nil && slot == 0 {
			err = errors.New(`field "slot": slots count from 1`)
		}
		return slot, err
	}
	own, err := s.header(c.Request.Context())
	if err != nil {
		return 0, err
	}
	ids, slot := s.Configuration().Acceptors(), paxos.Slot(1)
	_ = s.collectTestimony(c.Request.Context(), ids, witnessQuestion{Cluster: own.Cluster},
		func(testimonies []acceptor.Testimony) error {
			for _, w := range testimonies {
				slot = max(slot, w.Free)
			}
			return errors.New("no verdict") // an error makes it wait for all acceptors
		})
	return slot, nil
}

func (s *Server) readShortValue(c *gin.Context, slot paxos.Slot, text json.RawMessage) (paxos.Value, error) {
	_, command, err := s.port.Frontend.ReadValue(c, fmt.Appendf(nil, `{"value":%s}`, text))
	return shortValue(slot, command), err
}

// shortValue returns the value that applies one command in a slot. The result depends only on the arguments, so that
// "blue" is the same value at all acceptors and in all ballots. Each slot has its own session, or the command would
// count as a duplicate.
func shortValue(slot paxos.Slot, command []byte) paxos.Value {
	session := paxos.SessionID(shortSessions + slot%shortSessions)
	return paxos.Value{Commands: []paxos.Command{
		{Session: session, Sequence: 1, Admitted: slot, Body: rsm.Encode(rsm.Open{})},
		{Session: session, Sequence: valueSequence, Admitted: slot, Body: command}}}
}

// shortEntry is a vote that a promise reports. Value is nil if the short form cannot express it.
type shortEntry struct {
	Slot   paxos.Slot `json:"slot"`
	Ballot string     `json:"ballot"`
	Value  *string    `json:"value"`
}

// shortAnswer is the answer to a message in the short form.
type shortAnswer struct {
	Message string       `json:"message"`
	From    paxos.NodeID `json:"from"`
	Ballot  string       `json:"ballot"`
	Slot    paxos.Slot   `json:"slot"`
	Entries []shortEntry `json:"entries,omitzero"` // of a promise
	More    bool         `json:"more,omitempty"`   // of a promise: it has further pages
	Chosen  *bool        `json:"chosen,omitempty"` // of a learner
}

// answerShort answers a message in the short form. got is the role's answer, or nil.
func (s *Server) answerShort(ctx context.Context, c *gin.Context, sent, got paxos.Message) error {
	a := shortAnswer{From: s.Settings.ID}
	switch m := got.(type) {
	case paxos.Nack:
		if m.Reason == paxos.Preempted {
			return explainViolation(acceptor.Preemption(a.From, m))
		}
		return httpio.NewProblem("broken-rule", http.StatusConflict, fmt.Sprintf("%v: %s refuses", m.Reason, a.From),
			unchangedHint+fmt.Sprintf("it has promised ballot %v, and keeps the slots from %d on. Take a ballot just "+
				`above that, and leave out "slot"`, m.Promise, max(m.Floor, 1)))
	case paxos.Promise:
		a.Message, a.Ballot, a.Slot, a.Entries, a.More = "promise", m.Ballot.String(), m.First, []shortEntry{}, m.More
		for _, e := range m.Entries {
			a.Entries = append(a.Entries, shortEntry{e.Slot, e.Ballot.String(), s.shortText(e)})
		}
	case paxos.Accepted:
		a.Message, a.Ballot, a.Slot = "accepted", m.Ballot.String(), slices.Min(m.Slots)
	default:
		vote := sent.(paxos.Learn).Votes[0]
		a.Message, a.Ballot, a.Slot, a.Chosen = "counted", vote.Ballot.String(), vote.Slot, new(bool)
		if err := s.Inspect(ctx, func() {
			entry, chosen := s.Learner.Peek(vote.Slot)
			*a.Chosen = chosen && (entry.Ballot == vote.Ballot || entry.Value.Digest() == vote.Digest)
		}); err != nil {
			return s.Stuck(err)
		}
	}
	return httpio.Reply(c, http.StatusOK, a)
}

// shortText returns the text that stands for an entry's value in the short form, or nil.
func (s *Server) shortText(e paxos.Entry) *string {
	if len(e.Value.Commands) != valueSequence {
		return nil
	}
	command := e.Value.Commands[valueSequence-1].Body
	text, isValue := s.port.Frontend.ValueOf(command)
	if isValue && shortValue(e.Slot, command).Digest() == e.Value.Digest() {
		return &text
	}
	return nil
}
