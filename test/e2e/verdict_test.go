//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// drillFaultTestVerdict checks that the scenarios of scripts/fault-test.sh pass, and that its check fails if an
// acknowledged write is missing.
func drillFaultTestVerdict(w *testEnv) {
	dir := filepath.Join(w.t.TempDir(), "kept")
	w.runFaultTestScript("--keep", dir, "acceptor", "leader") // the drill "users" runs all of them
	check := func() commandResult {
		return w.run(time.Minute, "", "scripts/fault-test.sh", "--lang", "en", "--check", dir)
	}
	if p := check(); p.exit != 0 || !strings.Contains(p.stdout, "VERDICT: PASS") {
		w.t.Errorf("checking the kept results again must pass: %v", p)
	}
	value := w.removeAckedWrite(dir)
	if p := check(); p.exit != 1 || !strings.Contains(p.stdout, "VERDICT: FAIL") || !strings.Contains(p.stdout, value) {
		w.t.Errorf("the check must fail, because the acknowledged %s is missing: %v", value, p)
	} else {
		w.t.Logf("with %s removed by hand:\n%s", value, lastLines(strings.TrimSpace(p.stdout), 5))
	}
}

// runFaultTestScript runs drills of fault-test.sh, which must pass.
func (w *testEnv) runFaultTestScript(args ...string) {
	w.t.Helper()
	line := []string{"scripts/fault-test.sh", "--context", kubectx, "--lang", "en", "--seconds", "2"}
	p := w.run(8*time.Minute, "", append(line, args...)...)
	w.t.Logf("fault-test.sh, %v:\n%s", p.took.Round(100*time.Millisecond), p.stdout)
	if p.exit != 0 || !strings.Contains(p.stdout, "VERDICT: PASS") {
		w.t.Fatalf("fault-test.sh did not pass: %v", p)
	}
}

// removeAckedWrite removes an acknowledged write from all learners' logs, and returns its value.
func (w *testEnv) removeAckedWrite(dir string) string {
	w.t.Helper()
	history, err := os.ReadFile(filepath.Join(dir, "history"))
	w.must(err)
	var value string
	for line := range strings.Lines(string(history)) {
		// writer, value, key, start, end, outcome, slot, position
		if fields := strings.Split(strings.TrimSpace(line), "\t"); len(fields) == 8 && fields[5] == "applied" {
			value = fields[1]
			break
		}
	}
	logs, err := filepath.Glob(filepath.Join(dir, "log.*"))
	w.must(err)
	if value == "" || len(logs) != 2 {
		w.t.Fatalf("an acknowledged write %q and two logs are expected, there are %v", value, logs)
	}
	for _, log := range logs {
		text, err := os.ReadFile(log)
		w.must(err)
		var kept strings.Builder
		removed := 0
		for line := range strings.Lines(string(text)) {
			if strings.HasSuffix(strings.TrimSpace(line), "\t"+value) {
				removed++
				continue
			}
			kept.WriteString(line)
		}
		if removed != 1 {
			w.t.Errorf("%s is in %s %d times", value, log, removed)
		}
		w.must(os.WriteFile(log, []byte(kept.String()), 0o600))
	}
	return value
}
