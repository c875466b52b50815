package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"paxos/client"
	"paxos/test/support/ports"
)

// serveProblem starts a server that answers every request with an error of this kind, and returns its address.
func serveProblem(t *testing.T, status int, kind, detail string) string {
	t.Helper()
	return serveJSON(t, status, client.Problem{Type: "urn:paxos:" + kind, Detail: detail})
}

func strPtr(s string) *string { return &s }

// shellWords splits a line whose last word may be an empty pair of quotes.
func shellWords(line string) []string {
	words := strings.Fields(line)
	if words[len(words)-1] == "''" {
		words[len(words)-1] = ""
	}
	return words
}

// storeCase is the address of a fake service, a command line that is sent to it, and the expected result.
type storeCase struct {
	addr, line string
	code       int
	out, err   string // substrings
}

func storeCases(t *testing.T) []storeCase {
	kv, long := client.KV{Key: "a/b", Value: strPtr("7"), Mod: 5, Create: 2, Version: 3},
		client.KV{Key: "long", Value: strPtr(strings.Repeat("é", 101))}
	written := client.Written{Revision: 5, Succeeded: true, Key: &kv, Deleted: 2, Command: client.Command{Slot: 9}}
	current := client.Problem{Type: "urn:paxos:condition-failed", Detail: "it is not so", Current: &kv}
	held := serveJSON(t, 200, client.Queue{Holder: &client.Place{Value: "me", Lease: 1}})
	return []storeCase{
		{serveJSON(t, 200, written), "put a/b 7", ExitOK, "a/b  5         3        9", ""},
		{serveJSON(t, 200, written), "put a/b 7 -o json", ExitOK, `"mod_revision": "5"`, ""},
		{serveJSON(t, 412, current), "put --if-missing a/b 7", ExitConflict, "",
			"nothing was changed; it is 7, at revision 5"},
		{serveProblem(t, 412, "fenced", "not held"), "put --fence a:3 a/b 7", ExitConflict, "", "not held"},
		{ports.Closed(t), "put --fence a a/b 7", ExitUsage, "", `--fence "a" is not NAME:TOKEN`},
		{ports.Closed(t), "put --lease x a/b 7", ExitUsage, "", "16 hexadecimal digits"},
		{ports.Closed(t), "put --if-missing --if-exists a 7", ExitUsage, "",
			"--if-missing and --if-exists cannot be combined"},
		{ports.Closed(t), "put a -7", ExitUsage, "", "paxosctl put -- KEY -7"},
		{serveJSON(t, 200, client.Got{KV: kv}), "get a/b", ExitOK, "7", ""},
		{serveJSON(t, 200, client.Got{KV: kv}), "get a/b -o table", ExitOK, "a/b  7      5         3        -", ""},
		{serveProblem(t, 404, "no-such-key", "no key"), "get a/b", ExitNotFound, "", `paxosctl get --prefix a/ shows`},
		{serveProblem(t, 410, "compacted", "it was forgotten"), "get a/b --revision 2", ExitNotFound, "",
			"it was forgotten"},
		{ports.Closed(t), "get a --consistency bounded", ExitUsage, "", "--max-age"},
		{ports.Closed(t), "get a --consistency session", ExitUsage, "", "--session-token"},
		{ports.Closed(t), "get a --consistency x", ExitUsage, "", "not one of linearizable"},
		{ports.Closed(t), "get a --limit 3", ExitUsage, "", "require --prefix"},
		{serveJSON(t, 200, client.Keys{Keys: []client.KV{kv, long}, Count: 2}), "get --prefix a", ExitOK,
			strings.Repeat("é", 100) + "…", ""},
		{serveJSON(t, 200, client.Keys{Keys: []client.KV{kv}, Count: 9, More: true, Page: "x"}),
			"get --prefix a --limit 1 -o value", ExitOK, "7\n", "9 keys in all"},
		{serveJSON(t, 200, client.Keys{Keys: []client.KV{kv}}), "get --prefix a --keys-only -o value", ExitOK, "a/b\n",
			""},
		{serveJSON(t, 200, client.Keys{Keys: []client.KV{kv}}), "get --prefix a -o ndjson", ExitOK,
			`{"key":"a/b","value":"7",`, ""},
		{serveJSON(t, 200, client.Keys{Count: 12}), "get --prefix a --count", ExitOK, "12\n", ""},
		{serveJSON(t, 200, written), "del --prefix a", ExitOK, "2        5", ""},
		{ports.Closed(t), "del --prefix ''", ExitUsage, "", "--all"},
		{serveJSON(t, 200, written), "cas a 6 7", ExitOK, "a/b", ""},
		{serveJSON(t, 412, current), "cas a 6 7", ExitConflict, "", "it is 7"},
		{serveJSON(t, 200, written), "cas --missing a 7", ExitOK, "a/b", ""},
		{ports.Closed(t), "cas a 7", ExitUsage, "", "NEW is missing"},
		{serveJSON(t, 200, written), "incr a", ExitOK, "7\n", ""},
		{serveJSON(t, 200, written), "incr -- a -3", ExitOK, "7\n", ""},
		{ports.Closed(t), "incr a x", ExitUsage, "", "not a whole number"},
		{serveJSON(t, 200, client.Written{Key: &kv, Count: 3}), "append a x", ExitOK, "3\n", ""},
		{serveJSON(t, 200, client.Compacted{Revision: 9, Compacted: 5}), "compact 5", ExitOK, "9         5", ""},
		{serveJSON(t, 200, client.PastRevision{Past: 1, Freshness: client.Freshness{Revision: 9}}), "compact --keep 10",
			ExitOK, "9         -", "there is nothing to compact"},
		{serveJSON(t, 200, client.Leased{Lease: client.Lease{ID: 0xab, TTL: 30000}}), "lease grant 30s -o value",
			ExitOK, "00000000000000ab\n", ""},
		{serveJSON(t, 200, client.Leased{Lease: client.Lease{ID: 0xab, TTL: 30000}}),
			"lease keep-alive --once 00000000000000ab", ExitOK, "30s", ""},
		{serveProblem(t, 404, "no-lease", "no lease"), "lease keep-alive 00000000000000ab", ExitNotFound, "",
			"no lease"},
		{serveJSON(t, 200, client.Lease{ID: 0xab, Keys: []string{"k"}}), "lease info 00000000000000ab", ExitOK, "k",
			""},
		{ports.Closed(t), "lease info 7", ExitUsage, "", "16 hexadecimal digits"},
		{serveJSON(t, 200, client.Queue{Name: "l"}), "elect --leader l", ExitNotFound, "", `nobody leads "l"`},
		{held, "elect --leader l -o value", ExitOK, "me\n", ""},
		{held, "lock --try l -- true", ExitConflict, "", `held by "me"`},
		{held, "lock --show l", ExitOK, "holds", ""},
		{ports.Closed(t), "lock l true", ExitUsage, "", "a command goes after --"},
		{serveProblem(t, 503, "not-applied", "no quorum"), "put a b --timeout 400ms", ExitUnavailable, "", "no quorum"},
		{serveProblem(t, 504, "unknown", "nobody knows"),
			"put a b --timeout 400ms --key k", ExitUnknown, "", "paxosctl burn k cancels"},
		{serveProblem(t, 504, "unknown", "nobody knows"), "put a b --timeout 400ms", ExitUnknown, "",
			"paxosctl outcome "},
	}
}

func TestOutputOfStoreCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, x := range storeCases(t) {
		words := shellWords(x.line)
		got := run(t.Context(), strings.NewReader(""),
			append([]string{words[0], "--endpoints", x.addr}, words[1:]...)...)
		if words[0] == "lease" {
			got = run(t.Context(), strings.NewReader(""),
				append([]string{"lease", words[1], "--endpoints", x.addr}, words[2:]...)...)
		}
		if got.code != x.code || !strings.Contains(got.stdout, x.out) || !strings.Contains(got.stderr, x.err) ||
			x.err == "" && got.stderr != "" || x.out == "" && got.stdout != "" {
			t.Errorf("%s: want exit code %d, %q and %q\n%v", x.line, x.code, x.out, x.err, got)
		}
	}
}

func TestCompactKeepIsRefusedByNodesThatCannotCount(t *testing.T) {
	for status, kind := range map[int]string{405: "wrong-method", 404: "not-found"} { // a client service, a learner
		got := run(t.Context(), nil, "compact", "--keep=10", "--endpoints", serveProblem(t, status, kind, "no route"))
		if got.code != ExitConflict || !strings.Contains(got.stderr, "paxosctl compact REVISION") {
			t.Errorf("%s: %v", kind, got)
		}
	}
}

func TestALockWithoutAValueIsHeldByItsLease(t *testing.T) {
	addr := serveJSON(t, 200, client.Queue{Holder: &client.Place{Lease: 1}})
	if got := run(t.Context(), strings.NewReader(""), "lock", "--endpoints", addr, "--try", "l", "--",
		"true"); got.code != ExitConflict || !strings.Contains(got.stderr, "held by the lease 0000000000000001") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestValueRoundTripsUnchanged(t *testing.T) {
	var body []byte
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			body, _ = io.ReadAll(r.Body)
			_ = json.NewEncoder(w).Encode(client.Written{})
			return
		}
		_ = json.NewEncoder(w).Encode(client.Got{KV: client.KV{ValueBase64: body}})
	})
	value := "\x00\xff\nno end"
	if got := run(t.Context(), strings.NewReader(value), "put", "k", "-", "--endpoints", addr); got.code != ExitOK {
		t.Fatalf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "get", "k", "--endpoints", addr); got.stdout != value {
		t.Errorf("%q", got.stdout)
	}
}

func TestTransactionsAreReadInBothForms(t *testing.T) {
	var body string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		body = string(b)
		_ = json.NewEncoder(w).Encode(client.Written{Succeeded: true,
			Responses: []client.OpAnswer{{Keys: []client.KV{{Key: "k", Value: strPtr("v")}}}, {Deleted: 3}}})
	})
	readable := "value(\"a b\") != \"x\\\"y\"\n mod(k)>5\nmissing(m)\n\nput k 'a \"b\" c'\nincr n -2\nappend l {\"x\":1}\ndel --prefix \"p q\"\n\nget k\n\n"
	want := `{"if":[{"key":"a b","is":"!=","value":"x\"y"},{"key":"k","is":"\u003e","mod_revision":"5"},{"key":"m","is":"=","version":"0"}],` +
		`"then":[{"put":{"key":"k","value":"a \"b\" c"}},{"increment":{"key":"n","by":"-2"}},{"append":{"key":"l","item":{"x":1}}},{"delete":{"key":"p q","prefix":true}}],` +
		`"else":[{"range":{"key":"k"}}]}`
	for in, sent := range map[string]string{readable: want, ` {"then":[]}`: ` {"then":[]}`} {
		got := run(t.Context(), strings.NewReader(in), "txn", "--endpoints", addr)
		if got.code != ExitOK || body != sent || !strings.Contains(got.stdout, "true") ||
			!strings.Contains(got.stdout, "deleted:") {
			t.Errorf("sent %s\nwant %s\n%v", body, sent, got)
		}
	}
	for _, bad := range []string{"", "value(k) ~ 3", "mod(k) = x", "\nput k", "\nput \"k v", "\n\n\nx", "\nincr k x", "\nrm k"} {
		if got := run(t.Context(), strings.NewReader(bad), "txn", "-", "--endpoints", addr); got.code != ExitUsage ||
			got.stderr == "" {
			t.Errorf("%q: %v", bad, got)
		}
	}
}

// startLockService starts a fake service with one lock, whose lease has ended once gone returns true. It returns the
// address, and a function that lists the requests so far.
func startLockService(t *testing.T, gone func() bool) (addr string, requests func() string) {
	var mu sync.Mutex
	var list []string
	place := client.Place{Name: "l o", Key: "locks/l o/x", Held: true, Token: 7, Lease: 0xab}
	addr = startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/watch" {
			<-r.Context().Done()
			return
		} else if r.Method == http.MethodGet { // a holder checks its place if the command takes a second
			_ = json.NewEncoder(w).Encode(client.Queue{Name: place.Name, Holder: &place})
			return
		}
		mu.Lock()
		list = append(list, r.Method+" "+r.URL.Path)
		mu.Unlock()
		switch {
		case strings.HasPrefix(r.URL.Path, "/lease") && gone():
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(404)
			_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:no-lease", Detail: "there is no such lease"})
		case strings.HasPrefix(r.URL.Path, "/lease"):
			_ = json.NewEncoder(w).Encode(client.Leased{Lease: client.Lease{ID: 0xab, TTL: 3000}})
		default:
			_ = json.NewEncoder(w).Encode(client.Placed{Place: place})
		}
	})
	return addr, func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(list, ", ")
	}
}

func TestACommandRunsWhileALockIsHeld(t *testing.T) {
	addr, requests := startLockService(t, func() bool { return false })
	got := run(t.Context(), nil, "lock", "--endpoints", addr, "l o", "--", "sh", "-c",
		`echo "$PAXOS_LOCK|$PAXOS_TOKEN|$PAXOS_FENCE|$PAXOS_LEASE"; exit 9`)
	const renewal = ", POST /lease/00000000000000ab/keepalive" // it comes if the command takes a second
	if got.code != 9 || got.stdout != "l o|7|l%20o:7|00000000000000ab\n" || got.stderr != "" ||
		!strings.HasSuffix(strings.ReplaceAll(requests(), renewal, ""),
			"POST /lock/l o, DELETE /lease/00000000000000ab") {
		t.Errorf("%v; requests: %s", got, requests())
	}
	got = run(t.Context(), nil, "elect", "--endpoints", addr, "e", "me", "--", "sh", "-c",
		`echo "$PAXOS_ELECTION|$PAXOS_TOKEN"`)
	if got.code != ExitOK || got.stdout != "e|7\n" {
		t.Errorf("unexpected result: %v", got)
	}
	got = run(t.Context(), nil, "lock", "--endpoints", addr, "l", "--", "/nowhere/at/all")
	if got.code != ExitNoProgram || got.stderr != "/nowhere/at/all cannot be run: no such file or directory\n" {
		t.Errorf("unexpected result: %v", got)
	}
	got = run(t.Context(), nil, "lock", "--endpoints", addr, "l", "--", "sh", "-c", "kill -KILL $$")
	if got.code != 137 {
		t.Errorf("unexpected result: %v", got)
	}
	// The next holder may be at work already, so the command gets no time to clean up.
	ready := filepath.Join(t.TempDir(), "ready")
	addr, _ = startLockService(t, func() bool { _, err := os.Stat(ready); return err == nil })
	got = run(t.Context(), nil, "lock", "--ttl", "3s", "--endpoints", addr, "l", "--", "sh", "-c",
		`trap 'echo told to end; kill $!; exit 3' TERM; sleep 60 >/dev/null 2>&1 & : >"$0"; wait`, ready)
	if got.code != ExitConflict || got.stdout != "" ||
		!strings.Contains(got.stderr, "was lost: there is no such lease") {
		t.Errorf("a lock that is lost: %v", got)
	}
}

// interruptingWriter interrupts a command as soon as it prints.
type interruptingWriter struct {
	io.Writer
	interrupt func()
}

func (w interruptingWriter) Write(b []byte) (int, error) {
	defer w.interrupt()
	return w.Writer.Write(b)
}

func TestALockIsHeldUntilTheInterrupt(t *testing.T) {
	addr, requests := startLockService(t, func() bool { return false })
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out, errs bytes.Buffer
	code := Run(ctx, []string{"paxosctl", "lock", "l", "--endpoints", addr},
		Streams{Out: interruptingWriter{&out, interrupt}, Err: &errs})
	got := cliResult{code, out.String(), errs.String()}
	if got.code != ExitOK || !strings.Contains(got.stdout, "l o   7      00000000000000ab") ||
		!strings.HasSuffix(requests(), "DELETE /lease/00000000000000ab") {
		t.Errorf("%v; requests: %s", got, requests())
	}
}

// The last line of a completion is cobra's directive to the shell: 4 offers no file names, and 6 also adds no space.
func TestKeysAreCompletedUpToTheNextSlash(t *testing.T) {
	t.Chdir(t.TempDir())
	keys := []string{"from", "fruit/apple", "fruit/fig/1", "fruit/fig/2", "fruit/pear", "other"}
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		var page client.Keys
		for _, k := range keys {
			if from := strings.TrimPrefix(r.URL.Path, "/kv/"); k >= from && k < q.Get("end") {
				if page.More = len(page.Keys) == 2; page.More {
					break
				}
				page.Keys = append(page.Keys, client.KV{Key: k})
			}
		}
		if q.Get("consistency") != "stale" || !q.Has("keys_only") {
			t.Errorf("requests: %s", r.URL)
		}
		_ = json.NewEncoder(w).Encode(page)
	})
	t.Setenv("PAXOS_ENDPOINTS", addr)
	for line, want := range map[string]string{
		"__complete get fr":           "from\nfruit/\n:6\n",
		"__complete get fruit/":       "fruit/apple\nfruit/fig/\nfruit/pear\n:6\n",
		"__complete get fruit/fig/":   "fruit/fig/1\nfruit/fig/2\n:4\n",
		"__complete put from x":       ":4\n",
		"__complete get nothing/here": ":4\n",
	} {
		if got := run(t.Context(), nil, strings.Fields(line)...); got.stdout != want {
			t.Errorf("%s: %q, want %q", line, got.stdout, want)
		}
	}
	t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t))
	if got := run(t.Context(), nil, "__complete", "get", "fr"); got.stdout != ":4\n" {
		t.Errorf("completion without a cluster: %v", got)
	}
}
