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
	m := newMachine(t)
	for name, text := range map[string]string{"password": "sesame", "keys": `{"key":"app/k","value":"1"}`} {
		testutil.Must(t, os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o600))
	}
	must := func(code int, line, says string) {
		t.Helper()
		got := m.must(code, strings.Fields(strings.ReplaceAll(line, "DIR", m.dir))...)
		if !strings.Contains(got.out+got.err, says) {
			t.Errorf("%s does not say %q: %v", line, says, got)
		}
	}
	for _, line := range []string{"local up --tls --detach --allow-unsafe-filesystem --port-offset " + m.offset,
		"user add ann --new-password-file DIR/password",
		"role add app", "role grant app write app/ --prefix", "user grant-role ann app",
		"import DIR/keys", "backup DIR/backup", "login ann --password-file DIR/password"} {
		must(ExitOK, line, "")
	}
	must(ExitOK, "import DIR/keys", "") // ann may only write, and root has imported the same keys
	must(ExitDenied, "import DIR/keys --prefix app/ --to-prefix other/", "once you have permission to write")
	must(ExitDenied, "backup DIR/other", "needs the role root")
	must(ExitOK, "login ann --password-file DIR/password --ttl 1s", "")
	m.until(ExitDenied, "put", "app/k", "2") // and does not become the operator
	logout, _, _ := m.command("logout")
	testutil.Must(t, logout.Run())
	must(ExitOK, "role grant app read app/", "--prefix")
	must(ExitConflict, "export DIR/backup", "is a backup")
	m.blank()
	must(ExitOK, "restore DIR/backup", "needs a login")
	must(ExitOK, "put app/k 3 --user ann --password-file DIR/password", "")
}
