package foreign

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// etcdctlTarget is a server that the test runs etcdctl against: ours, or a real etcd.
type etcdctlTarget struct {
	etcdctl, address string
	lease            string      // the ID of the last lease granted
	running          []*exec.Cmd // background commands, the newest last
}

// command builds etcdctl's command for a line of testdata/etcdctl.txt. The text after " <<< " is its input, with | for
// a line break. LEASE stands for the last lease granted.
func (s *etcdctlTarget) command(t *testing.T, line string) *exec.Cmd {
	line, input, _ := strings.Cut(line, " <<< ")
	args := []string{"--endpoints", s.address, "--command-timeout", "30s", "--dial-timeout", "30s"}
	for word := range strings.FieldsSeq(line) {
		args = append(args, strings.NewReplacer(`""`, "", "LEASE", s.lease).Replace(word))
	}
	cmd := exec.CommandContext(timeoutContext(t), s.etcdctl, args...)
	cmd.Env, cmd.Stdin = []string{}, strings.NewReader(strings.ReplaceAll(input, "|", "\n"))
	return cmd
}

var (
	leaseGrantedPattern = regexp.MustCompile(`^lease (\w+) granted`)
	backgroundPattern   = regexp.MustCompile(`^(\d)& (.*)`)
)

// runLine runs a line of testdata/etcdctl.txt, and returns the output and the exit code. "N& COMMAND" starts a command
// in the background and returns its first N lines, and "end" stops the newest such command.
func (s *etcdctlTarget) runLine(t *testing.T, line string) (string, int) {
	t.Helper()
	if line == "end" {
		cmd := s.running[len(s.running)-1]
		s.running = s.running[:len(s.running)-1]
		testutil.Must(t, cmd.Process.Signal(syscall.SIGTERM)) // a shell in the background ignores SIGINT
		_ = cmd.Wait()                                        // some commands die of the signal, others handle it
		return "", 0
	}
	if m := backgroundPattern.FindStringSubmatch(line); m != nil {
		cmd := s.command(t, m[2])
		out, err := cmd.StdoutPipe()
		testutil.Must(t, err)
		testutil.Must(t, cmd.Start())
		s.running = append(s.running, cmd)
		return firstLines(out, int(m[1][0]-'0'))
	}
	cmd := s.command(t, line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	if m := leaseGrantedPattern.FindSubmatch(out); m != nil {
		s.lease = string(m[1])
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// firstLines reads n lines, and also returns how many are missing.
func firstLines(from io.Reader, n int) (text string, missing int) {
	for lines := bufio.NewScanner(from); n > 0 && lines.Scan(); n-- {
		text += lines.Text() + "\n"
	}
	return text, n
}

// outputMasks hide the output on which even two real etcds may differ: addresses, ids, times, and the state of logs and
// files. In the output of a command line that matches command, each match of pattern is replaced.
var outputMasks = []struct {
	command, pattern *regexp.Regexp
	replacement      string
}{
	{re(``), re(`(?m)^\{"level".*\n`), ""}, // the client's log
	{re(``), re(`127\.0\.0\.1:\d+`), "ADDRESS"},
	{re(``), re(`(?i)("(cluster_?id|member_?id|raft_?term)" ?: ?)\d+`), "${1}N"},
	{re(`^(\d& )?(lease|member|endpoint status)`), re(`\b[0-9a-f]{13,16}\b`), "ID"},
	{re(`lock|elect`), re(`(mutex|election)/[0-9a-f]+`), "$1/ID"},
	{re(`^(endpoint health|defrag)`), re(`took (= )?\S+`), "took TIME"},
	{re(`^lease timetolive`), re(`remaining\((5\d\d|600)s\)`), "remaining(TIME)"},
	{re(`^auth status`), re(`AuthRevision: \d+`), "AuthRevision: N"},
	{re(`^endpoint hashkv`), re(`(ADDRESS, )\d+`), "${1}HASH"},
	{re(`-w table`), re(`[-─]+| +`), ""}, // the widths of columns
	{re(`^endpoint status`), re(`[\d.]+ ?[kMG]?B|\d+%`), "SIZE"},
	{re(`^endpoint status`), re(`(false)([,|│] ?\d+){3}`), "$1 TERM INDEX APPLIED"},
}

func re(expression string) *regexp.Regexp { return regexp.MustCompile(expression) }

func mask(line, output string) string {
	for _, m := range outputMasks {
		if m.command.MatchString(line) {
			output = m.pattern.ReplaceAllString(output, m.replacement)
		}
	}
	return output
}

func TestEtcdctl(t *testing.T) {
	cluster := startCluster(t, local.Options{PortOffset: ports.Offset(t), Clients: 1}) // one member, as etcd has
	etcdctl := buildProgram(t, "etcdctl")
	ours := &etcdctlTarget{etcdctl: etcdctl, address: cluster.NodesWithRole(paxos.ClientRole)[0].Etcd}
	theirs := &etcdctlTarget{etcdctl: etcdctl, address: startEtcd(t, filepath.Join(harness.Dir(t), "etcd"))}
	t.Run("outputs", func(t *testing.T) { compareOutputs(t, theirs, ours) })
	t.Run("refused", func(t *testing.T) { checkRefusedCommands(t, ours) })
	t.Run("make-mirror", func(t *testing.T) { makeMirror(t, theirs, ours) })
	t.Run("snapshot", func(t *testing.T) { restoreSnapshot(t, theirs, ours) })
	if !testing.Short() {
		t.Run("check perf", func(t *testing.T) { checkPerf(t, ours) })
	}
}

// compareOutputs runs each line of testdata/etcdctl.txt against etcd and our cluster, and compares the outputs and exit
// codes. A line that begins with "! " must fail.
func compareOutputs(t *testing.T, theirs, ours *etcdctlTarget) {
	equal := 0
	for line := range strings.Lines(string(readFile(t, "testdata/etcdctl.txt"))) {
		line, fails := strings.CutPrefix(strings.TrimSpace(line), "! ")
		if line == "" || line[0] == '#' {
			continue
		}
		want, wantCode := theirs.runLine(t, line)
		got, gotCode := ours.runLine(t, line)
		switch diff := cmp.Diff(mask(line, want), mask(line, got)); {
		case fails != (wantCode != 0):
			t.Errorf("%s: etcdctl.txt is wrong, since against etcd it exits with %d:\n%s", line, wantCode, want)
		case diff != "" || gotCode != wantCode:
			t.Errorf("%s: etcd (-) exits with %d, ours (+) with %d:\n%s", line, wantCode, gotCode, diff)
		case line != "end":
			equal++
		}
	}
	t.Logf("%d commands have equal outputs", equal)
}

// checkRefusedCommands checks that etcd's API refuses changes of members and downgrades, and names the refused method.
func checkRefusedCommands(t *testing.T, ours *etcdctlTarget) {
	members, _ := ours.runLine(t, "member list")
	id, _, _ := strings.Cut(members, ",")
	peer := " --peer-urls http://" + ports.Closed(t)
	for line, method := range map[string]string{
		"member add new" + peer:      "MemberAdd",
		"member remove " + id:        "MemberRemove",
		"member update " + id + peer: "MemberUpdate",
		"member promote " + id:       "MemberPromote",
		"downgrade validate 3.6":     "Downgrade",
	} {
		out, code := ours.runLine(t, line)
		out = mask(line, out)
		if code == 0 || !strings.Contains(out, "Unimplemented") || !strings.Contains(out, method) {
			t.Errorf("%s exits with %d, want an Unimplemented error for %s:\n%s", line, code, method, out)
		}
	}
}

// listKeyValues returns the keys with a prefix, and their values.
func listKeyValues(t *testing.T, c *clientv3.Client, prefix string) (list []string) {
	got, err := c.Get(timeoutContext(t), prefix, clientv3.WithPrefix())
	testutil.Must(t, err)
	for _, kv := range got.Kvs {
		list = append(list, fmt.Sprintf("%q=%q", kv.Key, kv.Value))
	}
	return list
}

// makeMirror checks that "etcdctl make-mirror" copies keys, and later changes, from etcd to our cluster.
func makeMirror(t *testing.T, theirs, ours *etcdctlTarget) {
	const prefix = "moved/"
	from, to := connectEtcd(t, theirs.address), connectEtcd(t, ours.address)
	write := func(op clientv3.Op) {
		_, err := from.Do(timeoutContext(t), op)
		testutil.Must(t, err)
	}
	mirrored := func() bool { return slices.Equal(listKeyValues(t, from, prefix), listKeyValues(t, to, prefix)) }
	for i := range 50 {
		write(clientv3.OpPut(prefix+strconv.Itoa(i), strings.Repeat("v", i)))
	}
	write(clientv3.OpPut(prefix+"\x00\xff", "\xfe"))
	theirs.runLine(t, "0& make-mirror --prefix "+prefix+" "+ours.address)
	defer theirs.runLine(t, "end")
	testutil.Until(t, "the keys are copied", mirrored)
	write(clientv3.OpDelete(prefix+"1", clientv3.WithPrefix()))
	write(clientv3.OpPut(prefix+"2", "changed"))
	testutil.Until(t, "the changes are copied", mirrored)
}

// restoreSnapshot restores our snapshot into a real etcd, which must have our keys with their revisions, and our
// leases.
func restoreSnapshot(t *testing.T, theirs, ours *etcdctlTarget) {
	dir := harness.Dir(t)
	file, data := filepath.Join(dir, "snapshot"), filepath.Join(dir, "restored")
	var saved []string
	for _, s := range []*etcdctlTarget{theirs, ours} { // our snapshot is saved last, so its file remains
		s.runLine(t, "lease grant 600")
		s.runLine(t, "put leased 1 --lease LEASE")
		out, code := s.runLine(t, "snapshot save "+file)
		saved = append(saved, fmt.Sprint(code, " ", mask("snapshot", out)))
	}
	if saved[0] != saved[1] || saved[0][0] != '0' {
		t.Fatalf("snapshot save at etcd: %s\nat ours: %s", saved[0], saved[1])
	}
	etcdutl := buildProgram(t, "etcdutl")
	mustOutput(t, etcdutl, "snapshot", "status", file)
	mustOutput(t, etcdutl, "snapshot", "restore", file, "--data-dir", data, "--name", "client1",
		"--initial-cluster", "client1=http://127.0.0.1:1", "--initial-advertise-peer-urls", "http://127.0.0.1:1")
	restored := &etcdctlTarget{etcdctl: ours.etcdctl, address: startEtcd(t, data), lease: ours.lease}
	for _, line := range []string{`get "" --prefix -w json`, "lease timetolive LEASE --keys", "put next 1 -w json"} {
		want, code := ours.runLine(t, line)
		got, _ := restored.runLine(t, line)
		if diff := cmp.Diff(mask(line, want), mask(line, got)); diff != "" || code != 0 {
			t.Errorf("%s: exit code %d; our cluster (-) and the restored etcd (+) print:\n%s", line, code, diff)
		}
	}
}

// checkPerf runs "etcdctl check perf", which writes binary keys for a minute and rates throughput and latency.
func checkPerf(t *testing.T, ours *etcdctlTarget) {
	out, code := ours.runLine(t, "check perf")
	verdicts := re(`(PASS|FAIL).*`).FindAllString(out, -1)
	if t.Logf("%q", verdicts); code != 0 || !slices.Contains(verdicts, "PASS") {
		t.Errorf("check perf exits with %d:\n%s", code, out[max(0, len(out)-1000):])
	}
}
