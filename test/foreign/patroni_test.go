package foreign

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// testPatroni runs two PostgreSQL servers on a store with users. The primary must keep its role through a failover of
// the store, and the replica must take over when the primary stops.
func testPatroni(t *testing.T, cluster *local.Cluster) {
	clients := cluster.NodesWithRole(paxos.ClientRole)
	for _, command := range []string{"user add root:root-password", "role add root", "user grant-role root root",
		"user add patroni:patroni-password", "role add patroni", "user grant-role patroni patroni",
		"role grant-permission patroni --prefix readwrite /service/", "auth enable"} {
		mustOutput(t, buildProgram(t, "etcdctl"), append(strings.Fields(command), "--endpoints", clients[0].Etcd)...)
	}
	store := fmt.Sprintf("etcd3: {hosts: %q, use_proxies: true, username: patroni, password: patroni-password}",
		clients[0].Etcd+","+clients[1].Etcd)
	primary := startPatroni(t, "first", store)
	primary.awaitQuery(t, "create table marks (name text); insert into marks values ('before')", "")
	replica := startPatroni(t, "second", store)
	replica.awaitQuery(t, "select count(*), pg_is_in_recovery() from marks", "1|t")

	failOver(t, cluster, "client1")
	const renewal = "no action. I am (first), the leader with the lock"
	renewals := func() int { return strings.Count(string(readFile(t, primary.Log)), renewal) }
	before := renewals()
	eventually(t, "the primary renews its lock", func() bool { return renewals() > before+2 })
	if log := string(readFile(t, primary.Log)); strings.Contains(log, "demot") {
		t.Error("the primary was demoted")
	}
	primary.awaitQuery(t, "insert into marks values ('after')", "")
	primary.stop()
	replica.awaitQuery(t, "select count(*), pg_is_in_recovery() from marks", "2|f")
}

// postgres is a PostgreSQL server that Patroni runs.
type postgres struct {
	*daemon
	dir, port string
}

func startPatroni(t *testing.T, name, store string) *postgres {
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(programs) == 0 {
		t.Fatal("there is no PostgreSQL: docs/design/testing.md says how to install it")
	}
	dir, address := harness.Dir(t), ports.Free(t)
	writeFile(t, dir, "patroni.yml", `
scope: demo
name: %[1]s
%[2]s
restapi: {listen: %[3]q, connect_address: %[3]q}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 30, loop_wait: 2, retry_timeout: 10}
postgresql:
  listen: %[4]q
  connect_address: %[4]q
  data_dir: %[5]s/data
  bin_dir: %[6]s
  parameters: {unix_socket_directories: ""}
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
`, name, store, ports.Free(t), address, dir, programs[0])
	cmd := installedCommand(context.Background(), t, dir, "patroni", "patroni.yml")
	dropRoot(t, cmd)
	_, port, err := net.SplitHostPort(address)
	testutil.Must(t, err)
	return &postgres{daemon: startDaemon(t, cmd), dir: dir, port: port}
}

// dropRoot gives a command and its directory to the user postgres, because PostgreSQL refuses to run as root.
func dropRoot(t *testing.T, cmd *exec.Cmd) {
	if os.Getuid() != 0 {
		return
	}
	owner, err := user.Lookup("postgres")
	testutil.Must(t, err)
	uid, errUID := strconv.Atoi(owner.Uid)
	gid, errGID := strconv.Atoi(owner.Gid)
	testutil.Must(t, errUID, errGID, os.Chown(cmd.Dir, uid, gid))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

// awaitQuery repeats a query until it succeeds with this result.
func (p *postgres) awaitQuery(t *testing.T, query, want string) {
	t.Helper()
	eventually(t, query+" returns "+want, func() bool {
		out, err := installedCommand(timeoutContext(t), t, p.dir, "psql", "-qAt", "-h", "127.0.0.1", "-p", p.port,
			"-U", "postgres", "-c", query).Output()
		return err == nil && strings.TrimSpace(string(out)) == want
	})
}
