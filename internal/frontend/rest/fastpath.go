package rest

import (
	"net/http"
	"time"

	"paxos/internal/base/tuning"
	"paxos/internal/http/http1"
	"paxos/internal/http/httpio"
)

// fastRoutes returns the handlers of the fast path. Each one stands in for a gin route: it gives the same answer, or
// leaves the request to that route.
func (s *Server) fastRoutes() map[routeKey]http1.Handler {
	switch {
	case s.reads != nil:
		return map[routeKey]http1.Handler{{http.MethodGet, "/kv/*key"}: s.auditFastGet(s.reads.FastGet)}
	case s.writes != nil:
		return map[routeKey]http1.Handler{
			{http.MethodGet, "/kv/*key"}:  s.auditFastGet(s.relay.FastGet),
			{http.MethodPut, "/kv/*key"}:  s.writes.FastPut,
			{http.MethodPost, "/kv/*key"}: s.writes.FastPost,
			{http.MethodPost, "/kv"}:      s.writes.FastMany,
			{http.MethodPost, "/send"}:    s.writes.FastSend,
		}
	}
	return nil
}

// newListener returns the listener in front of net/http. It does the TLS handshakes, and with --fast-path it answers
// the requests of fastRoutes.
func (s *Server) newListener() *http1.Listener {
	options := http1.Options{
		AllowHost:      s.parts.Guard.AllowsHost,
		OnPanic:        s.parts.Faults.Panicked,
		OnAcceptError:  s.parts.Faults.AcceptFailed,
		FirstTimeout:   headerTimeout,
		IdleTimeout:    idleTimeout,
		ReadTimeout:    fastTimeout,
		WriteTimeout:   s.PartTimeout,
		MaxBodyBytes:   httpio.FastBytes,
		KeepHandedOver: !tuning.Has(s.Settings.Tuning, tuning.Connections),
	}
	if s.parts.Identity != nil {
		options.Secure = s.secure
	}
	if s.Settings.FastPath {
		options.Route = s.fastRouter()
	}
	return http1.New(options)
}

// fastRouter returns a function that selects a request's handler among fastRoutes, or nil.
func (s *Server) fastRouter() func(*http1.Request) http1.Handler {
	byMethod := map[string]http1.Handler{} // of /kv/*key
	byPath := map[string]http1.Handler{}   // of the other routes, which are all for POST
	for route, h := range s.fastRoutes() {
		if route.path == "/kv/*key" {
			byMethod[route.method] = s.counted(route, h)
		} else {
			byPath[route.path] = s.counted(route, h)
		}
	}
	return func(r *http1.Request) http1.Handler {
		switch {
		case r.Peer == nil && s.Settings.TLS.ForAll():
			return nil // guard refuses it
		case httpio.IsKey(r.Path):
			return byMethod[r.Method]
		case r.Method == http.MethodPost:
			return byPath[string(r.Path)]
		}
		return nil
	}
}

// counted records the answers of h in the metric of its gin route. It also refuses the password guesses that h leaves.
func (s *Server) counted(route routeKey, h http1.Handler) http1.Handler {
	metric := s.router.metrics[route]
	return func(r *http1.Request, a *http1.Answer) bool {
		begun := time.Now()
		if !h(r, a) && !s.RefuseFastGuess(r, a) {
			return false
		}
		metric.Answered(a.Status, time.Since(begun), false)
		return true
	}
}
