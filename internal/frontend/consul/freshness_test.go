package consul

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"paxos/internal/store"
)

// The query and the header Cache-Control decide how old an answer may be, normally and during an outage.
// store.CaughtUp allows any learner that has caught up at least once.
func TestFreshnessOfARequest(t *testing.T) {
	seconds := func(maxAge, inOutage time.Duration) *store.Freshness {
		return new(store.Within(maxAge*time.Second, inOutage*time.Second))
	}
	for _, c := range []struct {
		query, cacheControl string
		want                *store.Freshness // nil for status 400
	}{
		{"cached", "max-age=9", &store.Latest},
		{"consistent&max_stale=5s", "", &store.Latest},
		{"stale&max_stale=0", "", &store.Latest},
		{"stale&cached", "must-revalidate, max-age=9", &store.Latest},
		{"stale", "no-cache", &store.CaughtUp},
		{"stale&cached", "private, stale-if-error=9", &store.CaughtUp},
		{"max_stale=9223372036854775807ns", "", &store.CaughtUp},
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
