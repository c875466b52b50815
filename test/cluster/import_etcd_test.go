//go:build full

package cluster

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/internal/base/exit"
	"paxos/internal/disk/etcddb"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

const (
	etcdRevision = 6312
	etcdLease    = 0x694d_0000_0000_0007
)

// etcdDump has /registry/pod, and /registry/event with a lease.
const etcdDump = `{"header":{"cluster_id":1,"revision":6312},"kvs":[
{"key":"L3JlZ2lzdHJ5L2V2ZW50","create_revision":6200,"mod_revision":6200,"version":1,"value":"dg==","lease":7587},
{"key":"L3JlZ2lzdHJ5L3BvZA==","create_revision":6100,"mod_revision":6100,"version":1,"value":"dg=="}],"count":2}`

func (c *driver) tempFile(content string) string {
	name := filepath.Join(c.t.TempDir(), "file")
	c.must(os.WriteFile(name, []byte(content), 0o600))
	return name
}

// watchEtcd opens a watch of a prefix, and returns a function that waits for its next response.
func (c *driver) watchEtcd(h *testcluster.Host, prefix string, from paxos.Number) (next func() *pb.WatchResponse) {
	stream, err := pb.NewWatchClient(h.Etcd()).Watch(c.t.Context())
	c.must(err)
	c.must(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(kv.Prefix(prefix).End),
			StartRevision: int64(from)}}}))
	next = func() *pb.WatchResponse {
		response, err := stream.Recv()
		c.must(err)
		return response
	}
	next() // the first response confirms the watch
	return next
}

// An import from etcd raises the store's revision above etcd's. Watchers of the imported prefix must be told that their
// revision is compacted, and other watchers must go on.
func TestImportFromEtcdEndsOnlyTheWatchesOfItsPrefix(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		m1 := c.host("m1")
		c.mustCtl("put /other/k old")
		old := c.revision()
		c.mustCtl("put /other/k new")
		early, other := c.watchEtcd(m1, "/registry/services/", etcdRevision+1), c.watchEtcd(m1, "/other/", 0)
		c.wantOutput("import "+c.tempFile(etcdDump), exit.OK, "1 key left out", "above etcd's 6312")
		if c.wantValues("/registry/pod", "v", "/registry/event", ""); c.getKey("/registry/pod").Mod <= etcdRevision {
			t.Errorf("the revision has gone back: %+v", c.getKey("/registry/pod"))
		}
		c.mustCtl("put /other/k newest")
		if got := other(); got.Canceled || string(got.Events[0].Kv.Value) != "newest" {
			t.Errorf("another prefix gets %v", got)
		}
		if got := early(); !got.Canceled || got.CompactRevision <= etcdRevision {
			t.Errorf("a watcher that came before the import gets %v", got)
		}
		c.cluster.Sleep(70 * time.Second) // for a snapshot, and for a compaction that counts the skipped revisions
		c.restartWith()
		c.cluster.AwaitReady()
		for _, from := range []paxos.Number{old, etcdRevision - 500, etcdRevision + 1} {
			response := c.watchEtcd(m1, "/registry/", from)()
			if !response.Canceled || response.CompactRevision <= etcdRevision {
				t.Fatalf("a watcher from revision %d gets %v", from, response)
			}
			if got := c.watchEtcd(m1, "/registry/", paxos.Number(response.CompactRevision))(); len(got.Events) != 1 {
				t.Errorf("a watcher from revision %d gets %v", response.CompactRevision, got)
			}
		}
		c.must(m1.Do(paxos.ClientRole, "GET /watch?prefix=/registry/&from=6000", "").Want(http.StatusGone, ""))
		c.must(m1.Get("%2Fregistry/?prefix&revision=6000").Want(http.StatusGone, "imported"))
		c.must(m1.Get(fmt.Sprint("%2Fother/k?revision=", old)).Want(http.StatusOK, "old"))
		if got := c.watchEtcd(m1, "/other/", old)(); len(got.Events) != 3 {
			t.Errorf("a watcher of another prefix's history gets %v", got)
		}
	}, "--history-revisions=100")
}

// etcdSnapshot writes a snapshot of etcd with a few keys.
func (c *driver) etcdSnapshot() string {
	keys := kv.NewImporter()
	c.must(keys.Grant(etcdLease, 30_000, 30_000))
	c.must(keys.Grant(1, 30_000, 30_000))
	c.must(keys.Put(kv.KeyValue{Key: "/registry/taken", Value: "v", Create: 5, Mod: 5, Version: 1, Lease: 1}))
	c.must(keys.Put(kv.KeyValue{Key: "/elsewhere", Value: "v", Create: 2, Mod: 2, Version: 1}))
	c.must(keys.Put(kv.KeyValue{Key: "/registry/event", Value: "v", Create: 3, Mod: 3, Version: 1, Lease: etcdLease}))
	c.must(keys.Put(kv.KeyValue{Key: "/registry/next", Value: "v", Create: 6, Mod: 6, Version: 1, Lease: etcdLease}))
	c.must(keys.Put(kv.KeyValue{Key: "/registry/pod", Value: "v", Create: 4, Mod: 6000, Version: 2}))
	return c.writeEtcdSnapshot(keys)
}

// writeEtcdSnapshot writes keys to a file in etcd's format.
func (c *driver) writeEtcdSnapshot(keys *kv.Importer) string {
	view, _ := keys.Finish(etcdRevision)
	var state, content bytes.Buffer
	_, err := view.WriteTo(&state)
	c.must(err)
	w, err := etcddb.Create(c.t.Context(), 0)
	c.must(err)
	defer w.Close()
	c.must(w.Fill(&state, true))
	c.must(w.Copy(func(int64) io.Writer { return &content }))
	name := c.tempFile(content.String())
	db, err := bbolt.Open(name, 0o600, nil)
	c.must(err)
	c.must(db.Update(func(tx *bbolt.Tx) error { // without a member it would not count as etcd's snapshot
		return tx.Bucket([]byte("members")).Put([]byte("1"), []byte("{}"))
	}))
	c.must(db.Close())
	saved, err := os.ReadFile(name)
	c.must(err)
	sum := sha256.Sum256(saved)
	return c.tempFile(string(saved) + string(sum[:]))
}

func TestImportFromEtcdsSnapshotKeepsLeases(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		c.addAppUser()
		line := "import " + c.etcdSnapshot() + " --prefix /registry/ --to-prefix app/"
		c.wantOutput(line+" --user app --password-file "+c.passwordFile("secret"), exit.Denied, "only root")
		c.wantOutput("get app/pod", exit.NotFound)
		c.wantOutput("lease grant 1h", exit.OK, kv.LeaseID(1).String())
		c.mustCtl(line)
		c.wantOutput("get app/taken", exit.OK, "v")
		c.cluster.Sleep(20 * time.Second)
		c.wantOutput("get -o json app/event", exit.OK, kv.LeaseID(etcdLease).String())
		c.cluster.Sleep(20 * time.Second)
		c.wantOutput("get app/event", exit.NotFound)
		c.wantOutput("get app/taken", exit.NotFound)
		c.wantOutput("get app/pod", exit.OK, "v")
		c.wantOutput("get /elsewhere", exit.NotFound)
	})
}

func TestImportsOfOneSnapshotShareNoLease(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		snapshot := c.etcdSnapshot()
		line := "import " + snapshot + " --prefix /registry/ --to-prefix "
		leaseOf := func(key string) kv.LeaseID { return *cmp.Or(c.getKey(key).Lease, new(kv.LeaseID)) }
		c.mustCtl(line + "a/")
		c.mustCtl(line + "b/")
		second := leaseOf("b/event")
		if leaseOf("a/event") != etcdLease || second == etcdLease || second == 0 {
			t.Fatalf("the tenants have the leases %v and %v", leaseOf("a/event"), second)
		}
		for prefix, want := range map[string]kv.LeaseID{"a/": etcdLease, "b/": second} { // each import is resumed
			c.mustCtl("del " + prefix + "event")
			if c.mustCtl(line + prefix); leaseOf(prefix+"event") != want {
				t.Errorf("%sevent has the lease %v, want %v", prefix, leaseOf(prefix+"event"), want)
			}
		}
		c.wantUndo("--prefix /registry/ "+snapshot, exit.OK, undoReport{Missing: 1, Written: 1, LeaseEnded: 3})
		if c.mustCtl("import " + snapshot + " --prefix /registry/ --to-prefix a"); leaseOf("aevent") == etcdLease {
			t.Error("an import around a tenant's prefix has joined that tenant's lease")
		}
		before := c.revision()
		c.mustCtl("put a/pod newer")
		if c.wantOutput(line+"a/", exit.Conflict, "a/pod"); c.revision() != before+1 {
			t.Error("a refused import has raised the revision")
		}
	})
}

// restore --prefix must refuse a snapshot of a real etcd whose revision is higher than the store's.
func TestUndoRefusesTheSnapshotOfAnEtcdThatIsAhead(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		c.wantOutput("restore --prefix /registry/ "+c.etcdSnapshot(), exit.Usage, "paxosctl import")
		c.wantValues("/registry/pod", "")
	})
}

func TestImportSkipsLeasedKeysAndRefusesATruncatedExport(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		c.mustCtl("put k/a v")
		c.mustCtl("put k/leased v --ttl 1h")
		c.mustCtl("put k/z v")
		lines := c.cluster.Paxosctl("export").Out
		for _, export := range []string{lines, c.cluster.Paxosctl("export", "--format", "csv").Out} {
			c.mustCtl("del --prefix k/")
			c.wantOutput("import "+c.tempFile(export), exit.OK, "1 key left out", "--leased")
			c.wantValues("k/a", "v", "k/leased", "", "k/z", "v")
			c.mustCtl("import --leased " + c.tempFile(export))
			c.wantValues("k/leased", "v")
		}
		c.mustCtl("del --prefix k/")
		c.must(c.host("m1").Do(paxos.ClientRole, "POST /kv?import", lines).Want(http.StatusOK, "had a lease"))
		c.wantValues("k/a", "v", "k/leased", "", "k/z", "v")
		c.mustCtl("del --prefix k/")
		cut := lines[:strings.LastIndex(lines, "{")]
		c.wantOutput("import "+c.tempFile(cut), exit.Usage, "cut off")
		c.wantOutput("import "+c.tempFile(lines[strings.Index(lines, "\n")+1:]), exit.Usage, "lost its beginning")
		c.wantValues("k/a", "")
		for body, isCut := range map[string]bool{lines: false, cut: true} {
			answer := c.host("m1").Do(paxos.ClientRole, "POST /kv?import", body)
			if err := answer.Want(http.StatusOK, "cut off"); (err == nil) != isCut {
				t.Errorf("%s is answered with %v", body, answer)
			}
		}
	})
}
