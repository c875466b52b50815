package consul

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/internal/edge"
	"paxos/internal/store"
	"paxos/internal/store/flat"
)

// bodyTimeout is how long the body of a request may take.
const bodyTimeout = 30 * time.Second

// request is an HTTP request that has come in whole.
type request struct {
	name  string // the rest of the path: a key, a prefix, a session or a node
	query url.Values
	body  []byte
	begun time.Time
	peer  *edge.Peer
	proof store.Credentials
	by    store.Caller // whom the proof names
}

func readRequest(w http.ResponseWriter, r *http.Request, bodyBytes int64) (_ *request, err error) {
	q := &request{peer: edge.PeerOf(r), begun: time.Now()}
	if q.body, err = readBody(w, r, bodyBytes); err != nil {
		w.Header().Set("Connection", "close")
		return nil, err
	}
	// URL.Query would drop what it cannot read, and a write would lose its condition.
	if q.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return nil, badRequest("Invalid query: %v", err)
	}
	q.proof = q.peer.Credentials(cmp.Or(q.query.Get("token"), r.Header.Get("X-Consul-Token"),
		r.Header.Get("Authorization")))
	return q, nil
}

func readBody(w http.ResponseWriter, r *http.Request, most int64) ([]byte, error) {
	if r.ContentLength == 0 {
		return nil, nil
	}
	conn := http.NewResponseController(w)
	if err := conn.SetReadDeadline(time.Now().Add(bodyTimeout)); err != nil {
		return nil, err
	}
	tooLarge := func() error {
		return refuse(http.StatusRequestEntityTooLarge, "Request body too large: at most %d bytes are allowed", most)
	}
	if r.ContentLength > most {
		return nil, tooLarge()
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, most))
	if _, is := errors.AsType[*http.MaxBytesError](err); is {
		return nil, tooLarge()
	} else if err != nil {
		return nil, badRequest("Request body incomplete: all of it must come within %v: %v", bodyTimeout, err)
	}
	return body, conn.SetReadDeadline(time.Time{})
}

// number gives a parameter, 0 if it is missing.
func (r *request) number(name string) (uint64, error) {
	if !r.query.Has(name) {
		return 0, nil
	}
	n, err := strconv.ParseUint(r.query.Get(name), 10, 64)
	if err != nil {
		return 0, badRequest("Invalid %s: %.40q is no number from 0 to 2^64-1", name, r.query.Get(name))
	}
	return n, nil
}

// oneOf gives which of the parameters a request has, "" for none. It refuses a request that has two.
func (r *request) oneOf(names ...string) (found string, _ error) {
	for _, name := range names {
		if r.query.Has(name) && found != "" {
			return "", badRequest("Conflicting flags: give either %s or %s", found, name)
		} else if r.query.Has(name) {
			found = name
		}
	}
	return found, nil
}

func (r *request) freshness() (flat.Freshness, error) {
	mode, err := r.oneOf("consistent", "stale")
	if mode == "stale" {
		return flat.Serializable, nil
	}
	return flat.Linearizable, err
}
