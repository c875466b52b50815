package proposer_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

var (
	cluster = paxos.ClusterID{1}
	config  = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1"}}
	stores  = []paxos.StoreOf{{Acceptor: "a1", Store: 11}, {Acceptor: "a2", Store: 12}, {Acceptor: "a3", Store: 13}}
)

const (
	electionTicks = 10
	surveyTicks   = 2
	resendTicks   = 4
	window        = 4
	maxBatch      = 3
	maxWaiting    = 16
)

func configOf(id paxos.NodeID, start paxos.StartID) proposer.Config {
	return proposer.Config{
		Node: id, Seeds: config, Start: start, Seed: uint64(start), TickMillis: 100,
		ElectionTicks: electionTicks, HeartbeatTicks: 2, SurveyTicks: surveyTicks, ResendTicks: resendTicks,
		Window: window, MaxBatch: maxBatch, MaxBatchBytes: 1000, MaxWaiting: maxWaiting, MaxWaitingBytes: 1 << 20,
	}
}

// fixture drives one proposer with messages that the test writes.
type fixture struct {
	t            testing.TB
	p            *proposer.Proposer
	sent         []paxos.Envelope
	surveyNumber paxos.Number
	ballot       paxos.Ballot // of its last Prepare
	events       []paxos.Event
	broken       error
}

func newFixture(t testing.TB) *fixture { return &fixture{t: t, p: proposer.New(configOf("p1", 7))} }

// collect records the effects of one call to the proposer.
func (f *fixture) collect(out paxos.Effects) {
	if out.Broken != nil {
		f.broken = out.Broken
	}
	if len(out.Persist) > 0 {
		f.t.Fatal("a proposer writes nothing to a disk")
	}
	f.events = append(f.events, out.Events...)
	for _, e := range out.Send {
		switch m := e.Message.(type) {
		case paxos.Survey:
			f.surveyNumber = m.Question
		case paxos.Prepare:
			f.ballot = m.Ballot
		}
		f.sent = append(f.sent, e)
	}
}

// deliver passes a message from a node to the proposer.
func (f *fixture) deliver(id paxos.NodeID, m paxos.Message) {
	f.collect(f.p.Step(paxos.Envelope{From: id, To: "p1", Cluster: cluster, Config: config.Stamp(),
		Message: withLife(m)}))
}

// withLife returns m with the Life of an acceptor that never restarted, unless m already has one.
func withLife(m paxos.Message) paxos.Message {
	v := reflect.New(reflect.TypeOf(m)).Elem()
	v.Set(reflect.ValueOf(m))
	if life := v.FieldByName("Life"); life.IsValid() && life.IsZero() {
		life.Set(reflect.ValueOf(paxos.Life{Starts: 1, Run: 1, Position: 1}))
	}
	return v.Interface().(paxos.Message)
}

func (f *fixture) tick(n int) {
	for range n {
		f.collect(f.p.Tick())
		f.collect(f.p.Flush())
	}
}

func (f *fixture) flush() { f.collect(f.p.Flush()) }

// takeSent removes and returns the sent messages of type M.
func takeSent[M paxos.Message](f *fixture) (list []M) {
	f.sent = slices.DeleteFunc(f.sent, func(e paxos.Envelope) bool {
		m, ok := e.Message.(M)
		if ok {
			list = append(list, m)
		}
		return ok
	})
	return list
}

func (f *fixture) surveyReply(id paxos.NodeID, silent uint32) paxos.Surveyed {
	return paxos.Surveyed{Question: f.surveyNumber, Standing: paxos.Member, Store: paxos.StoreIn(stores, id),
		Stores: stores, Silent: silent, Chosen: 1, Floor: 1}
}

// answerSurvey makes all acceptors reply to the last survey that they heard no leader for silent ticks.
func (f *fixture) answerSurvey(silent uint32) {
	for _, id := range config.Acceptors {
		f.deliver(id, f.surveyReply(id, silent))
	}
}

// tickWithSurveys runs n ticks, in which the given acceptors report for how long they have heard no leader.
func (f *fixture) tickWithSurveys(n int, silent map[paxos.NodeID]uint32) {
	for range n {
		for _, id := range config.Acceptors {
			if s, ok := silent[id]; ok {
				f.deliver(id, f.surveyReply(id, s))
			}
		}
		f.tick(1)
	}
}

var allSilent = map[paxos.NodeID]uint32{"a1": electionTicks, "a2": electionTicks, "a3": electionTicks}

// campaign brings the proposer to phase 1.
func (f *fixture) campaign() paxos.Ballot {
	f.t.Helper()
	for range 400 {
		f.tickWithSurveys(1, allSilent)
		if f.p.Status().Phase == proposer.Preparing {
			return f.ballot
		}
	}
	f.t.Fatal("no campaign, though no acceptor hears a leader")
	return paxos.Ballot{}
}

// replyPromise delivers an acceptor's Promise, with defaults for the fields that m leaves zero.
func (f *fixture) replyPromise(id paxos.NodeID, m paxos.Promise) {
	if m.Ballot.IsZero() {
		m.Ballot = f.ballot
	}
	if m.Store == 0 {
		m.Store = paxos.StoreIn(stores, id)
	}
	m.First, m.Next, m.Floor = max(m.First, 1), max(m.Next, 1), max(m.Floor, 1)
	f.deliver(id, m)
}

// elect makes the proposer the leader of an empty log.
func (f *fixture) elect() paxos.Ballot {
	f.t.Helper()
	f.campaign()
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a2", paxos.Promise{})
	f.wantLeading()
	f.flush()
	f.sent = nil
	return f.ballot
}

func (f *fixture) wantLeading() {
	f.t.Helper()
	if s := f.p.Status(); !s.Leading {
		f.t.Fatalf("does not lead: %+v", s)
	}
}

func (f *fixture) replyAccepted(id paxos.NodeID, slots ...paxos.Slot) {
	f.deliver(id, paxos.Accepted{Ballot: f.ballot, Store: paxos.StoreIn(stores, id), Slots: slots})
}

// tickWithHeartbeats runs n ticks, in which two acceptors answer the leader's heartbeats.
func (f *fixture) tickWithHeartbeats(n int) {
	for range n {
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			f.deliver(id, paxos.Heard{Ballot: f.ballot, Store: paxos.StoreIn(stores, id)})
		}
		f.tick(1)
	}
}

func command(sequence int) paxos.Command {
	return paxos.Command{Session: 5, Sequence: paxos.Sequence(sequence), Client: "c1",
		Body: []byte(fmt.Sprint("body ", sequence))}
}

// propose delivers a Propose with this attempt number from c1, with a command for each sequence number.
func (f *fixture) propose(attempt paxos.Number, sequences ...int) {
	f.proposeFor("c1", attempt, sequences...)
}

func (f *fixture) proposeFor(client paxos.NodeID, attempt paxos.Number, sequences ...int) {
	m := paxos.Propose{Attempt: attempt}
	for _, s := range sequences {
		m.Commands = append(m.Commands, command(s))
	}
	f.deliver(client, m)
}

func commandNames(sequences ...int) (list []paxos.CommandName) {
	for _, s := range sequences {
		list = append(list, command(s).Name())
	}
	return list
}

// proposals returns the proposals sent to one acceptor, and discards all sent Accepts.
func (f *fixture) proposals(id paxos.NodeID) (list []paxos.Proposal) {
	for _, e := range f.sent {
		if m, ok := e.Message.(paxos.Accept); ok && e.To == id {
			if m.Ballot != f.ballot {
				f.t.Fatalf("an Accept of ballot %v, the proposer's is %v", m.Ballot, f.ballot)
			}
			list = append(list, m.Proposals...)
		}
	}
	takeSent[paxos.Accept](f)
	return list
}

// formatProposals formats proposals for comparison: "3:x" is a command, "4:-" a no-op.
func formatProposals(proposals []paxos.Proposal) (list []string) {
	for _, p := range proposals {
		s := fmt.Sprintf("%d:", p.Slot)
		if p.Value.IsNoop() {
			s += "-"
		}
		for i, c := range p.Value.Commands {
			if i > 0 {
				s += ","
			}
			s += string(c.Body)
		}
		list = append(list, s)
	}
	return list
}

func entry(slot paxos.Slot, b paxos.Ballot, body string) paxos.Entry {
	v := paxos.Value{}
	if body != "" {
		v.Commands = []paxos.Command{{Session: 9, Sequence: 1, Body: []byte(body)}}
	}
	return paxos.Entry{Slot: slot, Ballot: b, Value: v}
}
