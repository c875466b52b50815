//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"paxos/paxos"
)

// script runs one of the users' scripts against this cluster, in English. It must succeed.
func (w *testEnv) script(input, script string, args ...string) commandResult {
	w.t.Helper()
	p := w.run(kubectlLimit, input, append([]string{"scripts/" + script, "--context", kubectx, "--lang", "en"}, args...)...)
	if p.exit != 0 {
		w.t.Fatalf("it must succeed: %v", p)
	}
	return p
}

var appliedAt = regexp.MustCompile(`Applied at slot ([0-9]+), position ([0-9]+)`)

// drillScriptAndMonitor sends teste123 with the interactive script and reads it back. The monitor must show the
// protocol's steps.
func drillScriptAndMonitor(w *testEnv) {
	w.ensureShortLog()
	began := time.Now()
	menu := w.script("2\nteste123\n3\nq\n", "paxos-client.sh")
	w.t.Logf("the menu: %v", time.Since(began).Round(10*time.Millisecond))
	w.readBack(menu.stdout, menu.stdout)

	sent := w.script("", "paxos-client.sh", "send", "teste123")
	slot := w.readBack(sent.stdout, w.script("", "paxos-client.sh", "read").stdout)

	seen := w.script("", "monitor.sh", "--no-follow", "--last", "1000")
	leader := w.awaitLeader()
	ballot := fmt.Sprintf("ballot=%d.%s ", leader.Ballot.Number, leader.Node)
	// One Prepare covers all slots of a ballot. It is sent before the first of them, and repeated only if it was lost.
	var prepared, first string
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
		who         paxos.RoleName
		kind, what  string
		least, most int
	}{
		{paxos.ProposerRole, "elected", "", 1, 1}, {paxos.ProposerRole, "prepare", "", 1, 3}, {paxos.ProposerRole, "accept", at, 1, 1}, {paxos.AcceptorRole, "accept", at, 2, 3},
		{paxos.AcceptorRole, "learn", at, 2, 3}, {paxos.LearnerRole, "chosen", at, 2, 2}, {paxos.LearnerRole, "applied", at, 2, 2},
	} {
		n := count(x.who, x.kind, x.what)
		w.t.Logf("the monitor shows of slot %s: %s %s: %d", slot, x.who, x.kind, n)
		if n < x.least || n > x.most {
			w.t.Errorf("%s %s %s: %d to %d times are expected", x.who, x.kind, x.what, x.least, x.most)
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
	w.t.Log("the log is long by now: deployed anew, without the data")
	w.wipe()
	w.deploy()
	w.runStartScript()
}

// readBack finds the position that a send reported, checks that the read has teste123 there, and returns the slot.
func (w *testEnv) readBack(sent, read string) string {
	w.t.Helper()
	match := appliedAt.FindStringSubmatch(sent)
	if match == nil {
		w.t.Fatalf("it was not applied:\n%s", sent)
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
