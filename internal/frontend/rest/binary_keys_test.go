//go:build full

package rest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/testutil"
)

// The key b\xff is Yv8= in base64. An answer with replacementChar has lost the key's bytes.
const binaryKey, binaryKeyJSON, replacementChar = "b\xff", `"key_base64":"Yv8="`, `\ufffd`

func goClient(t *testing.T, w *testCluster) *client.Client {
	c, err := client.New([]string{w.client.address})
	testutil.Must(t, err)
	t.Cleanup(c.Close)
	return c
}

// Each step has: login, request line, body, expected status, text that the answer contains, and text that it must not.
func TestBinaryKeysAreShownInBase64(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	w := newTestCluster(t, "--request-timeout=10s", "--audit-log", log)
	w.raiseVersion(t)
	const k, lease = binaryKeyJSON, "00000000000000a1"
	address := w.client.address
	runSteps(t, address,
		requestStep{"", "POST /lease", `{"ttl":"1h","lease":"` + lease + `"}`, 200, "", ""},
		requestStep{"", "PUT /kv/b%FF", "1", 200, `"key":{` + k, replacementChar},
		requestStep{"", "POST /kv/b%FF Key: " + address, `{"increment":"1"}`, 200, k + `,"value":`, replacementChar},
		requestStep{"", "GET /outcome/" + address, "", 200, k, replacementChar},
		requestStep{"", "PUT /kv/b%FF?prev&lease=" + lease, "3", 200, `"prev":[{` + k, replacementChar},
		requestStep{"", "PUT /kv/b?lease=" + lease, `"key":"x",` + k, 200, `"key":{"key":"b"`, ""},
		requestStep{"", "GET /lease/" + lease, "", 200, `"keys":["b"],"keys_base64":["Yv8="]`, replacementChar},
		requestStep{"", `PUT /kv/b%FF If-Match: "1"`, "4", 412, `"current":{` + k, replacementChar},
		requestStep{"", "GET /kv/b%FF", "", 200, "3", ""},
		requestStep{"", "GET /read?key=b%FF", "", 200, "{" + k, replacementChar},
		requestStep{"", "GET /kv/b?prefix", "", 200, `{"key":"b","value":"\"key\":\"x\",`, replacementChar},
		requestStep{"", "GET /kv/b%FE?end=b%FF%00", "", 200, `"keys":[{` + k, replacementChar},
		requestStep{"", "POST /txn",
			`{"if":[{` + k + `,"value":"3"}],"then":[{"range":{"key":"b0","end_base64":"/w=="}}]}`,
			200, `"keys":[{` + k, replacementChar},
		requestStep{"", "POST /txn", `{"then":[{"delete":{` + k + `,"prefix":true,"prev":true}}]}`, 200, k,
			replacementChar},
		requestStep{"", "POST /txn", `{"then":[{"put":{"key":"a",` + k + `,"value":""}}]}`, 400, "exclude each other",
			""},
		requestStep{"", "POST /txn", `{"then":[{"put":{"key_base64":"?","value":""}}]}`, 400, "not base64", ""},
		requestStep{"", "POST /txn", `{"then":[{"delete":{"key_base64":"","prefix":true}}]}`, 400, "all keys", ""},
		requestStep{"", "POST /kv?import", "{" + k + `,"value":"5"}` + "\n", 200, k, replacementChar},
		requestStep{"", "DELETE /kv/b%FF?prev", "", 200, `"prev":[{` + k, replacementChar},
		requestStep{"", "DELETE /lease/" + lease, "", 200, "", ""},
		requestStep{"", "PUT /auth/roles/r", "", 200, "", ""},
		requestStep{"", "PUT /auth/roles/r/permissions", "{" + k + `,"end_base64":"/w==","access":"read"}`, 200, "",
			""},
		requestStep{"", "GET /auth/roles/r", "", 200, "[{" + k + `,"end_base64":"/w==","access"`, replacementChar},
		requestStep{"", "DELETE /auth/roles/r/permissions?key=b%FF&end=%FF", "", 200, "", ""},
		requestStep{"", "DELETE /auth/roles/r", "", 200, "", ""})
	testutil.Until(t, "the audit log has the keys", func() bool {
		text, err := os.ReadFile(log)
		testutil.Must(t, err)
		if strings.Contains(string(text), replacementChar) {
			t.Fatalf("the audit log has lost a key: %s", text)
		}
		return strings.Contains(string(text), `"verb":"GET /kv","keys":[{`+k+"}]") &&
			strings.Contains(string(text), k+`,"end_base64":"/w=="`)
	})
}

func TestTheGoClientKeepsTheBytesOfKeys(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	w.raiseVersion(t)
	c, ctx := goClient(t, w), t.Context()
	keys := []string{"b", "b\xfe\x00/\"", binaryKey, "b\xff\xff"}
	lease, err := c.Grant(ctx, time.Hour)
	testutil.Must(t, err)
	var put, ranged []string
	for _, key := range keys {
		written, err := c.Put(ctx, key, "[]", client.WithLease(lease.ID))
		testutil.Must(t, err)
		put = append(put, written.Key.Key)
	}
	for k, err := range c.GetPrefix(ctx, "b", client.PageSize(1)) {
		testutil.Must(t, err)
		ranged = append(ranged, k.Key)
	}
	leaseInfo, err := c.Lease(ctx, lease.ID)
	if err != nil || !slices.Equal(put, keys) || !slices.Equal(ranged, keys) || !slices.Equal(leaseInfo.Keys, keys) {
		t.Errorf("keys that were put = %q, read = %q, attached to the lease = %q, error %v; want equal lists",
			put, ranged, leaseInfo.Keys, err)
	}
	if got, err := c.Get(ctx, binaryKey); err != nil || got.Key != binaryKey {
		t.Errorf("Get = %v, %v; want the binary key", got, err)
	}
	// The append forces the client to send the request as JSON.
	txn := client.Txn{If: []client.Condition{client.Exists(binaryKey)}, Then: []client.Operation{
		client.ThenAppend(binaryKey, 1), client.ThenIncrement("n\xff", 1), client.ThenPut("p\xff", ""),
		client.ThenTxn(client.Txn{Then: []client.Operation{client.ThenGet(client.From("n\xfe", "p\xff\x00"))}}),
		client.ThenDelete(client.Prefix("b\xfe"))}}
	done, err := c.Txn(ctx, txn)
	testutil.Must(t, err)
	a := done.Responses
	if got := fmt.Sprint(a[0].Key.Key, a[1].Key.Key, a[3].Txn.Responses[0].Keys[1].Key, a[4].Deleted); got !=
		"b\xffn\xffp\xff1" || txn.Then[2].Put.Key != "p\xff" {
		t.Errorf("the transaction returned the keys %q, and left %q in the caller's put", got, txn.Then[2].Put.Key)
	}
	_, err = c.Append(ctx, binaryKey, 1, client.IfMissing())
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Current == nil || p.Current.Key != binaryKey {
		t.Errorf("Append with a failing condition = %v, want an error with the binary key", err)
	}
	_, err = c.AddRole(ctx, "r")
	testutil.Must(t, err)
	_, err = c.GrantPermission(ctx, "r", client.Permission{Key: binaryKey, End: "\xff", Access: "read"})
	testutil.Must(t, err)
	role, err := c.Role(ctx, "r")
	if err != nil || role.Permissions[0].Key != binaryKey || role.Permissions[0].End != "\xff" {
		t.Errorf("Role = %+v, %v; want a permission with binary bounds", role, err)
	}
}

func TestWatchesKeepTheBytesOfKeys(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	w.raiseVersion(t)
	c := goClient(t, w)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	_, err := c.Put(ctx, binaryKey, "1")
	testutil.Must(t, err)
	var got []string
	for changes, err := range c.Watch(ctx, client.Prefix(binaryKey), client.WatchInitial(), client.WatchPrev()) {
		testutil.Must(t, err)
		if changes.Present == client.PresentEnd {
			_, err = c.Put(ctx, binaryKey, "2")
			testutil.Must(t, err)
		}
		for _, e := range changes.Events {
			got = append(got, e.Key)
		}
		if changes.Present == "" {
			got = append(got, changes.Events[0].Prev.Key)
			break
		}
	}
	if !slices.Equal(got, []string{binaryKey, binaryKey, binaryKey}) {
		t.Errorf("keys of the initial event, the change and its Prev = %q, want the binary key each time", got)
	}
	for _, n := range []*testNode{w.client, w.learner} {
		for _, query := range []string{"prefix=b%FF&initial", "key=b%FF&from=1"} {
			if line := firstEvents(t, n.url+"/watch?"+query); !strings.Contains(line, `{"type":"put",`+binaryKeyJSON) {
				t.Errorf("%s at %s: %s", query, n.id, line)
			}
		}
	}
}

// firstEvents returns the first line of a watch that has a put.
func firstEvents(t *testing.T, url string) string {
	r, err := httpClient.Get(url)
	testutil.Must(t, err)
	defer func() { _ = r.Body.Close() }()
	lines := bufio.NewScanner(r.Body)
	for lines.Scan() && !strings.Contains(lines.Text(), `"put"`) {
	}
	return lines.Text()
}
