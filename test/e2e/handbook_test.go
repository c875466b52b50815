//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"paxos/test/support/markdown"
)

const kubernetesPage = "docs/operate/kubernetes.md"

// manuals lists the pages whose commands are run, each with its minimum number of command lines. test/docs runs the
// lines for which selects returns false.
var manuals = []struct {
	page     string
	minLines int
	selects  func(line string) bool
}{
	{kubernetesPage, 40, always},
	{"docs/operate/backup.md", 1, aboutKubernetes},
	{"docs/operate/security.md", 1, aboutKubernetes},
	{"docs/operate/troubleshooting.md", 20, always},
	{"README.md", 6, aboutKubernetes},
	{"docs/reference/cli.md", 1, aboutKubernetes},
}

func always(string) bool { return true }

var kubernetesPattern = regexp.MustCompile(`^kubectl |k8s|--kube|kind-paxos|^scripts/(run|fault-test|kubectl)\.sh|` +
	`^scripts/(paxos-client|monitor)\.sh$`)

func aboutKubernetes(line string) bool { return kubernetesPattern.MatchString(line) }

// drillDocumentedCommands runs the pages about Kubernetes, starting with nothing deployed. It runs every line of their
// sh blocks in order, changed only by rewriteLine. A line must exit with code 0, unless expectations lists an
// exception.
func drillDocumentedCommands(w *testEnv) {
	w.ensureEmptyCluster()
	w.scratch = w.t.TempDir()
	used, seen := map[int]bool{}, map[string]int{}
	for _, m := range manuals {
		page := m.page
		text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(page)))
		w.must(err)
		n := 0
		for _, b := range markdown.Blocks(strings.Split(string(text), "\n")) {
			for i, line := range b.Commands {
				if !m.selects(line) {
					continue
				}
				seen[page+line]++
				e, index := expectationFor(page, line, seen[page+line])
				w.runPageLine(fmt.Sprintf("%s:%d", page, b.Line+i), line, e)
				used[index] = true
				n++
			}
		}
		if n < m.minLines {
			w.t.Errorf("%s: only %d command lines found: the test looks for the wrong thing", page, n)
		}
		// A page must repair whatever it breaks.
		w.within(podLimit, "the cluster is healthy after "+page, w.healthy)
	}
	for i, e := range expectations {
		if !used[i] {
			w.t.Errorf("expectations has an entry for %q, which %s does not contain", e.line, e.page)
		}
	}
}

// expectationFor returns the expectation for the nth occurrence of a line and its index in expectations, or the default
// and -1.
func expectationFor(page, line string, nth int) (expectation, int) {
	for i, e := range expectations {
		if e.page == page && e.line == line && (e.nth == 0 || e.nth == nth) {
			return e, i
		}
	}
	return expectation{}, -1
}

// runPageLine runs one line of a page, and checks its result.
func (w *testEnv) runPageLine(where, line string, e expectation) {
	w.t.Helper()
	if e.coveredBy != "" {
		w.t.Logf("%s: not run here: the drill %q does: %s", where, e.coveredBy, line)
		return
	}
	began := time.Now()
	p, problem := w.runAndCompare(line, e)
	for ; problem != "" && e.eventually && time.Since(began) < 15*time.Second; time.Sleep(200 * time.Millisecond) {
		p, problem = w.runAndCompare(line, e)
	}
	w.t.Logf("%s: %v: %s", where, time.Since(began).Round(10*time.Millisecond), line)
	if problem != "" {
		w.t.Errorf("%s: %s: %v", where, problem, p)
	}
}

// runAndCompare runs a line once, and returns how the result differs from the expectation.
func (w *testEnv) runAndCompare(line string, e expectation) (p commandResult, problem string) {
	w.t.Helper()
	p = w.run(5*time.Minute, "", "bash", "-c", rewriteLine(w, line))
	if p.exit != e.exit {
		return p, fmt.Sprintf("exit code %d is expected", e.exit)
	}
	for _, text := range e.contains {
		if !strings.Contains(p.output(), text) {
			return p, fmt.Sprintf("the output lacks %q", text)
		}
	}
	return p, ""
}

// rewriteLine adapts a line to this test. It uses the test's cluster instead of the user's, a prebuilt program instead
// of "go run", and a backup file outside the checkout.
func rewriteLine(w *testEnv, line string) string {
	line = strings.ReplaceAll(line, "kind-paxos", kubectx)
	line = strings.ReplaceAll(line, "scripts/kubectl.sh", "scripts/kubectl.sh --context "+kubectx)
	line = strings.ReplaceAll(line, "; break; }", "; exit 1; }") // a loop that gives up fails the test
	line = strings.ReplaceAll(line, " paxos.backup", " '"+filepath.Join(w.scratch, "paxos.backup")+"'")
	line = strings.ReplaceAll(line, "go run ./cmd/paxosctl", paxosctlPath(w.t))
	if rest, ok := strings.CutPrefix(line, "paxosctl "); ok {
		line = paxosctlPath(w.t) + " " + rest
	}
	for script, option := range map[string]string{"scripts/deploy-paxos-k8s.sh": " --cluster " + clusterName,
		"scripts/run.sh":          " --context " + kubectx,
		"scripts/paxos-client.sh": " --context " + kubectx, "scripts/monitor.sh": " --context " + kubectx,
		"scripts/fault-test.sh": " --context " + kubectx, "scripts/cleanup-paxos-k8s.sh": " --yes --context " + kubectx} {
		if line == script || strings.HasPrefix(line, script+" ") {
			line = script + option + strings.TrimPrefix(line, script)
		}
	}
	return line
}

// expectation describes a command line that differs from the default.
type expectation struct {
	page, line string
	nth        int // which occurrence of the line is meant, from 1; 0 for all
	exit       int
	contains   []string // texts that it must print, on either stream
	eventually bool     // the expected result may take some seconds
	coveredBy  string   // another drill that runs the line, so it is skipped here
}

var expectations = []expectation{
	{page: kubernetesPage, line: "scripts/run.sh", contains: []string{" leads."}},
	{page: kubernetesPage, line: "scripts/paxos-client.sh read", contains: []string{"  teste123\n"}},
	{page: kubernetesPage, line: "curl -s 127.0.0.1:30601/kv/greeting", contains: []string{"olá"}},
	{page: kubernetesPage, line: "scripts/fault-test.sh", coveredBy: "verdict"},
	{page: kubernetesPage, line: `scripts/paxos-client.sh --kube send "with one acceptor"`, exit: 5, eventually: true,
		contains: []string{"Not applied"}},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl explain --kube", nth: 3, exit: 5,
		contains: []string{"writes: NO"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh get deployment acceptor3", contains: []string{"0/1"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh scale deployment acceptor1 --replicas=2",
		exit: 1, contains: []string{policyName}},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl leader --kube", eventually: true,
		contains: []string{"proposer"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh drain -l kubernetes.io/os=linux " +
		"--pod-selector=app.kubernetes.io/part-of=paxos --timeout=20s", exit: 1,
		contains: []string{"disruption budget"}}, // the last host cannot be drained
	{page: "README.md", line: "scripts/monitor.sh", coveredBy: "TestFirstHourOnKind"},
	{page: "README.md", line: "scripts/fault-test.sh", coveredBy: "verdict"},
	{page: "README.md", line: "scripts/cleanup-paxos-k8s.sh", coveredBy: "cleanup"},
	{page: "docs/reference/cli.md", line: "paxosctl scene quorum --kube --lang pt", coveredBy: "the page"},
	{page: "docs/reference/cli.md", line: "paxosctl ui --kube", coveredBy: "the page"},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl read --kube",
		contains: []string{"teste123\n", "healed\n", "everything is back\n"}},
}
