//go:build full

package docs

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/harness"
	"paxos/test/support/markdown"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// These are the time limits for commands and their output.
const (
	commandLimit = 5 * time.Minute // an example may have to be compiled
	outputLimit  = testutil.Patience
	staleLimit   = 5 * time.Second // how stale a read may be
	bootLimit    = 5 * time.Minute // five times the README's limit for its first command, including the build
)

func TestReadmeCommandsDoWhatTheySay(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.start()
	p := readPages(t, readme)[0]
	for _, b := range p.blocks() {
		c.runBlock(p, b)
	}
	c.stop()
}

// createExampleInputs creates what the examples of cli.md assume: programs, files, and a lease with the id that they
// use. The trace files that they read are written by the cluster.
func (c *cluster) createExampleInputs() {
	c.t.Helper()
	for name, text := range map[string]string{
		"backup.sh": "#!/bin/sh\n", "scheduler": "#!/bin/sh\n", "server": "#!/bin/sh\n",
		"logo.png":      "\x89PNG\r\n",
		"secret":        "open sesame\n",
		"transfer.json": `{"then":[{"put":{"key":"transferred","value":"1"}}]}`,
	} {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o755); err != nil {
			c.t.Fatal(err)
		}
	}
	c.mustRun(`curl -s -f -X POST 127.0.0.1:6001/lease -d '{"lease":"00000000000000ab","ttl":"1h"}'`)
}

var stopCommand = regexp.MustCompile(`^paxosctl local (down|stop|kill)`)

// cluster is a real local cluster on which the documentation's commands run.
type cluster struct {
	t           *testing.T
	dir         string // the working directory
	module      string // the module's root
	offset      int    // added to all ports
	otherOffset int    // the port offset of a second cluster
	diskFlags   string // a flag that allows file systems that are not durable
	env         []string
	upProcess   *process
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	for _, tool := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("the documentation's commands need %s, which is not there", tool)
		}
	}
	testutil.DependOnProduct(t)
	testutil.DependOn(t, "../../scripts", "../../internal/sim", "../../examples/banks")
	c := &cluster{t: t, dir: t.TempDir(), offset: ports.Offset(t), otherOffset: ports.Offset(t)}
	for _, flag := range harness.DiskFlags(c.dir) {
		c.diskFlags += " " + flag
	}
	bin := filepath.Join(c.dir, "bin")
	for _, dir := range []string{bin, filepath.Join(c.dir, "other")} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	c.module, err = filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(c.module, "scripts"), filepath.Join(c.dir, "scripts")); err != nil {
		t.Fatal(err)
	}
	// Make every curl line print its status on stderr.
	curlrc := `write-out = "%{stderr}status %{http_code}\n"` + "\n"
	if err := os.WriteFile(filepath.Join(c.dir, ".curlrc"), []byte(curlrc), 0o600); err != nil {
		t.Fatal(err)
	}
	c.env = c.environment(bin)
	return c
}

// environment returns this process's environment, without the settings of Paxos.
func (c *cluster) environment(bin string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PAXOS_") })
	env = append(env, "PATH="+bin+":"+os.Getenv("PATH"), "CURL_HOME="+c.dir, "LC_ALL=C.UTF-8")
	// paxosctl keeps its tokens in the test's directory, and go still finds its own settings.
	if dir, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {
		env = append(env, "GOENV="+filepath.Join(dir, "go", "env"))
	}
	env = append(env, "XDG_CONFIG_HOME="+filepath.Join(c.dir, "config"))
	return env
}

// start runs the README's first command, which starts a local cluster, in the module's root.
func (c *cluster) start() {
	c.t.Helper()
	data := filepath.Join(c.dir, "paxos-data")
	c.upProcess = c.launch(root, fmt.Sprintf("%s --data %s --port-offset %d%s", firstCommand, data, c.offset,
		c.diskFlags))
	c.stopNodesOnCleanup()
	c.upProcess.await(c.t, "Ctrl-C stops all nodes", bootLimit)
	// The nodes run a copy of the program that go run has built. The test uses that copy too.
	built, _ := filepath.Glob(filepath.Join(data, "bin", "paxosctl-*"))
	if len(built) != 1 {
		c.t.Fatalf("there are %d programs in %s, 1 is expected", len(built), data)
	}
	if err := os.Link(built[0], filepath.Join(c.dir, "bin", "paxosctl")); err != nil {
		c.t.Fatal(err)
	}
}

// stop ends the first command with Ctrl-C, as a user would. The exit code is that of go run, not of paxosctl.
func (c *cluster) stop() {
	c.t.Helper()
	c.upProcess.end(syscall.SIGINT)
	if !strings.Contains(c.upProcess.stderr.String(), "stopping 10 nodes") {
		c.t.Errorf("%s was not stopped by Ctrl-C\n%s", firstCommand, c.upProcess.output())
	}
	if p := c.run("paxosctl local status"); p.exit != 0 || strings.Contains(p.stdout.String(), "running") {
		c.t.Errorf("after Ctrl-C there are nodes left\n%s", p.output())
	}
}

// runBlock runs the lines of a code block. It returns the indexes of the entries of expectations (exceptions from the
// default result) that they used.
func (c *cluster) runBlock(p page, b markdown.Block) (used []int) {
	for i, line := range b.Commands {
		var shown markdown.Block
		if i == len(b.Commands)-1 {
			shown = b
		}
		used = append(used, c.runPageLine(p, b.Line+i, line, shown))
	}
	return used
}

// runPageLine runs a line of a page and checks the result. shown has the output that the page shows for it, if any. It
// returns the index of the expectation that it used.
func (c *cluster) runPageLine(p page, number int, line string, shown markdown.Block) int {
	e, index := expectationFor(p.path, line)
	if _, err := exec.LookPath("jq"); err != nil && strings.Contains(line, "jq ") {
		e.skipReason = "jq is not there"
	}
	if e.skipReason != "" {
		c.t.Logf("%s:%d: %s: not run here: %s", p.path, number, line, e.skipReason)
		return index
	}
	if e.before != "" {
		c.mustRun(e.before)
	}
	began := time.Now()
	err := c.runAndCompare(e, shown)
	// Retry stale reads, because a learner may be a moment behind.
	for ; err != nil && isStaleRead(line) && time.Since(began) < staleLimit; time.Sleep(50 * time.Millisecond) {
		err = c.runAndCompare(e, shown)
	}
	if err != nil {
		c.t.Errorf("%s:%d: %s\n%v", p.path, number, line, err)
	}
	c.t.Logf("%5.2fs  %s", time.Since(began).Seconds(), line)
	if e.after != "" {
		c.mustRun(e.after)
	}
	return index
}

func isStaleRead(line string) bool {
	if strings.Contains(line, " -d ") {
		return strings.Contains(line, "/learn ")
	}
	return strings.HasPrefix(line, "curl -s 127") || strings.HasPrefix(line, "curl -s '127") || strings.HasSuffix(line, "paxosctl read")
}

// runAndCompare runs a line once, and returns how the result differs from the expectation.
func (c *cluster) runAndCompare(e expectation, shown markdown.Block) error {
	var p *process
	if e.endless {
		p = c.launch(c.dir, c.rewriteLine(e.line))
		p.await(c.t, "", outputLimit)
		p.end(syscall.SIGTERM)
	} else {
		p = c.run(e.line)
	}
	if p.exit != e.exit && !(e.endless && p.exit == -1) {
		return fmt.Errorf("exit code %d, %d is expected\n%s", p.exit, e.exit, p.output())
	}
	out := p.stdout.String()
	for _, text := range e.contains {
		if n := strings.Count(out, text); n != 1 {
			return fmt.Errorf("%q is there %d times\n%s", text, n, p.output())
		}
	}
	if shown.Output != "" && translations[e.page] != "" {
		if p.exit != 0 {
			out += p.stderr.String()
		}
		other := strings.NewReplacer(e.altOutput...).Replace(shown.Output)
		if !markdown.Matches(shown.Output, out) && !markdown.Matches(other, out) {
			return fmt.Errorf("the page shows\n%s\n%s", shown.Output, p.output())
		}
		return nil
	}
	if e.endless || !strings.HasPrefix(e.line, "curl ") {
		return nil
	}
	return checkAnswer(e, shown.Examples, p.status(), out)
}

// checkAnswer compares curl's response with the page's example that has the same HTTP status.
func checkAnswer(e expectation, examples []markdown.Example, status, out string) error {
	pattern := e.status
	if pattern == "" {
		pattern = "2.."
	}
	if len(examples) == 0 {
		if !regexp.MustCompile("^(" + pattern + ")$").MatchString(status) {
			return fmt.Errorf("status %q, %s is expected\n%s", status, pattern, out)
		}
		return nil
	}
	for _, x := range examples {
		switch {
		case x.Status != status:
		case x.JSON:
			return sameShape(x.Text, out)
		case strings.Count(out, "\n") < strings.Count(x.Text, "\n"):
			return fmt.Errorf("there are fewer lines than in the example\n%s", out)
		default:
			return nil
		}
	}
	return fmt.Errorf("status %q, of which there is no example\n%s", status, out)
}

// mustRun runs a line that is not from a page.
func (c *cluster) mustRun(line string) {
	c.t.Helper()
	began := time.Now()
	if p := c.run(line); p.exit != 0 {
		c.t.Fatalf("%s: exit code %d\n%s", line, p.exit, p.output())
	}
	c.t.Logf("%5.2fs  (%s)", time.Since(began).Seconds(), line)
}

// servedPaths returns the HTTP paths of all roles. A node lists its paths in the hint of a 404 response.
func (c *cluster) servedPaths() string {
	var list strings.Builder
	for _, port := range []int{3001, 4001, 5001, 6001} {
		p := c.run(fmt.Sprintf("curl -s 127.0.0.1:%d/nothing", port))
		var refusal client.Problem
		err := json.Unmarshal([]byte(p.stdout.String()), &refusal)
		fields := strings.Fields(refusal.Hint)
		if err != nil || len(fields) < 8 || fields[0] != "it" || fields[1] != "has" {
			c.t.Errorf("port %d does not say which paths it has:\n%s", port, p.output())
			continue
		}
		list.WriteString(strings.Join(fields[2:], " ") + " ")
	}
	return list.String()
}

// run runs a line to its end.
func (c *cluster) run(line string) *process {
	p := c.launch(c.dir, c.rewriteLine(line))
	p.wait(commandLimit)
	return p
}
