package consul

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"paxos/internal/store/flat"
)

// The query and the header Cache-Control decide how old an answer may be, normally and during an outage.
// flat.CaughtUp allows any learner that has caught up at least once.
func TestFreshnessOfARequest(t *testing.T) {
	seconds := func(maxAge, inOutage time.Duration) *flat.Freshness {
		return &flat.Freshness{MaxAge: maxAge * time.Second, OutageAge: inOutage * time.Second}
	}
	for _, c := range []struct {
		query, cacheControl string
		want                *flat.Freshness // nil for status 400
	}{
		{"cached", "max-age=9", &flat.Linearizable},
		{"consistent&max_stale=5s", "", &flat.Linearizable},
		{"stale&max_stale=0", "", &flat.Linearizable},
		{"stale&cached", "must-revalidate, max-age=9", &flat.Linearizable},
		{"stale", "no-cache", &flat.CaughtUp},
		{"stale&cached", "private, stale-if-error=9", &flat.CaughtUp},
		{"max_stale=9223372036854775807ns", "", &flat.CaughtUp},
		{"max_stale=5s", "", seconds(5, 5)},
		{"max_stale=5s&cached", "Max-Age=2,stale-if-error=9", seconds(2, 5)},
		{"stale&consistent", "", nil},
		{"max_stale=5", "", nil},
		{"max_stale=-1s", "", nil},
		{"stale&cached", "max-age", nil},
		{"stale&cached", "stale-if-error=-1", nil},
	} {
		query, _ := url.ParseQuery(c.query)
		got, err := (&request{query: query, header: http.Header{"Cache-Control": {c.cacheControl}}}).freshness()
		refused := err != nil && errorAnswer(err).status == http.StatusBadRequest
		if refused != (c.want == nil) || !refused && got != *c.want {
			t.Errorf("?%s with %q: got %v, %v; want %v", c.query, c.cacheControl, got, err, c.want)
		}
	}
}
