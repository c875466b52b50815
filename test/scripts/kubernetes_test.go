//go:build full

package scripts

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"paxos/paxos"
)

// The environment and the flags decide whether a script uses Kubernetes or connects to addresses. Each case has the
// exit code and a text that the output must contain.
func TestScriptsChooseKubernetesOrAddresses(t *testing.T) {
	t.Parallel()
	c := sharedCluster(t)
	k := newFakeKubernetes(t, c)
	usesKubernetes, usesAddresses := "Kubernetes: context kind-paxos", "client2"
	data, endpoints := "PAXOS_DATA="+c.Dir(), "PAXOS_ENDPOINTS="+c.NodesWithRole(paxos.ClientRole)[0].Address
	for _, c := range []struct {
		env  []string
		args []string
		code int
		want string
	}{
		{nil, nil, 0, usesKubernetes},
		{[]string{data}, nil, 0, usesAddresses},
		{[]string{data, "PAXOS_CONTEXT=kind-paxos"}, nil, 2, "cannot be combined"},
		{[]string{endpoints, "PAXOS_CONTEXT=kind-paxos"}, nil, 0, usesAddresses},
		{clusterEnv(c), []string{"--kube"}, 0, usesKubernetes},
		{[]string{"PAXOS_CLIENT_ADDRESSES=x"}, nil, 2, "set PAXOS_ENDPOINTS"},
		{[]string{data, "PAXOS_CLIENT_ADDRESSES=x"}, nil, 2, "set PAXOS_ENDPOINTS"},
		{[]string{data + "x"}, nil, 3, "there is no local cluster in"},
		{[]string{"PAXOS_ENDPOINTS="}, nil, 2, "PAXOS_ENDPOINTS is empty"},
		{[]string{"PAXOS_ENDPOINT=x"}, nil, 2, "may name another cluster"},
		{[]string{"PAXOS_CONTEXT="}, []string{"--kube"}, 2, "PAXOS_CONTEXT is empty"},
		{[]string{"PAXOS_CONTEXT=nowhere"}, nil, 2, "nowhere"},
		{nil, []string{"--context=\x1b[31m"}, 2, `\u001b[31m`},
		{nil, []string{"--context", "-x"}, 2, "--context"},
		{nil, []string{"--via", "forward"}, 2, "--via"},
	} {
		for name, args := range map[string][]string{
			"paxos-client.sh": {"clients"},
			"monitor.sh":      {"--no-follow", "--verbose", "--last=1"},
		} {
			got := script{name: name, env: k.env(c.env...)}.run(t, append(args, c.args...)...)
			if got.want(t, c.code, c.want); strings.Contains(got.err, usesKubernetes) != (c.want == usesKubernetes) {
				t.Errorf("%s %q %q: %s", name, c.env, c.args, got.err)
			}
		}
	}
}

// The monitor prints the events, and then the pods' own logs.
func TestMonitorOnKubernetes(t *testing.T) {
	t.Parallel()
	k := newFakeKubernetes(t, sharedCluster(t))
	got := script{name: "monitor.sh", env: k.env()}.run(t, "--kubectl-logs", "--no-follow", "--acceptors")
	got.want(t, 0, " accepted ")
	for i := 1; i <= 3; i++ {
		got.want(t, 0, fmt.Sprintf("[pod/acceptor%d-abc-0/acceptor] ", i),
			fmt.Sprintf(`\u001b[31mlog of acceptor%d`, i))
	}
	if strings.Contains(got.out, "learner1-abc") {
		t.Error("the output has the log of a role that was not selected")
	}
}

// The monitor also follows a pod that replaces another.
func TestMonitorFollowsAReplacementPod(t *testing.T) {
	t.Parallel()
	k := newFakeKubernetes(t, sharedCluster(t))
	cmd := script{name: "monitor.sh", env: k.env()}.
		command(t, "--kubectl-logs", "--acceptors", "--interval", "0.2", "--last", "0")
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	seen := map[string]int{}
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		if fields := strings.Split(lines.Text(), "/"); len(fields) > 2 && fields[0] == "[pod" {
			seen[fields[1]]++
		}
		k.mu.Lock()
		k.podGeneration["acceptor1"] = 1 // replace the pod once output has begun
		k.mu.Unlock()
		if seen["acceptor1-abc-1"] > 0 {
			break
		}
	}
	if seen["acceptor1-abc-1"] != 1 || seen["acceptor2-abc-0"] > 1 {
		t.Errorf("log lines by pod: %v; want one of the new pod, and none repeated", seen)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, pipe)
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 143 {
		t.Errorf("the monitor ended with %v, want exit code 143 (SIGTERM)", err)
	}
	k.checkKubectlExited(t)
}
