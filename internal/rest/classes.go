package rest

import (
	"fmt"
	"net"
	"net/http"
	"slices"

	"paxos/internal/certs"
	"paxos/internal/metrics"
	"paxos/internal/rest/httpio"
	"paxos/internal/rest/reads"
	"paxos/internal/router"
	"paxos/internal/transport"
	"paxos/paxos"
)

// class says who may use an endpoint.
type class int

const (
	open          class = iota // everybody: it tells of no key, value or secret
	login                      // everybody, to prove who they are
	user                       // whoever has the right to the keys, if the store needs users
	admin                      // root, if the store needs users
	peers                      // nodes and operators, if nodes need certificates
	operators                  // operators, if nodes need certificates
	rootOperators              // those of operators that are admin too
)

// table has the routes, and beside them for whom each endpoint is, and which parameters it takes.
type table struct {
	*router.Mux
	parameters map[string][]string // by method, blank, path
	classes    map[string]class    // the same
	guards     func(of class, path string) []router.HandlerFunc
	requests   *metrics.Requests
}

func newTable(requests *metrics.Requests, guards func(class, string) []router.HandlerFunc) table {
	return table{router.New(), map[string][]string{}, map[string]class{}, guards, requests}
}

// handle adds a route for those of a class.
func (t table) handle(method, path string, of class, handlers ...router.HandlerFunc) {
	t.classes[method+" "+path] = of
	timed := []router.HandlerFunc{httpio.Timed(t.requests.Route(method, path))}
	t.Handle(method, path, slices.Concat(timed, t.guards(of, path), handlers)...)
}

// guards are called before the endpoint of a route.
func (s *Server) guards(of class, path string) (list []router.HandlerFunc) {
	if s.Audit != nil && of != open {
		list = append(list, s.audit(of, path))
	}
	switch {
	case of == peers:
		return append(list, s.peersOnly)
	case of == operators:
		return append(list, s.operatorsOnly)
	case of == rootOperators:
		return append(list, s.operatorsOnly, s.Identify, s.reads.Root)
	case of == admin:
		return append(list, s.Identify, s.reads.Root)
	case of == user && s.reads != nil:
		return append(list, s.learnerGuard)
	case of == user:
		return append(list, s.Identify)
	}
	return list
}

// peersOnly refuses who is neither a node nor an operator, if nodes need certificates.
func (s *Server) peersOnly(c *router.Context) {
	peer := httpio.Peer(c.Request.Context())
	if s.Settings.TLS.ForNodes() && peer.Operator == "" && len(peer.Nodes) == 0 {
		httpio.Fail(c, needsCertificate("only nodes and operators are answered here"))
	}
}

// operatorsOnly refuses nodes as well: a client service must not be able to change the members.
func (s *Server) operatorsOnly(c *router.Context) {
	if s.Settings.TLS.ForNodes() && httpio.Peer(c.Request.Context()).Operator == "" {
		httpio.Fail(c, needsCertificate("only operators are answered here"))
	}
}

// learnerGuard identifies who asks a learner. A stream of reads has no one caller, because each read brings its own
// token. It is for client services, which record the reads.
func (s *Server) learnerGuard(c *router.Context) {
	if reads.AsksStream(c) {
		s.peersOnly(c)
	} else {
		s.Identify(c)
	}
}

func needsCertificate(detail string) error {
	return httpio.NewProblem("needs-certificate", http.StatusForbidden, detail,
		"bring an operator's certificate of this cluster, whose URI is paxos:CLUSTER/operator/NAME")
}

// secure is the hook of the fast listener: it gives certs.Names for each connection with TLS.
func (s *Server) secure(nc net.Conn, first []byte) (net.Conn, any, error) {
	c, names, err := s.parts.Identity.Accept(nc, first)
	switch {
	case err != nil:
		s.faults.unsecured(err)
		return nil, nil, err
	case c == nil:
		return nil, nil, nil
	}
	return c, names, nil
}

// checkSender refuses a message that its sender's certificate does not allow. Operators may send all.
func (s *Server) checkSender(peer certs.Names, e paxos.Envelope) error {
	if len(peer.Nodes) == 0 || peer.Operator != "" {
		return nil
	}
	for _, n := range peer.Nodes {
		if (e.From == "" || e.From == n.ID) && transport.Sends(n.Role, e.Message.Kind()) {
			return nil
		}
	}
	return needsCertificate(fmt.Sprintf("the certificate is for %v, and not for a node %s that sends %s", peer.Nodes,
		e.From, e.Message.Kind()))
}

// streamRole gives the role that the certificate of a node has which asks for a stream, and "" if it needs none.
func (s *Server) streamRole(peer certs.Names, id paxos.NodeID) (paxos.RoleName, error) {
	role := peer.RoleOf(id)
	if role == "" && (s.Settings.TLS.ForNodes() || len(peer.Nodes) > 0) {
		return "", needsCertificate(fmt.Sprintf("the certificate does not name %s, whose stream this is to be", id))
	}
	return role, nil
}
