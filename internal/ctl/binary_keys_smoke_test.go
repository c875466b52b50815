//go:build release

package ctl

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// checkAndDeleteKeys checks that the store has exactly these keys and values, and then deletes all keys. after names
// the preceding command in failures.
func checkAndDeleteKeys(t *testing.T, c *client.Client, after string, want map[string]string) {
	t.Helper()
	got, revisions := map[string]string{}, map[string]paxos.Number{}
	for k, err := range c.GetPrefix(t.Context(), "") {
		testutil.Must(t, err)
		got[k.Key], revisions[k.Key] = k.Text(), k.Mod
	}
	for key, written := range revisions {
		if annotated, has := revisions[kv.Lasting.Key(key)]; has && annotated < written {
			t.Errorf("after %s: %q is newer than its annotation", after, key)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("after %s:\n got %q\nwant %q", after, got, want)
	}
	_, err := c.DeletePrefix(t.Context(), "", client.WithAll())
	testutil.Must(t, err)
}

// kv.Lasting.Key(k) and kv.Leased.Key(k) are the hidden keys of k's annotations: one lasts as long as k, and the other
// only as long as a lease. kv.FlatKey escapes a user's key that looks like one of the store's own.
func TestBinaryKeysAndAnnotationsSurviveExportAndRestore(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	c, ctx := sb.connect(), t.Context()
	testutil.Until(t, "the cluster has version 2", func() bool {
		_, err := c.Put(ctx, "\xff", "first")
		return err == nil
	})
	lease, err := c.Grant(ctx, time.Hour)
	testutil.Must(t, err)
	underPrefixA := map[string]string{"a/\xff\x00": "1", kv.Lasting.Key("a/\xff\x00"): "flags"}
	all := map[string]string{"\xff": "first", kv.FlatKey("locks/x"): "\xfe", "l": "", kv.Lasting.Key("\xff"): "last"}
	maps.Copy(all, underPrefixA)
	// These two annotations are stale: one is older than its key, and the other has no key. They must not be exported.
	txn := client.Txn{Then: []client.Operation{client.ThenPut(kv.Lasting.Key("l"), "old"),
		client.ThenPut(kv.Lasting.Key("a/gone"), "old")}}
	_, err = c.Txn(ctx, txn)
	testutil.Must(t, err)
	for i := range 512 { // filler, so that an import needs several transactions
		all[fmt.Sprint("m", i)] = ""
	}
	txn.Then = nil
	for key, value := range all {
		txn.Then = append(txn.Then, client.ThenPut(key, value))
	}
	_, err = c.Txn(ctx, txn)
	testutil.Must(t, err)
	_, err = c.Put(ctx, kv.Leased.Key("a/\xff\x00"), "holder", client.WithLease(lease.ID))
	testutil.Must(t, err)
	sb.checkBinaryKeyOutput(lease.ID)
	backup := filepath.Join(sb.dir, "x.backup")
	sb.mustRun(ExitOK, "backup", backup)
	for _, args := range []string{"all.jsonl", "all.csv", "a.jsonl --prefix a/", "l.jsonl --prefix l"} {
		sb.mustRun(ExitOK, append([]string{"export"}, strings.Fields(args)...)...)
	}
	_, err = c.DeletePrefix(ctx, "", client.WithAll())
	testutil.Must(t, err)
	for line, want := range map[string]map[string]string{
		"import all.jsonl": all, "import all.csv": all, "import a.jsonl": underPrefixA,
		"import all.csv --prefix a/":                 underPrefixA,
		"import l.jsonl":                             {"l": "", kv.FlatKey("locks/x"): "\xfe"},
		"import all.jsonl --prefix a/ --to-prefix z": {"z\xff\x00": "1", kv.Lasting.Key("z\xff\x00"): "flags"},

		"restore " + backup + " --prefix a/": underPrefixA, "restore " + backup + " --prefix= --all": all,
	} {
		sb.mustRun(ExitOK, strings.Fields(line)...)
		checkAndDeleteKeys(t, c, line, want)
	}
}

func (sb *sandbox) checkBinaryKeyOutput(lease kv.LeaseID) {
	sb.t.Helper()
	const shown, limit = `"key_base64":"YS//AA=="`, " --from 1 --limit 1"
	for line, want := range map[string]string{
		"get --prefix a/":                           `"a/\xff\x00"`,
		"get --prefix a/ -o ndjson":                 "{" + shown + `,"value":"1"`,
		"get \xff -o json":                          "{\n  \"key_base64\": \"/w==\",\n",
		"put \xff first -o json":                    `"key_base64": "/w=="`,
		"watch a/" + limit:                          `"a/\xff\x00"`,
		"watch a/ -o json" + limit:                  `"put",` + shown,
		"watch a/" + limit + " -- env":              "PAXOS_WATCH_KEY_BASE64=YS//AA==\n",
		"lease info " + lease.String() + " -o json": `"keys_base64"`,
	} {
		if got := sb.mustRun(ExitOK, strings.Fields(line)...); !strings.Contains(got.stdout, want) ||
			strings.Contains(got.stdout, `\ufffd`) || strings.Contains(got.stdout, "\xff") {
			sb.t.Errorf("%q: want %s: %v", line, want, got)
		}
	}
	got := sb.mustRun(ExitConflict, "put", "\xff", "2", "--if-missing", "-o", "json")
	if !strings.Contains(got.stderr, `"current":{"key_base64":"/w=="`) {
		sb.t.Errorf("unexpected result: %v", got)
	}
	if got := sb.mustRun(ExitNotFound, "get", "\xfe'/x"); !strings.Contains(got.stderr, `--prefix $'\xfe\x27/'`) {
		sb.t.Errorf("unexpected result: %v", got)
	}
}
