//go:build release

package ctl

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/human"
	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// line runs a command line that must end with a code and print some words.
func (m *machine) line(code int, line string, words ...string) result {
	m.t.Helper()
	got := m.must(code, strings.Fields(line)...)
	m.wantWords(got, words...)
	return got
}

func TestImportedDumpsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	m.write("consul.json", `[{"key":"locks/job","flags":7,"value":"b25l"},{"key":"plain","value":"dHdv"}]`)
	m.write("piece.json", `{"key":"dmFsdWVzL2E=","value":"dGhyZWU="}`)
	m.write("page.json", `{"header":{},"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}`)
	m.write("before.json", `[{"key":"zero","flags":42,"value":""}]`)
	m.write("after.json", `[{"key":"zero","flags":0,"value":""}]`)
	m.line(ExitOK, "import before.json")
	m.line(ExitOK, "import after.json")
	m.line(ExitUsage, "import consul.json", "--format consul")
	m.line(ExitOK, "import consul.json --format consul")
	m.line(ExitUsage, "import piece.json", "--format etcd")
	m.line(ExitOK, "import piece.json --format etcd")
	m.line(ExitUsage, "import page.json", "more")
	m.line(ExitUsage, "import /dev/zero")

	c, err := m.cluster()
	testutil.Must(t, err)
	for path, want := range map[string]string{"locks/job": `"Flags":7`, "locks/job?raw": "one", "plain?raw": "two",
		"values/a?raw": "three", "zero": `"Flags":0`} {
		r, err := http.Get("http://" + c.Of(paxos.ClientRole)[0].Consul + "/v1/kv/" + path)
		testutil.Must(t, err)
		body, err := io.ReadAll(r.Body)
		if testutil.Must(t, err, r.Body.Close()); !strings.Contains(string(body), want) {
			t.Errorf("%s is %s, want %s", path, body, want)
		}
	}

	const escape = "\x1b[2J\u202e"
	m.must(ExitOK, "put", "odd", escape)
	if got := m.line(ExitOK, "get odd"); got.out != escape {
		t.Errorf("a pipe gets %q", got.out)
	}
	get, _, _ := m.command()
	terminal := exec.Command("script", "-qec", human.Quote(get.Path)+" get odd --data data", os.DevNull)
	terminal.Env, terminal.Dir = get.Env, m.dir
	if out, err := terminal.Output(); err != nil || strings.ContainsAny(string(out), "\x1b\u202e") ||
		!strings.Contains(string(out), "[2J") {
		t.Errorf("a terminal gets %q, %v", out, err)
	}
}

func TestDeniedCommandsAreExplainedToUsers(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	m.write("password", "sesame")
	lease := regexp.MustCompile(`[0-9a-f]{16}`).FindString(m.line(ExitOK, "lease grant 1h").out)
	for _, line := range []string{"put secret 1 --lease " + lease, "user add root --no-password",
		"user grant-role root root", "user add ann --new-password-file password", "role add app",
		"role grant app read app/ --prefix", "user grant-role ann app"} {
		m.line(ExitOK, line)
	}
	m.line(ExitUsage, "auth enable --add-root", "needs TLS")
	m.line(ExitConflict, "auth enable", "nobody could log in", "paxosctl user passwd")
	m.line(ExitOK, "user passwd root --new-password-file password")
	m.line(ExitOK, "auth enable")

	const asAnn = " --user ann --password-file password"
	m.line(ExitOK, "lease info "+lease+asAnn, "hidden")
	m.line(ExitDenied, "audit"+asAnn)
	m.line(ExitDenied, "export -"+asAnn, "you may not read all keys", "--prefix")
	m.line(ExitOK, "export - --prefix app/"+asAnn)
}

func TestLocalUpNamesAnExpiredAuthority(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	up := "local up --tls --detach --allow-unsafe-filesystem --port-offset " + m.offset
	m.line(ExitOK, up)
	m.line(ExitOK, "local down")
	short, err := certs.Directory(filepath.Join(m.dir, "data", "certs")).Replace(time.Second)
	testutil.Must(t, err)
	testutil.Until(t, "the authority ends", func() bool { return time.Now().After(short.Certificate.NotAfter) })
	m.line(ExitError, up, "the authority in", "expired on", "certs renew")
	for _, line := range []string{"certs renew --authority --days 30", "certs renew"} {
		renew, _, complaints := m.command(strings.Fields(line + " --dir data/certs")...)
		if err := renew.Run(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, complaints)
		}
	}
	m.line(ExitOK, up)
}
