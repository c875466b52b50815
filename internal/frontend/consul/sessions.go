package consul

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

// A Consul session is stored as a lease, and an annotation that describes it. If it has a lock delay, it also has a
// delay lease, which ends that much later and keeps the session's locks blocked meanwhile.

// createSession grants the leases, and then writes the annotations that describe the session, name its owner and bind
// it to its checks. If a step fails, the caller never gets the ID, and the leases expire.
func (s *Server) createSession(ctx context.Context, r *request) (answer, error) {
	options, leaseTTL, err := s.parseSession(r.body)
	if err != nil {
		return answer{}, err
	}
	options.Node = cmp.Or(options.Node, s.Catalog.NodeOf(r.peer.Address).Name)
	created := session{ID: newSessionID(), sessionOptions: options}
	puts, err := s.Catalog.Bind(ctx, r.caller, created.dependent())
	if err != nil {
		return answer{}, err
	}
	for _, lease := range created.leases() {
		if _, err := s.Store.DoWithRetries(ctx, r.caller, kv.Grant{ID: lease, TTL: logTime(leaseTTL)}); err != nil {
			return answer{}, err
		}
		leaseTTL += time.Duration(options.LockDelay)
	}
	put := &kv.Put{Key: sessionSpan(created.ID).Key, Value: toJSON(options), Lease: leaseOf(created.ID)}
	puts = append(puts, kv.Op{Put: put})
	for _, lease := range created.leases() {
		if r.caller.User != "" {
			puts = append(puts, kv.Op{Put: &kv.Put{Key: kv.OwnerKey(r.caller.User, lease), Lease: lease}})
		}
	}
	_, err = s.Store.DoWithRetries(ctx, r.caller, kv.Flat{Txn: kv.Txn{Then: puts}})
	r.auditEntry.Subject = created.ID
	return jsonAnswer(struct{ ID string }{created.ID}), err
}

func errNotOwner(caller store.Caller) error {
	return &serve.Error{Code: kv.FailDenied, Detail: fmt.Sprintf("the session is another user's, or user %q may not "+
		"write all keys that it holds", caller.User)}
}

// checkSessionID refuses a text that is not a session ID.
func checkSessionID(text string) error {
	if text == "" {
		return badRequest("Missing session: the path must end with its ID")
	} else if !isSessionID(text) {
		return badRequest("Invalid session: %.40q is not a lower-case UUID", text)
	}
	return nil
}

// findSession returns the session that a request names, or nil if there is none.
func (s *Server) findSession(ctx context.Context, r *request) (*session, error) {
	if err := checkSessionID(r.name); err != nil {
		return nil, err
	}
	found, err := s.readState(ctx, r, store.Latest, []kv.Op{rangeOp(sessionSpan(r.name))})
	if err != nil {
		return nil, err
	}
	return onlySession(found.responses[0])
}

// renewSession renews the leases of the session that the request names.
func (s *Server) renewSession(ctx context.Context, r *request) (answer, error) {
	notFound := textAnswer(http.StatusNotFound, "Session id '"+r.name+"' not found")
	found, err := s.findSession(ctx, r)
	if found == nil {
		return notFound, err
	}
	result, err := s.Store.Renew(ctx, r.caller, found.leases())
	switch {
	case err != nil:
		return answer{}, err
	case result.Responses[0].More: // the renewal was denied
		return answer{}, errNotOwner(r.caller)
	case result.Responses[0].Count == 0:
		return notFound, nil
	}
	return listAnswer([]*session{found}), nil
}

// destroySession revokes the delay lease first. So a caller that is woken by the release of a lock finds no lock delay.
func (s *Server) destroySession(ctx context.Context, r *request) (answer, error) {
	found, err := s.findSession(ctx, r)
	if found == nil {
		return jsonAnswer(true), err
	}
	for _, lease := range slices.Backward(found.leases()) {
		switch _, err := s.Store.DoWithRetries(ctx, r.caller, kv.Revoke{ID: lease}); {
		case serve.CodeOf(err) == kv.FailDenied:
			return answer{}, errNotOwner(r.caller)
		case err != nil && serve.CodeOf(err) != kv.FailNoLease:
			return answer{}, err
		}
	}
	return jsonAnswer(true), nil
}

func (s *Server) getSession(ctx context.Context, r *request) (answer, error) {
	if err := checkSessionID(r.name); err != nil {
		return answer{}, err
	}
	return s.readSessions(ctx, r, sessionSpan(r.name), "")
}

// listSessions answers with all sessions, or those of the node in the path.
func (s *Server) listSessions(ctx context.Context, r *request) (answer, error) {
	return s.readSessions(ctx, r, kv.Public.Span(kv.Prefix(sessionPrefix)), r.name)
}

// readSessions answers with the sessions in a span of annotations. If node is not "", it lists only that node's
// sessions.
func (s *Server) readSessions(ctx context.Context, r *request, span kv.Span, node string) (answer, error) {
	found, err := s.read(ctx, r, rangeOp(span))
	if err != nil {
		return answer{}, err
	}
	var list []*session
	for _, annotation := range found.responses[0].KVs {
		sess, err := sessionOf(&annotation)
		if err != nil {
			return answer{}, err
		}
		if node == "" || sess.Node == node {
			list = append(list, sess)
		}
	}
	a := listAnswer(list)
	a.index = found.index
	return a, nil
}
