package consul

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/internal/frontend/edge"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
)

// request is a parsed HTTP request to Consul's API, with what is known of its caller.
type request struct {
	name        string // the rest of the path: a key, a prefix, a session or a node
	separator   string // set by getNames: a read may skip keys that are equal up to it
	query       url.Values
	body        []byte // nil until the caller is identified
	startTime   time.Time
	header      http.Header
	age         time.Duration // the age of the state that was read last
	peer        *edge.Peer
	credentials store.Credentials
	caller      store.Caller // the user whom the credentials identify
	// auditEntry is the request's line in the audit log. Handlers fill in the verb, and the keys as the caller named
	// them.
	auditEntry auditlog.Entry
}

func readRequest(r *http.Request) (_ *request, err error) {
	q := &request{peer: edge.PeerOf(r), startTime: time.Now(), header: r.Header}
	// URL.Query would silently drop malformed parameters, so a write could lose its condition.
	if q.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return nil, badRequest("Invalid query: %v", err)
	}
	if err := checkScopeOf(q.query, r.Header); err != nil {
		return nil, err
	}
	q.credentials = q.peer.Credentials(cmp.Or(q.query.Get("token"), r.Header.Get("X-Consul-Token"),
		r.Header.Get("Authorization")))
	return q, nil
}

// uintParam returns a numeric query parameter, or 0 if it is missing.
func (r *request) uintParam(name string) (uint64, error) {
	if !r.query.Has(name) {
		return 0, nil
	}
	n, err := strconv.ParseUint(r.query.Get(name), 10, 64)
	if err != nil {
		return 0, badRequest("Invalid %s: %.40q is not a number from 0 to 2^64-1", name, r.query.Get(name))
	}
	return n, nil
}

// oneOf returns which of the named parameters a request has, or "" for none. It refuses a request that has two.
func (r *request) oneOf(names ...string) (found string, _ error) {
	for _, name := range names {
		if r.query.Has(name) && found != "" {
			return "", badRequest("Conflicting flags: use either %s or %s", found, name)
		} else if r.query.Has(name) {
			found = name
		}
	}
	return found, nil
}
