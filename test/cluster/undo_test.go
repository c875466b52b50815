//go:build full

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/backup"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// undoReport is what an undo prints as JSON. An undo is paxosctl restore --prefix: it compares some keys with a source,
// such as a backup, and writes their old values back into the running cluster.
type undoReport struct {
	Missing, Different, Equal int
	CreatedSince              int `json:"created_since"`
	Written                   int `json:"keys"`
	Conflicts                 int `json:"changed_meanwhile"`
	LeaseEnded                int `json:"lease_ended"`
}

func (c *driver) wantUndo(line string, code int, want undoReport) {
	c.t.Helper()
	var got undoReport
	result := c.cluster.Paxosctl(strings.Fields("restore -o json " + line)...)
	if err := json.Unmarshal([]byte(result.Out), &got); err != nil || result.Code != code || got != want {
		c.t.Fatalf("restore %s: want exit code %d and %+v, got %v", line, code, want, result)
	}
}

// getKey returns a key, or the zero KV if it is missing.
func (c *driver) getKey(name string) client.KV {
	c.t.Helper()
	page, err := c.Store().Page(c.t.Context(), client.One(name), "")
	c.must(err)
	return append(page.Keys, client.KV{})[0]
}

// wantValues checks pairs of a key and its value. "" stands for a missing key.
func (c *driver) wantValues(pairs ...string) {
	c.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := c.getKey(pairs[i]).Text(); got != pairs[i+1] {
			c.t.Errorf("%s is %.40q, want %.40q", pairs[i], got, pairs[i+1])
		}
	}
}

func (c *driver) revision() paxos.Number {
	count, err := c.Store().Count(c.t.Context(), client.One("any"))
	c.must(err)
	return count.Revision
}

// undoSources has a function for each kind of source of paxosctl restore. It saves the current state, and returns the
// arguments that name the source.
var undoSources = map[string]func(*driver) string{
	"backup": func(c *driver) string { return c.backUp("") },
	"backup's history": func(c *driver) string {
		revision := c.revision()
		c.mustCtl("put later 1")
		return fmt.Sprint(c.backUp(""), " --revision ", revision)
	},
	"history": func(c *driver) string { return fmt.Sprint("--revision ", c.revision()) },
	"directory": func(c *driver) string {
		c.cluster.Sleep(time.Minute) // until a snapshot is saved
		return c.exportDataDir(c.host("m1"))
	},
	"archive": func(c *driver) string {
		location := c.t.TempDir()
		c.startBackupFollower(location)
		c.awaitArchive(archiveDelay)
		return fmt.Sprint(location, " --revision ", c.revision())
	},
	"etcd's snapshot": func(c *driver) string {
		file, err := saveEtcdSnapshot(c.t, c.host("m1"), "")
		c.must(err)
		return file
	},
}

func TestUndoComparesKeysBeforeWriting(t *testing.T) {
	for _, name := range testutil.Sample(t, 2, slices.Sorted(maps.Keys(undoSources))) {
		t.Run(name, func(t *testing.T) {
			runWithoutTLS(t, func(t *testing.T, c *driver) {
				for _, key := range []string{"a/second", "a/changed", "a/equal", "b/deleted", "a/first", "c/other"} {
					c.mustCtl("put " + key + " old")
				}
				both := undoSources[name](c) + " --prefix a/ --prefix b/"
				for _, line := range []string{"del a/first", "del a/second", "del b/deleted", "del c/other",
					"put a/changed new", "put a/created new"} {
					c.mustCtl(line)
				}
				before, equal := c.revision(), c.getKey("a/equal")
				plan := undoReport{Missing: 3, Different: 1, Equal: 1, CreatedSince: 1}
				c.wantUndo(both+" --dry-run --overwrite", exit.OK, plan)
				c.wantOutput("restore --dry-run "+both, exit.Conflict, "into  cluster", "a/first", "created since")
				c.wantOutput("restore "+both, exit.Conflict, "a/changed", "--missing", "--overwrite")
				if c.revision() != before {
					t.Fatal("a dry run or a refused restore has written something")
				}

				plan.Written = 3
				c.wantUndo(both+" --missing", exit.OK, plan)
				c.wantValues("a/first", "old", "b/deleted", "old", "a/changed", "new", "c/other", "")
				for i, key := range []string{"a/second", "b/deleted", "a/first"} { // the order of their creation
					if got := c.getKey(key).Mod; got != before+paxos.Number(i+1) {
						t.Errorf("%s has revision %d, after %d", key, got, before)
					}
				}
				c.wantUndo(both+" --overwrite", exit.OK,
					undoReport{Different: 1, Equal: 4, CreatedSince: 1, Written: 1})
				c.wantUndo(both, exit.OK, undoReport{Equal: 5, CreatedSince: 1})
				if c.wantValues("a/changed", "old", "a/created", "new"); c.getKey("a/equal").Mod != equal.Mod {
					t.Error("an equal key was written")
				}
			})
		})
	}
}

// runWithoutTLS runs a test on three machines without TLS or users, because it calls etcd's and Consul's APIs.
func runWithoutTLS(t *testing.T, test func(*testing.T, *driver), flags ...string) {
	t.Parallel()
	testcluster.Run(t, machinesWithoutTLS(3, flags...),
		func(t *testing.T, c *testcluster.Cluster) { test(t, newDriver(t, c)) })
}

func TestUndoKeepsKeysOnTheirLeases(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		lease, err := c.Store().Grant(t.Context(), time.Hour)
		c.must(err)
		c.mustCtl("put app/held v --lease " + lease.ID.String())
		c.mustCtl("put app/deleted v --lease " + lease.ID.String())
		c.mustCtl("put app/expired v --ttl 5s")
		backup := c.backUp("")
		c.mustCtl("del app/deleted")
		c.cluster.Sleep(10 * time.Second)
		c.wantUndo(backup+" --prefix app/", exit.OK, undoReport{Missing: 1, Equal: 1, Written: 1, LeaseEnded: 1})
		c.wantValues("app/held", "v", "app/deleted", "v", "app/expired", "")

		c.mustCtl("put own/k v")
		permanent := c.backUp("") + " --prefix own/"
		c.mustCtl("put own/k v --lease " + lease.ID.String())
		c.wantUndo(permanent, exit.Conflict, undoReport{Different: 1})
		c.wantOutput("restore --overwrite --prefix typo/ "+permanent, exit.OK, "has no key for --prefix typo/")
		if got := c.getKey("own/k"); got.Lease != nil {
			t.Errorf("a key that was permanent ends with a lease: %+v", got)
		}

		// Another cluster counts its leases from 1 too.
		other := newDriver(t, c.cluster.NewCluster(machinesWithoutTLS(1)))
		other.awaitCtl("lease grant 1h", exit.OK, lease.ID.String())
		other.wantUndo(backup+" --exact --prefix app/held --from-cluster "+c.clusterID().String(), exit.OK,
			undoReport{LeaseEnded: 1})

		c.mustCtl("lease revoke " + lease.ID.String())
		c.wantValues("app/held", "", "app/deleted", "")
	})
}

// wantTimeToLive checks that a key expires after about the given time.
func (c *driver) wantTimeToLive(key string, want time.Duration) {
	c.t.Helper()
	id := c.getKey(key).Lease
	if id == nil {
		c.t.Fatalf("%s is missing, or never expires", key)
	}
	lease, err := c.Store().Lease(c.t.Context(), *id)
	if got := time.Duration(lease.Remaining) * time.Millisecond; err != nil || (got-want).Abs() > want/20 {
		c.t.Errorf("%s has %v left, want about %v: %v", key, got, want, err)
	}
}

func TestUndoGivesAKeyTheTimeThatItHasLeft(t *testing.T) {
	for _, name := range testutil.Sample(t, 1, []string{"backup", "archive"}) {
		t.Run(name, func(t *testing.T) {
			runWithoutTLS(t, func(t *testing.T, c *driver) {
				lease, err := c.Store().Grant(t.Context(), time.Hour)
				c.must(err)
				c.mustCtl("put app/shared1 v --lease " + lease.ID.String())
				c.mustCtl("put app/shared2 v --lease " + lease.ID.String())
				c.mustCtl("put app/invite v --ttl 10m")
				c.mustCtl("put app/short v --ttl 1m")
				history := undoSources["history"](c) + " --prefix app/"
				source := undoSources[name](c) + " --prefix app/"
				c.mustCtl("del --prefix app/")
				c.mustCtl("lease revoke " + lease.ID.String())
				c.cluster.Sleep(2 * time.Minute)
				notes := strings.Split(c.mustCtl("restore "+source), "\n")
				c.wantTimeToLive("app/invite", 8*time.Minute)
				c.wantValues("app/short", "", "app/shared1", "")
				if last := notes[len(notes)-3:]; !strings.Contains(last[0], "--ttl") ||
					!strings.Contains(last[1], "2 keys left out") {
					t.Errorf("the last lines are %q", last)
				}

				c.mustCtl("del --prefix app/")
				c.wantUndo(history, exit.OK, undoReport{LeaseEnded: 4})
				c.wantOutput("restore --ttl 1ms "+history, exit.Usage, "from 1s")
				c.wantUndo(history+" --ttl 1h", exit.OK, undoReport{Missing: 2, Written: 2, LeaseEnded: 2})
				c.wantTimeToLive("app/short", time.Hour)
			})
		})
	}
}

func TestUndoRefusesTheBackupOfAnUnrelatedCluster(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		staging := newDriver(t, c.cluster.NewCluster(machinesWithoutTLS(1)))
		staging.awaitCtl("put db/host staging", exit.OK, "")
		line, flag := "restore --prefix db/ "+staging.backUp(""), " --from-cluster "+staging.clusterID().String()
		for _, wrong := range []string{"", " --dry-run", " --from-cluster " + c.clusterID().String()} {
			c.wantOutput(line+wrong, exit.Usage, flag)
		}
		c.wantValues("db/host", "")
		c.mustCtl(line + flag)
		c.wantValues("db/host", "staging")
	})
}

func TestUndoRestoresKeysOfEveryAPI(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		m1, large := c.host("m1"), strings.Repeat("v", 1_100_000)
		etcd := pb.NewKVClient(m1.Etcd())
		values := map[string]string{"locks/mine": "a name like the store's own", "x/large": large, "x/\xff\x00": "\xfe"}
		for name, value := range values {
			_, err := etcd.Put(t.Context(), &pb.PutRequest{Key: []byte(name), Value: []byte(value)})
			c.must(err)
		}
		var session struct{ ID string }
		c.must(m1.Consul("PUT /v1/session/create", "{}").Decode(&session))
		c.must(m1.Consul("PUT /v1/kv/x/flagged?flags=42", "v").Err())
		c.must(m1.Consul("PUT /v1/kv/x/held?flags=7", "v").Err())
		backup, export := c.backUp(""), filepath.Join(t.TempDir(), "keys.jsonl")
		c.mustCtl("export " + export)
		for _, line := range []string{"restore --prefix locks/ --match x/* " + backup, "import " + export} {
			_, err := etcd.DeleteRange(t.Context(), &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
			c.must(err)
			c.mustCtl(line)
			for name, value := range values {
				got, err := etcd.Range(t.Context(), &pb.RangeRequest{Key: []byte(name)})
				if err != nil || got.Count != 1 || string(got.Kvs[0].Value) != value {
					t.Errorf("after %s, %q was not restored: %v", line, name, err)
				}
			}
			c.must(m1.Consul("GET /v1/kv/x/flagged", "").Want(http.StatusOK, `"Flags":42`))
		}

		c.must(m1.Consul("PUT /v1/kv/x/held?flags=8&acquire="+session.ID, "v").Want(http.StatusOK, "true"))
		c.wantUndo(backup+" --prefix x/ --overwrite", exit.OK, undoReport{Different: 1, Equal: 3, Written: 1})
		c.must(m1.Consul("GET /v1/kv/x/held", "").Want(http.StatusOK, `"Flags":7`))
		c.must(m1.Consul("GET /v1/kv/x/held", "").Want(http.StatusOK, session.ID))

		flagsOnly := c.cluster.Paxosctl("export", "--prefix", kv.Lasting.Key("x/flagged")).Out
		c.wantOutput("import "+c.tempFile(flagsOnly), exit.OK, "1 key left out", "the file lacks")

		c.mustCtl("del --prefix x/")
		c.restartWith("--max-value-bytes=4096")
		for _, line := range []string{"restore --prefix x/ " + backup, "import " + export} {
			c.awaitCtl(line, exit.Usage, "key x/large")
		}
		c.wantValues("x/flagged", "")
	})
}

func TestUndoLetsAConcurrentWriterWin(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		for _, key := range []string{"k/changed", "k/created", "k/flickered", "k/quiet"} {
			c.mustCtl("put " + key + " old")
		}
		backup, m1, m2 := c.backUp(""), c.host("m1"), c.host("m2")
		c.mustCtl("del --prefix k/")
		c.mustCtl("put k/changed new")
		// Delay paxosctl's requests. Another client writes as soon as paxosctl has read the keys and their flags.
		before, done := keyRequests(m1), make(chan testcluster.Result)
		c.cluster.Net.SetLink(testcluster.UserIP, m1.IP, memnet.Link{Delay: 300 * time.Millisecond})
		undo := c.cluster.PreparePaxosctl("restore", backup, "--prefix", "k/", "--overwrite", "--endpoints",
			m1.Address(testcluster.Port(paxos.ClientRole)))
		go func() { done <- undo(t.Context()) }()
		var hasRead atomic.Bool
		var asking sync.WaitGroup
		defer asking.Wait()
		for ; !hasRead.Load(); c.cluster.Sleep(50 * time.Millisecond) {
			asking.Go(func() { hasRead.CompareAndSwap(false, keyRequests(m1) >= before+2) })
		}
		c.must(m2.Put("k/changed", "mine").Err())
		c.must(m2.Put("k/created", "mine").Err())
		c.must(m2.Put("k/flickered", "mine").Err())
		c.must(m2.Do(paxos.ClientRole, "DELETE /kv/k/flickered", "").Err())
		if got := <-done; got.Code != exit.Conflict || strings.Count(got.Out, "changed meanwhile") != 3 {
			t.Errorf("%v", got)
		}
		c.wantValues("k/changed", "mine", "k/created", "mine", "k/flickered", "", "k/quiet", "old")
	})
}

// keyRequests returns how many requests to /kv a host has served.
func keyRequests(h *testcluster.Host) (n int) {
	counter := regexp.MustCompile(`(?m)^paxos_http_requests_total\{.*route="/kv/\*key".*\} (\d+)$`)
	for _, line := range counter.FindAllStringSubmatch(h.Do(paxos.ClientRole, "GET /metrics", "").Body, -1) {
		more, _ := strconv.Atoi(line[1])
		n += more
	}
	return n
}

func TestUndoFromTheHistoryOutlivesItsOwnCompaction(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		const keys = 2500
		for first := 0; first < keys; first += 500 {
			var txn client.Txn
			for i := range 500 {
				txn.Then = append(txn.Then, client.ThenPut(fmt.Sprintf("k/%d", first+i), fmt.Sprint(first+i)))
			}
			_, err := c.Store().Txn(t.Context(), txn)
			c.must(err)
		}
		line := fmt.Sprint("--prefix k/ --revision ", c.revision())
		c.mustCtl("del --prefix k/")
		c.wantUndo(line, exit.OK, undoReport{Missing: keys, Written: keys})
		c.wantValues("k/2499", "2499")
		c.awaitCtl("restore "+line, exit.NotFound, "name an archive")
	}, "--history-revisions=100")
}

func TestUndoCountsALostValueAsMissing(t *testing.T) {
	withSavedValues(t, false, func(t *testing.T, c *driver, _ string) {
		c.mustCtl("put " + numberedKey(50) + " earlier")
		backup := c.backUp("")
		c.putNumbered(50, 100)
		c.cluster.Sleep(time.Minute) // until a snapshot is saved
		c.restartWith()
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 50)
		}
		c.wantUndo(backup+" --prefix key", exit.OK, undoReport{Missing: 1, Equal: 50, CreatedSince: 49, Written: 1})
		c.wantValues(numberedKey(50), "earlier")
	})
}

func TestChangesNameTheirAuthor(t *testing.T) {
	runClosedCluster(t, 3, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		location, app, m1 := t.TempDir(), c.addAppUser(), c.host("m1")
		c.startBackupFollower(location)
		c.awaitArchive(archiveDelay)
		c.mustCtl("put app/k v")
		c.must(m1.Do(paxos.ClientRole, "PUT /kv/app/k?ttl=2s", "v", app).Err())
		c.cluster.Sleep(5 * time.Second)
		c.awaitArchive(archiveDelay)
		for _, source := range []string{location, ""} {
			var changes []backup.Change
			c.must(json.Unmarshal([]byte(c.mustCtl("backup changes -o json --prefix "+source+" app/")), &changes))
			if len(changes) != 3 || changes[0].User != "root" || changes[1].User != "app" || !changes[2].Expired {
				t.Errorf("by %q: %+v", source, changes)
			}
		}
		c.must(m1.Do(paxos.ClientRole, "GET /changes/app/k?limit=2", "", app).Want(http.StatusOK, `"more":true`))
		c.must(m1.Do(paxos.ClientRole, "GET /changes/other", "", app).Want(http.StatusForbidden, ""))

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		asApp := c.cluster.PaxosctlUntil(ctx, "restore", location, "--prefix", "a", "--revision", "2", "--user", "app",
			"--password-file", c.passwordFile("secret"))
		if asApp.Code != exit.Denied {
			t.Errorf("%v", asApp)
		}
	})
}
