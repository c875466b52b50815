package client

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Consistency is a [ReadOption] that says how fresh a read must be. The default is [Linearizable].
// A read that cannot meet its consistency in time fails; it never returns older data.
type Consistency struct {
	name   string
	maxAge time.Duration
	token  string
}

var (
	// Linearizable reads see every write, by any client, that was acknowledged before the read
	// began. They need a quorum of acceptors.
	Linearizable = Consistency{name: "linearizable"}
	// Session reads see at least what this Client has already written to or read from the store.
	// They need only one learner that has caught up that far.
	Session = Consistency{name: "session"}
	// Stale reads return the state of one learner, however old it is.
	Stale = Consistency{name: "stale"}
)

// Bounded returns the consistency of reads whose data is out of date by at most age, in whole
// milliseconds. A learner that was up to date within that time answers without a quorum.
func Bounded(age time.Duration) Consistency { return Consistency{name: "bounded", maxAge: age} }

// SessionAfter is like [Session], but reads see at least what another Client has seen. The token
// comes from its [Client.SessionToken] or from one of its answers.
func SessionAfter(token string) Consistency { return Consistency{name: "session", token: token} }

// ParseConsistency parses "linearizable" (or ""), "session", "bounded" or "stale". maxAge must be
// at least 1 ms for "bounded", and 0 otherwise.
func ParseConsistency(name string, maxAge time.Duration) (Consistency, error) {
	switch name {
	case "", "linearizable", "session", "stale":
		if maxAge != 0 {
			return Consistency{}, fmt.Errorf("a maximum age requires the consistency bounded, not %q", name)
		}
		if name == "" {
			name = "linearizable"
		}
	case "bounded":
		if maxAge < time.Millisecond {
			return Consistency{}, fmt.Errorf("the consistency bounded needs a maximum age of at least 1ms, not %v",
				maxAge)
		}
	default:
		return Consistency{}, fmt.Errorf("consistency %q is not one of linearizable, session, bounded, stale", name)
	}
	return Consistency{name: name, maxAge: maxAge}, nil
}

// String returns the name, followed by the age for Bounded.
func (l Consistency) String() string {
	switch l.name {
	case "":
		return Linearizable.name
	case "bounded":
		return l.name + " " + l.maxAge.String()
	}
	return l.name
}

func (l Consistency) read(r *readSettings) { r.consistency = l }

func (l Consistency) addTo(c *Client, query url.Values, header http.Header) {
	if l.name == "" || l == Linearizable {
		return
	}
	query.Set("consistency", l.name)
	if l.name == "bounded" {
		query.Set("max_age", l.maxAge.String())
	}
	if token := l.tokenAt(c); token != "" {
		header.Set(HeaderToken, token)
	}
}

// tokenAt returns the session token that a read of c sends, or "".
func (l Consistency) tokenAt(c *Client) string {
	if l.name == "session" && l.token == "" {
		return c.SessionToken()
	}
	return l.token
}

// ReadOption configures a read. See [Consistency], [AtRevision], [Limit], [PageSize] and [KeysOnly].
type ReadOption interface{ read(*readSettings) }

type readSettings struct {
	consistency Consistency
	query       url.Values
	limit, page int // the most keys in total, and per page; 0 means unset
}

type readOption func(*readSettings)

func (o readOption) read(r *readSettings) { o(r) }

// AtRevision reads the store as it was at a revision; 0 means the latest. The read returns
// [ErrCompacted] if the revision is no longer kept.
func AtRevision[N ~uint64](revision N) ReadOption {
	return readOption(func(r *readSettings) {
		if revision != 0 {
			r.query.Set("revision", number(revision))
		}
	})
}

// Limit sets the most keys that [Client.Range] returns; 0 means all. For [Client.Page] it limits
// the page, and must not exceed 10,000.
func Limit(keys int) ReadOption { return readOption(func(r *readSettings) { r.limit = keys }) }

// PageSize sets how many keys [Client.Range] fetches per request, from 1 to 10,000. The default is 1,000.
func PageSize(keys int) ReadOption { return readOption(func(r *readSettings) { r.page = keys }) }

// KeysOnly omits the values from the answer.
func KeysOnly() ReadOption {
	return readOption(func(r *readSettings) { r.query.Set("keys_only", "") })
}

func readOptions(opts []ReadOption) readSettings {
	r := readSettings{query: url.Values{}}
	for _, o := range opts {
		o.read(&r)
	}
	return r
}

func (c *Client) readRequest(path string, opts []ReadOption) request {
	r := readOptions(opts)
	size := r.page
	if r.limit != 0 && (size == 0 || r.limit < size) {
		size = r.limit
	}
	if size != 0 {
		r.query.Set("limit", strconv.Itoa(size))
	}
	header := http.Header{"Accept": {"application/json"}}
	r.consistency.addTo(c, r.query, header)
	return request{method: http.MethodGet, path: path, query: r.query, idempotent: true, acceptsTimeout: true,
		header: header}
}
