package ctl

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// startPagedService starts a fake service with one key on each page. The token of page i is i times "p", and the
// session token is "07". The returned function lists the requests so far, each as "PAGE CONSISTENCY TOKEN", followed by
// "names" if the request asked only for keys.
func startPagedService(t *testing.T, keys ...client.KV) (addr string, requests func() []string) {
	var lock sync.Mutex
	var seen []string
	addr = startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/kv/"+kv.Lasting.Key("")) {
			_ = json.NewEncoder(w).Encode(client.Keys{Freshness: client.Freshness{Revision: 7, SessionToken: "07"}})
			return
		}
		query := r.URL.Query()
		lock.Lock()
		defer lock.Unlock()
		seen = append(seen, strings.TrimSpace(query.Get("page")+" "+query.Get("consistency")+" "+
			r.Header.Get(client.HeaderToken)))
		i := len(query.Get("page"))
		answer := client.Keys{Keys: []client.KV{keys[i]}, Count: 2,
			Freshness: client.Freshness{Revision: paxos.Number(7 + i), SessionToken: "07"}}
		if query.Has("keys_only") {
			answer.Keys[0].Value = nil
			seen[len(seen)-1] += " names"
		}
		if i < len(keys)-1 {
			answer.Page = strings.Repeat("p", i+1)
		}
		_ = json.NewEncoder(w).Encode(answer)
	})
	return addr, func() []string { lock.Lock(); defer lock.Unlock(); return seen }
}

func TestExportReadsOneRevision(t *testing.T) {
	lease := kv.LeaseID(0xab)
	addr, requests := startPagedService(t, client.KV{Key: "a", Value: strPtr("1")},
		client.KV{Key: "b", ValueBase64: []byte{0xff}, Lease: &lease})
	got := run(t.Context(), nil, "export", "--prefix", "a", "--endpoints", addr)
	if got.code != ExitOK || got.stdout != `{"key":"a","value":"1","first":true}`+"\n"+
		`{"key":"b","value_base64":"/w==","leased":true,"last":true}`+"\n" ||
		!strings.Contains(got.stderr, "2 keys as of revision 7 in ") ||
		!strings.Contains(got.stderr, "the export includes 1 key with a lease") {
		t.Errorf("unexpected result: %v", got)
	}
	if diff := cmp.Diff([]string{"session 07", "p session 07"}, requests()); diff != "" {
		t.Error(diff)
	}
}

// The store's own keys are those below locks/ and values/. The export skips them with requests for keys only, so it
// fetches the values of at most one page of them.
func TestExportOmitsTheStoresOwnKeysUnlessNamed(t *testing.T) {
	var keys []client.KV
	for _, key := range []string{"a", "locks/1", "locks/2", "locks/3", "m", "values/1"} {
		keys = append(keys, client.KV{Key: key, Value: strPtr("1")})
	}
	addr, requests := startPagedService(t, keys...)
	if got := run(t.Context(), nil, "export", "--endpoints", addr); got.stdout !=
		`{"key":"a","value":"1","first":true}`+"\n"+`{"key":"m","value":"1","last":true}`+"\n" {
		t.Errorf("unexpected result: %v", got)
	}
	if diff := cmp.Diff([]string{"session 07", "p session 07", "pp session 07 names", "ppp session 07 names",
		"pppp session 07 names", "pppp session 07", "ppppp session 07"}, requests()); diff != "" {
		t.Error(diff)
	}
	addr, _ = startPagedService(t, keys[1:4]...)
	if got := run(t.Context(), nil, "export", "--endpoints", addr, "--prefix", "locks/"); strings.Count(got.stdout,
		`"locks/`) != 3 {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestExportReplacesAFileOnlyWhenComplete(t *testing.T) {
	dir := t.TempDir()
	path, link := filepath.Join(dir, "old.csv"), filepath.Join(dir, "link")
	listDir := func() (list []string) {
		entries, err := os.ReadDir(dir)
		for _, e := range entries {
			list = append(list, e.Name())
		}
		if err != nil {
			t.Fatal(err)
		}
		return list
	}
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	addr, _ := startPagedService(t, client.KV{Key: "a", Value: strPtr("1")})
	read := func() string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	compacting := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("page") {
			_ = json.NewEncoder(w).Encode(client.Keys{Page: "p", Freshness: client.Freshness{Revision: 7}})
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusGone)
		_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:compacted"})
	})
	if got := run(t.Context(), nil, "export", link, "--overwrite", "--endpoints",
		compacting); got.code != ExitNotFound ||
		!strings.Contains(got.stderr,
			"revision 7 was compacted during the export, which is incomplete\nexport again") ||
		read() != "old" {
		t.Errorf("%q, %v", read(), got)
	}
	got := run(t.Context(), nil, "export", "--prefix", "a", link, "--overwrite", "--endpoints", addr, "--format", "csv")
	if got.code != ExitOK || !strings.Contains(got.stdout, "KEYS") || !strings.HasSuffix(read(), "row 1 of 1\n") {
		t.Errorf("%q, %v", read(), got)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 ||
		!slices.Equal(listDir(), []string{"link", "old.csv"}) {
		t.Errorf("%v, %v, %v", info, err, listDir())
	}
	if got := run(t.Context(), nil, "export", filepath.Join(dir, "nodir", "x.csv"), "--endpoints",
		addr); got.code != ExitUsage || !strings.Contains(got.stderr, "nodir\n") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "export", dir, "--endpoints", addr); got.code != ExitUsage ||
		!strings.Contains(got.stderr, "is a directory") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestImportSendsNoRequestForAnInvalidFile(t *testing.T) {
	lines := func(lines ...string) string { return strings.Join(lines, "\n") + "\n" }
	a, b := `{"key":"a","value":"1"}`, `{"key":"b","value":"2"}`
	for _, x := range []struct{ name, text, flags, wantText string }{
		{"a key that comes twice", lines(b, a, "", b), "", `line 4: the key "b" is in line 1 too`},
		{"a reserved key", lines(a, `{"key":"values/1","value":"1"}`), "",
			`line 2: keys that begin with "values/"`},
		{"a long key", lines(a, `{"key":"`+strings.Repeat("a", 70000)+`","value":"1"}`), "",
			"line 2: a key of 70000 bytes, at most 65536"},
		{"a large value", lines(a, `{"key":"b","value":"`+strings.Repeat("a", kv.MaxValue+1)+`"}`), "",
			"line 2: a value of 4194305 bytes, at most 4194304"},
		{"a key that is nothing but the prefix", lines(a), "--prefix a --to-prefix=",
			"line 1: a key has at least one byte"},
		{"a variable that is not set", lines(a), "--to-prefix=", "is a variable not set?"},
		{"half a line", a + "\n" + b[:9], "", "line 2: the JSON ends too early"},
		{"another format", lines(a), "--format csv", "line 1: no row names the columns"},
		{"an unknown format", lines(a), "--format xml", "it is not one of jsonl, csv"},
	} {
		got := run(t.Context(), strings.NewReader(x.text),
			append([]string{"import", "-", "--endpoints", ports.Closed(t)}, strings.Fields(x.flags)...)...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, x.wantText) || got.stdout != "" ||
			strings.Count(got.stderr, "\n") != 2 {
			t.Errorf("%s: want %q: %v", x.name, x.wantText, got)
		}
	}
	if got := run(t.Context(), nil, "import", filepath.Join(t.TempDir(), "nothing.csv")); got.code != ExitNotFound ||
		!strings.Contains(got.stderr, "there is no file") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "import", t.TempDir()); got.code != ExitUsage ||
		!strings.Contains(got.stderr, "is a directory\nname a file in it") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), strings.NewReader(a), "import", "-", "--prefix", "typo/"); got.code != ExitNotFound ||
		!strings.Contains(got.stderr, "begins with typo/") {
		t.Errorf("unexpected result: %v", got)
	}
}
