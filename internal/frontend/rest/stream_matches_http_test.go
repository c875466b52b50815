//go:build full

package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// writeCalls returns a call for each kind of write, and for each way in which a write can fail. The names begin with
// the order in which to call them. p is the prefix of the keys.
func writeCalls(ctx context.Context, c *client.Client, p string) map[string]func() (any, error) {
	asAny := func(w client.Written, err error) (any, error) { return w, err }
	list := map[string]func() (any, error){
		"01 put":        func() (any, error) { return asAny(c.Put(ctx, p+"k", "v")) },
		"02 put again":  func() (any, error) { return asAny(c.Put(ctx, p+"k", "\xff\x00", client.WithPrev())) },
		"03 put, prev":  func() (any, error) { return asAny(c.Put(ctx, p+"k", "w", client.WithPrev())) },
		"04 create":     func() (any, error) { return asAny(c.Create(ctx, p+"k", "x")) },
		"05 create new": func() (any, error) { return asAny(c.Create(ctx, p+"new", "")) },
		"06 if revision": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.IfRevision(uint64(1))))
		},
		"07 if exists":      func() (any, error) { return asAny(c.Put(ctx, p+"k", "x", client.IfExists())) },
		"08 key is missing": func() (any, error) { return asAny(c.Put(ctx, p+"none", "x", client.IfExists())) },
		"09 two conditions": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.IfExists(), client.IfMissing()))
		},
		"10 no lease":   func() (any, error) { return asAny(c.Put(ctx, p+"k", "x", client.WithLease(99))) },
		"11 keep lease": func() (any, error) { return asAny(c.Put(ctx, p+"k", "x", client.KeepLease())) },
		"12 both leases": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.KeepLease(), client.WithLease(9)))
		},
		"13 fenced": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.Fenced("l", uint64(7))))
		},
		"14 fence 0": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.Fenced("l", uint64(0))))
		},
		"15 increment":        func() (any, error) { return asAny(c.Increment(ctx, p+"n", 5)) },
		"16 increment, again": func() (any, error) { return asAny(c.Increment(ctx, p+"n", -7, client.IfExists())) },
		"17 no number":        func() (any, error) { return asAny(c.Increment(ctx, p+"k", 1)) },
		"18 increment, prev":  func() (any, error) { return asAny(c.Increment(ctx, p+"n", 1, client.WithPrev())) },
		"19 swap":             func() (any, error) { return asAny(c.Swap(ctx, p+"k", "x", "\xfe")) },
		"20 swap fails":       func() (any, error) { return asAny(c.Swap(ctx, p+"k", "x", "y")) },
		"21 append":           func() (any, error) { return asAny(c.Append(ctx, p+"l", map[string]int{"a": 1})) },
		"22 delete":           func() (any, error) { return asAny(c.Delete(ctx, p+"k", client.WithPrev())) },
		"23 delete nothing":   func() (any, error) { return asAny(c.Delete(ctx, p+"k")) },
		"24 delete fails":     func() (any, error) { return asAny(c.Delete(ctx, p+"n", client.IfMissing())) },
		"25 range, condition": func() (any, error) { return asAny(c.DeletePrefix(ctx, p+"n", client.IfMissing())) },
		"26 delete range":     func() (any, error) { return asAny(c.DeletePrefix(ctx, p+"n", client.WithPrev())) },
		"27 bad span": func() (any, error) {
			return asAny(c.DeleteRange(ctx, client.KeySpan{Key: p, End: "z", Prefix: true}))
		},
		"28 reserved": func() (any, error) { return asAny(c.Put(ctx, "locks/x", "x")) },
		"29 long key": func() (any, error) { return asAny(c.Put(ctx, strings.Repeat("k", 4097), "x")) },
		"30 long value": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", strings.Repeat("x", 1<<20+1)))
		},
		"30 longer than a frame": func() (any, error) { return asAny(c.Put(ctx, p+"k", strings.Repeat("x", 9<<20))) },
		"31 long idempotency": func() (any, error) {
			return asAny(c.Put(ctx, p+"k", "x", client.Key(strings.Repeat("k", 257))))
		},
		"32 key with blanks": func() (any, error) { return asAny(c.Put(ctx, p+"k", "x", client.Key(" "+p+"k"))) },
		"33 key":             func() (any, error) { return asAny(c.Put(ctx, p+"k", "y", client.Key(p+"a/b ü"))) },
		"34 key reused":      func() (any, error) { return asAny(c.Put(ctx, p+"k", "z", client.Key(p+"a/b ü"))) },
		"43 send":            func() (any, error) { return c.Send(ctx, "ação") },
		"44 send, key":       func() (any, error) { return c.Send(ctx, "v", client.Key(p+"send")) },
		"45 send, reused":    func() (any, error) { return c.Send(ctx, "w", client.Key(p+"send")) },
		"46 send, line":      func() (any, error) { return c.Send(ctx, "w", client.Key(p+"a\nb")) },
		"47 send, no wait":   func() (any, error) { return c.Send(ctx, "w", client.NoWait()) },
		"48 no key":          func() (any, error) { return asAny(c.Put(ctx, p+"k", "v", client.WithoutKey())) },
	}
	maps.Copy(list, txnCalls(ctx, c, p))
	return list
}

func txnCalls(ctx context.Context, c *client.Client, p string) map[string]func() (any, error) {
	asAny := func(w client.Written, err error) (any, error) { return w, err }
	num := func(n uint64) *paxos.Number { m := paxos.Number(n); return &m }
	return map[string]func() (any, error){
		"35 txn": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{If: []client.Condition{client.Exists(p + "k"),
				client.ValueIs(p+"k", "y"), {KeySpan: client.Prefix(p), Is: ">", Mod: num(1)}},
				Then: []client.Operation{client.ThenPut(p+"t", ""), client.ThenIncrement(p+"c", 3),
					client.ThenGet(client.Prefix(p)), client.ThenDelete(client.One(p + "none")),
					client.ThenTxn(client.Txn{If: []client.Condition{client.Missing(p + "k")},
						Else: []client.Operation{client.ThenGet(client.From(p, p+"~"))}}),
					client.ThenTxn(client.Txn{})}}))
		},
		"36 txn fails": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{If: []client.Condition{client.Unchanged(p+"k", uint64(0))},
				Then: []client.Operation{client.ThenPut(p+"k", "y")}}))
		},
		"37 txn, empty": func() (any, error) { return asAny(c.Txn(ctx, client.Txn{})) },
		"38 txn, append": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{Then: []client.Operation{client.ThenAppend(p+"l", "ü")}}))
		},
		"39 txn, no value": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{Then: []client.Operation{{Put: &client.PutOp{Key: p}}}}))
		},
		"40 txn, no target": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{If: []client.Condition{{KeySpan: client.One(p)}}}))
		},
		"41 txn, same key": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{Then: []client.Operation{client.ThenPut(p+"k", "a"),
				client.ThenPut(p+"k", "b")}}))
		},
		"42 txn, no key": func() (any, error) {
			return asAny(c.Txn(ctx, client.Txn{Then: []client.Operation{client.ThenPut("", "a")}}))
		},
	}
}

// normalizeAnswer removes the fields of an answer that differ between any two writes.
func normalizeAnswer(t *testing.T, prefix string, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	testutil.Must(t, err)
	var decoded any
	both := strings.NewReplacer(prefix, "P/", url.PathEscape(prefix), "P/")
	testutil.Must(t, json.Unmarshal([]byte(both.Replace(string(text))), &decoded))
	var strip func(any)
	strip = func(v any) {
		switch v := v.(type) {
		case []any:
			for _, item := range v {
				strip(item)
			}
		case map[string]any:
			for name, item := range v {
				switch name {
				case "revision", "mod_revision", "create_revision", "slot", "position", "sequence", "session_token":
					v[name] = fmt.Sprint(item != "" && item != "0")
				case "idempotency_key", "outcome", "key":
					if text, _ := item.(string); strings.Contains(text, "call-") || strings.Count(text, "/") == 3 {
						v[name] = "generated"
					}
				}
				strip(item)
			}
		}
	}
	strip(decoded)
	text, err = json.MarshalIndent(decoded, "", " ")
	testutil.Must(t, err)
	return string(text)
}

// The Go client sends writes as HTTP requests or over a stream. Both ways must give the same answers and errors.
func TestWriteOverAStreamMatchesWriteOverHTTP(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	requests, streamed := newHTTPAndStreamClients(t, w.client)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	httpCalls, streamCalls := writeCalls(ctx, requests, "one/"), writeCalls(ctx, streamed, "two/")
	for i := 1; i <= len(httpCalls); i++ {
		for name := range httpCalls {
			if !strings.HasPrefix(name, fmt.Sprintf("%02d ", i)) {
				continue
			}
			wanted, wantErr := httpCalls[name]()
			got, err := streamCalls[name]()
			if diff := cmp.Diff(normalizeAnswer(t, "one/", wanted), normalizeAnswer(t, "two/", got)); diff != "" {
				t.Errorf("%s (-HTTP +stream):\n%s", name, diff)
			}
			if diff := cmp.Diff(summarizeError(t, "one/", wantErr), summarizeError(t, "two/", err)); diff != "" {
				t.Errorf("%s (-HTTP +stream):\n%s", name, diff)
			}
		}
	}
	if got := w.client.openStreams(); got != 1 {
		t.Errorf("%d streams are open at the end", got)
	}
}

// summarizeError summarises an error, so that it can be compared.
func summarizeError(t *testing.T, prefix string, err error) string {
	if err == nil {
		return ""
	}
	text := ""
	for _, meaning := range []error{client.ErrUnavailable, client.ErrUnknown, client.ErrConflict, client.ErrExpired,
		client.ErrNotFound, client.ErrBadRequest} {
		if errors.Is(err, meaning) {
			text += meaning.Error() + "\n"
		}
	}
	var p *client.Problem
	if errors.As(err, &p) {
		if strings.Contains(p.Detail, "lock") || p.Status == http.StatusRequestEntityTooLarge {
			return text + p.Type // the wording differs
		}
		return text + normalizeAnswer(t, prefix, p)
	}
	return text + strings.ReplaceAll(err.Error(), prefix, "P/")
}
