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
		httpio.BeforeAnswer(c, func() {
			method := c.Request.Method
			isRead := method == http.MethodGet || method == http.MethodHead || c.FullPath() == "/query"
			isUpgrade := c.Writer.Status() == http.StatusSwitchingProtocols
			// Skip the opening of a stream of messages or commands, and an identified user's write, which is a command.
			if !isRead && (isUpgrade || class == routes.User && storeio.IsIdentified(c)) {
				return
			}
			e := storeio.CallerOf(c).AuditEntry(verbOf(c))
			e.Keys = s.keysOf(c)
			revision, _ := strconv.ParseUint(c.Writer.Header().Get(api.HeaderRevision), 10, 64) // 0 if there is none
			s.AuditRequest(e, c.Writer.Status(), revision)
		})
	}
}

// isRelayed reports whether a request is a client service's read at this learner, on behalf of a user. The client
// service audits such a read itself.
func (s *Server) isRelayed(peer certs.Names) bool {
	return s.state != nil && peer.HasRole(paxos.ClientRole)
}

// verbOf returns the name of a request in the audit log and the slow log, such as GET /kv.
func verbOf(c *gin.Context) string {
	return c.Request.Method + " " + strings.TrimSuffix(c.FullPath(), "/*key")
}

// keysOf returns the keys that a request names, or nil if it names none or is malformed.
func (s *Server) keysOf(c *gin.Context) []auditlog.Key {
	key := routes.Key{Method: c.Request.Method, Path: c.FullPath()}
	if key.Method == http.MethodHead {
		key.Method = http.MethodGet
	}
	if parse := s.keyParsers[key]; parse != nil {
		if span, err := parse(c); err == nil {
			return []auditlog.Key{auditlog.KeyOf(span)}
		}
	}
	return nil
}

// keyParser returns the keys that a request names in its path or query.
type keyParser func(*gin.Context) (kv.Span, error)

func (s *Server) pathPrefix(c *gin.Context) (kv.Span, error) {
	prefix, err := s.PathKey(c)
	return kv.Prefix(prefix), err
}

func (s *Server) watchedKeys(c *gin.Context) (kv.Span, error) {
	w, err := s.ParseWatch(c)
	return w.Span, err
}

// keyOrValues returns the parameter key. Without it, a request uses the append-only log of values.
func (s *Server) keyOrValues(c *gin.Context) (kv.Span, error) {
	if key, given := c.GetQuery("key"); given {
		return kv.Span{Key: key}, s.CheckKey(key)
	}
	return kv.ValueSpan(), nil
}

func lockKeys(c *gin.Context) (kv.Span, error) {
	name, err := storeio.QueueName(c)
	return kv.Locks.Span(name), err
}

func electionKeys(c *gin.Context) (kv.Span, error) {
	name, err := storeio.QueueName(c)
	return kv.Elections.Span(name), err
}
