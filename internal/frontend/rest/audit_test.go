//go:build full

package rest

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/security/auditlog"
	"paxos/internal/wire"
	"paxos/test/support/testutil"
)

// auditLines returns a summary of each complete line in a node's audit log. It checks that every line has the required
// fields and no secret. A summary has these fields, if they are set: user, operator, verb, subject, keys (with * for a
// prefix), verdict, reason and revision.
func auditLines(t *testing.T, file string, n *testNode) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	testutil.Must(t, err)
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		var e auditlog.Entry
		testutil.Must(t, json.Unmarshal([]byte(line), &e))
		secret := slices.ContainsFunc([]string{secretText, password, "paxos_", "$2a$"},
			func(s string) bool { return strings.Contains(line, s) })
		if secret || e.Time.IsZero() || !strings.HasPrefix(e.Address, "127.0.0.1:") {
			t.Fatalf("a line has a secret, or lacks time or address: %s", line)
		}
		summary := fmt.Sprintln(e.Caller, e.Operator, e.Verb, e.Subject)
		for _, k := range e.Keys {
			summary += fmt.Sprintln(k.Verb, k.Key+map[bool]string{true: "*"}[k.Prefix])
		}
		if e.Node == n.id {
			lines = append(lines, strings.Join(strings.Fields(summary+fmt.Sprintln(e.Verdict, e.Reason, e.Revision)),
				" "))
		}
	}
	return lines
}

// wantAudit checks the node's audit log from the line want[0] on. It first sends a request that is denied, and waits
// for its line, so that all earlier lines are written.
func wantAudit(t *testing.T, file string, n *testNode, want ...string) {
	t.Helper()
	n.withTLS(&tls.Config{InsecureSkipVerify: true}).post(t, "/gossip", "")
	want = append(want, "POST /gossip denied 0")
	var got []string
	testutil.Until(t, "the last line is written", func() bool {
		got = auditLines(t, file, n)
		return slices.Contains(got, want[len(want)-1])
	})
	if diff := cmp.Diff(want, got[max(0, slices.Index(got, want[0])):]); diff != "" {
		t.Errorf("the audit log of %s (-want +got):\n%s", n.id, diff)
	}
}

func TestAuditLogRecordsUsersAndActions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit")
	g := newAuthCluster(t, "--audit-log", file)
	g.mustRequest(t, "PUT /auth/users/ann", `{"password":"`+password+`"}`) // must not be logged, nor its hash
	service := g.client.withTLS(g.authority.Client())
	want := []string{"test role-grant-permission writer write k* ok 1", "test auth-enable ok 1",
		"root test user-add ann ok 1", "root POST /auth/login ok 0"}
	root := loginForToken(t, service, client.Basic("root", password))
	reader, writer := client.Basic("reader", password), client.Basic("writer", password)
	for _, s := range []struct{ login, line, body, want string }{
		{writer, "PUT /kv/k", secretText, "writer put k ok 2"},
		{writer, "PUT /kv/k", secretText, "writer put k ok 3"},
		{writer, "PUT /kv/other", secretText, "writer put other denied 3"},
		{reader, "GET /kv/k", "", "reader GET /kv k ok 3"},
		{reader, "GET /kv/k", "", "reader GET /kv k ok 3"},
		{writer, "GET /lock/l", "", "writer GET /lock/:name locks/l/* denied 3"},
		{client.Basic(password, password), "PUT /kv/k", secretText, "PUT /kv k unauthenticated 0"},
		{root, "POST /kv/k", `{"increment":"1"}`, "root increment k failed not-a-number 3"},
		{root, "POST /kv", `{"commands":[{"value":"` + secretText + `"}]}`, "root send values/* ok 4"},
		{root, "POST /txn", `{"if":[{"key":"k","value":"not ` + secretText + `"}],
			"else":[{"delete":{"key":"k"}}]}`, "root txn compare k delete k ok condition-failed 5"},
		{root, "POST /send?wait=none", `{"value":"` + secretText + `"}`, "root send values/* unknown 0"},
	} {
		method, path, _ := strings.Cut(s.line, " ")
		if r, b := service.call(t, method, path, []byte(s.body), "Authorization",
			s.login); r.StatusCode == http.StatusBadRequest {
			t.Fatalf("%s: %s", s.line, b)
		}
		want = append(want, s.want)
	}
	program, err := client.New([]string{g.client.url}, client.WithTLS(g.authority.Client()),
		client.WithAuthorization(writer))
	testutil.Must(t, err)
	defer program.Close()
	_, err = program.Put(t.Context(), "k2", secretText)
	testutil.Must(t, err)
	service.call(t, http.MethodGet, "/kv/k2", nil, "Authorization", reader, "X-Requested-With", "the page")
	g.client.watch(t, "prefix=k") // it stays open
	wantAudit(t, file, g.client, append(want, "writer put k2 ok 7", "reader GET /kv k2 ok 7",
		"root test GET /watch k* ok 0")...)

	g.learner.withTLS(g.authority.Client()).call(t, http.MethodGet, "/snapshot", nil, "Authorization", reader)
	stream, err := http.NewRequest(http.MethodGet, g.learner.url+"/kv", nil)
	testutil.Must(t, err)
	stream.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {wire.ReadsProtocol}}
	accessResult(t, g.authority.Client(g.authority.Operator(t, "test")), stream)
	wantAudit(t, file, g.learner, "reader GET /snapshot denied 0", "test GET /kv ok 0")
	wantAudit(t, file, g.acceptor, "test POST /init ok 0")
}
