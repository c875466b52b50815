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

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// checkExportImport tries export and import on a real cluster.
func (sb *sandbox) checkExportImport() {
	sb.t.Helper()
	var unusualKeys strings.Builder
	w := keyfile.NewWriter(&unusualKeys, keyfile.JSONLines)
	for _, text := range []string{"007", "=1+1", " a ", "a\nb", "a\r\nb", "\"", "a\x00b", "ação", "a//b", "../a"} {
		_ = w.Write(keyfile.Entry{Key: "odd/" + text, Value: text})
		_ = w.Write(keyfile.Entry{Key: "odd/\xc3\xa9" + text, Value: "\xff" + text})
	}
	_ = w.Write(keyfile.Entry{Key: "odd/"})
	_ = w.Flush()
	sb.writeFile("in.jsonl", unusualKeys.String())
	sb.mustRun(ExitOK, "import", "in.jsonl")
	sb.mustRun(ExitOK, "export", "--prefix", "odd/", "first.jsonl")
	sb.mustRun(ExitOK, "export", "--prefix", "odd/", "first.csv")
	for _, file := range []string{"first.jsonl", "first.csv"} {
		sb.mustRun(ExitOK, "del", "--prefix", "odd/")
		if got := sb.mustRun(ExitOK, "import", "--dry-run", file); !strings.Contains(got.stdout,
			"21    21   0        0") {
			sb.t.Errorf("unexpected result: %v", got)
		}
		sb.mustRun(ExitOK, "import", file)
		if got := sb.mustRun(ExitOK, "export", "--prefix", "odd/"); got.stdout != sb.readFile("first.jsonl") ||
			strings.Count(got.stdout, "\n") != 21 {
			sb.t.Errorf("by %s: %v", file, got)
		}
	}
	sb.mustRun(ExitOK, "put", "odd/007", "7")
	sb.mustRun(ExitOK, "del", "odd/")
	if got := sb.mustRun(ExitOK, "import", "--dry-run", "first.csv"); !strings.Contains(got.stdout,
		"21    1    1        19") {
		sb.t.Errorf("unexpected result: %v", got)
	}
	if got := sb.mustRun(ExitOK, "export"); strings.Contains(got.stdout, `"values/`) ||
		!strings.Contains(sb.mustRun(ExitOK, "export", "--prefix", "values/").stdout, "teste123") {
		sb.t.Errorf("keys below values/ must be exported only with --prefix: %v", got)
	}
	sb.checkImportResumes()
}

func (sb *sandbox) writeFile(name, text string) {
	sb.t.Helper()
	if err := os.WriteFile(filepath.Join(sb.dir, name), []byte(text), 0o644); err != nil {
		sb.t.Fatal(err)
	}
}

func (sb *sandbox) readFile(name string) string {
	sb.t.Helper()
	text, err := os.ReadFile(filepath.Join(sb.dir, name))
	if err != nil {
		sb.t.Fatal(err)
	}
	return string(text)
}

// checkImportResumes cuts the connection in the middle of an import, changes some imported keys, and imports again. The
// second import must not overwrite them.
func (sb *sandbox) checkImportResumes() {
	sb.t.Helper()
	const blocks, answered, lost = 20, 5, 3
	var text strings.Builder
	for i := range blocks * transfer.BlockKeys {
		fmt.Fprintf(&text, `{"key":"many/%05d","value":"%d"}`+"\n", i, i)
	}
	sb.writeFile("many.jsonl", text.String())
	offset, err := strconv.Atoi(sb.portOffset)
	if err != nil {
		sb.t.Fatal(err)
	}
	service := &url.URL{Scheme: "http", Host: fmt.Sprintf("127.0.0.1:%d", 6001+offset)}
	proxy := sb.startLossyProxy(service, answered, lost)
	got := sb.mustRun(ExitUnknown, "import", "many.jsonl", "--endpoints", proxy.Listener.Addr().String(), "--timeout",
		"3s")
	proxy.Close() // this waits for running requests
	if !strings.Contains(got.stderr, fmt.Sprintf("of %d keys are written", blocks*transfer.BlockKeys)) ||
		!strings.Contains(got.stderr, "import the same file again") {
		sb.t.Errorf("unexpected result: %v", got)
	}
	imported := strings.Fields(sb.mustRun(ExitOK, "get", "--prefix", "many/", "--keys-only", "-o", "value").stdout)
	if len(imported) == 0 || len(imported) == blocks*transfer.BlockKeys || len(imported)%transfer.BlockKeys != 0 {
		sb.t.Fatalf("%d keys are there", len(imported))
	}
	for _, key := range []string{imported[0], imported[len(imported)-1]} {
		sb.mustRun(ExitOK, "put", key, "changed since")
	}
	again := sb.mustRun(ExitOK, "import", "many.jsonl")
	want := regexp.MustCompile(fmt.Sprintf(`\n%d +%d +%d `, blocks*transfer.BlockKeys,
		blocks*transfer.BlockKeys-len(imported), len(imported)))
	if !want.MatchString(again.stdout) {
		sb.t.Errorf("want %s: %v", want, again)
	}
	count := func() int {
		return strings.Count(sb.mustRun(ExitOK, "export", "--prefix", "many/").stdout, "changed since")
	}
	if n := count(); n != 2 {
		sb.t.Errorf("%d changed keys kept their new value, want 2", n)
	}
	if got := sb.mustRun(ExitOK, "get", "--prefix", "many/",
		"--count"); got.stdout != fmt.Sprintln(blocks*transfer.BlockKeys) {
		sb.t.Errorf("unexpected result: %v", got)
	}
	sb.mustRun(ExitOK, "import", "many.jsonl")
	if n := count(); n != 0 {
		sb.t.Errorf("another import left %d keys as they were", n)
	}
	proxy = sb.startLossyProxy(service, answered, lost)
	sb.mustRun(ExitUnknown, "import", "many.jsonl", "--endpoints", proxy.Listener.Addr().String(), "--timeout", "3s")
	proxy.Close()
	sb.mustRun(ExitOK, "del", "--prefix", "many/")
	sb.mustRun(ExitOK, "import", "--anew", "many.jsonl")
	if got := sb.mustRun(ExitOK, "get", "--prefix", "many/",
		"--count"); got.stdout != fmt.Sprintln(blocks*transfer.BlockKeys) {
		sb.t.Errorf("imported anew: %v", got)
	}
}

// startLossyProxy starts a proxy that forwards requests until answered blocks of an import have passed. It forwards
// lost more blocks but drops their answers, and then drops all requests.
func (sb *sandbox) startLossyProxy(service *url.URL, answered, lost int64) *httptest.Server {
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
	sb.t.Cleanup(s.Close)
	return s
}
