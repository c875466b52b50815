package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/jsonlines"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/node/transport"
	"paxos/paxos"
)

// Take submits a message from a stream to the loop. It refuses a kind of message that has no route at this role.
func (s *Server) Take(e paxos.Envelope) error {
	if !slices.Contains(s.Router.messages, e.Message.Kind()) {
		return fmt.Errorf("%s does not accept %s", s.Settings.ID, e.Message.Kind())
	}
	return s.Loop.Submit(context.Background(), e)
}

// Offer is Take for a node in the same process. It never waits, and reports whether the loop took the message.
func (s *Server) Offer(e paxos.Envelope) bool {
	return slices.Contains(s.Router.messages, e.Message.Kind()) && s.Loop.TrySubmit(e) == nil
}

// messageRoutes adds a route for each kind of message: /prepare for paxos.KindPrepare, /catch-up for paxos.KindCatchUp.
func (s *Server) messageRoutes(g Group, kinds ...paxos.Kind) {
	for _, kind := range kinds {
		g.POST("/"+kind.String(), s.message(kind), "timeout")
	}
	g.router.messages = append(g.router.messages, kinds...)
}

// message returns the handler of a message's route. It accepts JSON, the binary form, and the upgrade to a stream.
func (s *Server) message(kind paxos.Kind) httpio.Handler {
	return func(c *gin.Context) error {
		if httpio.RequestsStream(c) {
			return s.openStream(c)
		}
		binary := strings.HasPrefix(c.Request.Header.Get("Content-Type"), httpio.BinaryForm)
		b, err := httpio.ReadBody(c, httpio.MessageBytes)
		if err != nil {
			return err
		}
		m := postedMessage{kind: kind, binary: binary}
		if err := s.readMessage(c, &m, b); errors.Is(err, serve.ErrIdle) {
			return s.LoopError(err, kind)
		} else if err != nil {
			return httpio.BadRequest(err, "docs/reference/api.md shows the message's fields")
		}
		if err := s.checkSender(httpio.Peer(c.Request.Context()), m.Envelope); err != nil {
			return err
		}
		return s.deliverAndReply(c, m)
	}
}

// messageItems bounds the items in all lists of a message in JSON. The bound does not affect nodes, because they use
// the binary form.
const messageItems = 1 << 14

// postedMessage is a message that arrived in an HTTP request.
type postedMessage struct {
	paxos.Envelope
	kind        paxos.Kind
	binary      bool
	isValueForm bool // a Propose of {"value": …}, for which the server opens a session
	short       bool // the ballot is a plain number; see short.go
}

// readMessage decodes the body b, in JSON or binary form, into m. A person may omit the fields of the envelope's header
// (paxos.Header). The loop checks the fields that are present, as it does for any peer.
func (s *Server) readMessage(c *gin.Context, m *postedMessage, b []byte) (err error) {
	if m.binary {
		m.Envelope, err = paxos.DecodeEnvelope(b)
		if err == nil && m.Message.Kind() != m.kind {
			err = fmt.Errorf("this endpoint takes %q, not %q", m.kind.String(), m.Message.Kind().String())
		}
	} else {
		err = s.readJSON(c, m, b)
	}
	if err != nil {
		return err
	}
	switch m := m.Message.(type) { // refuse messages that would never get an answer
	case paxos.Propose:
		if len(m.Commands) == 0 {
			return errors.New(`nothing is proposed; "value" or "commands" is needed`)
		}
	case paxos.Accept:
		if len(m.Proposals) == 0 {
			return errors.New(`there is nothing to accept; "proposals" is needed`)
		}
	}
	return s.checkContent(m.Message)
}

// readJSON decodes a message in JSON, which may use the short forms for people (short.go). It fills in the receiver,
// the cluster and the configuration from this node's own header if the message omits them.
func (s *Server) readJSON(c *gin.Context, m *postedMessage, b []byte) (err error) {
	if err := jsonlines.CheckShape(b, messageItems); err != nil {
		return err
	}
	switch {
	case m.kind == paxos.KindInit && len(strings.TrimSpace(string(b))) == 0:
		m.Message = paxos.Init{}
	case m.kind == paxos.KindPropose:
		err = s.readProposal(c, m, b)
	case m.kind == paxos.KindPrepare, m.kind == paxos.KindAccept, m.kind == paxos.KindLearn:
		if b, err = s.expand(c, m, b); err == nil {
			m.Envelope, err = paxos.DecodeJSON(m.kind, b)
		}
	default:
		m.Envelope, err = paxos.DecodeJSON(m.kind, b)
	}
	if err != nil {
		return err
	}
	own, err := s.header(c.Request.Context())
	if err != nil {
		return err
	}
	if m.To == "" {
		m.To = own.Node
	}
	if m.Cluster.IsZero() {
		m.Cluster = own.Cluster
	}
	if m.Config.IsZero() {
		m.Config = own.Config
	}
	return nil
}

// header returns the header that this node's role puts on its messages.
func (s *Server) header(ctx context.Context) (paxos.Header, error) {
	var h paxos.Header
	if err := s.Inspect(ctx, func() { h = s.role.Core().Header() }); err != nil {
		return paxos.Header{}, err // the loop may still write h, so do not read it
	}
	return h, nil
}

// deliverAndReply passes a message to the loop, and answers with the role's reply to the sender.
func (s *Server) deliverAndReply(c *gin.Context, m postedMessage) error {
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Request.Context(), timeout)
	defer cancel()
	got, err := s.deliver(ctx, m.Envelope)
	readWithoutCluster := !m.binary && m.Cluster.IsZero()
	if e, ok := errors.AsType[*serve.Error](err); ok && e.Code == serve.WrongCluster && readWithoutCluster {
		return s.NoCluster() // the node has found its cluster since readJSON read the header
	}
	if err != nil {
		return err
	}
	if m.short {
		return s.answerShort(ctx, c, m.Message, got.Message)
	}
	if got.Message == nil {
		c.Status(http.StatusNoContent)
		return nil
	}
	if refused, ok := got.Message.(paxos.Refused); ok && !m.binary {
		return s.refusalError(refused)
	}
	if placed, ok := got.Message.(paxos.Proposed); ok && m.isValueForm {
		got.Message = withoutOpenCommand(placed)
	}
	status := statusOf(got.Message)
	if status == http.StatusServiceUnavailable {
		c.Header("Retry-After", "1")
	}
	if m.binary || httpio.Quality(c.Request.Header.Get("Accept"), httpio.BinaryForm) > 0 {
		httpio.WriteBody(c, status, httpio.BinaryForm, paxos.AppendEnvelope(nil, got))
		return nil
	}
	text, err := paxos.EncodeJSON(got)
	if err != nil {
		return err
	}
	httpio.WriteBody(c, status, "application/json", append(text, '\n'))
	return nil
}

// statusOf returns the HTTP status for a reply. Replies that are refusals get an error status.
func statusOf(m paxos.Message) int {
	switch m := m.(type) {
	case paxos.Nack:
		return http.StatusConflict
	case paxos.Initialised:
		switch m.Progress {
		case paxos.InitForming:
			return http.StatusAccepted
		case paxos.InitRefused:
			return http.StatusConflict
		}
	case paxos.Refused:
		switch {
		case m.Uncertain:
			return http.StatusGatewayTimeout
		case m.Reason == paxos.NotLeading:
			return http.StatusMisdirectedRequest
		}
		return http.StatusServiceUnavailable
	}
	return http.StatusOK
}

// openStream upgrades the request to a stream, which carries the same messages without a request for each. The
// request's headers are the handshake. openStream checks the peer's identity and release, and takes from them the
// cluster's TLS requirement (AdoptRule) and the lives of acceptors, by which copied disks are noticed (ReceiveLives).
func (s *Server) openStream(c *gin.Context) error {
	header, protocol := c.Request.Header, s.links.Hub.Protocol
	peer := paxos.NodeID(header.Get(transport.HeaderFrom))
	switch {
	case header.Get("Upgrade") != protocol:
		c.Header("Upgrade", protocol)
		return httpio.NewProblem("wrong-protocol", http.StatusUpgradeRequired,
			fmt.Sprintf("this endpoint's streams use %s", protocol), "")
	case paxos.CheckNodeID(peer) != nil:
		return httpio.BadRequest(fmt.Errorf("header %s: %w", transport.HeaderFrom, paxos.CheckNodeID(peer)), "")
	case strings.HasPrefix(string(peer), paxos.LocalPrefix):
		return httpio.BadRequest(fmt.Errorf("header %s: no node is called %s", transport.HeaderFrom, peer), "")
	case header.Get(transport.HeaderTo) != string(s.Settings.ID):
		return &serve.Error{Code: serve.WrongNode, Detail: fmt.Sprintf("this is %s, not %s", s.Settings.ID,
			header.Get(transport.HeaderTo))}
	case header.Get(transport.HeaderConfig) != s.stamp.String() && s.links.Hub.SeedsMustAgree(header):
		return &serve.Error{Code: serve.WrongConfiguration, Hint: "all nodes need the same --acceptors",
			Detail: fmt.Sprintf("this node's acceptor configuration is %s, the sender's is %s", s.stamp,
				header.Get(transport.HeaderConfig))}
	}
	role, err := s.streamRole(httpio.Peer(c.Request.Context()), peer)
	if err != nil {
		return err
	}
	s.links.Hub.SetVersions(c.Writer.Header())
	if err := s.links.Hub.CheckVersions(peer, header); err != nil {
		return httpio.NewProblem("wrong-release", http.StatusConflict, err.Error(), "docs/operate/upgrade.md")
	}
	if err := s.links.Hub.AdoptRule(peer, role, header); err != nil {
		return httpio.BadRequest(err, "")
	}
	if err := s.links.Hub.ReceiveLives(role, header); err != nil {
		return httpio.BadRequest(err, "")
	}
	c.Status(http.StatusSwitchingProtocols)
	conn, buffered, err := c.Writer.Hijack()
	if err != nil {
		return err
	}
	s.links.Hub.Accept(transport.Connection{Conn: conn, Socket: httpio.Innermost(conn), Buffered: buffered.Reader,
		Peer: peer, Role: role, Start: header.Get(transport.HeaderStart)})
	return nil
}
