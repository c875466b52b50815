package foreign

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// TestMoveInAndBack moves a store from etcd to our cluster and back, while a reference store stays on one etcd. Both
// get the same random operations at each stage, and must answer alike.
func TestMoveInAndBack(t *testing.T) {
	changes := 3000
	if testing.Short() {
		changes = 150
	}
	buildProgram(t, "etcdutl") // build before any timeout starts
	cluster, seed := startBlankCluster(t, local.Options{Machines: 3}), testutil.Seed(t)
	reference := &migration{t: t, rng: rand.New(rand.NewPCG(seed, 0))}
	moved := &migration{t: t, rng: rand.New(rand.NewPCG(seed, 0))}
	refAddress, address := startEtcdWithoutWait(t, harness.Dir(t)), startEtcdWithoutWait(t, harness.Dir(t))
	reference.ctx, moved.ctx = timeoutContext(t), timeoutContext(t)
	reference.fill(connectEtcd(t, refAddress), changes)
	moved.fill(connectEtcd(t, address), changes)
	compare := func(stage string) {
		reference.ctx, moved.ctx = timeoutContext(t), timeoutContext(t)
		moved.jumps = append(moved.jumps, revisionJump{from: reference.revision(refAddress),
			to: moved.revision(address)})
		if diff := cmp.Diff(reference.runStage(refAddress, changes), moved.runStage(address, changes)); diff != "" {
			t.Fatalf("%s: %s", stage, diff)
		}
	}
	compare("before the move")

	mustOutput(t, buildProgram(t, "paxosctl"), "restore", saveSnapshot(t, clientConfig(address, "root")),
		"--data", cluster.Dir())
	address = cluster.NodesWithRole(paxos.ClientRole)[0].Etcd
	compare("on our cluster")

	address = moved.restoreToEtcd(address, 1000*int64(seed%2))
	compare("back on etcd")
	printed := mustOutput(t, buildProgram(t, "paxosctl"), "backup", "verify",
		saveSnapshot(t, clientConfig(address, "root")))
	if !strings.Contains(printed, fmt.Sprint(moved.revision(address))) {
		t.Errorf("backup verify does not print the revision of the new etcd's snapshot: %s", printed)
	}
}

// This test moves a store back to etcd right after its restore, when no key and no deletion has the store's revision.
// The data comes from etcd's v2 API, through "etcdctl migrate".
func TestMoveInAfterMigrateAndStraightBack(t *testing.T) {
	etcd34, err := exec.LookPath("etcd")
	testutil.Must(t, err)
	buildProgram(t, "etcdutl") // build before any timeout starts
	buildProgram(t, "etcd")
	cluster, data := startBlankCluster(t, local.Options{Machines: 1}), harness.Dir(t)
	address, stop := startEtcdBinary(t, etcd34, data, "--enable-v2")
	m := &migration{t: t, ctx: timeoutContext(t), rng: rand.New(rand.NewPCG(testutil.Seed(t), 0))}
	m.must(connectEtcd(t, address).Get(m.ctx, "ready"))
	for _, key := range []string{"a", "b", "b", "b", "c"} {
		request, err := http.NewRequestWithContext(m.ctx, http.MethodPut,
			"http://"+address+"/v2/keys/"+key+"?value=v", nil)
		testutil.Must(t, err)
		response, err := http.DefaultClient.Do(request)
		testutil.Must(t, err)
		testutil.Must(t, response.Body.Close())
	}
	stop()
	mustOutput(t, filepath.Join(filepath.Dir(etcd34), "etcdctl"), "migrate", "--data-dir", data)
	address, _ = startEtcdBinary(t, etcd34, data, "--bcrypt-cost=4")
	m.fill(connectEtcd(t, address), 0)
	want := m.readAll(address)
	if !strings.Contains(fmt.Sprint(want), `"/b"`) {
		t.Fatalf("the keys were not migrated: %q", want)
	}
	mustOutput(t, buildProgram(t, "paxosctl"), "restore", saveSnapshot(t, clientConfig(address, "root")),
		"--data", cluster.Dir())
	restored := m.restoreToEtcd(cluster.NodesWithRole(paxos.ClientRole)[0].Etcd, 1000)
	if diff := cmp.Diff(want, m.readAll(restored)); diff != "" {
		t.Error(diff)
	}
}

// startEtcdWithoutWait starts etcd without waiting for it, because startEtcd's status request would need a login.
func startEtcdWithoutWait(t *testing.T, data string) string {
	address, _ := startEtcdBinary(t, buildProgram(t, "etcd"), data, "--unsafe-no-fsync", "--bcrypt-cost=4")
	return address
}

// restoreToEtcd restores our snapshot with etcd's tools, which raise the revision by bump. It returns the address of
// the new etcd.
func (m *migration) restoreToEtcd(ours string, bump int64) string {
	t, revision := m.t, m.revision(ours)
	file, data := saveSnapshot(t, clientConfig(ours, "root")), filepath.Join(harness.Dir(t), "etcd")
	var status struct{ Revision int64 }
	printed := mustOutput(t, buildProgram(t, "etcdutl"), "snapshot", "status", file, "-w", "json")
	if testutil.Must(t, json.Unmarshal([]byte(printed), &status)); status.Revision != revision || revision >= 1e14 {
		t.Errorf("at revision %d, etcdutl shows %s", revision, printed)
	}
	mustOutput(t, buildProgram(t, "etcdutl"), "snapshot", "restore", file, "--data-dir", data,
		fmt.Sprint("--bump-revision=", bump), fmt.Sprint("--mark-compacted=", bump > 0))
	address := startEtcdWithoutWait(t, data)
	if got := m.revision(address); got != revision+bump {
		t.Errorf("the restored revision = %d, want %d + %d", got, revision, bump)
	}
	return address
}

// revisionJump records the gap in revisions that a move causes: the moved store is at revision to when the reference
// store is at revision from.
type revisionJump struct{ from, to int64 }

// referenceRevision converts a revision of this store to the matching revision of the reference store.
func (m *migration) referenceRevision(revision int64) int64 {
	skipped := int64(0)
	for _, j := range m.jumps {
		if revision >= j.to {
			skipped = j.to - j.from
		}
	}
	return revision - skipped
}

func (m *migration) loginAsRoot(address string) *clientv3.Client {
	c, err := m.login(clientConfig(address, "root"))
	testutil.Must(m.t, err)
	return c
}

func (m *migration) revision(address string) int64 {
	got, err := m.loginAsRoot(address).Get(m.ctx, "none")
	testutil.Must(m.t, err)
	return got.Header.Revision
}

// runStage changes keys, leases and users at random. It returns the results of all reads before and after the changes.
func (m *migration) runStage(address string, changes int) []string {
	list, c := m.readAll(address), m.loginAsRoot(address)
	for range 25 {
		list = append(list, fmt.Sprint(m.changeUsers(c)))
	}
	list = append(list, fmt.Sprint("revision ", m.referenceRevision(m.changeKeys(c, changes))))
	return append(list, m.readAll(address)...)
}

// changeUsers makes one random change to users or roles. It never changes root or deletes one of permanentUsers. The
// caller compares the error too.
func (m *migration) changeUsers(c *clientv3.Client) (err error) {
	user, role := pick(m.rng, "ann", "bob", "çé", temporaryUser), pick(m.rng, "ann", "bob", "çé", "other")
	prefix := pick(m.rng, prefixes...)
	switch n, end := m.rng.IntN(16), clientv3.GetPrefixRangeEnd(prefix); {
	case n < 2:
		_, err = c.UserAdd(m.ctx, temporaryUser, passwordOf(temporaryUser))
	case n < 3:
		_, err = c.UserDelete(m.ctx, temporaryUser)
	case n < 4:
		_, err = c.UserChangePassword(m.ctx, temporaryUser, passwordOf(temporaryUser)+pick(m.rng, "", "!"))
	case n < 6:
		_, err = c.RoleAdd(m.ctx, role)
	case n < 7:
		_, err = c.RoleDelete(m.ctx, role)
	case n < 10:
		_, err = c.UserGrantRole(m.ctx, user, role)
	case n < 11:
		_, err = c.UserRevokeRole(m.ctx, user, role)
	case n < 15:
		_, err = c.RoleGrantPermission(m.ctx, role, prefix, end, clientv3.PermissionType(m.rng.IntN(3)))
	default:
		_, err = c.RoleRevokePermission(m.ctx, role, prefix, end)
	}
	return err
}
