package foreign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// TestMoveIn restores the data of a real etcd into our cluster, from a snapshot or from a member's data directory. It
// checks that both return the same results for the same reads.
func TestMoveIn(t *testing.T) {
	etcd34, err := exec.LookPath("etcd")
	if err != nil || !strings.Contains(mustOutput(t, etcd34, "--version"), "etcd Version: 3.4.") {
		t.Fatalf("this test needs etcd 3.4 in PATH (docs/design/testing.md): %v", err)
	}
	for _, c := range []struct {
		name, program string
		machines      int
		fromDataDir   bool
	}{
		{"a snapshot of 3.4 onto machines", etcd34, 3, false},
		{"a snapshot of 3.7 onto ten nodes", buildProgram(t, "etcd"), 0, false},
		{"a member of 3.4 onto ten nodes", etcd34, 0, true},
		{"a member of 3.7 onto machines", buildProgram(t, "etcd"), 3, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			data := filepath.Join(harness.Dir(t), "etcd")
			address, stop := startEtcdBinary(t, c.program, data)
			m := &migration{t: t, ctx: timeoutContext(t), rng: rand.New(rand.NewPCG(testutil.Seed(t), 0))}
			revision := m.fill(connectEtcd(t, address), 3000)
			want, file := m.readAll(address), filepath.Join(data, "member", "snap", "db")
			if !c.fromDataDir {
				file = saveSnapshot(t, clientConfig(address, "root"))
			}
			stop()
			cluster := startBlankCluster(t, local.Options{Machines: c.machines})
			t.Log(mustOutput(t, buildProgram(t, "paxosctl"), "restore", file, "--data", cluster.Dir()))
			ours := cluster.NodesWithRole(paxos.ClientRole)[0].Etcd
			if diff := cmp.Diff(want, m.readAll(ours)); diff != "" {
				t.Error(diff)
			}
			m.checkAfterRestore(ours, revision)
			t.Logf("%d answers are equal", len(want))
		})
	}
}

func startBlankCluster(t *testing.T, o local.Options) *local.Cluster {
	o.Dir, o.Program, o.Attached = harness.Dir(t), []string{buildProgram(t, "paxosctl"), "node"}, true
	o.PortOffset = ports.Offset(t)
	c := harness.New(t, o)
	testutil.Must(t, c.Start(), c.WaitAnswering(timeoutContext(t), nil))
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		requireListeners(t, c.Cluster, n.ID, n.Etcd, n.Consul)
	}
	return c.Cluster
}

func clientConfig(address, user string) clientv3.Config {
	return clientv3.Config{Endpoints: []string{address}, Username: user, Password: passwordOf(user),
		Logger: zap.NewNop()}
}

func passwordOf(user string) string { return strings.Repeat(user, 2) }

func saveSnapshot(t *testing.T, config clientv3.Config) string {
	file := filepath.Join(t.TempDir(), "snapshot.db")
	_, err := snapshot.SaveWithVersion(timeoutContext(t), zap.NewNop(), config, file)
	testutil.Must(t, err)
	return file
}

// migration generates random data in a store that is moved between etcd and our cluster, and reads the data back.
type migration struct {
	t      *testing.T
	ctx    context.Context
	rng    *rand.Rand
	leases []clientv3.LeaseID // including revoked leases
	// jumps records how far this store's revisions are ahead of a reference store's, after each move.
	jumps []revisionJump
}

// Some of the prefixes are also used by the store's own keys, for its locks and elections.
var (
	prefixes       = []string{"/registry/pods/", "a", "locks/", "values/", "elections.\xff", "\x00\xff\x02", "\xff"}
	permanentUsers = []string{"ann", "bob", "çé", "root"}
)

// temporaryUser is a user whom the random changes add and delete.
const temporaryUser = "visitor"

func (m *migration) must(_ any, err error) {
	m.t.Helper()
	testutil.Must(m.t, err)
}

func (m *migration) randomKey() string { return fmt.Sprint(pick(m.rng, prefixes...), m.rng.IntN(40)) }

// changeKeys makes random changes, and returns the last revision.
func (m *migration) changeKeys(c *clientv3.Client, changes int) int64 {
	for range changes {
		err := m.randomChange(c)
		if !errors.Is(err, rpctypes.ErrLeaseNotFound) && !errors.Is(err, rpctypes.ErrCompacted) {
			testutil.Must(m.t, err)
		}
	}
	m.must(c.Put(m.ctx, "last", ""))
	last, err := c.Delete(m.ctx, "last") // so that no key has the last revision
	testutil.Must(m.t, err)
	testutil.Must(m.t, m.grant(c)) // a lease without keys
	return last.Header.Revision
}

func (m *migration) grant(c *clientv3.Client) error {
	request := &pb.LeaseGrantRequest{ID: m.rng.Int64(), TTL: 3600 + m.rng.Int64N(6000)}
	m.leases = append(m.leases, clientv3.LeaseID(request.ID))
	_, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseGrant(m.ctx, request)
	return err
}

// fill makes random changes, enables users, and returns the last revision.
func (m *migration) fill(c *clientv3.Client, changes int) int64 {
	m.must(c.Get(m.ctx, "none")) // waits for the server
	revision := m.changeKeys(c, changes)
	m.must(c.UserAddWithOptions(m.ctx, "certified", "", &clientv3.UserAddOptions{NoPassword: true}))
	for _, name := range permanentUsers {
		m.must(c.UserAdd(m.ctx, name, passwordOf(name)))
		m.must(c.RoleAdd(m.ctx, name))
		m.must(c.UserGrantRole(m.ctx, name, name))
		for _, i := range m.rng.Perm(len(prefixes))[:3] {
			if access := clientv3.PermissionType(m.rng.IntN(3)); name != "root" {
				m.must(c.RoleGrantPermission(m.ctx, name, prefixes[i], clientv3.GetPrefixRangeEnd(prefixes[i]), access))
			}
		}
	}
	m.must(c.UserGrantRole(m.ctx, "ann", "bob"))
	m.must(c.AuthEnable(m.ctx))
	return revision
}

func (m *migration) randomChange(c *clientv3.Client) (err error) {
	value := strings.Repeat(string([]byte{byte(m.rng.IntN(256))}), m.rng.IntN(1<<m.rng.IntN(14)))
	switch n := m.rng.IntN(100); {
	case n < 2 || len(m.leases) == 0:
		err = m.grant(c)
	case n < 3:
		_, err = c.Revoke(m.ctx, pick(m.rng, m.leases...))
	case n < 4:
		var now *clientv3.GetResponse
		if now, err = c.Get(m.ctx, "none"); err == nil {
			_, err = c.Compact(m.ctx, max(1, now.Header.Revision-m.rng.Int64N(50)))
		}
	case n < 6:
		_, err = c.Delete(m.ctx, m.randomKey(), clientv3.WithPrefix())
	case n < 20:
		_, err = c.Txn(m.ctx).Then(clientv3.OpDelete(m.randomKey()), clientv3.OpPut(m.randomKey()+"x", value)).Commit()
	case n < 45:
		_, err = c.Put(m.ctx, m.randomKey(), value, clientv3.WithLease(pick(m.rng, m.leases...)))
	default:
		_, err = c.Put(m.ctx, m.randomKey(), value)
	}
	return err
}

func (m *migration) login(config clientv3.Config) (*clientv3.Client, error) {
	c, err := clientv3.New(config)
	if err == nil {
		m.t.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

// readAll returns, as text, the result of each user's logins and range reads, and root's view of users, roles and
// leases.
func (m *migration) readAll(address string) (list []string) {
	add := func(request string, result any, err error) { list = append(list, fmt.Sprint(request, result, err)) }
	var root *clientv3.Client
	for _, name := range permanentUsers {
		wrong := clientConfig(address, name)
		wrong.Password += "!"
		_, err := m.login(wrong)
		add("a wrong password of "+name, nil, err)
		c, err := m.login(clientConfig(address, name))
		testutil.Must(m.t, err)
		for _, prefix := range append(slices.Clone(prefixes), "") {
			got, err := c.Get(m.ctx, prefix, clientv3.WithPrefix())
			if add(fmt.Sprintf("%s reads %q", name, prefix), nil, err); err == nil {
				for _, k := range got.Kvs {
					add("", fmt.Sprintf("%q %q %d %d %d %x", k.Key, k.Value, m.referenceRevision(k.CreateRevision),
						m.referenceRevision(k.ModRevision), k.Version, k.Lease), nil)
				}
			}
		}
		root = c
	}
	_, err := m.login(clientConfig(address, temporaryUser))
	add("the temporary user logs in", nil, err)
	users, err := root.UserList(m.ctx)
	testutil.Must(m.t, err)
	for _, name := range users.Users {
		user, err := root.UserGet(m.ctx, name)
		testutil.Must(m.t, err)
		add("the roles of "+name, user.Roles, nil)
	}
	roles, err := root.RoleList(m.ctx)
	testutil.Must(m.t, err)
	for _, name := range roles.Roles {
		role, err := root.RoleGet(m.ctx, name)
		if testutil.Must(m.t, err); name != "root" {
			add("the role "+name, role.Perm, nil)
		}
	}
	for _, id := range m.leases {
		l, err := root.TimeToLive(m.ctx, id, clientv3.WithAttachedKeys())
		testutil.Must(m.t, err)
		slices.SortFunc(l.Keys, slices.Compare)
		add(fmt.Sprint("lease ", id), fmt.Sprintf("%d %v %q", l.GrantedTTL, l.TTL > 0, l.Keys), nil)
	}
	_, err = connectEtcd(m.t, address).Get(m.ctx, "a")
	add("a read without a login", nil, err)
	return list
}

// checkAfterRestore checks that the revision keeps growing, that a watcher from before the move is told of a
// compaction, and that revoking a lease still deletes its keys.
func (m *migration) checkAfterRestore(address string, revision int64) {
	c := m.loginAsRoot(address)
	if put, err := c.Put(m.ctx, "next", ""); err != nil || put.Header.Revision <= revision {
		m.t.Errorf("Put = %v, %v; want a revision above %d", put, err, revision)
	}
	response := <-c.Watch(m.ctx, "", clientv3.WithPrefix(), clientv3.WithRev(revision+1))
	if response.CompactRevision == 0 {
		m.t.Errorf("a watcher from before the move gets %+v, want a compaction", response)
	}
	leases, err := c.Leases(m.ctx)
	testutil.Must(m.t, err)
	for _, l := range leases.Leases {
		m.must(c.Revoke(m.ctx, l.ID))
	}
	all, err := c.Get(m.ctx, "", clientv3.WithPrefix())
	testutil.Must(m.t, err)
	for _, k := range all.Kvs {
		if k.Lease != 0 {
			m.t.Errorf("%q has outlived its lease", k.Key)
		}
	}
}

// A restore of etcd data that exceeds the cluster's limits must list every violation, and leave the cluster blank. So
// must a restore of a truncated file, or of a file that etcd has open.
func TestMoveInListsWhatDoesNotFit(t *testing.T) {
	data := filepath.Join(harness.Dir(t), "etcd")
	address := startEtcd(t, data)
	m, c := &migration{t: t, ctx: timeoutContext(t)}, connectEtcd(t, address)
	m.must(c.Put(m.ctx, strings.Repeat("k", 5000), ""))
	m.must(c.Put(m.ctx, "large", strings.Repeat("v", 1<<20+1<<18)))
	m.must(c.UserAdd(m.ctx, "system:ann", "secret"))
	file := saveSnapshot(t, clientConfig(address, ""))
	truncated := filepath.Join(t.TempDir(), "cut.db")
	testutil.Must(t, os.WriteFile(truncated, readFile(t, file)[:1<<20], 0o600))
	cluster := startBlankCluster(t, local.Options{Args: []string{"--max-value-bytes=100000",
		"--state-limit-bytes=1048576"}})
	for file, want := range map[string][]string{
		file: {"exit status 4", "--max-key-bytes allows 4096", `key "large"`, `user "system:ann"`,
			"--state-limit-bytes"},
		truncated: {"exit status 1", "cut.db is cut off"},
		filepath.Join(data, "member", "snap", "db"): {"exit status 4", "a running etcd"},
	} {
		out, err := exec.Command(buildProgram(t, "paxosctl"), "restore", file, "--data", cluster.Dir()).CombinedOutput()
		for _, text := range want {
			if !strings.Contains(fmt.Sprint(string(out), err), text) {
				t.Errorf("the output of restore %s lacks %q: %s, %v", file, text, out, err)
			}
		}
	}
	for _, n := range cluster.NodesWithRole(paxos.LearnerRole) {
		if h, err := cluster.Health(m.ctx, n.ID); err != nil || h.Disk.Cluster != nil {
			t.Errorf("%s is not blank: %+v, %v", n.ID, h, err)
		}
	}
}
