package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// acceptedKinds lists the kinds of message that each role must accept, both on their routes and over streams.
var acceptedKinds = map[paxos.RoleName][]paxos.Kind{
	paxos.ProposerRole: {paxos.KindPropose, paxos.KindFinish, paxos.KindHandover, paxos.KindSurveyed,
		paxos.KindPromise, paxos.KindAccepted, paxos.KindHeard, paxos.KindNack, paxos.KindConfigured,
		paxos.KindLocate, paxos.KindRoute, paxos.KindProposed, paxos.KindRefused},
	paxos.AcceptorRole: {paxos.KindInit, paxos.KindSurvey, paxos.KindPrepare, paxos.KindAccept, paxos.KindHeartbeat,
		paxos.KindHighest, paxos.KindCatchUp, paxos.KindInitialised, paxos.KindForm, paxos.KindFormed, paxos.KindEnroll,
		paxos.KindKept, paxos.KindBegin, paxos.KindSurveyed, paxos.KindConfigured},
	paxos.LearnerRole: {paxos.KindLearn, paxos.KindCatchUp, paxos.KindVoted, paxos.KindChosen, paxos.KindSurveyed,
		paxos.KindNack, paxos.KindHighestIs, paxos.KindStateIs, paxos.KindSnapshotAsk, paxos.KindSnapshotPart,
		paxos.KindProposed, paxos.KindRefused, paxos.KindConfigured},
	paxos.ClientRole: {paxos.KindNotify, paxos.KindProposed, paxos.KindRefused, paxos.KindSurveyed,
		paxos.KindConfigured, paxos.KindRoute},
}

// requestStream requests an upgrade to a stream of messages between nodes. headers are pairs of name and value, which
// override the valid ones. HeaderReads is the newest cluster version that the sender can read.
func requestStream(t testing.TB, n *testNode, from paxos.NodeID, headers ...string) (*http.Response, []byte) {
	t.Helper()
	return n.call(t, http.MethodPost, streamPath(n.id), nil,
		append([]string{"Connection", "Upgrade", "Upgrade", transport.Protocol, transport.HeaderFrom, string(from),
			transport.HeaderTo, string(n.id), transport.HeaderConfig, testSeeds.Stamp().String(),
			transport.HeaderReads, fmt.Sprint(paxos.Reads)}, headers...)...)
}

// streamPath is an endpoint at which a node's streams are opened.
func streamPath(id paxos.NodeID) string { return "/" + acceptedKinds[roleOf(id)][0].String() }

// fakePeer plays another node, which has a stream to the node under test.
type fakePeer struct {
	header   paxos.Header
	hub      *transport.Hub
	received chan paxos.Envelope
}

func dialAsPeer(t testing.TB, n *testNode, from paxos.NodeID) *fakePeer {
	t.Helper()
	book := newAddressBook()
	book.set(n.id, n.address)
	p := &fakePeer{paxos.Header{Node: from, Cluster: paxos.ClusterID{7}, Config: testSeeds.Stamp()},
		transport.NewHub(from, testSeeds.Stamp(), book, discardLogger()), make(chan paxos.Envelope, 100)}
	p.hub.Handle(func(e paxos.Envelope) error {
		select {
		case p.received <- e:
		default: // the test does not read these messages
		}
		return nil
	})
	t.Cleanup(p.hub.Close)
	return p
}

func (p *fakePeer) request(t testing.TB, to paxos.NodeID, m paxos.Message) paxos.Message {
	t.Helper()
	p.hub.Send([]paxos.Envelope{p.header.Envelope(to, m)})
	select {
	case e := <-p.received:
		return e.Message
	case <-time.After(testTimeout):
		t.Fatalf("%s has no answer to %T", p.header.Node, m)
		return nil
	}
}

func TestStreamsAreRefusedWithAReason(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for name, c := range map[string]struct {
		headers  []string
		status   int
		wantText string
	}{
		"another version": {[]string{"Upgrade", "x-paxos/2"}, http.StatusUpgradeRequired, transport.Protocol},
		"another node": {[]string{transport.HeaderTo, "acceptor2"}, http.StatusMisdirectedRequest,
			"not acceptor2"},
		"nobody": {[]string{transport.HeaderTo, ""}, http.StatusMisdirectedRequest, "wrong-node"},
		"another configuration": {[]string{transport.HeaderConfig, "0/0000000000000001"}, http.StatusConflict,
			"wrong-configuration"},
		"no configuration": {[]string{transport.HeaderConfig, ""}, http.StatusConflict, "wrong-configuration"},
		"from nobody":      {[]string{transport.HeaderFrom, ""}, http.StatusBadRequest, "1 to 63 characters"},
		"from no node": {[]string{transport.HeaderFrom, "a/b"}, http.StatusBadRequest,
			"letters, digits and hyphens"},
		"from a reserved name": {[]string{transport.HeaderFrom, "local-1"}, http.StatusBadRequest,
			"no node is called local-1"},
	} {
		for _, n := range w.all() {
			r, b := requestStream(t, n, "proposer9", c.headers...)
			wantProblem(t, name+" at "+string(n.id), r, b, c.status, c.wantText)
		}
	}
}

// Take is the entry point for a message that has arrived on a stream.
func TestStreamAcceptsTheMessagesOfItsRole(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		for _, m := range allMessages {
			e := paxos.Envelope{From: "proposer9", To: "nobody", Message: m}
			if err := n.routeServer.Take(e); (err == nil) != slices.Contains(acceptedKinds[roleOf(n.id)], m.Kind()) {
				t.Errorf("%s: Take of %T = %v, which disagrees with acceptedKinds", n.id, m, err)
			}
		}
	}
}

func TestStreamRejectsMisaddressedMessagesAndStaysOpen(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := dialAsPeer(t, w.acceptor, "proposer9")
	before := w.acceptor.loop.Counts().Rejected.Load()
	for _, change := range []func(*paxos.Envelope){
		func(e *paxos.Envelope) { e.To = "acceptor2" }, func(e *paxos.Envelope) { e.Cluster[3] = 1 },
		func(e *paxos.Envelope) { e.Config.Number = 1 },
	} {
		e := s.header.Envelope("acceptor1", paxos.Highest{Question: 3})
		change(&e)
		testutil.Must(t, w.acceptor.routeServer.Take(e)) // an error would end the stream
	}
	if got := s.request(t, "acceptor1", paxos.Highest{Question: 4}).(paxos.HighestIs); got.Question != 4 {
		t.Errorf("the answer is %+v", got)
	}
	if n := w.acceptor.loop.Counts().Rejected.Load() - before; n != 3 {
		t.Errorf("%d messages were rejected, not 3", n)
	}
}

// A Paxos message can arrive over a stream, as a POST of JSON, or as a POST of its binary form.
func TestAllThreeTransportsGiveTheSameAnswer(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := dialAsPeer(t, w.acceptor, "proposer9")
	ballot := paxos.Ballot{Number: 1000, Proposer: "proposer9", Start: 1}
	low := paxos.Ballot{Number: 1, Proposer: "proposer0", Start: 1}
	for _, m := range []paxos.Message{
		paxos.Prepare{Ballot: ballot, First: 1 << 20}, // first: it makes the leader step down
		paxos.Accept{Ballot: ballot, Proposals: []paxos.Proposal{{Slot: 9,
			Value: paxos.Value{Commands: []paxos.Command{appendCommand("x")}}}}},
		paxos.Prepare{Ballot: ballot, First: 9}, paxos.Highest{Question: 77}, paxos.CatchUp{First: 9},
		paxos.Heartbeat{Ballot: ballot, Count: 1},
		paxos.Prepare{Ballot: low}, paxos.Heartbeat{Ballot: low}, paxos.Form{NewConfig: testSeeds},
	} {
		e := s.header.Envelope("acceptor1", m)
		path := "/" + m.Kind().String()
		byStream := s.request(t, "acceptor1", m)
		text, err := paxos.EncodeJSON(e)
		testutil.Must(t, err)
		r, b := w.acceptor.call(t, http.MethodPost, path, text)
		byText, err := paxos.DecodeJSON(byStream.Kind(), b)
		if err != nil {
			t.Fatalf("%T: %d %s: %v", m, r.StatusCode, b, err)
		}
		again, b := w.acceptor.call(t, http.MethodPost, path, paxos.AppendEnvelope(nil, e), "Content-Type",
			httpio.BinaryForm)
		byBinary, err := paxos.DecodeEnvelope(b)
		testutil.Must(t, err)
		if r.StatusCode != again.StatusCode || again.Header.Get("Content-Type") != httpio.BinaryForm ||
			r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%T: %d as %s, %d as %s", m, r.StatusCode, r.Header.Get("Content-Type"), again.StatusCode,
				again.Header.Get("Content-Type"))
		}
		if diff := cmp.Diff(byStream, byText.Message); diff != "" {
			t.Errorf("%T: the stream's answer and JSON's differ: %s", m, diff)
		}
		if diff := cmp.Diff(byStream, byBinary.Message); diff != "" {
			t.Errorf("%T: the stream's answer and the binary form's differ: %s", m, diff)
		}
		if byText.From != "acceptor1" || byText.Cluster != s.header.Cluster || byText.Config != s.header.Config {
			t.Errorf("%T: the answer's header is %+v", m, byText)
		}
	}
}

func TestAnswersUseTheRequestedFormat(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	r, b := w.acceptor.call(t, http.MethodPost, "/survey", []byte("{}"), "Accept", httpio.BinaryForm)
	if e, err := paxos.DecodeEnvelope(b); err != nil || e.Message.Kind() != paxos.KindSurveyed ||
		r.Header.Get("Content-Type") != httpio.BinaryForm {
		t.Errorf("a JSON request that accepts the binary form got %v, %v", e, err)
	}
	// curl -d sends the content type of a form, even if the body is JSON.
	r, b = w.acceptor.call(t, http.MethodPost, "/survey", []byte("{}"), "Content-Type",
		"application/x-www-form-urlencoded")
	if r.StatusCode != http.StatusOK || !strings.Contains(string(b), `"message":"surveyed"`) {
		t.Errorf("JSON with a form's content type got %d %s", r.StatusCode, b)
	}
	status, b := w.acceptor.post(t, "/formed", "{}")
	if status != http.StatusNoContent || len(b) != 0 {
		t.Errorf("a message without an answer: %d %s", status, b)
	}
}
