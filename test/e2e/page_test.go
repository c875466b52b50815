//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"paxos/internal/page/scene"
)

// drillWebPage opens the web page through paxosctl ui in Chromium. The page must show an acceptor that is scaled to
// zero. The drill then runs paxosctl scene, a guided demonstration, and executes the kubectl lines that the scene asks
// for.
func drillWebPage(w *testEnv) {
	// lines starts a program, and returns a function that reads its next line.
	lines := func(t *testing.T, cmd *exec.Cmd) func() string {
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		w.must(err)
		w.must(cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended it
		in := bufio.NewReader(out)
		return func() string {
			line, err := in.ReadString('\n')
			w.must(err)
			return strings.TrimSpace(line)
		}
	}
	ctx := w.t.Context()
	address := lines(w.t, exec.CommandContext(ctx, paxosctlPath(w.t), "ui", "--context", kubectx, "--no-browser"))()
	seen := lines(w.t, exec.CommandContext(ctx, "node", "../../internal/page/ui/test/kubernetes.js", address,
		"acceptor1"))
	w.t.Log(seen())
	w.scale(0, "acceptor1")
	w.t.Log(seen())
	w.scale(1, "acceptor1")
	w.t.Log(seen())
	w.ensureHealthy()

	defer w.scale(1, "acceptor1", "acceptor2", "acceptor3")
	next := lines(w.t, exec.CommandContext(ctx, paxosctlPath(w.t), "scene", "quorum", "--context", kubectx, "-o",
		"json"))
	for step := (scene.Step{}); step.Kind != scene.Done; {
		step = scene.Step{}
		w.must(json.Unmarshal([]byte(next()), &step))
		if w.t.Log(step.Text.EN, step.Command); step.Kind == scene.Failed {
			w.t.FailNow()
		}
		if words := strings.Fields(step.Command); len(words) > 0 {
			w.must(exec.CommandContext(ctx, words[0], words[1:]...).Run())
		}
	}
}
