package sweep

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
)

// The command-line tools of the sweep. Like the APIs, they are also the protocols of its cells.
const (
	Paxosctl = "paxosctl"
	Etcdctl  = "etcdctl"
)

// EtcdctlPackage is the import path of etcdctl. The bench's go.mod pins it to the version of etcd's server.
const EtcdctlPackage = "go.etcd.io/etcd/etcdctl/v3"

// toolCall has the arguments of paxosctl, and those of etcdctl for the same result. POD stands for the key of a pod,
// and NAMESPACE for the prefix of a hundredth of the pods.
type toolCall struct{ name, paxosctl, etcdctl string }

var toolCalls = []toolCall{
	{"get", "get POD", "get POD"},
	{"get-prefix", "get --prefix pods/", "get --prefix pods/"},
	{"get-prefix-values", "get --prefix pods/ -o value", "get --prefix pods/ --print-value-only"},
	{"get-prefix-names", "get --prefix pods/ --keys-only", "get --prefix pods/ --keys-only"},
	{"get-prefix-json", "get --prefix pods/ -o json", "get --prefix pods/ -w json"},
	{"lease-list", "lease list", "lease list"},
	{"put", "put POD " + value, "put POD " + value},
	{"del-prefix", "del --prefix NAMESPACE", "del --prefix NAMESPACE"},
}

// Tool is a Store whose calls each start a command-line tool on a machine. The tool's output goes to /dev/null.
type Tool struct {
	Store   // has filled the system
	name    string
	program string
	network *members.Network
	keys    int
	cpu     atomic.Int64 // in nanoseconds
}

// OpenTool fills a system as Open does. name is Paxosctl or Etcdctl, and program is that tool's path.
func OpenTool(ctx context.Context, name, program string, network *members.Network, keys int) (*Tool, error) {
	filled, err := Open(ctx, Etcd, network, keys)
	if err != nil {
		return nil, err
	}
	return &Tool{Store: filled, name: name, program: program, network: network, keys: keys}, nil
}

// Do implements Store.
func (t *Tool) Do(ctx context.Context, name string, machine, n int) error {
	call := toolCalls[slices.IndexFunc(toolCalls, func(c toolCall) bool { return c.name == name })]
	line, port := call.paxosctl, uint16(etcd.ClientPort)
	if t.name == Etcdctl {
		line, port = call.etcdctl, etcd.GRPCPort
	}
	pod := podKey(n % t.keys)
	line = strings.NewReplacer("POD", pod, "NAMESPACE", pod[:strings.LastIndexByte(pod, '/')+1]).Replace(line)
	args := append(strings.Fields(line), "--endpoints", t.network.Addresses(port)[machine])
	cmd := exec.CommandContext(ctx, t.program, args...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = []string{}, &stderr // both tools take settings from variables
	if err := t.network.Start(machine, cmd); err != nil {
		return err
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", t.name, line, err, &stderr)
	}
	t.cpu.Add(int64(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()))
	return nil
}

// CPU returns the processor time that the tool has taken in all calls so far, including its start.
func (t *Tool) CPU() time.Duration { return time.Duration(t.cpu.Load()) }
