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

// manuals lists the pages to play, each with its least number of command lines.
// test/docs plays the lines for which about returns false.
var manuals = []struct {
	page  string
	least int
	about func(line string) bool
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

// handbook plays the pages about Kubernetes, starting with nothing deployed. It runs every line of their sh blocks in
// order, rewritten only by change. A line must exit with code 0, unless plan lists an exception.
func handbook(w *world) {
	w.nothing()
	w.scratch = w.t.TempDir()
	used, seen := map[int]bool{}, map[string]int{}
	for _, m := range manuals {
		page := m.page
		text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(page)))
		w.must(err)
		n := 0
		for _, b := range markdown.Blocks(strings.Split(string(text), "\n")) {
			for i, line := range b.Commands {
				if !m.about(line) {
					continue
				}
				seen[page+line]++
				e, index := expected(page, line, seen[page+line])
				w.line(fmt.Sprintf("%s:%d", page, b.Line+i), line, e)
				used[index] = true
				n++
			}
		}
		if n < m.least {
			w.t.Errorf("%s: only %d command lines found: the test looks for the wrong thing", page, n)
		}
		// A page must repair whatever it breaks.
		w.within(podLimit, "all is whole after "+page, w.healthy)
	}
	for i, e := range plan {
		if !used[i] {
			w.t.Errorf("the plan expects something of %q, which %s does not show", e.line, e.page)
		}
	}
}

// expected returns the expectation for the nth occurrence of a line and its index in plan, or the default and -1.
func expected(page, line string, nth int) (expectation, int) {
	for i, e := range plan {
		if e.page == page && e.line == line && (e.nth == 0 || e.nth == nth) {
			return e, i
		}
	}
	return expectation{}, -1
}

// line runs one line.
func (w *world) line(where, line string, e expectation) {
	w.t.Helper()
	if e.elsewhere != "" {
		w.t.Logf("%s: not run here: the drill %q does: %s", where, e.elsewhere, line)
		return
	}
	began := time.Now()
	p, wrong := w.play(line, e)
	for ; wrong != "" && e.soon && time.Since(began) < 15*time.Second; time.Sleep(200 * time.Millisecond) {
		p, wrong = w.play(line, e)
	}
	w.t.Logf("%s: %v: %s", where, time.Since(began).Round(10*time.Millisecond), line)
	if wrong != "" {
		w.t.Errorf("%s: %s: %v", where, wrong, p)
	}
}

// play runs a line once, and returns how the result differs from the expectation.
func (w *world) play(line string, e expectation) (p process, wrong string) {
	w.t.Helper()
	p = w.run(5*time.Minute, "", "bash", "-c", change(w, line))
	if p.exit != e.exit {
		return p, fmt.Sprintf("exit code %d is expected", e.exit)
	}
	for _, text := range e.contains {
		if !strings.Contains(p.all(), text) {
			return p, fmt.Sprintf("it must say %q", text)
		}
	}
	return p, ""
}

// change turns a line into the one that is run: on this test's cluster instead
// of the users', with the program that "go run" would build each time, and with
// its backup outside of the checkout.
func change(w *world, line string) string {
	line = strings.ReplaceAll(line, "kind-paxos", kubectx)
	line = strings.ReplaceAll(line, "scripts/kubectl.sh", "scripts/kubectl.sh --context "+kubectx)
	line = strings.ReplaceAll(line, "; break; }", "; exit 1; }") // a loop that gives up fails the test
	line = strings.ReplaceAll(line, " paxos.backup", " '"+filepath.Join(w.scratch, "paxos.backup")+"'")
	line = strings.ReplaceAll(line, "go run ./cmd/paxosctl", tool(w.t))
	if rest, ok := strings.CutPrefix(line, "paxosctl "); ok {
		line = tool(w.t) + " " + rest
	}
	for script, option := range map[string]string{"scripts/deploy-paxos-k8s.sh": " --cluster " + name, "scripts/run.sh": " --context " + kubectx,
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
	contains   []string // of what it prints, on either stream
	soon       bool     // the expected result may take some seconds
	elsewhere  string   // the drill that runs it, so that this one need not
}

var plan = []expectation{
	{page: kubernetesPage, line: "scripts/run.sh", contains: []string{" leads."}},
	{page: kubernetesPage, line: "scripts/paxos-client.sh read", contains: []string{"  teste123\n"}},
	{page: kubernetesPage, line: "curl -s 127.0.0.1:30601/kv/greeting", contains: []string{"olá"}},
	{page: kubernetesPage, line: "scripts/fault-test.sh", elsewhere: "verdict"},
	{page: kubernetesPage, line: `scripts/paxos-client.sh --kube send "with one acceptor"`, exit: 5, soon: true,
		contains: []string{"Not applied"}},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl explain --kube", nth: 3, exit: 5,
		contains: []string{"writes: NO"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh get deployment acceptor3", contains: []string{"0/1"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh scale deployment acceptor1 --replicas=2",
		exit: 1, contains: []string{policy}},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl leader --kube", soon: true,
		contains: []string{"proposer"}},
	{page: kubernetesPage, line: "scripts/kubectl.sh drain -l kubernetes.io/os=linux " +
		"--pod-selector=app.kubernetes.io/part-of=paxos --timeout=20s", exit: 1,
		contains: []string{"disruption budget"}}, // the last host cannot be drained
	{page: "README.md", line: "scripts/monitor.sh", elsewhere: "TestFirstHourOnKind"},
	{page: "README.md", line: "scripts/fault-test.sh", elsewhere: "verdict"},
	{page: "README.md", line: "scripts/cleanup-paxos-k8s.sh", elsewhere: "cleanup"},
	{page: "docs/reference/cli.md", line: "paxosctl scene quorum --kube --lang pt", elsewhere: "the page"},
	{page: "docs/reference/cli.md", line: "paxosctl ui --kube", elsewhere: "the page"},
	{page: kubernetesPage, line: "go run ./cmd/paxosctl read --kube",
		contains: []string{"teste123\n", "healed\n", "everything is back\n"}},
}
