package consul

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
	"golang.org/x/crypto/bcrypt"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
)

// n.expect(status, text, method, path, body, header...) sends a request to a test node, and checks its status and that
// the answer contains the text.

// enableUsers creates the users root, ann, bob and reader. ann and bob may read and write below app/x, and reader may
// only read there. It returns a function that returns the name and value of a user's Authorization header.
func (n *testNode) enableUsers() (authHeader func(user string) []string) {
	hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
	n.must(err)
	for user, access := range map[string]kv.Access{kv.Root: kv.MayRead, "ann": kv.MayReadWrite, "bob": kv.MayReadWrite,
		"reader": kv.MayRead} {
		n.submit(kv.AddUser{Name: user, Hash: string(hash)})
		n.submit(kv.AddRole{Name: user})
		n.submit(kv.GrantRole{User: user, Role: user})
		n.submit(kv.GrantPermission{Role: user, Permission: kv.Permission{Span: kv.Prefix("app/x"), Access: access}})
	}
	n.submit(kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)})
	return func(user string) []string { return []string{"Authorization", client.Basic(user, "password")} }
}

func txnOf(verb, key string) string { return fmt.Sprintf(`[{"KV":{"Verb":%q,"Key":%q}}]`, verb, key) }

func TestWriteThatChangesNothingNeedsTheRightToWrite(t *testing.T) {
	n := newNode(t)
	n.put("app/x", "same")
	authHeader := n.enableUsers()
	for _, request := range []string{"PUT app/x", "PUT app/x?cas=1", "DELETE app/x-missing", "DELETE app/x?cas=1",
		"PUT app/x?release=" + newSessionID()} {
		method, path, _ := strings.Cut(request, " ")
		n.expect(403, "Permission denied", method, "/v1/kv/"+path, "same", authHeader("reader")...)
		n.expect(200, "", method, "/v1/kv/"+path, "same", authHeader("ann")...)
	}
	n.expect(403, "Permission denied", "PUT", "/v1/txn", txnOf("delete", "app/x-missing"), authHeader("reader")...)
	if revision := n.Store.Revision(); revision != 2 {
		t.Errorf("revision = %d, want 2: none of the requests may write", revision)
	}
}

func TestSessionBelongsToItsUserAndToRoot(t *testing.T) {
	n := newNode(t)
	authHeader := n.enableUsers()
	ann := n.clientWith(api.Config{HttpAuth: &api.HttpBasicAuth{Username: "ann", Password: "password"}})
	for _, destroyer := range []string{"ann", kv.Root} {
		id, _, err := ann.Session().Create(&api.SessionEntry{TTL: "1m"}, nil)
		n.must(err)
		for _, path := range []string{"session/destroy/", "session/renew/", "kv/app/x?acquire="} {
			n.expect(403, "Permission denied", "PUT", "/v1/"+path+id, "", authHeader("bob")...)
		}
		first, second := leasesOf(id) // the two leases that a session consists of
		for _, command := range []any{kv.Revoke{ID: first}, kv.Revoke{ID: second}, kv.KeepAlive{ID: first},
			kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "app/x2", Lease: first}}}},
			kv.Txn{Then: []kv.Op{deleteOp(kv.Span{Key: kv.OwnerKey("ann", first)})}}} {
			_, err := n.Store.DoWithRetries(t.Context(), store.Caller{Identity: kv.Identity{User: "bob"}}, command)
			if serve.CodeOf(err) != kv.FailDenied {
				t.Errorf("bob's %T on ann's session through another API = %v, want it denied", command, err)
			}
		}
		n.expect(200, "true", "PUT", "/v1/kv/app/x?acquire="+id, "", authHeader("ann")...)
		n.expect(403, "Permission denied", "PUT", "/v1/kv/app/x?acquire="+id, "", authHeader("bob")...)
		n.expect(200, id, "PUT", "/v1/session/renew/"+id, "", authHeader("ann")...)
		n.expect(200, "true", "PUT", "/v1/session/destroy/"+id, "", authHeader(destroyer)...)
		n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "", authHeader("ann")...)
	}
}

type logBuffer struct{ bytes.Buffer }

func (*logBuffer) Close() error { return nil }

func TestAuditLogRecordsRequestedKeysAndVerdicts(t *testing.T) {
	n := newNode(t)
	authHeader := n.enableUsers()
	var out logBuffer
	n.Store.Audit = auditlog.New(&out, "client1", func(err error) { t.Error(err) })
	n.call("PUT", "/v1/kv/locks/\u202e?flags=1", "v", authHeader("ann")...)
	n.call("PUT", "/v1/kv/app/x?flags=1", "v", authHeader("ann")...)
	n.call("DELETE", "/v1/kv/app/x?recurse", "", authHeader("reader")...)
	n.call("PUT", "/v1/txn", txnOf("set", "app/x"))
	n.must(n.Store.Audit.Close())
	want := []string{
		`"verb":"put","keys":[{"key":"locks/\u202e"}],"verdict":"denied"`,
		`"verb":"put","keys":[{"key":"app/x"}],"verdict":"ok"`,
		`"verb":"delete","keys":[{"key":"app/x","prefix":true}],"verdict":"denied"`,
		`"verb":"txn"`,
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	for i := range want {
		if len(lines) != len(want) || !strings.Contains(lines[i], want[i]) {
			t.Fatalf("line %d lacks %s:\n%s", i+1, want[i], &out)
		}
	}
}
