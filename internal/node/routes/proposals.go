package routes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/random"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/rsm"
	"paxos/paxos"
)

func (s *Server) getLeader(c *gin.Context) error {
	var l api.Leader
	if err := s.InspectLoop(c, func() {
		st := s.role.Proposer.Status()
		l = api.Leader{Node: s.Settings.ID, Leading: st.Leading, Leader: st.Leader, Ballot: st.Ballot,
			Phase:  st.Phase.String(),
			Chosen: st.Chosen, Answering: st.Answering, Needed: st.Needed}
		for _, a := range st.Acceptors {
			l.Acceptors = append(l.Acceptors, api.Seen(a))
		}
	}); err != nil {
		return err
	}
	l.Address = s.address(l.Leader)
	return httpio.Reply(c, http.StatusOK, l)
}

func (s *Server) address(id paxos.NodeID) string {
	if id != "" {
		if list := s.links.Hub.Addresses(id); len(list) > 0 {
			return list[0]
		}
	}
	return ""
}

// readProposal decodes the body of POST /propose. The body holds commands, or simply {"value": "…"} with an optional
// "key".
func (s *Server) readProposal(c *gin.Context, m *postedMessage, b []byte) error {
	var form struct{ Value json.RawMessage }
	_ = json.Unmarshal(b, &form) // the strict decoders below report any error
	if m.isValueForm = form.Value != nil; m.isValueForm {
		key, command, err := s.port.Frontend.ReadValue(c, b)
		if err != nil {
			return err
		}
		// Open a new session first, because commands outside an open session have no effect.
		session := paxos.SessionID(random.ID())
		m.Message = paxos.Propose{Commands: []paxos.Command{
			{Session: session, Sequence: 1, Body: rsm.Encode(rsm.Open{})},
			{Session: session, Sequence: valueSequence, Key: key, Body: command}}}
	} else {
		var err error
		if m.Envelope, err = paxos.DecodeJSON(paxos.KindPropose, b); err != nil {
			return err
		}
	}
	// Admitted is the chosen watermark when a command was first submitted. It defaults to the current one.
	var chosen paxos.Slot
	if err := s.Inspect(c.Request.Context(), func() { chosen = s.role.Proposer.Status().Chosen }); err != nil {
		return err
	}
	commands := m.Message.(paxos.Propose).Commands
	for i := range commands {
		if commands[i].Admitted == 0 {
			commands[i].Admitted = chosen
		}
	}
	return nil
}

// valueSequence is the sequence number of the command that {"value": …} stands for. It follows the command that opens
// its session.
const valueSequence = 2

// withoutOpenCommand removes the command that opened the session from the answer to {"value": …}.
func withoutOpenCommand(m paxos.Proposed) paxos.Proposed {
	return paxos.Proposed{Placed: slices.DeleteFunc(slices.Clone(m.Placed),
		func(p paxos.Placed) bool { return p.Sequence != valueSequence })}
}

// refusalError converts a proposer's Refused to an error for a person.
func (s *Server) refusalError(m paxos.Refused) error {
	switch {
	case m.Uncertain:
		return &serve.Error{Code: serve.Unknown,
			Detail: "the proposer stopped leading before the command was chosen: its outcome is unknown",
			Hint:   "send it again with the same session and sequence, or the same key"}
	case m.Reason != paxos.NotLeading:
		return serve.NotAppliedError(m.Reason, int(m.Answering), int(m.Needed))
	}
	p := httpio.NewProblem("not-leading", http.StatusMisdirectedRequest,
		fmt.Sprintf("%s does not lead", s.Settings.ID),
		"ask a client service; it finds the leader")
	if m.Leader != "" {
		p.Leader, p.Address = m.Leader, s.address(m.Leader)
		p.Hint = fmt.Sprintf("send it to %s at %s", p.Leader, p.Address)
	}
	return p
}

// getHighest answers GET /highest. It lets a person ask an acceptor for its highest slot, as a quorum read does.
func (s *Server) getHighest(c *gin.Context) error {
	own, err := s.header(c.Request.Context())
	if err != nil {
		return s.LoopError(err, paxos.KindHighest)
	}
	if own.Cluster.IsZero() {
		return httpio.NewProblem(string(serve.NotInitialised), http.StatusConflict,
			"this acceptor belongs to no cluster yet", "paxosctl init")
	}
	return s.deliverAndReply(c, postedMessage{Envelope: paxos.Envelope{To: own.Node, Cluster: own.Cluster,
		Config:  own.Config,
		Message: paxos.Highest{}}})
}
