package consul

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// freshness returns how old the answer to a request may be: MaxAge normally, and OutageAge while there is no quorum. A
// read is linearizable unless it has the parameter stale or max_stale. Then max_stale and the header Cache-Control each
// bound the age. Without either, the bound is store.KnownAge, which admits any learner that has caught up at least
// once.
func (r *request) freshness() (store.Freshness, error) {
	mode, err := r.oneOf("consistent", "stale")
	if err != nil {
		return store.Latest, err
	}
	bound, text := store.KnownAge, r.query.Get("max_stale")
	if text != "" {
		if bound, err = time.ParseDuration(text); err != nil || bound < 0 {
			return store.Latest, badRequest("Invalid max_stale: %.40q is not a duration such as 10s", text)
		}
	}
	if mode == "consistent" || mode == "" && text == "" {
		return store.Latest, nil
	}
	fresh, err := r.cacheControl()
	return store.Within(min(fresh.MaxAge, bound), min(fresh.OutageAge, bound)), err
}

// cacheControl returns the bounds in the header Cache-Control. As in Consul, the header applies only if the request has
// the parameter cached. Otherwise the result is store.CaughtUp, in which both ages are store.KnownAge.
func (r *request) cacheControl() (store.Freshness, error) {
	if !r.query.Has("cached") {
		return store.CaughtUp, nil
	}
	maxAge, ifError := store.KnownAge, time.Duration(0)
	for directive := range strings.SplitSeq(strings.Join(r.header.Values("Cache-Control"), ","), ",") {
		name, value, _ := strings.Cut(strings.ToLower(strings.TrimSpace(directive)), "=")
		age, err := time.ParseDuration(strings.Trim(value, `"`) + "s")
		switch {
		case name == "must-revalidate" || name == "no-cache":
			maxAge = 0
		case name != "max-age" && name != "stale-if-error":
		case err != nil || age < 0:
			return store.Latest, badRequest("Invalid Cache-Control: %.40q needs a number of seconds", directive)
		case name == "max-age":
			maxAge = min(maxAge, age)
		default:
			ifError = min(age, store.KnownAge)
		}
	}
	return store.Within(maxAge, max(maxAge, ifError)), nil
}

// readRanges reads ranges from one state of the store, and records that state's age in the request.
func (s *Server) readRanges(ctx context.Context, r *request, fresh store.Freshness,
	ranges []kv.Op) (store.Answer, error) {
	q := &store.Query{Kind: store.QueryRead, Txn: kv.Flat{Txn: kv.Txn{Then: ranges}}, Separator: r.separator}
	a, err := s.Store.Ask(ctx, r.caller, fresh, q)
	r.age = a.Age()
	return a, err
}

// setStateHeaders sets the headers that describe the state an answer was read from. It avoids Header.Set, which would
// change Consul's spelling of their names.
func (s *Server) setStateHeaders(h http.Header, r *request, index kv.Revision) {
	h["X-Consul-Index"] = []string{strconv.FormatUint(uint64(index), 10)}
	h["X-Consul-KnownLeader"] = []string{strconv.FormatBool(s.Status().Leader != "")}
	h["X-Consul-LastContact"] = []string{strconv.FormatInt(r.age.Milliseconds(), 10)}
	if r.query.Has("cached") {
		h.Set("Age", strconv.FormatInt(int64(r.age/time.Second), 10))
	}
}
