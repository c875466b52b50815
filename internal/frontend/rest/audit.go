package rest

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/security/auditlog"
	"paxos/internal/security/certs"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// audit returns middleware that records a request in the audit log when its answer begins, so that a watch is in the
// log while it is open. class says who may use the route. The middleware omits commands, which internal/store records,
// and streams of messages or commands. For a stream of reads, it records only the opening.
func (s *Server) audit(class routes.Class) gin.HandlerFunc {
	return func(c *gin.Context) {
		if s.Node.Audit == nil || class != routes.Peers && s.isRelayed(httpio.Peer(c.Request.Context())) {
			return
		}
		route := strings.TrimSuffix(c.FullPath(), "/*key")
		httpio.BeforeAnswer(c, func() {
			isRead := c.Request.Method == http.MethodGet || c.Request.Method == http.MethodHead || route == "/query"
			isUpgrade := c.Writer.Status() == http.StatusSwitchingProtocols
			// Skip the opening of a stream of messages or commands, and an identified user's write, which is a command.
			if !isRead && (isUpgrade || class == routes.User && storeio.IsIdentified(c)) {
				return
			}
			e := storeio.CallerOf(c).AuditEntry(c.Request.Method + " " + route)
			if span, named := s.spanOf(c, route); named {
				e.Keys = []auditlog.Key{auditlog.KeyOf(span)}
			}
			revision, _ := strconv.ParseUint(c.Writer.Header().Get(api.HeaderRevision), 10, 64) // 0 if there is none
			s.AuditRequest(e, c.Writer.Status(), revision)
		})
	}
}

// isRelayed reports whether a request is a client service's read at this learner, on behalf of a user. The client
// service audits such a read itself.
func (s *Server) isRelayed(peer certs.Names) bool {
	return s.reads != nil && peer.HasRole(paxos.ClientRole)
}

// spanOf returns the keys that a request names in its path or query.
func (s *Server) spanOf(c *gin.Context, route string) (span kv.Span, named bool) {
	switch route {
	case "/kv", "/changes":
		span, err := s.PathSpan(c)
		return span, err == nil
	case "/usage":
		prefix, err := s.PathKey(c)
		return kv.Prefix(prefix), err == nil
	case "/watch":
		w, err := s.ParseWatch(c)
		return w.Span, err == nil
	case "/read", "/get-values", "/send":
		// Without a key, these routes use the append-only log of values.
		if key, given := c.GetQuery("key"); given {
			return kv.Span{Key: key}, s.CheckKey(key) == nil
		}
		return kv.ValueSpan(), true
	case "/lock/:name":
		name, err := storeio.QueueName(c)
		return kv.Locks.Span(name), err == nil
	case "/election/:name":
		name, err := storeio.QueueName(c)
		return kv.Elections.Span(name), err == nil
	}
	return kv.Span{}, false
}
