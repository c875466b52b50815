//go:build release

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/client"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// installation is three machines that are set up as docs/operate/install.md says for the packages. The directory NAME
// stands for a host's /etc/paxos.
type installation struct {
	t        *testing.T
	dir      string
	machines []*installedMachine
}

type installedMachine struct{ name, rest, etcd, consul string }

func install(t *testing.T) *installation {
	in, offset := &installation{t: t, dir: harness.Dir(t)}, ports.Offset(t)
	for i := 1; i <= 3; i++ {
		in.machines = append(in.machines, &installedMachine{name: fmt.Sprint("m", i),
			rest: fmt.Sprint("127.0.0.1:", 6000+i+offset), etcd: ports.Free(t), consul: ports.Free(t)})
	}
	in.distribute()
	for _, m := range in.machines {
		in.start(m.name, fmt.Sprintf(`set -a; eval "$(sed s,/etc/paxos,%[1]s, %[1]s/machine.env)"
			exec "$0" node machine --data %[1]s.data --etcd-listen %s --consul-listen %s %s`,
			m.name, m.etcd, m.consul, strings.Join(harness.DiskFlags(in.dir), " ")))
	}
	in.ctl("init")
	return in
}

func (in *installation) path(name string) string { return filepath.Join(in.dir, name) }

func (in *installation) read(name string) string {
	text, err := os.ReadFile(in.path(name))
	testutil.Must(in.t, err)
	return string(text)
}

func (in *installation) write(name, text string) {
	testutil.Must(in.t, os.WriteFile(in.path(name), []byte(text), 0o600))
}

// shell returns a command that runs a script, in which $0 is paxosctl.
func (in *installation) shell(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", script, paxosctlPath)
	cmd.Dir, cmd.Env = in.dir, append(os.Environ(), "XDG_CONFIG_HOME="+in.path("config"))
	return cmd
}

func (in *installation) run(script string) {
	in.t.Helper()
	if out, err := in.shell(script).CombinedOutput(); err != nil {
		in.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// ctl runs paxosctl as the operator.
func (in *installation) ctl(line string) {
	in.t.Helper()
	in.run(`. certs/operator.env && "$0" ` + line + " --timeout " + testutil.Patience.String())
}

// certs runs paxosctl certs, which asks no node.
func (in *installation) certs(line string) {
	in.t.Helper()
	in.run(`"$0" certs ` + line)
}

// start runs a script until the test ends. Its output is in NAME.log.
func (in *installation) start(name, script string) *harness.Process {
	p := &harness.Process{Log: in.path(name + ".log"), Command: func() *exec.Cmd { return in.shell(script) }}
	testutil.Must(in.t, p.Start(func(err error) { in.t.Error(err) }))
	in.t.Cleanup(func() { testutil.Must(in.t, p.End(syscall.SIGKILL)) })
	return p
}

// distribute packs the machines' files, and unpacks them on each host.
func (in *installation) distribute() {
	var list []string
	for _, m := range in.machines {
		list = append(list, m.name+"="+m.rest)
	}
	in.certs("cluster " + strings.Join(list, ","))
	for _, m := range in.machines {
		in.run(fmt.Sprintf("mkdir -p %[1]s && tar -xC %[1]s <certs/%[1]s.tar", m.name))
	}
}

// startFollower starts the continuous backup on m1, as docs/operate/archive.md says, and waits for its first base.
func (in *installation) startFollower() *harness.Process {
	in.certs("operator backup")
	in.distribute()
	p := in.start("follower", `. certs/operator.env && exec "$0" backup --to archive --follow --every 1s `+
		"--tls-ca m1/ca.crt --tls-cert m1/operator.backup.crt --tls-key m1/operator.backup.key")
	testutil.Until(in.t, "the follower stores a base", func() bool {
		return strings.Contains(in.read("follower.log"), "a base of")
	})
	return p
}

// client returns a Go client of these machines, or else of all.
func (in *installation) client(c credential, machines ...*installedMachine) *client.Client {
	if len(machines) == 0 {
		machines = in.machines
	}
	var addresses []string
	for _, m := range machines {
		addresses = append(addresses, m.rest)
	}
	store, err := client.New(addresses, client.WithTLSFiles(c.files), client.WithAuthorization(c.authorization))
	testutil.Must(in.t, err)
	in.t.Cleanup(store.Close)
	return store
}
