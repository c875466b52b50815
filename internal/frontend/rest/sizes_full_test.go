//go:build full

package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/node/config"
	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A chosen value that does not fit into a message would stop the cluster for ever.
func TestAdmittedCommandsFitIntoEveryMessage(t *testing.T) {
	const page = 1 << 20 // the services' PageBytes, and the most that a leader puts into a slot
	id := paxos.NodeID(strings.Repeat("n", 63))
	ballot := paxos.Ballot{Number: 1<<64 - 1, Proposer: id, Start: 1<<64 - 1}
	withLongestFields := func(c paxos.Command) paxos.Command {
		c.Session, c.Sequence, c.Confirmed, c.Admitted, c.Client = 1<<64-1, 1<<64-1, 1<<64-1, 1<<64-1, id
		return c
	}
	largestValue := paxos.Value{Time: 1<<64 - 1,
		Commands: []paxos.Command{withLongestFields(largestCommand(config.MaxValueLimit))}}
	manyCommands := paxos.Value{Time: 1<<64 - 1, Commands: make([]paxos.Command, (16<<20)/(48+len(id)))}
	for i := range manyCommands.Commands {
		manyCommands.Commands[i] = withLongestFields(paxos.Command{})
	}
	wantFits := func(name string, m paxos.Message) {
		t.Helper()
		n := len(paxos.AppendEnvelope(nil, paxos.Envelope{From: id, To: id, Message: m}))
		if n > transport.MaxFrameBytes {
			t.Errorf("%s takes %d bytes, but a frame holds %d", name, n, transport.MaxFrameBytes)
		}
	}
	fitsAllMessages := func(name string, values ...paxos.Value) {
		var entries []paxos.Entry
		var votes []paxos.Vote
		var proposals []paxos.Proposal
		for i := range values {
			entries = append(entries, paxos.Entry{Slot: 1<<64 - 1, Ballot: ballot, Value: values[i]})
			votes = append(votes, paxos.Vote{Slot: 1<<64 - 1, Ballot: ballot, Value: &values[i]})
			proposals = append(proposals, paxos.Proposal{Slot: 1<<64 - 1, Value: values[i]})
		}
		wantFits(name+" in Accept", paxos.Accept{Ballot: ballot, Proposals: proposals})
		wantFits(name+" in Promise", paxos.Promise{Ballot: ballot, Entries: entries})
		wantFits(name+" in Learn", paxos.Learn{Votes: votes})
		wantFits(name+" in Voted", paxos.Voted{Votes: votes})
		wantFits(name+" in Chosen", paxos.Chosen{Entries: entries})
	}
	wantFits("the largest command in Propose", paxos.Propose{Commands: largestValue.Commands})
	fitsAllMessages("the largest command", largestValue)
	fitsAllMessages("the most that an acceptor takes", manyCommands)
	fitsAllMessages("a page of no-ops", slices.Repeat([]paxos.Value{{Time: 1<<64 - 1}}, page/paxos.Value{}.Size())...)
	outcomes := slices.Repeat([]paxos.Outcome{{Session: 1<<64 - 1, Sequence: 1<<64 - 1, Slot: 1<<64 - 1,
		Position: 1<<32 - 1, Result: make([]byte, 64)}}, page/48)
	wantFits("a page of outcomes in Notify", paxos.Notify{Outcomes: outcomes})
}

func TestCommandsOverTheLimitAreRefused(t *testing.T) {
	const limit = 2000
	w := newTestCluster(t, "--max-value-bytes", fmt.Sprint(limit))
	full := largestCommand(limit)
	over := paxos.Command{Session: full.Session, Sequence: full.Sequence, Body: append(slices.Clone(full.Body), 'x')}
	many := make([]paxos.Command, 4097)
	for i := range many {
		many[i] = appendCommand("x")
	}
	var tooManyBytes []paxos.Command // each of them is small enough
	for paxos.Value.Size(paxos.Value{Commands: tooManyBytes}) <= limit+(1<<20) {
		tooManyBytes = append(tooManyBytes, full)
	}
	_, before := w.acceptor.get(t, "/highest")
	for name, c := range map[string]struct {
		commands []paxos.Command
		wantText string
	}{
		"a command over the limit": {[]paxos.Command{appendCommand("x"), over},
			fmt.Sprintf("the command's body has %d bytes, at most %d are allowed", limit+commandMargin+1,
				limit+commandMargin)},
		"too many commands": {many, "4097 commands, at most 4096"},
		"too many bytes":    {tooManyBytes, fmt.Sprintf("bytes in all, at most %d", limit+(1<<20))},
	} {
		e := w.envelope(t, paxos.Propose{Commands: c.commands})
		r, b := w.proposer.call(t, http.MethodPost, "/propose", paxos.AppendEnvelope(nil, e), "Content-Type",
			httpio.BinaryForm)
		wantProblem(t, name+", binary", r, b, http.StatusRequestEntityTooLarge, "too-large", c.wantText)
		text, err := paxos.EncodeJSON(e)
		testutil.Must(t, err)
		r, b = w.proposer.call(t, http.MethodPost, "/propose", text)
		wantProblem(t, name+", JSON", r, b, http.StatusRequestEntityTooLarge, "too-large", c.wantText)
	}
	r, b := w.proposer.call(t, http.MethodPost, "/propose", []byte(`{"value":"`+strings.Repeat("x", limit+1)+`"}`))
	wantProblem(t, "a value over the limit", r, b, http.StatusRequestEntityTooLarge, "too-large",
		"the value has 2001 bytes, at most 2000")
	s, rejected := dialAsPeer(t, w.proposer, "client9"), w.proposer.loop.Counts().Rejected.Load()
	s.hub.Send([]paxos.Envelope{s.header.Envelope("proposer1",
		paxos.Propose{Attempt: 1, Commands: []paxos.Command{over}})})
	testutil.Until(t, "the stream's message is rejected",
		func() bool { return w.proposer.loop.Counts().Rejected.Load() == rejected+1 })
	if _, after := w.acceptor.get(t, "/highest"); slotOf(t, before) != slotOf(t, after) {
		t.Errorf("something was accepted: %s", after)
	}
	// A command of exactly the limit is accepted, and the stream continues. On a busy machine the proposer may briefly
	// lack a quorum, and say so.
	attempt := paxos.Number(1)
	testutil.Until(t, "the largest command is chosen over a stream", func() bool {
		attempt++
		m := s.request(t, "proposer1", paxos.Propose{Attempt: attempt, Commands: []paxos.Command{full}})
		placed, ok := m.(paxos.Proposed)
		return ok && len(placed.Placed) == 1 || !isNoLeaderRefusal(t, m)
	})
	for _, commands := range [][]paxos.Command{{full}, many[1:]} {
		body := paxos.AppendEnvelope(nil, w.envelope(t, paxos.Propose{Commands: commands}))
		testutil.Until(t, fmt.Sprintf("%d commands within the limits are taken", len(commands)), func() bool {
			r, b = w.proposer.call(t, http.MethodPost, "/propose?timeout=20s", body, "Content-Type", httpio.BinaryForm)
			switch r.StatusCode {
			case http.StatusOK:
				return true
			case http.StatusServiceUnavailable, http.StatusGatewayTimeout, http.StatusMisdirectedRequest: // retry
			default:
				t.Fatalf("%d commands within the limits: %d %.200q", len(commands), r.StatusCode, b)
			}
			e, err := paxos.DecodeEnvelope(b)
			testutil.Must(t, err)
			return !isNoLeaderRefusal(t, e.Message)
		})
	}
}

// isNoLeaderRefusal requires that a refusal is caused by a missing leader, not by a lack of room.
func isNoLeaderRefusal(t testing.TB, m paxos.Message) bool {
	t.Helper()
	refused, ok := m.(paxos.Refused)
	if !ok || !slices.Contains([]paxos.Reason{paxos.NoQuorum, paxos.NotLeading, paxos.SteppedDown}, refused.Reason) {
		t.Fatalf("refused for a reason other than a missing leader: %+v", m)
	}
	t.Logf("refused: %v, %d of %d acceptors answer", refused.Reason, refused.Answering, refused.Needed)
	return true
}

func slotOf(t testing.TB, highest []byte) string {
	t.Helper()
	var m struct{ Slot string }
	testutil.Must(t, json.Unmarshal(highest, &m))
	return m.Slot
}

func TestAcceptsOverTheLimitAreRefused(t *testing.T) {
	w := newTestCluster(t)
	post := func(commands string) (*http.Response, []byte) {
		return w.acceptor.call(t, http.MethodPost, "/accept",
			[]byte(`{"ballot":{"number":"1000","proposer":"me"},"proposals":[{"slot":"1000","value":{"commands":[`+commands+`]}}]}`))
	}
	// An empty command is three bytes of JSON, but takes more room in a message.
	r, b := post(strings.Repeat("{},", (16<<20)/48) + "{}")
	wantProblem(t, "many commands", r, b, http.StatusRequestEntityTooLarge, "too-large", "more than 16384 items")
	r, b = post(`{"sequence":"1","body":"//8="}`)
	wantProblem(t, "a command that would stop every learner", r, b, http.StatusBadRequest, "unknown command")
	s, rejected := dialAsPeer(t, w.acceptor, "proposer9"), w.acceptor.loop.Counts().Rejected.Load()
	large := paxos.Value{Commands: []paxos.Command{{Body: make([]byte, (16 << 20))}}}
	s.hub.Send([]paxos.Envelope{s.header.Envelope("acceptor1",
		paxos.Accept{Ballot: paxos.Ballot{Number: 1000}, Proposals: []paxos.Proposal{{Slot: 1000, Value: large}}})})
	testutil.Until(t, "the stream's message is rejected",
		func() bool { return w.acceptor.loop.Counts().Rejected.Load() == rejected+1 })
	if _, b := w.acceptor.get(t, "/highest"); slotOf(t, b) == "1000" {
		t.Errorf("it was accepted: %s", b)
	}
}

// A learner that starts later must learn the value too.
func TestTheLargestValueIsLearnedByAll(t *testing.T) {
	flags := []string{"--learners", "learner2", "--max-value-bytes", fmt.Sprint(config.MaxValueLimit)}
	w := newTestCluster(t, flags...)
	second := startNode(t, w.book, "learner2", flags...)
	body, err := json.Marshal(map[string]string{"value": strings.Repeat("x", config.MaxValueLimit)})
	testutil.Must(t, err)
	status, b := w.client.post(t, "/send?timeout=20s", string(body))
	sent := decode[client.Sent](t, status, b, http.StatusOK)
	wantLearned := func(n *testNode) {
		status, b := n.get(t, fmt.Sprintf("/get-values?timeout=20s&slot=%d", sent.Slot))
		page := decode[client.Page](t, status, b, http.StatusOK)
		if len(page.Values) != 1 || len(page.Values[0].Value) != config.MaxValueLimit {
			t.Errorf("%s has %d values from that slot on, want the large one", n.id, len(page.Values))
		}
	}
	wantLearned(w.learner)
	wantLearned(second)
	second.stop()
	wantLearned(startNode(t, w.book, "learner2", flags...))
}
