package run

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/test/bench/counter"
	"paxos/test/bench/peers"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/report"
	"paxos/test/bench/sweep"
	"paxos/test/bench/system"
)

// systemFactory creates systems, and builds their programs when they are first needed.
type systemFactory struct {
	root  string // of the repository
	bin   string // where programs are built
	node  string // the program given with -node; "" means the one built from this tree
	pprof bool
	logf  func(format string, args ...any)

	mu    sync.Mutex
	built map[string]bool
}

// nodeProgram returns the path of our node program, which it builds unless another one was given.
func (k *systemFactory) nodeProgram(ctx context.Context) (string, error) {
	if k.node != "" {
		return k.node, nil
	}
	return k.build(ctx, "node")
}

// build builds one of our programs once, and returns its path.
func (k *systemFactory) build(ctx context.Context, program string) (string, error) {
	return k.buildIn(ctx, k.root, "./cmd/"+program)
}

// buildIn builds a package of the module in dir once, and returns the program's path.
func (k *systemFactory) buildIn(ctx context.Context, dir, pkg string) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	program := filepath.Base(strings.TrimSuffix(pkg, "/v3"))
	path := filepath.Join(k.bin, program)
	if k.built[path] {
		return path, nil
	}
	k.logf("building %s", program)
	cmd := exec.CommandContext(ctx, "go", "build", "-tags", "nomsgpack", "-o", path, pkg)
	cmd.Dir = dir
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, output.Bytes())
	}
	k.built[path] = true
	return path, nil
}

// newSystem creates a system by name. The name may end in a slash and a variant, as in "raft/counter".
func (k *systemFactory) newSystem(ctx context.Context, name string) (system.System, error) {
	kind, variant, _ := strings.Cut(name, "/")
	if slices.Contains([]string{counter.Variant, counter.Jobs, counter.SQL, counter.SingleSQL}, variant) {
		program, err := k.buildIn(ctx, filepath.Join(k.root, "test", "bench"), counter.Package)
		return counter.New(kind, variant, program), err
	}
	if name == "paxos" {
		return k.newOurs(ctx)
	}
	if err := k.buildPeer(ctx, name); err != nil {
		return nil, err
	}
	return peers.New(name, k.bin)
}

// systemForCell creates the system that a measurement (cell) names, on simulated machines if its name asks for them.
func (k *systemFactory) systemForCell(ctx context.Context, c report.Cell) (system.System, error) {
	name, onMachines := strings.CutSuffix(c.System, report.OnMachines)
	name, isSecure := strings.CutSuffix(name, etcd.Secure)
	name, hasQuotas := strings.CutSuffix(name, etcd.WithQuotas)
	if name == "consul" {
		return etcd.ConsulMachines()
	}
	sys, err := k.newSystem(ctx, name)
	if err != nil || !onMachines {
		return sys, err
	}
	options := etcd.Options{Delay: time.Duration(c.Delay) * time.Millisecond, IsSecure: isSecure,
		HasConsul: c.Protocol == sweep.Consul, HasQuotas: hasQuotas}
	if o, ours := sys.(*system.Ours); ours {
		return etcd.OurMachines(o.Program, o.Args, options), nil
	}
	return etcd.OnMachines(sys, options)
}

// buildPeer builds a peer's server once.
func (k *systemFactory) buildPeer(ctx context.Context, name string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.built[name] {
		return nil
	}
	k.logf("building %s", name)
	err := peers.Build(ctx, filepath.Join(k.root, "test", "bench"), k.bin, name)
	k.built[name] = err == nil
	return err
}

func (k *systemFactory) newOurs(ctx context.Context) (system.System, error) {
	path, err := k.nodeProgram(ctx)
	if err != nil {
		return nil, err
	}
	o := &system.Ours{Program: path}
	if k.pprof {
		o.Args = append(o.Args, "--pprof")
	}
	return o, nil
}
