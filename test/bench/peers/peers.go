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

// peer is a system that can be built and started.
type peer struct {
	name   string
	server string // the package of its server
	make   func(name, program string) system.System
}

var all = []peer{
	{"etcd", etcd.Package, etcd.New},
	{"etcd-tuned", etcd.Package, etcd.NewTuned},
}

// Names are those that New knows.
func Names() []string {
	var names []string
	for _, p := range all {
		names = append(names, p.name)
	}
	return names
}

func find(name string) (peer, error) {
	i := slices.IndexFunc(all, func(p peer) bool { return p.name == name })
	if i < 0 {
		return peer{}, fmt.Errorf("there is no peer %q, only %q", name, Names())
	}
	return all[i], nil
}

// program is where Build puts a peer's server; etcd and etcd-tuned share theirs.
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
	var said bytes.Buffer
	build.Stdout, build.Stderr = &said, &said
	if err := build.Run(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", name, err, said.Bytes())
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
	return p.make(p.name, p.program(dir)), nil
}
