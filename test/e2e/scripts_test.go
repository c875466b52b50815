//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"paxos/paxos"
)

// runScript runs one of the users' scripts against this cluster, in English. It must succeed.
func (w *testEnv) runScript(input, script string, args ...string) commandResult {
	w.t.Helper()
	p := w.run(kubectlLimit, input, append([]string{"scripts/" + script, "--context", kubectx, "--lang", "en"}, args...)...)
	if p.exit != 0 {
		w.t.Fatalf("the command failed: %v", p)
	}
	return p
}

var appliedAt = regexp.MustCompile(`Applied at slot ([0-9]+), position ([0-9]+)`)

// drillScriptAndMonitor sends the value teste123 with the menu of scripts/paxos-client.sh, and reads it back.
// scripts/monitor.sh must show the protocol's steps.
func drillScriptAndMonitor(w *testEnv) {
	w.ensureShortLog()
	began := time.Now()
	menu := w.runScript("2\nteste123\n3\nq\n", "paxos-client.sh")
	w.t.Logf("the menu: %v", time.Since(began).Round(10*time.Millisecond))
	w.readBack(menu.stdout, menu.stdout)

	sent := w.runScript("", "paxos-client.sh", "send", "teste123")
	slot := w.readBack(sent.stdout, w.runScript("", "paxos-client.sh", "read").stdout)

	seen := w.runScript("", "monitor.sh", "--no-follow", "--last", "1000")
	leader := w.awaitLeader()
	ballot := fmt.Sprintf("ballot=%d.%s ", leader.Ballot.Number, leader.Node)
	// One Prepare covers all slots of a ballot. It is sent before the first of them, and repeated only if it was lost.
	var prepared, first string // the times of the last Prepare, and of the value's Accept
	// count counts the monitor's lines of the leader's ballot that have this role, kind and text.
	count := func(role paxos.RoleName, kind, what string) int {
		n := 0
		for line := range strings.Lines(seen.stdout) {
			fields := strings.Fields(line)
			if len(fields) > 3 && strings.HasPrefix(fields[1], string(role)) && fields[2] == kind &&
				strings.Contains(line+" ", ballot) && strings.Contains(line, what) {
				n++
				switch {
				case role == paxos.ProposerRole && kind == "prepare":
					prepared = max(prepared, fields[0])
				case role == paxos.ProposerRole && kind == "accept":
					first = fields[0]
				}
			}
		}
		return n
	}
	at := "slot=" + slot + " "
	for _, x := range []struct {
		role       paxos.RoleName
		kind, text string
		min, max   int
	}{
		{paxos.ProposerRole, "elected", "", 1, 1}, {paxos.ProposerRole, "prepare", "", 1, 3}, {paxos.ProposerRole, "accept", at, 1, 1}, {paxos.AcceptorRole, "accept", at, 2, 3},
		{paxos.AcceptorRole, "learn", at, 2, 3}, {paxos.LearnerRole, "chosen", at, 2, 2}, {paxos.LearnerRole, "applied", at, 2, 2},
	} {
		n := count(x.role, x.kind, x.text)
		w.t.Logf("the monitor shows of slot %s: %s %s: %d", slot, x.role, x.kind, n)
		if n < x.min || n > x.max {
			w.t.Errorf("the monitor must show %s %s %s between %d and %d times", x.role, x.kind, x.text, x.min, x.max)
		}
	}
	if prepared >= first {
		w.t.Errorf("the last prepare was at %s, and the value was proposed at %s", prepared, first)
	}
	if w.t.Failed() {
		w.t.Log(lastLines(seen.stdout, 60))
	}
	w.checkMenuAndMonitor()
}

// ensureShortLog redeploys the cluster if its log is long. The menu shows the log from its beginning, and the election
// must still be in the nodes' ring buffer of events.
func (w *testEnv) ensureShortLog() {
	w.t.Helper()
	if w.awaitLeader().Chosen < 10 {
		return
	}
	w.t.Log("the log is too long: redeploying without the data")
	w.wipe()
	w.deploy()
	w.runStartScript()
}

// readBack finds the position that a send reported, checks that the read has teste123 there, and returns the slot.
func (w *testEnv) readBack(sent, read string) string {
	w.t.Helper()
	match := appliedAt.FindStringSubmatch(sent)
	if match == nil {
		w.t.Fatalf("the send was not applied:\n%s", sent)
	}
	want := regexp.MustCompile(fmt.Sprintf(`(?m)^%s +%s +teste123$`, match[1], match[2]))
	if len(want.FindAllString(read, -1)) != 1 {
		w.t.Errorf("%q is not there once:\n%s", want, lastLines(read, 60))
	}
	return match[1]
}

func lastLines(text string, n int) string {
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
