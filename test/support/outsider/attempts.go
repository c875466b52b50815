package outsider

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// attempt is a request that a caller without a credential sends, and that must be refused. Its line is a method and a
// path.
type attempt struct{ line, body string }

// repeatedAttempts has one request for each way to read or change the store. In base64, "Kw==" is "+", and "AA==" is
// the byte 0.
var repeatedAttempts = map[API][]attempt{
	paxos.ClientRole: {
		{"PUT /kv/planted?timeout=20s", "x"},
		{"PUT /auth/users/planted", `{"no_password":true}`},
		{"GET /kv/?prefix&consistency=stale", ""},
		{"GET /kv/?prefix&consistency=stale&limit=1", ""},
	},
	paxos.LearnerRole: {
		{"GET /kv/?prefix&consistency=stale", ""},
		{"GET /kv/?prefix&consistency=stale&limit=1", ""},
		{"GET /snapshot", ""},
		{"GET /chosen", ""},
	},
	Consul: {
		{"GET /v1/kv/?recurse&stale", ""},
		{"PUT /v1/kv/planted", "x"},
	},
	Etcd: {
		{"POST /v3/kv/range", `{"key":"AA==","range_end":"AA==","serializable":true}`},
		{"POST /v3/kv/put", `{"key":"Kw==","value":"Kw=="}`},
	},
}

// consulAndEtcdAttempts are further routes of Consul's and etcd's APIs, which access.md does not list one by one.
var consulAndEtcdAttempts = map[API][]attempt{
	Consul: {
		{"PUT /v1/txn", `[{"KV":{"Verb":"set","Key":"planted"}}]`},
		{"PUT /v1/session/create", `{}`},
		{"PUT /v1/agent/service/register", `{"Name":"planted"}`},
		{"GET /v1/catalog/services?stale", ""},
	},
	Etcd: {
		{"POST /v3/lease/grant", `{"TTL":60}`},
		{"POST /v3/auth/user/list", `{}`},
		{"POST /v3/maintenance/hash", `{}`},
	},
}

var (
	routeInTable  = regexp.MustCompile("`((?:GET|PUT|POST|DELETE) /[^`]*)`")
	pathParameter = regexp.MustCompile(`[:*]\w+`)
)

// documentedAttempts returns the routes that access.md denies to a caller without a credential.
func documentedAttempts(t testing.TB) (list []attempt) {
	page, err := os.ReadFile(filepath.Join(testutil.Root(t), "docs/reference/access.md"))
	testutil.Must(t, err)
	for row := range strings.Lines(string(page)) {
		if cells := strings.Split(row, " | "); len(cells) > 2 && strings.HasPrefix(cells[1], "40") {
			for _, route := range routeInTable.FindAllStringSubmatch(cells[0], -1) {
				list = append(list, attempt{pathParameter.ReplaceAllString(route[1], "1"), "{}"})
			}
		}
	}
	if len(list) < 100 {
		t.Fatalf("access.md has only %d routes that are denied", len(list))
	}
	return list
}
