package rest

import (
	"net/http"
	"time"

	"paxos/internal/base/metrics"
	"paxos/internal/http/http1"
	"paxos/internal/node/routes"
	"paxos/internal/security/certs"
	"paxos/internal/store/storeio"
)

// fastRoutes returns the handlers of the fast path. Each one stands in for a gin route: it gives the same answer, or
// leaves the request to that route.
func (s *Server) fastRoutes() map[routes.Key]http1.Handler {
	switch {
	case s.reads != nil:
		return map[routes.Key]http1.Handler{{Method: http.MethodGet, Path: "/kv/*key"}: s.auditFastGet(s.reads.FastGet)}
	case s.writes != nil:
		return map[routes.Key]http1.Handler{
			{Method: http.MethodGet, Path: "/kv/*key"}:  s.auditFastGet(s.relay.FastGet),
			{Method: http.MethodPut, Path: "/kv/*key"}:  s.writes.FastPut,
			{Method: http.MethodPost, Path: "/kv/*key"}: s.writes.FastPost,
			{Method: http.MethodPost, Path: "/kv"}:      s.writes.FastMany,
			{Method: http.MethodPost, Path: "/send"}:    s.writes.FastSend,
		}
	}
	return nil
}

// FastRouter implements routes.Frontend.
func (s *Server) FastRouter(router *routes.Router) func(*http1.Request) http1.Handler {
	byMethod := map[string]http1.Handler{} // of /kv/*key
	byPath := map[string]http1.Handler{}   // of the other routes, which are all for POST
	for route, h := range s.fastRoutes() {
		if route.Path == "/kv/*key" {
			byMethod[route.Method] = s.counted(router.Metric(route), h)
		} else {
			byPath[route.Path] = s.counted(router.Metric(route), h)
		}
	}
	return func(r *http1.Request) http1.Handler {
		switch names, _ := r.Peer.(certs.Names); {
		case r.Peer == nil && s.Settings.TLS.ForAll(), names.IsZero() && s.Settings.TLS.NeedsCertificate():
			return nil // gin's middleware refuses it
		case storeio.IsKey(r.Path):
			return byMethod[r.Method]
		case r.Method == http.MethodPost:
			return byPath[string(r.Path)]
		}
		return nil
	}
}

// counted records the answers of h in the metric of its gin route. It also refuses the password guesses that h leaves.
func (s *Server) counted(metric *metrics.Route, h http1.Handler) http1.Handler {
	return func(r *http1.Request, a *http1.Answer) bool {
		begun := time.Now()
		if !h(r, a) && !s.RefuseFastGuess(r, a) {
			return false
		}
		metric.Answered(a.Status, time.Since(begun), false)
		return true
	}
}
