//go:build release

package ctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

func TestUsersImportBackUpAndRestore(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	for name, text := range map[string]string{"password": "sesame", "keys": `{"key":"app/k","value":"1"}`} {
		testutil.Must(t, os.WriteFile(filepath.Join(sb.dir, name), []byte(text), 0o600))
	}
	check := func(code int, line, wantText string) {
		t.Helper()
		got := sb.mustRun(code, strings.Fields(strings.ReplaceAll(line, "DIR", sb.dir))...)
		if !strings.Contains(got.stdout+got.stderr, wantText) {
			t.Errorf("%s does not say %q: %v", line, wantText, got)
		}
	}
	for _, line := range []string{"local up --tls --detach --allow-unsafe-filesystem --port-offset " + sb.portOffset,
		"user add ann --new-password-file DIR/password",
		"role add app", "role grant app write app/ --prefix", "user grant-role ann app",
		"import DIR/keys", "backup DIR/backup", "login ann --password-file DIR/password"} {
		check(ExitOK, line, "")
	}
	check(ExitOK, "import DIR/keys --overwrite", "") // ann may only write
	check(ExitDenied, "backup DIR/other", "needs the role root")
	check(ExitOK, "login ann --password-file DIR/password --ttl 1s", "")
	sb.runUntil(ExitDenied, "put", "app/k", "2") // an expired login must not fall back to the operator
	logout, _, _ := sb.command("logout")
	testutil.Must(t, logout.Run())
	check(ExitOK, "role grant app read app/", "--prefix")
	check(ExitConflict, "export DIR/backup", "is a backup")
	sb.restartBlank()
	check(ExitOK, "restore DIR/backup", "needs a login")
	check(ExitOK, "put app/k 3 --user ann --password-file DIR/password", "")
}
