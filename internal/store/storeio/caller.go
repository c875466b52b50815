package storeio

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/node/httpio"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/paxos"
)

// CredentialsOf returns the credentials of a request. A client service may name a user whose certificate it has
// verified itself, and that name takes precedence. Otherwise the credentials come from an authorization header, or from
// the certificate of the connection.
func CredentialsOf(r *http.Request) store.Credentials {
	peer := httpio.Peer(r.Context())
	name, err := url.PathUnescape(r.Header.Get(HeaderCertificate))
	if err == nil && name != "" && peer.HasRole(paxos.ClientRole) {
		return store.Credentials{Certificate: name, Stamp: certs.ParseStamp(r.Header.Get(HeaderStamp))}
	}
	values := r.Header.Values(api.HeaderAuthorization)
	if len(values) == 0 {
		values = r.Header.Values("Authorization")
	}
	return Credentials(strings.Join(values, ", "), r.RemoteAddr, peer)
}

type callerKey struct{}

// caller is the sender of a request, with the credentials by which Identify has authenticated it.
type caller struct {
	store.Caller
	logins    *store.LoginCache
	proof     store.Credentials
	unchecked bool // the login may be out of date: no learner has checked a password or token for this request
}

// Identify is middleware that authenticates the caller, from the cache of logins if possible. The following handlers
// get the result from CallerOf.
//
// Identify also sets the name under which the request queues for memory, so that callers are served fairly. That is the
// user, or else the caller's address. A learner takes that address from the client service that has forwarded the
// request.
func (e *Endpoint) Identify(c *gin.Context) {
	identified := caller{logins: e.Logins, proof: origin(c.Request).ForwardedCredentials(CredentialsOf(c.Request))}
	login, cached := e.Logins.Known(identified.proof)
	if !cached {
		var err error
		span := budget.TimingOf(c.Request.Context()).Begin()
		login, err = e.Logins.Login(c.Request.Context(), identified.proof)
		if span.End(timing.Learner); err != nil {
			httpio.Fail(c, err)
			return
		}
	}
	identified.Caller = origin(c.Request).As(login)
	// A certificate counts as unchecked, because a lagging learner may give it the login from before a password change,
	// although the certificate is still valid.
	identified.unchecked = cached || login.User == "" || identified.proof.Certificate != ""
	name := identified.Name()
	forwardedFrom := c.GetHeader(HeaderCaller)
	if forwardedFrom != "" && identified.User == "" && e.Settings.Role == paxos.LearnerRole {
		if address, err := netip.ParseAddrPort(forwardedFrom); err == nil && address.Addr().Zone() == "" {
			name = forwardedFrom
		}
	}
	if t := httpio.TicketOf(c); identified.User == "" || e.IsForwarded(c) {
		t.SetCaller(name)
	} else {
		t.SetUser(name)
	}
	setCaller(c, identified)
}

// IsForwarded reports whether a request is a client service's read at this learner, on behalf of a caller. With TLS
// only the certificate counts.
func (e *Endpoint) IsForwarded(c *gin.Context) bool {
	ctx := c.Request.Context()
	return e.Settings.Role == paxos.LearnerRole && (httpio.Peer(ctx).HasRole(paxos.ClientRole) ||
		!httpio.IsSecure(ctx) && c.GetHeader(HeaderCaller) != "")
}

// setCaller stores the caller in the request's context. It changes the request in place, which httpio.Endpoint.InParts
// has already copied.
func setCaller(c *gin.Context, identified caller) {
	*c.Request = *c.Request.WithContext(context.WithValue(c.Request.Context(), callerKey{}, &identified))
}

// RetryableLoginError handles a request whose login the store has refused. If that login may be out of date, it drops
// the login from the cache and logs in again. It returns the refusal of that login, or else store.LoginEnded, which
// invites a retry. It returns nil if the login was not out of date.
func RetryableLoginError(c *gin.Context) error {
	identified, found := c.Request.Context().Value(callerKey{}).(*caller)
	if !found || !identified.unchecked || identified.proof == (store.Credentials{}) {
		return nil
	}
	identified.logins.Forget(identified.proof)
	if _, err := identified.logins.Login(c.Request.Context(), identified.proof); store.IsUnauthenticated(err) {
		return err
	}
	return store.LoginEnded()
}

// origin returns the caller as the request's connection identifies it, before any login.
func origin(r *http.Request) store.Caller {
	peer := httpio.Peer(r.Context())
	return store.Caller{Address: r.RemoteAddr, Operator: peer.Operator, IsService: peer.HasRole(paxos.ClientRole),
		Trace: TraceOf(r.Header)}
}

// IsIdentified reports whether Identify has let a request pass.
func IsIdentified(c *gin.Context) bool { return c.Request.Context().Value(callerKey{}) != nil }

// CallerOf returns the caller that Identify has authenticated. If Identify has not run, the caller has no user.
func CallerOf(c *gin.Context) store.Caller {
	identified, found := c.Request.Context().Value(callerKey{}).(*caller)
	if !found {
		return origin(c.Request)
	}
	return identified.Caller
}

// StreamCaller is the caller that opened a stream. It logs in again when its login expires or is refused. Only one
// goroutine may call Caller; any may call Refuse.
type StreamCaller struct {
	// Origin is the caller as the connection identifies it, before any login.
	Origin      store.Caller
	Credentials store.Credentials
	login       store.Login
	refused     atomic.Bool
}

// NewStreamCaller returns the caller of a request that goes on to carry commands or reads.
func NewStreamCaller(c *gin.Context) *StreamCaller {
	return &StreamCaller{Origin: CallerOf(c), Credentials: CredentialsOf(c.Request)}
}

// Caller returns the stream's caller, with a login that is valid at now.
func (s *StreamCaller) Caller(ctx context.Context, cache *store.LoginCache, now time.Time) (store.Caller, error) {
	if s.refused.CompareAndSwap(true, false) {
		cache.Forget(s.Credentials)
		s.login = store.Login{}
	}
	if !cache.IsCurrent(&s.login, now) {
		var err error
		if s.login, err = cache.Login(ctx, s.Credentials); err != nil {
			return s.Origin.As(store.Login{}), err
		}
	}
	return s.Origin.As(s.login), nil
}

// Refuse records that the store has refused the login before it expired.
func (s *StreamCaller) Refuse() { s.refused.Store(true) }

// RetryableLoginError is like the function of that name, for a command of the stream. The next command logs in again.
func (s *StreamCaller) RetryableLoginError() error {
	if s.Credentials == (store.Credentials{}) {
		return nil
	}
	s.Refuse()
	return store.LoginEnded()
}
