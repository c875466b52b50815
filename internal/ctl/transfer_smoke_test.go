//go:build full

package ctl

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"paxos/internal/ctl/keyfile"
	"paxos/internal/ctl/transfer"
)

// filesWork tries export and import on a real cluster.
func (m *machine) filesWork() {
	m.t.Helper()
	var odd strings.Builder
	w, err := keyfile.NewWriter(&odd, keyfile.JSONLines)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, text := range []string{"007", "=1+1", " a ", "a\nb", "a\r\nb", "\"", "a\x00b", "ação", "a//b", "../a"} {
		_ = w.Write(keyfile.Entry{Key: "odd/" + text, Value: text})
		_ = w.Write(keyfile.Entry{Key: "odd/\xc3\xa9" + text, Value: "\xff" + text})
	}
	_ = w.Write(keyfile.Entry{Key: "odd/"})
	_ = w.Flush()
	m.write("in.jsonl", odd.String())
	m.must(ExitOK, "import", "in.jsonl")
	m.must(ExitOK, "export", "--prefix", "odd/", "first.jsonl")
	m.must(ExitOK, "export", "--prefix", "odd/", "first.csv")
	for _, file := range []string{"first.jsonl", "first.csv"} {
		m.must(ExitOK, "del", "--prefix", "odd/")
		if got := m.must(ExitOK, "import", "--dry-run", file); !strings.Contains(got.out, "21    21   0        0") {
			m.t.Errorf("%v", got)
		}
		m.must(ExitOK, "import", file)
		if got := m.must(ExitOK, "export", "--prefix", "odd/"); got.out != m.read("first.jsonl") ||
			strings.Count(got.out, "\n") != 21 {
			m.t.Errorf("by %s: %v", file, got)
		}
	}
	m.must(ExitOK, "put", "odd/007", "7")
	m.must(ExitOK, "del", "odd/")
	if got := m.must(ExitOK, "import", "--dry-run", "first.csv"); !strings.Contains(got.out, "21    1    1        19") {
		m.t.Errorf("%v", got)
	}
	if got := m.must(ExitOK, "export"); strings.Contains(got.out, `"values/`) ||
		!strings.Contains(m.must(ExitOK, "export", "--prefix", "values/").out, "teste123") {
		m.t.Errorf("what the store alone writes: %v", got)
	}
	m.retriesImportOnce()
}

func (m *machine) write(name, text string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) read(name string) string {
	m.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.dir, name))
	if err != nil {
		m.t.Fatal(err)
	}
	return string(text)
}

// retriesImportOnce loses the cluster in the middle of an import, changes what was imported, and imports again.
func (m *machine) retriesImportOnce() {
	m.t.Helper()
	const blocks, answered, lost = 20, 5, 3
	var text strings.Builder
	for i := range blocks * transfer.BlockKeys {
		fmt.Fprintf(&text, `{"key":"many/%05d","value":"%d"}`+"\n", i, i)
	}
	m.write("many.jsonl", text.String())
	offset, err := strconv.Atoi(m.offset)
	if err != nil {
		m.t.Fatal(err)
	}
	service := &url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", 6001+offset)}
	way := m.losing(service, answered, lost)
	got := m.must(ExitUnknown, "import", "many.jsonl", "--endpoints", way.Listener.Addr().String(), "--timeout", "3s")
	way.Close() // this waits for running requests
	if !strings.Contains(got.err, fmt.Sprintf("of %d keys are written", blocks*transfer.BlockKeys)) ||
		!strings.Contains(got.err, "import the same file again") {
		m.t.Errorf("%v", got)
	}
	there := strings.Fields(m.must(ExitOK, "get", "--prefix", "many/", "--keys-only", "-o", "value").out)
	if len(there) == 0 || len(there) == blocks*transfer.BlockKeys || len(there)%transfer.BlockKeys != 0 {
		m.t.Fatalf("%d keys are there", len(there))
	}
	for _, key := range []string{there[0], there[len(there)-1]} {
		m.must(ExitOK, "put", key, "changed since")
	}
	again := m.must(ExitOK, "import", "many.jsonl")
	want := regexp.MustCompile(fmt.Sprintf(`\n%d +%d +%d `, blocks*transfer.BlockKeys, blocks*transfer.BlockKeys-len(there), len(there)))
	if !want.MatchString(again.out) {
		m.t.Errorf("want %s: %v", want, again)
	}
	count := func() int { return strings.Count(m.must(ExitOK, "export", "--prefix", "many/").out, "changed since") }
	if n := count(); n != 2 {
		m.t.Errorf("%d keys that were changed since are as they were, want 2", n)
	}
	if got := m.must(ExitOK, "get", "--prefix", "many/",
		"--count"); got.out != fmt.Sprintln(blocks*transfer.BlockKeys) {
		m.t.Error(got)
	}
	m.must(ExitOK, "import", "many.jsonl")
	if n := count(); n != 0 {
		m.t.Errorf("another import left %d keys as they were", n)
	}
	way = m.losing(service, answered, lost)
	m.must(ExitUnknown, "import", "many.jsonl", "--endpoints", way.Listener.Addr().String(), "--timeout", "3s")
	way.Close()
	m.must(ExitOK, "del", "--prefix", "many/")
	m.must(ExitOK, "import", "--anew", "many.jsonl")
	if got := m.must(ExitOK, "get", "--prefix", "many/",
		"--count"); got.out != fmt.Sprintln(blocks*transfer.BlockKeys) {
		m.t.Errorf("imported anew: %v", got)
	}
}

// losing forwards requests until a given number of an import's blocks were answered. It loses the answers to some more
// blocks, and then stops answering.
func (m *machine) losing(service *url.URL, answered, lost int64) *httptest.Server {
	var blocks atomic.Int64
	pass := httputil.NewSingleHostReverseProxy(service)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		isBlock := strings.HasPrefix(key, "import-") && !strings.HasSuffix(key, "begin")
		n := blocks.Load()
		if isBlock {
			n = blocks.Add(1)
		}
		switch {
		case r.Header.Get("Upgrade") != "":
			w.WriteHeader(http.StatusBadRequest)
		case n <= answered:
			pass.ServeHTTP(w, r)
		case isBlock && n <= answered+lost:
			pass.ServeHTTP(httptest.NewRecorder(), r.WithContext(context.WithoutCancel(r.Context())))
			panic(http.ErrAbortHandler)
		default:
			panic(http.ErrAbortHandler)
		}
	}))
	m.t.Cleanup(s.Close)
	return s
}
