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
	"paxos/test/bench/system"
)

// kit makes systems, and builds their programs when they are first needed.
type kit struct {
	root  string // of the repository
	bin   string // where programs are built
	node  string // a program to run as ours instead; "" for the tree's own
	pprof bool
	say   func(format string, args ...any)

	mu    sync.Mutex
	built map[string]bool
}

// own returns the path of our node program, which it builds unless another one was given.
func (k *kit) own(ctx context.Context) (string, error) {
	if k.node != "" {
		return k.node, nil
	}
	return k.build(ctx, "node")
}

// build builds one of our programs once, and returns its path.
func (k *kit) build(ctx context.Context, program string) (string, error) {
	return k.buildIn(ctx, k.root, "./cmd/"+program)
}

// buildIn builds a package of the module in dir once, and returns the program's path.
func (k *kit) buildIn(ctx context.Context, dir, pkg string) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	program := filepath.Base(pkg)
	path := filepath.Join(k.bin, program)
	if k.built[path] {
		return path, nil
	}
	k.say("building %s", program)
	cmd := exec.CommandContext(ctx, "go", "build", "-tags", "nomsgpack", "-o", path, pkg)
	cmd.Dir = dir
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, said.Bytes())
	}
	k.built[path] = true
	return path, nil
}

// make creates a system by name. A variant of ours follows a slash.
func (k *kit) make(ctx context.Context, name string) (system.System, error) {
	kind, variant, _ := strings.Cut(name, "/")
	if slices.Contains([]string{counter.Variant, counter.Jobs, counter.SQL, counter.SingleSQL}, variant) {
		program, err := k.buildIn(ctx, filepath.Join(k.root, "test", "bench"), counter.Package)
		return counter.New(kind, variant, program), err
	}
	if name == "paxos" {
		return k.ours(ctx)
	}
	if err := k.peer(ctx, name); err != nil {
		return nil, err
	}
	return peers.New(name, k.bin)
}

// system makes the system of a cell.
func (k *kit) system(ctx context.Context, c report.Cell) (system.System, error) {
	name, onMachines := strings.CutSuffix(c.System, report.OnMachines)
	sys, err := k.make(ctx, name)
	if err != nil || !onMachines {
		return sys, err
	}
	delay := time.Duration(c.Delay) * time.Millisecond
	if o, ours := sys.(*system.Ours); ours {
		return etcd.OurMachines(o.Program, o.Args, delay), nil
	}
	return etcd.OnMachines(sys, delay)
}

// peer builds a peer's server once.
func (k *kit) peer(ctx context.Context, name string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.built[name] {
		return nil
	}
	k.say("building %s", name)
	err := peers.Build(ctx, filepath.Join(k.root, "test", "bench"), k.bin, name)
	k.built[name] = err == nil
	return err
}

func (k *kit) ours(ctx context.Context) (system.System, error) {
	path, err := k.own(ctx)
	if err != nil {
		return nil, err
	}
	o := &system.Ours{Program: path}
	if k.pprof {
		o.Args = append(o.Args, "--pprof")
	}
	return o, nil
}
