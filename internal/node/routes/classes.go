package routes

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"paxos/internal/base/metrics"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// Class says who may use a route. Each class has a route group, whose middleware enforces it.
type Class int

// The classes of routes.
const (
	Open          Class = iota // anybody: the route reveals no key, value or secret
	Login                      // anybody, to prove who they are
	User                       // callers with the right to the data, if the state machine needs users
	Admin                      // root, if the state machine needs users
	Peers                      // nodes and operators, if nodes need certificates
	Operators                  // operators, if nodes need certificates
	RootOperators              // callers who belong to both Operators and Admin
)

// certifiedOnly is middleware that refuses callers without a certificate, if the settings say so.
func (s *Server) certifiedOnly(c *gin.Context) {
	if s.Settings.TLS.NeedsCertificate() && httpio.Peer(c.Request.Context()).IsZero() {
		httpio.Fail(c, httpio.NewProblem("needs-certificate", http.StatusForbidden,
			"this cluster serves only callers with a certificate",
			"use an operator's certificate, or one from paxosctl certs user"))
	}
}

// PeersOnly returns middleware that admits only nodes and operators, if nodes need certificates.
func PeersOnly(e *httpio.Endpoint) gin.HandlerFunc {
	return func(c *gin.Context) {
		peer := httpio.Peer(c.Request.Context())
		if e.Settings.TLS.ForNodes() && peer.Operator == "" && len(peer.Nodes) == 0 {
			httpio.Fail(c, needsCertificate("this endpoint is only for nodes and operators"))
		}
	}
}

// operatorsOnly is like PeersOnly, but refuses nodes too: a client service must not be able to change the members.
func (s *Server) operatorsOnly(c *gin.Context) {
	if s.Settings.TLS.ForNodes() && httpio.Peer(c.Request.Context()).Operator == "" {
		httpio.Fail(c, needsCertificate("this endpoint is only for operators"))
	}
}

func needsCertificate(detail string) error {
	return httpio.NewProblem("needs-certificate", http.StatusForbidden, detail,
		"use an operator's certificate of this cluster, with the URI paxos:CLUSTER/operator/NAME")
}

// secure performs the TLS handshake of a new connection, of which the bytes first were already read. It returns the
// names in the peer's certificate, and reports a failed handshake to the port's Faults.
func (s *Server) secure(raw net.Conn, first []byte) (*tlsnet.Conn, certs.Names, error) {
	c, names, err := s.links.Hub.Dialer.Identity.Accept(raw, first, tlsnet.Terms{Policy: s.Settings.TLS.Policy})
	if err != nil {
		s.port.Faults.HandshakeFailed(err)
	}
	return c, names, err
}

// checkSender refuses a message that its sender's certificate does not allow. Operators may send any message.
func (s *Server) checkSender(peer certs.Names, e paxos.Envelope) error {
	if len(peer.Nodes) == 0 || peer.Operator != "" {
		return nil
	}
	for _, n := range peer.Nodes {
		if (e.From == "" || e.From == n.ID) && transport.RoleSends(n.Role, e.Message.Kind()) {
			return nil
		}
	}
	return needsCertificate(fmt.Sprintf("the certificate is for %v: it does not allow sending %s as node %s",
		peer.Nodes, e.Message.Kind(), e.From))
}

// streamRole returns the role in the certificate of a node that asks for a stream. It returns "" if the node needs no
// certificate and has none.
func (s *Server) streamRole(peer certs.Names, id paxos.NodeID) (paxos.RoleName, error) {
	role := peer.RoleOf(id)
	if role == "" && (s.Settings.TLS.ForNodes() || len(peer.Nodes) > 0) {
		return "", needsCertificate(fmt.Sprintf("the certificate does not name %s, the sender of this stream", id))
	}
	return role, nil
}

// guard returns middleware that refuses requests from pages of other sites, requests without the TLS that the node
// requires, bodies that a handler would misread, and requests of other clusters. It counts these requests in refused,
// not in their route's metric.
func (s *Server) guard(refused *metrics.Route) gin.HandlerFunc {
	return func(c *gin.Context) {
		begun := time.Now()
		err := s.checkCaller(c.Request)
		if err == nil {
			err = s.checkCluster(c)
		}
		if err == nil {
			return
		}
		if httpio.Problem(err).Status == http.StatusUnsupportedMediaType {
			c.Header("Accept-Encoding", "identity")
		}
		httpio.Fail(c, err)
		refused.Answered(c.Writer.Status(), time.Since(begun), false)
	}
}

// checkCaller refuses a request that lacks the required TLS, or that httpio.Guard refuses.
func (s *Server) checkCaller(r *http.Request) error {
	if err := s.checkTLS(r); err != nil {
		return err
	}
	// A web page cannot ask for a stream between nodes, because browsers set Upgrade themselves.
	return s.port.Guard.Refuse(r, httpio.RequestedStream(r) != "")
}

// probePaths follow the node's own --tls-require, not the cluster's. A pod's probes change together with that flag, so
// enforcing the cluster's requirement would fail all pods that a rollout has not replaced yet.
var probePaths = []string{"/livez", "/readyz", "/machine/livez", "/machine/readyz"}

// checkTLS refuses a request that lacks the TLS that the cluster requires. It also refuses a request that a node with a
// lower requirement may have forwarded for such a caller.
func (s *Server) checkTLS(r *http.Request) error {
	settings := &s.Settings.TLS
	switch {
	case !settings.ForAll():
		return nil
	case httpio.IsSecure(r.Context()):
		return checkSendersRule(r.Header, settings.Enforced())
	case tlsnet.RequireAll.Exceeds(settings.Require) && slices.Contains(probePaths, r.URL.Path):
		return nil
	}
	s.port.Faults.HandshakeFailed(fmt.Errorf("%s at %s: %w", r.RemoteAddr, s.Settings.Listen, tlsnet.ErrPlain))
	return httpio.NewProblem("needs-tls", http.StatusBadRequest, "this port is for TLS only",
		"use https:// and the cluster's authority; this request was sent unencrypted")
}

// checkSendersRule refuses a request from a node that enforces less TLS than required. A node states its rule, the TLS
// requirement that it knows, in tlsnet.HeaderRule. A request that opens a stream (it has transport.HeaderFrom) is
// allowed, because the stream tells that node the rule. The check is needed because a client service that has just
// started may forward a read before it has any stream.
func checkSendersRule(header http.Header, required tlsnet.Requirement) error {
	text := header.Get(tlsnet.HeaderRule)
	if text == "" || header.Get(transport.HeaderFrom) != "" {
		return nil
	}
	if rule, err := tlsnet.ParseRule(text); err == nil && !required.Exceeds(rule.Require) {
		return nil
	}
	return httpio.NewProblem("starting", http.StatusServiceUnavailable,
		fmt.Sprintf("the cluster requires --tls-require %s, and the asking node has not heard so yet", required),
		"nothing was changed; try again")
}

// postLowerTLS lowers the cluster's requirement to this node's --tls-require.
func (s *Server) postLowerTLS(c *gin.Context) error {
	settings := &s.Settings.TLS
	before := settings.Enforced()
	// The route admits anybody while nothing is required, and the requirement may have risen since.
	if operator := httpio.Peer(c.Request.Context()).Operator; operator != "" && before != settings.Require {
		s.Log.Warnf("operator %q lowers the cluster's TLS requirement from %s to %s",
			operator, before, settings.Require)
		settings.Policy.Lower()
	}
	now := settings.Enforced()
	return httpio.Reply(c, http.StatusOK, map[string]any{"tls_enforced": now, "lowered": before.Exceeds(now)})
}
