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

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// runLine runs a command line, and checks its exit code and that its output contains the words.
func (sb *sandbox) runLine(code int, line string, words ...string) cliResult {
	sb.t.Helper()
	got := sb.mustRun(code, strings.Fields(line)...)
	sb.checkOutput(got, words...)
	return got
}

func TestImportedDumpsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	sb.writeFile("consul.json", `[{"key":"locks/job","flags":7,"value":"b25l"},{"key":"plain","value":"dHdv"}]`)
	sb.writeFile("piece.json", `{"key":"dmFsdWVzL2E=","value":"dGhyZWU="}`)
	sb.writeFile("page.json", `{"header":{},"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}`)
	sb.writeFile("before.json", `[{"key":"zero","flags":42,"value":""}]`)
	sb.writeFile("after.json", `[{"key":"zero","flags":0,"value":""}]`)
	sb.runLine(ExitOK, "import before.json")
	sb.runLine(ExitOK, "import after.json --overwrite")
	sb.runLine(ExitUsage, "import consul.json", "--format consul")
	sb.runLine(ExitOK, "import consul.json --format consul")
	sb.runLine(ExitUsage, "import piece.json", "--format etcd")
	sb.runLine(ExitOK, "import piece.json --format etcd")
	sb.runLine(ExitUsage, "import page.json", "more")
	sb.runLine(ExitUsage, "import /dev/zero")

	c, err := sb.cluster()
	testutil.Must(t, err)
	for path, want := range map[string]string{"locks/job": `"Flags":7`, "locks/job?raw": "one", "plain?raw": "two",
		"values/a?raw": "three", "zero": `"Flags":0`} {
		r, err := http.Get("http://" + c.NodesWithRole(paxos.ClientRole)[0].Consul + "/v1/kv/" + path)
		testutil.Must(t, err)
		body, err := io.ReadAll(r.Body)
		if testutil.Must(t, err, r.Body.Close()); !strings.Contains(string(body), want) {
			t.Errorf("%s is %s, want %s", path, body, want)
		}
	}

	const escape = "\x1b[2J\u202e"
	sb.mustRun(ExitOK, "put", "odd", escape)
	if got := sb.runLine(ExitOK, "get odd"); got.stdout != escape {
		t.Errorf("a pipe gets %q", got.stdout)
	}
	get, _, _ := sb.command()
	terminal := exec.Command("script", "-qec", human.Quote(get.Path)+" get odd --data data", os.DevNull)
	terminal.Env, terminal.Dir = get.Env, sb.dir
	if out, err := terminal.Output(); err != nil || strings.ContainsAny(string(out), "\x1b\u202e") ||
		!strings.Contains(string(out), "[2J") {
		t.Errorf("a terminal gets %q, %v", out, err)
	}
}

func TestDeniedCommandsAreExplainedToUsers(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	sb.writeFile("password", "sesame")
	lease := regexp.MustCompile(`[0-9a-f]{16}`).FindString(sb.runLine(ExitOK, "lease grant 1h").stdout)
	for _, line := range []string{"put secret 1 --lease " + lease, "user add root --no-password",
		"user grant-role root root", "user add ann --new-password-file password", "role add app",
		"role grant app read app/ --prefix", "user grant-role ann app"} {
		sb.runLine(ExitOK, line)
	}
	sb.runLine(ExitUsage, "auth enable --add-root", "needs TLS")
	sb.runLine(ExitConflict, "auth enable", "nobody could log in", "paxosctl user passwd")
	sb.runLine(ExitOK, "user passwd root --new-password-file password")
	sb.runLine(ExitOK, "auth enable")

	const asAnn = " --user ann --password-file password"
	sb.runLine(ExitOK, "lease info "+lease+asAnn, "hidden")
	sb.runLine(ExitDenied, "audit"+asAnn)
	sb.runLine(ExitDenied, "export -"+asAnn, "you may not read all keys", "--prefix")
	sb.runLine(ExitOK, "export - --prefix app/"+asAnn)
}

func TestLocalUpNamesAnExpiredAuthority(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	up := "local up --tls --detach --allow-unsafe-filesystem --port-offset " + sb.portOffset
	sb.runLine(ExitOK, up)
	sb.runLine(ExitOK, "local down")
	short, err := certs.Directory(filepath.Join(sb.dir, "data", "certs")).Replace(time.Second)
	testutil.Must(t, err)
	testutil.Until(t, "the authority ends", func() bool { return time.Now().After(short.Certificate.NotAfter) })
	sb.runLine(ExitError, up, "the authority in", "expired on", "certs renew")
	for _, line := range []string{"certs renew --authority --days 30", "certs renew"} {
		renew, _, stderr := sb.command(strings.Fields(line + " --dir data/certs")...)
		if err := renew.Run(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, stderr)
		}
	}
	sb.runLine(ExitOK, up)
}
