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

// request is an HTTP request.
type request struct {
	name   string // the rest of the path: a key, a prefix, a session or a node
	query  url.Values
	body   []byte // is read when the caller is identified
	begun  time.Time
	header http.Header
	age    time.Duration // of the state that was read last
	peer   *edge.Peer
	proof  store.Credentials
	by     store.Caller // whom the proof names
	// asked is the line of the audit log. Handlers fill in the verb and the keys, as the caller has named them.
	asked auditlog.Entry
}

func readRequest(r *http.Request) (_ *request, err error) {
	q := &request{peer: edge.PeerOf(r), begun: time.Now(), header: r.Header}
	// URL.Query would drop what it cannot read, and a write would lose its condition.
	if q.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return nil, badRequest("Invalid query: %v", err)
	}
	if err := checkScopeOf(q.query, r.Header); err != nil {
		return nil, err
	}
	q.proof = q.peer.Credentials(cmp.Or(q.query.Get("token"), r.Header.Get("X-Consul-Token"),
		r.Header.Get("Authorization")))
	return q, nil
}

// number gives a parameter, 0 if it is missing.
func (r *request) number(name string) (uint64, error) {
	if !r.query.Has(name) {
		return 0, nil
	}
	n, err := strconv.ParseUint(r.query.Get(name), 10, 64)
	if err != nil {
		return 0, badRequest("Invalid %s: %.40q is not a number from 0 to 2^64-1", name, r.query.Get(name))
	}
	return n, nil
}

// oneOf gives which of the parameters a request has, "" for none. It refuses a request that has two.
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
