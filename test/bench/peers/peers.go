package peers

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/system"
)

// peer is a system that ours is compared with.
type peer struct {
	name      string
	server    string // the package of its server
	newSystem func(name, program string) system.System
}

var knownPeers = []peer{
	{"etcd", etcd.Package, etcd.New},
	{"etcd-tuned", etcd.Package, etcd.NewTuned},
}

// Names returns the names that New accepts.
func Names() []string {
	var names []string
	for _, p := range knownPeers {
		names = append(names, p.name)
	}
	return names
}

func find(name string) (peer, error) {
	i := slices.IndexFunc(knownPeers, func(p peer) bool { return p.name == name })
	if i < 0 {
		return peer{}, fmt.Errorf("there is no peer %q, only %q", name, Names())
	}
	return knownPeers[i], nil
}

// program returns the path at which Build puts a peer's server. etcd and etcd-tuned share one program.
func (p peer) program(dir string) string {
	kind, _, _ := strings.Cut(p.name, "-")
	return filepath.Join(dir, "peer-"+kind)
}

// Build builds a peer's server into dir. Module is the directory of the bench's module, whose go.mod pins the versions.
func Build(ctx context.Context, module, dir, name string) error {
	p, err := find(name)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	build := exec.CommandContext(ctx, "go", "build", "-o", p.program(dir), p.server)
	build.Dir = module
	build.Env = append(os.Environ(), "GOWORK=off")
	var output bytes.Buffer
	build.Stdout, build.Stderr = &output, &output
	if err := build.Run(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", name, err, output.Bytes())
	}
	return nil
}

// New returns a peer's cluster, not yet started. Its server must have been built into dir.
func New(name, dir string) (system.System, error) {
	p, err := find(name)
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	return p.newSystem(p.name, p.program(dir)), nil
}
