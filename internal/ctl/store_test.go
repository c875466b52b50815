package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/client"
	"paxos/paxos"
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
	at, line string
	code     int
	out, err string // substrings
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
		{serveJSON(t, 200, client.Keys{Freshness: client.Freshness{Revision: 9}}), "compact --keep 10", ExitOK,
			"9         -", "there is nothing to compact"},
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
		got := run(t.Context(), strings.NewReader(""), append([]string{words[0], "--endpoints", x.at}, words[1:]...)...)
		if words[0] == "lease" {
			got = run(t.Context(), strings.NewReader(""), append([]string{"lease", words[1], "--endpoints", x.at}, words[2:]...)...)
		}
		if got.code != x.code || !strings.Contains(got.out, x.out) || !strings.Contains(got.err, x.err) || x.err == "" && got.err != "" || x.out == "" && got.out != "" {
			t.Errorf("%s: want exit code %d, %q and %q\n%v", x.line, x.code, x.out, x.err, got)
		}
	}
}

func TestALockWithoutAValueIsHeldByItsLease(t *testing.T) {
	at := serveJSON(t, 200, client.Queue{Holder: &client.Place{Lease: 1}})
	if got := run(t.Context(), strings.NewReader(""), "lock", "--endpoints", at, "--try", "l", "--", "true"); got.code != ExitConflict || !strings.Contains(got.err, "held by the lease 0000000000000001") {
		t.Errorf("%v", got)
	}
}

func TestValueRoundTripsUnchanged(t *testing.T) {
	var body []byte
	at := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			body, _ = io.ReadAll(r.Body)
			_ = json.NewEncoder(w).Encode(client.Written{})
			return
		}
		_ = json.NewEncoder(w).Encode(client.Got{KV: client.KV{ValueBase64: body}})
	})
	value := "\x00\xff\nno end"
	if got := run(t.Context(), strings.NewReader(value), "put", "k", "-", "--endpoints", at); got.code != ExitOK {
		t.Fatal(got)
	}
	if got := run(t.Context(), nil, "get", "k", "--endpoints", at); got.out != value {
		t.Errorf("%q", got.out)
	}
}

func TestTransactionsAreReadInBothForms(t *testing.T) {
	var body string
	at := startServer(t, func(w http.ResponseWriter, r *http.Request) {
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
		got := run(t.Context(), strings.NewReader(in), "txn", "--endpoints", at)
		if got.code != ExitOK || body != sent || !strings.Contains(got.out, "true") || !strings.Contains(got.out, "deleted:") {
			t.Errorf("sent %s\nwant %s\n%v", body, sent, got)
		}
	}
	for _, bad := range []string{"", "value(k) ~ 3", "mod(k) = x", "\nput k", "\nput \"k v", "\n\n\nx", "\nincr k x", "\nrm k"} {
		if got := run(t.Context(), strings.NewReader(bad), "txn", "-", "--endpoints", at); got.code != ExitUsage || got.err == "" {
			t.Errorf("%q: %v", bad, got)
		}
	}
}

// startLockService starts a fake service with one lock, whose lease has ended once gone returns true. It returns the
// address, and a function that lists the requests so far.
func startLockService(t *testing.T, gone func() bool) (at string, requests func() string) {
	var mu sync.Mutex
	var list []string
	at = startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/watch" {
			<-r.Context().Done()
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
			_ = json.NewEncoder(w).Encode(client.Placed{Place: client.Place{Name: "l o", Key: "locks/l o/x", Held: true, Token: 7, Lease: 0xab}})
		}
	})
	return at, func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(list, ", ")
	}
}

func TestACommandRunsWhileALockIsHeld(t *testing.T) {
	at, requests := startLockService(t, func() bool { return false })
	got := run(t.Context(), nil, "lock", "--endpoints", at, "l o", "--", "sh", "-c", `echo "$PAXOS_LOCK|$PAXOS_TOKEN|$PAXOS_FENCE|$PAXOS_LEASE"; exit 9`)
	if got.code != 9 || got.out != "l o|7|l%20o:7|00000000000000ab\n" || got.err != "" ||
		!strings.HasSuffix(requests(), "POST /lock/l o, DELETE /lease/00000000000000ab") {
		t.Errorf("%v; asked %s", got, requests())
	}
	got = run(t.Context(), nil, "elect", "--endpoints", at, "e", "me", "--", "sh", "-c", `echo "$PAXOS_ELECTION|$PAXOS_TOKEN"`)
	if got.code != ExitOK || got.out != "e|7\n" {
		t.Error(got)
	}
	got = run(t.Context(), nil, "lock", "--endpoints", at, "l", "--", "/nowhere/at/all")
	if got.code != ExitNoProgram || got.err != "/nowhere/at/all cannot be run: no such file or directory\n" {
		t.Error(got)
	}
	got = run(t.Context(), nil, "lock", "--endpoints", at, "l", "--", "sh", "-c", "kill -KILL $$")
	if got.code != 137 {
		t.Error(got)
	}
	// The next holder may be at work already, so the command gets no time to clean up.
	ready := filepath.Join(t.TempDir(), "ready")
	at, _ = startLockService(t, func() bool { _, err := os.Stat(ready); return err == nil })
	got = run(t.Context(), nil, "lock", "--ttl", "3s", "--endpoints", at, "l", "--", "sh", "-c",
		`trap 'echo told to end; kill $!; exit 3' TERM; sleep 60 >/dev/null 2>&1 & : >"$0"; wait`, ready)
	if got.code != ExitConflict || got.out != "" || !strings.Contains(got.err, "was lost: there is no such lease") {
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
	at, requests := startLockService(t, func() bool { return false })
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out, errs bytes.Buffer
	code := Run(ctx, []string{"paxosctl", "lock", "l", "--endpoints", at},
		Streams{Out: interruptingWriter{&out, interrupt}, Err: &errs})
	got := result{code, out.String(), errs.String()}
	if got.code != ExitOK || !strings.Contains(got.out, "l o   7      00000000000000ab") ||
		!strings.HasSuffix(requests(), "DELETE /lease/00000000000000ab") {
		t.Errorf("%v; asked %s", got, requests())
	}
}

func TestWatchPrintsChangesOrRunsACommand(t *testing.T) {
	var request string
	at := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		request = r.URL.RawQuery
		fmt.Fprint(w, "event: progress\nid: 4\ndata: {\"revision\":\"4\"}\n\n")
		for i, e := range []client.KeyEvent{{Type: "put", KV: client.KV{Key: "a/b", Value: strPtr("v w")}},
			{Type: "delete", KV: client.KV{Key: "a/c"}}} {
			b, _ := json.Marshal(client.Changes{Revision: paxos.Number(5 + i), Events: []client.KeyEvent{e}})
			fmt.Fprintf(w, "event: change\nid: %d\ndata: %s\n\n", 5+i, b)
		}
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	for line, want := range map[string]string{
		"watch a/ --limit 2":          "5         put     a/b  v w\n6         delete  a/c\n",
		"watch a/ --limit 1 -o value": "v w\n",
		"watch a/ --limit 1 -o json":  `{"revision":"5","events":[{"type":"put","key":"a/b","value":"v w"`,
		"watch a/ --timeout 300ms":    "delete  a/c",
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--endpoints", at)...)
		if got.code != ExitOK || !strings.Contains(got.out, want) || got.err != "watching, from revision 5 on\n" ||
			!strings.Contains(request, "prefix=a%2F") {
			t.Errorf("%s: %v; asked %s", line, got, request)
		}
	}
	got := run(t.Context(), nil, "watch", "--endpoints", at, "--key", "a/b", "--from", "5", "--", "sh", "-c", `echo "$PAXOS_WATCH_REVISION $PAXOS_WATCH_TYPE $PAXOS_WATCH_KEY $(cat)"; [ "$PAXOS_WATCH_TYPE" = put ] || exit 9`)
	if got.code != 9 || got.out != "5 put a/b v w\n6 delete a/c \n" || !strings.Contains(request, "from=5&key=a%2Fb") {
		t.Errorf("%v; asked %s", got, request)
	}
	behind := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "event: resync\ndata: {\"revision\":\"40\",\"compacted\":\"40\"}\n\n")
	})
	if got := run(t.Context(), nil, "watch", "a", "--endpoints", behind); got.code != ExitNotFound || !strings.Contains(got.err, "from revision 40 on") {
		t.Error(got)
	}
}

// startWatchService starts a fake service that answers range reads with one key. It answers the first resyncs watches
// with a resync event, as if their revisions had been compacted.
func startWatchService(t *testing.T, resyncs int32) string {
	var watches atomic.Int32
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/kv") {
			fmt.Fprint(w, `{"keys":[{"key":"a/b","value":"v","mod_revision":"3"}],"count":"1","revision":"9"}`)
			return
		}
		if watches.Add(1) <= resyncs {
			fmt.Fprint(w, "event: resync\ndata: {\"revision\":\"10\",\"compacted\":\"40\"}\n\n")
			return
		}
		fmt.Fprint(w, "event: change\nid: 10\ndata: "+
			"{\"revision\":\"10\",\"events\":[{\"type\":\"put\",\"key\":\"a/b\",\"value\":\"w\"}]}\n\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
}

func TestWatchDistinguishesInitialKeysFromChanges(t *testing.T) {
	const line, program = "watch a/ --initial --limit 1",
		`echo "$PAXOS_WATCH_REVISION $PAXOS_WATCH_TYPE $PAXOS_WATCH_KEY $(cat) $PAXOS_WATCH_PRESENT"`
	key, change := `{"type":"put","key":"a/b","value":"v","create_revision":"0","mod_revision":"3","version":"0"}`,
		`{"revision":"10","events":[{"type":"put","key":"a/b","value":"w"`
	for _, c := range []struct {
		resyncs int32
		more    []string
		code    int
		out     string
		err     string
	}{
		{0, nil, ExitOK, "3         present  a/b  v\n10        put      a/b  w\n",
			"end of the keys at revision 9; watching, from revision 10 on\n"},
		{0, []string{"-o", "value"}, ExitOK, "v\nw\n", ""},
		{0, []string{"-o", "json"}, ExitOK, `{"revision":"9","present":"begin","events":[]}` + "\n" +
			`{"revision":"9","present":"keys","events":[` + key + "]}\n" +
			`{"revision":"9","present":"end","events":[]}` + "\n" + change, ""},
		{0, []string{"--", "sh", "-c", program}, ExitOK, "3 put a/b v 1\n10 put a/b w \n", ""},
		{1, nil, ExitOK, "3         present  a/b  v\n3         present  a/b  v\n10        put      a/b  w\n",
			"all keys are shown again"},
		{1, []string{"--", "sh", "-c", program}, ExitNotFound, "3 put a/b v 1\n", "discard the keys"},
	} {
		got := run(t.Context(), nil,
			append(append(strings.Fields(line), "--endpoints", startWatchService(t, c.resyncs)), c.more...)...)
		if got.code != c.code || !strings.HasPrefix(got.out, c.out) || !strings.Contains(got.err, c.err) {
			t.Errorf("%q, %d forgotten: %v", c.more, c.resyncs, got)
		}
	}
}

func TestKeysAreCompletedUpToTheNextSlash(t *testing.T) {
	t.Chdir(t.TempDir())
	keys := []string{"from", "fruit/apple", "fruit/fig/1", "fruit/fig/2", "fruit/pear", "other"}
	at := startServer(t, func(w http.ResponseWriter, r *http.Request) {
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
			t.Errorf("asked %s", r.URL)
		}
		_ = json.NewEncoder(w).Encode(page)
	})
	t.Setenv("PAXOS_ENDPOINTS", at)
	for line, want := range map[string]string{
		"__complete get fr":           "from\nfruit/\n:6\n",
		"__complete get fruit/":       "fruit/apple\nfruit/fig/\nfruit/pear\n:6\n",
		"__complete get fruit/fig/":   "fruit/fig/1\nfruit/fig/2\n:4\n",
		"__complete put from x":       ":4\n",
		"__complete get nothing/here": ":4\n",
	} {
		if got := run(t.Context(), nil, strings.Fields(line)...); got.out != want {
			t.Errorf("%s: %q, want %q", line, got.out, want)
		}
	}
	t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t))
	if got := run(t.Context(), nil, "__complete", "get", "fr"); got.out != ":4\n" {
		t.Errorf("completion without a cluster: %v", got)
	}
}
