//go:build full

package scripts

import (
	"bufio"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Without enough acceptors, a send is refused (exit code 5) or unknown (6), and the script says why. Once the acceptors
// are back, a resend under the same idempotency key applies the value exactly once.
func TestNoQuorum(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	if err := c.Kill("acceptor1", "acceptor2"); err != nil {
		t.Fatal(err)
	}
	s := script{name: "paxos-client.sh", env: clusterEnv(c)}
	got := s.run(t, "--key", "torn", "--timeout", "1", "send", "torn")
	if got.code != 5 && got.code != 6 {
		t.Errorf("a send without a quorum: %+v, want exit code 5 or 6", got)
	}
	// By now the leader has noticed that it has no quorum.
	s.run(t, "--timeout", "1", "send", "refused").want(t, 5, "Not applied: ")
	s.run(t, "leader").want(t, 5, "No leader was found")
	s.run(t, "system").want(t, 5, "silent", "8 of 10 nodes answer")
	s.run(t, "--lang", "pt", "read").want(t, 0, "ela é desatualizada")
	if err := c.Start("acceptor1", "acceptor2"); err != nil {
		t.Fatal(err)
	}
	awaitLeader(t, c)
	s.run(t, "--key", "torn", "--timeout", "10", "send", "torn").want(t, 0, "Applied at slot")
	all := s.run(t, "read")
	if n := strings.Count(all.out, " torn\n"); n != 1 {
		t.Errorf("the resent value is in the log %d times, want once", n)
	}
	if strings.Contains(all.out, " refused\n") {
		t.Error("the log has a value that was refused as not applied")
	}
}

// monitor.sh prints the nodes' events. Its flags select roles, and it hides routine events unless --verbose is set.
func TestMonitorRoles(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	// Each value takes a slot of its own, so that the nodes record thousands of events.
	store, err := client.New([]string{c.NodesWithRole(paxos.ClientRole)[0].Address})
	testutil.Must(t, err)
	defer store.Close()
	for range 300 {
		_, err := store.Send(t.Context(), "watched")
		testutil.Must(t, err)
	}
	s := script{name: "monitor.sh", env: clusterEnv(c)}
	all := s.run(t, "--no-follow", "--last", "9999")
	all.want(t, 0, " accept ", " accepted ", " learn ", " chosen ", " applied ", "elected")
	if n := strings.Count(all.out, "\n"); n < 2000 {
		t.Errorf("only %d events are shown", n)
	}
	for _, noise := range []string{" notify ", " propose ", " campaign ", " state "} {
		if strings.Contains(all.out, noise) {
			t.Errorf("the routine event %q is shown without --verbose\n%s", noise, all.out)
		}
	}
	s.run(t, "--no-follow", "--verbose", "--clients", "--last", "9999").
		want(t, 0, " notify ", " propose ", " client1 ", "sends to")
	only := s.run(t, "--no-follow", "--acceptors", "--learners", "--last", "3")
	only.want(t, 0)
	for line := range strings.Lines(only.out) {
		if node := strings.Fields(line)[1]; !strings.HasPrefix(node, "acceptor") &&
			!strings.HasPrefix(node, "learner") {
			t.Errorf("an event of a role that was not selected: %q", line)
		}
	}
	if n := strings.Count(only.out, "\n"); n != 15 {
		t.Errorf("%d events of five nodes with --last 3\n%s", n, only.out)
	}
	for _, bad := range [][]string{{"--interval", "0"}, {"--interval", "x"}, {"--interval"}, {"x"}, {"--nodes"},
		{"--last", "-1"}} {
		s.run(t, bad...).want(t, 2, "see --help")
	}
	s.run(t, "--help").want(t, 0, "prepare,promise")
}

// monitorProcess is a running monitor and the lines that it has printed.
type monitorProcess struct {
	t       *testing.T
	cmd     *exec.Cmd
	mu      sync.Mutex
	lines   []string
	changed chan struct{} // signals new lines
	ended   chan struct{}
}

func startMonitor(t *testing.T, env []string, args ...string) *monitorProcess {
	t.Helper()
	monitor := &monitorProcess{t: t, changed: make(chan struct{}, 1), ended: make(chan struct{})}
	monitor.cmd = script{name: "monitor.sh", env: env}.command(t, args...)
	out, err := monitor.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	monitor.cmd.Stderr = monitor.cmd.Stdout
	if err := monitor.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(monitor.ended)
		for s := bufio.NewScanner(out); s.Scan(); {
			monitor.mu.Lock()
			monitor.lines = append(monitor.lines, s.Text())
			monitor.mu.Unlock()
			select {
			case monitor.changed <- struct{}{}:
			default:
			}
		}
	}()
	return monitor
}

// count returns the number of lines that contain all these words.
func (monitor *monitorProcess) count(words ...string) (n int) {
	monitor.mu.Lock()
	defer monitor.mu.Unlock()
next:
	for _, l := range monitor.lines {
		for _, word := range words {
			if !strings.Contains(l+" ", word) {
				continue next
			}
		}
		n++
	}
	return n
}

func (monitor *monitorProcess) await(words ...string) {
	monitor.t.Helper()
	deadline := time.After(testutil.Patience)
	for monitor.count(words...) == 0 {
		select {
		case <-monitor.changed:
		case <-monitor.ended:
			monitor.t.Fatalf("the monitor ended before a line had %q:\n%s", words, monitor.text())
		case <-deadline:
			monitor.t.Fatalf("no line has %q:\n%s", words, monitor.text())
		}
	}
}

func (monitor *monitorProcess) text() string {
	monitor.mu.Lock()
	defer monitor.mu.Unlock()
	return strings.Join(monitor.lines, "\n")
}

// The monitor misses no event when a node stops and restarts, and shows each of a learner's events once. An acceptor
// with a slow disk may really vote twice for a slot.
func TestMonitorFollows(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	client := script{name: "paxos-client.sh", env: clusterEnv(c)}
	send := func(value string) string {
		t.Helper()
		got := client.run(t, "--timeout", "10", "send", value)
		got.want(t, 0)
		return "slot=" + strings.TrimSuffix(strings.Fields(got.out)[3], ",") + " "
	}
	monitor := startMonitor(t, clusterEnv(c), "--interval", "0.2", "--acceptors", "--learners", "--last", "1")
	monitor.await(" acceptor1 ")
	slots := []string{send("a"), send("b"), send("c")}
	monitor.await("acceptor1", " accepted ", slots[2])
	if err := c.Kill("acceptor1"); err != nil {
		t.Fatal(err)
	}
	monitor.await("acceptor1 does not answer")
	slots = append(slots, send("d"))
	if err := c.Start("acceptor1"); err != nil {
		t.Fatal(err)
	}
	monitor.await("acceptor1 has restarted")
	awaitLeader(t, c)
	slots = append(slots, send("e"), send("f"))
	monitor.await("acceptor1", " accepted ", slots[5])
	monitor.await("learner1", " applied ", slots[5])
	monitor.await("learner2", " applied ", slots[5])
	for _, slot := range slots {
		for _, node := range []string{" learner1 ", " learner2 "} {
			if n := monitor.count(node, " applied ", slot); n != 1 {
				t.Errorf("%s applied %s: shown %d times", node, slot, n)
			}
		}
	}
	for _, slot := range append(slots[:3:3], slots[4:]...) {
		if monitor.count(" acceptor1 ", " accepted ", slot) == 0 {
			t.Errorf("acceptor1 accepted %s: not shown", slot)
		}
	}
	if n := monitor.count("does not answer"); n != 1 {
		t.Errorf("the monitor printed \"does not answer\" %d times, want once", n)
	}
	interruptMonitor(t, monitor)
}

// interruptMonitor ends a monitor as Ctrl-C does.
func interruptMonitor(t *testing.T, monitor *monitorProcess) {
	t.Helper()
	began := time.Now()
	if err := monitor.cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	<-monitor.ended
	_ = monitor.cmd.Wait()
	if code := monitor.cmd.ProcessState.ExitCode(); code != 130 || time.Since(began) > 5*time.Second {
		t.Errorf("exit code %d after %v, want 130 within 5s", code, time.Since(began))
	}
}
