package ctl

import (
	"encoding/json"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// export reads pages of keys with values, and skips the store's own keys (elections/, locks/, values/) with pages that
// have only keys. Those may be longer, because a page is bounded in bytes too. The test tries all combinations of the
// two page sizes.
func TestAnExportHasEveryValueWhereverPagesEnd(t *testing.T) {
	keys := []string{"a", "elections/1", "elections/2", "f", "locks/1", "locks/2", "m", "values/1", "values/2", "z"}
	const want = `{"key":"a","value":"1","first":true}
{"key":"f","value":"1"}
{"key":"m","value":"1"}
{"key":"z","value":"1","last":true}
`
	for withValues := 1; withValues <= 5; withValues++ {
		for keysOnly := withValues; keysOnly <= 7; keysOnly++ {
			addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
				from, _ := strconv.Atoi(r.URL.Query().Get("page"))
				size, value := withValues, strPtr("1")
				if r.URL.Query().Has("keys_only") {
					size, value = keysOnly, nil
				}
				answer := client.Keys{Freshness: client.Freshness{Revision: 7, SessionToken: "07"}}
				for _, key := range keys[from:min(from+size, len(keys))] {
					answer.Keys = append(answer.Keys, client.KV{Key: key, Value: value})
				}
				if from+size < len(keys) {
					answer.Page = strconv.Itoa(from + size)
				}
				_ = json.NewEncoder(w).Encode(answer)
			})
			if got := run(t.Context(), nil, "export", "--endpoints", addr); got.code != ExitOK || got.stdout != want {
				t.Errorf("pages of %d keys, %d without values: %v", withValues, keysOnly, got)
			}
		}
	}
}

func TestAnExportIsPrivateAndReplacesOnlyAnExport(t *testing.T) {
	t.Chdir(t.TempDir())
	addr, _ := startPagedService(t, client.KV{Key: "a", Value: strPtr("1")})
	export := func(args ...string) cliResult {
		return run(t.Context(), nil, append([]string{"export", "--endpoints", addr}, args...)...)
	}
	if got := export(""); got.code != ExitUsage || listFiles(t) != "" {
		t.Errorf("an empty name: %v; there are %q", got, listFiles(t))
	}
	testutil.Must(t, os.WriteFile("empty", nil, 0o644))
	for _, name := range []string{"a.jsonl", "a.jsonl", "a.csv", "a.csv", "empty"} {
		got := export(name)
		if info, err := os.Stat(name); got.code != ExitOK || err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v, %v", name, info, err, got)
		}
	}
	for _, old := range []string{"notes\n", `{"key":"secret","door":"front"}`, "key,value\na,1\n"} {
		testutil.Must(t, os.WriteFile("notes", []byte(old), 0o644))
		got := export("notes")
		if now, err := os.ReadFile("notes"); got.code != ExitConflict || err != nil || string(now) != old {
			t.Errorf("%q became %q, %v: %v", old, now, err, got)
		}
	}
	if got := export("notes", "--overwrite"); got.code != ExitOK {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestExportWithoutKeysKeepsAFileThatHasKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	full, _ := startPagedService(t, client.KV{Key: "config/a", Value: strPtr("1")})
	empty := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Keys{Freshness: client.Freshness{Revision: 7, SessionToken: "07"}})
	})
	export := func(addr string, args ...string) cliResult {
		return run(t.Context(), nil, append([]string{"export", "--endpoints", addr}, args...)...)
	}
	for _, name := range []string{"saved.jsonl", "saved.csv"} {
		for _, addr := range []string{empty, empty, full} {
			if got := export(addr, name); got.code != ExitOK {
				t.Fatalf("export to %s, which has no keys yet, failed: %v", name, got)
			}
		}
		saved, err := os.ReadFile(name)
		testutil.Must(t, err)
		for flag, cause := range map[string]string{"--prefix=confg/": "with confg/", "--prefix=": "no key"} {
			got := export(empty, flag, name)
			now, err := os.ReadFile(name)
			testutil.Must(t, err)
			if got.code != ExitConflict || !strings.Contains(got.stderr, cause) || string(now) != string(saved) {
				t.Errorf("export %s %s left %q: %v", flag, name, now, got)
			}
		}
		if got := export(empty, name, "--overwrite"); got.code != ExitOK {
			t.Errorf("unexpected result: %v", got)
		}
	}
	if files := listFiles(t); strings.Contains(files, ".part") {
		t.Errorf("a temporary file is left: %s", files)
	}
}

func TestExportInCSVIsNotImportedWithoutItsLastRow(t *testing.T) {
	addr, _ := startPagedService(t, client.KV{Key: "a", Value: strPtr("1")}, client.KV{Key: "b", Value: strPtr("2")})
	export := run(t.Context(), nil, "export", "--format=csv", "--endpoints", addr)
	cut, _, found := strings.Cut(export.stdout, "b,2,")
	got := run(t.Context(), strings.NewReader(cut), "import", "-", "--dry-run", "--endpoints", addr)
	if !found || got.code != ExitUsage || !strings.Contains(got.stderr, "cut off") ||
		!strings.Contains(got.stderr, "--edited") {
		t.Errorf("%q: %v", cut, got)
	}
}
