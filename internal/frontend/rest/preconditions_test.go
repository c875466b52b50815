package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// A cache assumes that equal ETags mean equal bytes. So the raw value has the key's revision as its tag, and the JSON
// form has that revision with a leading 0.
func TestEachRepresentationHasItsETag(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x") // revision 2
	for _, n := range w.readNodes() {
		for _, c := range []struct {
			accept, ifNoneMatch string
			status              int
			tag                 string
		}{
			{"*/*", "", 200, `"2"`}, {"application/json", "", 200, `"02"`},
			{"application/json;q=0, */*", "", 200, `"2"`},
			{"*/*", `"2"`, 304, `"2"`}, {"*/*", `"02"`, 200, `"2"`}, {"*/*", `"2-gzip"`, 200, `"2"`},
			{"*/*", `"1", "2-gzip", W/"2"`, 304, `"2"`},
			{"application/json", `"2"`, 200, `"02"`}, {"application/json", `"02"`, 304, `"02"`},
		} {
			headers := []string{"Accept", c.accept}
			if c.ifNoneMatch != "" {
				headers = append(headers, "If-None-Match", c.ifNoneMatch)
			}
			r, b := n.call(t, http.MethodGet, "/kv/k", nil, headers...)
			if r.StatusCode != c.status || r.Header.Get("ETag") != c.tag || r.Header.Get("Vary") != "Accept" {
				t.Errorf("%s, %+v: %d %v %s", n.id, c, r.StatusCode, r.Header, b)
			}
			if asJSON := strings.HasPrefix(string(b), "{"); c.status == 200 && asJSON != (c.tag == `"02"`) {
				t.Errorf("%s, %+v: %s", n.id, c, b)
			}
		}
	}
}

// A tag is the key's revision, or that revision with a leading 0 for the JSON form. A write may name both forms, and
// tags that belong to no key at all.
func TestWriteMayNameSeveralETags(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x")
	revision := 2
	for _, c := range []struct {
		header, tags string // # is the key's revision
		status       int
	}{
		{"If-Match", `"#"`, 200}, {"If-Match", `"0#"`, 200}, {"If-Match", `W/"#"`, 200}, {"If-Match", `"#", "0#"`, 200},
		{"If-Match", `"1", "#", "900000"`, 200}, {"If-Match", `"#-gzip", "#"`, 200}, {"If-Match", `"#-gzip"`, 412},
		{"If-Match", `"1", "900000"`, 412},
		{"If-None-Match", `"#-gzip"`, 200}, {"If-None-Match", `"1", "0#"`, 412},
		{"If-None-Match", `"1", "900000"`, 200},
		{"If-Match", `"a,b", "#"`, 200}, {"If-Match", `"a,#"`, 412}, {"If-None-Match", `"#,"`, 200},
		{"If-Match", `"#`, 400}, {"If-Match", `"#",`, 400},
	} {
		tags := strings.ReplaceAll(c.tags, "#", fmt.Sprint(revision))
		r, b := w.client.call(t, http.MethodPut, "/kv/k", []byte("y"), c.header, tags)
		if r.StatusCode != c.status {
			t.Errorf("%s: %s at revision %d: %d %s", c.header, tags, revision, r.StatusCode, b)
		}
		if r.StatusCode == http.StatusOK {
			_, err := fmt.Sscanf(r.Header.Get("ETag"), `"%d"`, &revision)
			testutil.Must(t, err)
		}
	}
}
