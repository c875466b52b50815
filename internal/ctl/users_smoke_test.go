//go:build release

package ctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

func TestUsersImportBackUpAndRestore(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	for name, text := range map[string]string{"password": "sesame", "keys": `{"key":"app/k","value":"1"}`} {
		testutil.Must(t, os.WriteFile(filepath.Join(sb.dir, name), []byte(text), 0o600))
	}
	must := func(code int, line, wantText string) {
		t.Helper()
		got := sb.mustRun(code, strings.Fields(strings.ReplaceAll(line, "DIR", sb.dir))...)
		if !strings.Contains(got.out+got.err, wantText) {
			t.Errorf("%s does not say %q: %v", line, wantText, got)
		}
	}
	for _, line := range []string{"local up --tls --detach --allow-unsafe-filesystem --port-offset " + sb.offset,
		"user add ann --new-password-file DIR/password",
		"role add app", "role grant app write app/ --prefix", "user grant-role ann app",
		"import DIR/keys", "backup DIR/backup", "login ann --password-file DIR/password"} {
		must(ExitOK, line, "")
	}
	must(ExitOK, "import DIR/keys", "") // ann may only write, and root has imported the same keys
	must(ExitDenied, "import DIR/keys --prefix app/ --to-prefix other/", "once you have permission to write")
	must(ExitDenied, "backup DIR/other", "needs the role root")
	must(ExitOK, "login ann --password-file DIR/password --ttl 1s", "")
	sb.runUntil(ExitDenied, "put", "app/k", "2") // and does not become the operator
	logout, _, _ := sb.command("logout")
	testutil.Must(t, logout.Run())
	must(ExitOK, "role grant app read app/", "--prefix")
	must(ExitConflict, "export DIR/backup", "is a backup")
	sb.restartBlank()
	must(ExitOK, "restore DIR/backup", "needs a login")
	must(ExitOK, "put app/k 3 --user ann --password-file DIR/password", "")
}
