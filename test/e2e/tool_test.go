//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// drillPaxosctl runs the commands of paxosctl --kube from outside the cluster, and the same program as a plugin of
// kubectl.
func drillPaxosctl(w *testEnv) {
	must := func(want string, args ...string) commandResult {
		w.t.Helper()
		p := w.paxosctl(args...)
		w.t.Logf("%v: %v", args, p.took.Round(time.Millisecond))
		if p.exit != 0 || !strings.Contains(p.stdout, want) {
			w.t.Errorf("want exit code 0 and the output %q: %v", want, p)
		}
		return p
	}
	must("before", "init")
	must("applied", "send", "from the tool")
	must("from the tool", "read", "--all")
	must("", "put", "e2e/colour", "green")
	must("green", "get", "e2e/colour", "-o", "value")
	must("e2e/colour", "get", "e2e/", "--prefix", "-o", "table")
	must("", "incr", "e2e/count")
	must("held\n", "lock", "e2e", "--", "echo", "held")
	must(string(w.awaitLeader().Node), "leader")
	must("acceptor3", "members")
	must("applied", "logs", "--kind", "applied")
	for _, verb := range []string{"status", "explain"} {
		if p := must("acceptor1", verb); !strings.Contains(p.stdout, "learner2") && verb == "status" {
			w.t.Errorf("not all nodes are there: %v", p)
		}
	}
	var parsed json.RawMessage
	for _, verb := range []string{"status", "explain", "leader", "members"} {
		if p := must("{", verb, "-o", "json"); json.Unmarshal([]byte(p.stdout), &parsed) != nil {
			w.t.Errorf("the output is not JSON: %v", p)
		}
	}
	w.checkWatch()
	w.checkKubectlPlugin()
}

// checkWatch checks that a watch from the beginning shows an earlier put.
func (w *testEnv) checkWatch() {
	w.t.Helper()
	ctx, cancel := w.requestContext()
	defer cancel()
	watch := exec.CommandContext(ctx, paxosctlPath(w.t), "watch", "--kube", "--context", kubectx, "--key", "e2e/colour",
		"--from", "2", "-o", "value")
	out, err := watch.StdoutPipe()
	w.must(err)
	w.must(watch.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	cancel()
	_ = watch.Wait() // cancel has killed it
	if err != nil || strings.TrimSpace(line) != "green" {
		w.t.Errorf("the watch must show the change, not %q (%v)", line, err)
	}
}

// checkKubectlPlugin checks that kubectl finds the plugin by its name.
func (w *testEnv) checkKubectlPlugin() {
	w.t.Helper()
	dir := w.t.TempDir()
	w.must(os.Symlink(paxosctlPath(w.t), filepath.Join(dir, "kubectl-paxos")))
	w.t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	if p := w.run(kubectlLimit, "", "kubectl", "paxos", "--context", kubectx, "get", "e2e/colour", "-o", "value"); p.exit != 0 || strings.TrimSpace(p.stdout) != "green" {
		w.t.Errorf("kubectl paxos get: %v", p)
	}
}
