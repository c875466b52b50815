package consul

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store/flat"
	"paxos/internal/store/query"
)

// freshness returns how old the answer to a request may be: MaxAge normally, and OutageAge while there is no quorum. A
// read is linearizable unless it has the parameter stale or max_stale. Then max_stale and the header Cache-Control each
// bound the age. Without either, the bound is flat.KnownAge, which admits any learner that has caught up at least once.
func (r *request) freshness() (flat.Freshness, error) {
	mode, err := r.oneOf("consistent", "stale")
	if err != nil {
		return flat.Linearizable, err
	}
	bound, text := flat.KnownAge, r.query.Get("max_stale")
	if text != "" {
		if bound, err = time.ParseDuration(text); err != nil || bound < 0 {
			return flat.Linearizable, badRequest("Invalid max_stale: %.40q is not a duration such as 10s", text)
		}
	}
	if mode == "consistent" || mode == "" && text == "" {
		return flat.Linearizable, nil
	}
	fresh, err := r.cacheControl()
	return flat.Freshness{MaxAge: min(fresh.MaxAge, bound), OutageAge: min(fresh.OutageAge, bound)}, err
}

// cacheControl returns the bounds in the header Cache-Control. As in Consul, the header applies only if the request has
// the parameter cached. Otherwise the result is flat.CaughtUp, in which both ages are flat.KnownAge.
func (r *request) cacheControl() (flat.Freshness, error) {
	if !r.query.Has("cached") {
		return flat.CaughtUp, nil
	}
	maxAge, ifError := flat.KnownAge, time.Duration(0)
	for directive := range strings.SplitSeq(strings.Join(r.header.Values("Cache-Control"), ","), ",") {
		name, value, _ := strings.Cut(strings.ToLower(strings.TrimSpace(directive)), "=")
		age, err := time.ParseDuration(strings.Trim(value, `"`) + "s")
		switch {
		case name == "must-revalidate" || name == "no-cache":
			maxAge = 0
		case name != "max-age" && name != "stale-if-error":
		case err != nil || age < 0:
			return flat.Linearizable, badRequest("Invalid Cache-Control: %.40q needs a number of seconds", directive)
		case name == "max-age":
			maxAge = min(maxAge, age)
		default:
			ifError = min(age, flat.KnownAge)
		}
	}
	return flat.Freshness{MaxAge: maxAge, OutageAge: max(maxAge, ifError)}, nil
}

// readRanges reads ranges from one state of the store, and records that state's age in the request.
func (s *Server) readRanges(ctx context.Context, r *request, fresh flat.Freshness,
	ranges []kv.Op) (query.Answer, error) {
	q := &query.Query{Kind: query.Read, Txn: kv.Flat{Txn: kv.Txn{Then: ranges}}, Separator: r.separator}
	a, err := s.Store.Ask(ctx, r.caller, fresh, q)
	r.age = flat.AgeOf(&a)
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
