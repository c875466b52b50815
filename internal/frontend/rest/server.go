package rest

import (
	"context"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/cluster/local"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/page"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/learners"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// Parts holds the store's components in one node. Components that the node's role lacks are nil.
type Parts struct {
	Shared   *store.Shared
	Reader   *store.Reader     // of a learner
	Store    *store.Store      // of a client service
	Learners *learners.Client  // of a client service
	Catalog  *catalog.Registry // of a client service
	Logins   *store.LoginCache // of both
	// LocalFaults is nil unless the node belongs to a local cluster.
	LocalFaults *local.Faults
	// Describe, if not nil, adds the store's part to the node's health.
	Describe func(*api.Health)
	// CheckUsers, if not nil, returns an error if the node is not ready because the store lacks users.
	CheckUsers func() error
}

// Server implements routes.Frontend.
type Server struct {
	*storeio.Endpoint
	role       routes.Role
	links      routes.Links
	parts      Parts
	keyParsers map[routes.Key]keyParser // of the routes that this node has

	// Of a learner and of a client service:
	streams *streams.Server
	keys    *keyReader

	state *stateReader // of a learner

	// Of a client service:
	writer   *storeWriter
	relay    *relay
	page     *page.Server
	services *serviceHandlers
}

// New returns the store's front end for one node.
func New(e *httpio.Endpoint, role routes.Role, links routes.Links, p Parts) *Server {
	s := &Server{role: role, links: links, parts: p, keyParsers: map[routes.Key]keyParser{},
		Endpoint: &storeio.Endpoint{Endpoint: e, Node: p.Shared, Logins: p.Logins}}
	switch s.Settings.Role {
	case paxos.LearnerRole:
		s.state = newStateReader(s.Endpoint, p.Reader)
		s.keys, s.streams = s.state.keyReader, s.state.streams
	case paxos.ClientRole:
		s.keys = &keyReader{Endpoint: s.Endpoint, store: p.Store, watches: p.Learners.Watches}
		s.relay = &relay{Endpoint: s.Endpoint, learners: p.Learners}
		s.writer = newStoreWriter(s.Endpoint, p.Store)
		s.streams = s.writer.streams
		s.streams.HandleReads = s.keys.streamedGets(p.Learners)
		s.services = &serviceHandlers{Endpoint: s.Endpoint, catalog: p.Catalog}
		s.page = page.New(s.Endpoint, page.Cluster{Gossip: links.Gossip, Hub: links.Hub, Faults: p.LocalFaults})
	}
	return s
}

// Prepare implements routes.Frontend.
func (s *Server) Prepare(c *gin.Context) {
	httpio.RefineErrors(c, storeio.RefineError)
	page.WithoutLoginDialog(c)
	// A connection beyond the limit (a surplus one) is meant for a health probe. The page's feed would keep it open.
	if strings.HasPrefix(c.FullPath(), "/ui") && httpio.IsSurplus(c) {
		httpio.Fail(c, serve.ErrConnections)
	}
}

// Guards implements routes.Frontend. It returns the middleware that runs before and after the node's own access check,
// for the routes of one class of callers.
func (s *Server) Guards(class routes.Class) (before, after []gin.HandlerFunc) {
	rootOnly := s.state.root
	if s.page != nil { // a client service has no state in which to look up users
		rootOnly = s.page.Root
	}
	switch class {
	case routes.Open:
		return nil, nil
	case routes.User:
		after = []gin.HandlerFunc{s.reportIfSlow, s.identifyUser}
	case routes.Admin, routes.RootOperators:
		after = []gin.HandlerFunc{s.Identify, rootOnly, s.reserveExport}
	}
	return []gin.HandlerFunc{s.audit(class)}, after
}

// identifyUser is middleware that identifies the caller. A stream of reads at a learner has no single caller, because
// each read carries its own token. Such a stream is for client services, which record the reads in their audit logs.
func (s *Server) identifyUser(c *gin.Context) {
	if s.state != nil && requestsReadStream(c) {
		routes.PeersOnly(s.Endpoint.Endpoint)(c)
		return
	}
	// A surplus connection is beyond the limit, and may only query and renew leases. Identify may find room for it.
	if s.Identify(c); c.IsAborted() || !httpio.IsSurplus(c) {
		return
	}
	if path := c.FullPath(); path != "/query" && path != "/lease/:id/keepalive" {
		httpio.Fail(c, serve.ErrConnections)
	}
}

// ReadValue implements routes.Frontend. It parses a request to append a value to the store's append-only log of values,
// and returns the idempotency key and the command.
func (s *Server) ReadValue(c *gin.Context, body []byte) (key string, command []byte, err error) {
	request, err := readSend(s.Endpoint, storeio.KeyHeader(c), body)
	if err != nil {
		return "", nil, err
	}
	return request.Key, kv.Append(*request.Value), nil
}

// ValueOf implements routes.Frontend. It is the inverse of ReadValue: it returns the value that a command appends.
func (s *Server) ValueOf(command []byte) (text string, ok bool) {
	return strings.CutPrefix(string(command), string(kv.Append("")))
}

// ExportCheck implements routes.Frontend. It returns a check that the caller is root among the current users.
func (s *Server) ExportCheck() func(*gin.Context) error {
	users := s.parts.Reader.Machine.Users()
	return func(c *gin.Context) error { return s.state.checkRoot(c, users) }
}

// AddHealth implements routes.Frontend.
func (s *Server) AddHealth(h *api.Health) {
	if s.parts.Describe != nil {
		s.parts.Describe(h)
	}
}

// CheckReady implements routes.Frontend.
func (s *Server) CheckReady() error {
	if s.parts.CheckUsers == nil {
		return nil
	}
	return s.parts.CheckUsers()
}

// WaitForStreams implements routes.Frontend.
func (s *Server) WaitForStreams(ctx context.Context) error {
	if s.streams == nil {
		return nil
	}
	return s.streams.Wait(ctx)
}

// CutStreams implements routes.Frontend.
func (s *Server) CutStreams() {
	if s.streams != nil {
		s.streams.Cut()
	}
}

// getResponses answers GET /get-responses: the outcomes that learners reported to this client service, oldest first.
func (s *Server) getResponses(c *gin.Context) error {
	limit, err := httpio.Limit(c, storeio.DefaultValuesLimit, storeio.MaxValuesLimit)
	if err != nil {
		return err
	}
	answer := api.Responses{Responses: []api.Response{}}
	if err := s.InspectLoop(c, func() {
		for _, r := range s.role.Session.Reports(limit) {
			answer.Responses = append(answer.Responses,
				api.Response{Learner: r.Learner, Session: r.Outcome.Session, Sequence: r.Outcome.Sequence,
					Status: r.Outcome.Verdict.String(), Slot: r.Outcome.Slot, Position: r.Outcome.Position})
		}
	}); err != nil {
		return err
	}
	return httpio.Reply(c, http.StatusOK, answer)
}
