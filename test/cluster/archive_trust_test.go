//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
)

// A follower (paxosctl backup --follow) writes an archive, which consists of bases and log segments.
// wantRestoredKeys(n, args) restores onto a new machine, and expects the first n numbered keys.

// withBucket runs a test with one machine and a mock bucket.
func withBucket(t *testing.T, test func(c *driver, store *mockbucket.Store, location string)) {
	runWithDriver(t, machinesWithoutTLS(1), func(_ *testing.T, c *driver) {
		store, location := c.newBucket()
		test(c, store, location)
	})
}

// archiveObjects returns the bucket's object names, sorted by time: those of the archive's bases if bases is set, and
// otherwise those of its log segments that have entries.
func (c *driver) archiveObjects(store *mockbucket.Store, bases bool) (keys []string) {
	all, _ := store.Keys()
	files := parseArchiveKeys(c.clusterID().String(), all)
	slices.SortFunc(files, func(a, b oracleFile) int { return a.time.Compare(b.time) })
	for _, f := range files {
		if f.isBase == bases && f.first <= f.last {
			keys = append(keys, f.key)
		}
	}
	return keys
}

func flipByte(store *mockbucket.Store, key string) {
	content := store.Object(key)
	content[len(content)/2] ^= 1
	store.SetObject(key, content)
}

// putOnePerSegment writes some numbered keys, so slowly that each gets a log segment of its own. The follower must have
// --every 1s.
func (c *driver) putOnePerSegment(from, to int) {
	for i := from; i < to; i++ {
		c.putNumbered(i, i+1)
		c.cluster.Sleep(2 * time.Second)
	}
}

// untilNowFlag returns the flag that restores the state as of now.
func untilNowFlag() string { return " --until " + time.Now().Format(time.RFC3339Nano) }

// A follower with --anew writes a new base, and --keep-for makes it prune older files.
func TestPruningKeepsTheOldBaseIfTheNextIsDamaged(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stop := c.startBackupFollower(location + " --every 1s")
		c.putOnePerSegment(0, 2)
		stop()
		c.startBackupFollower(location + " --every 1s --anew --keep-for 1m")
		c.putOnePerSegment(2, 3)
		bases := c.archiveObjects(store, true)
		flipByte(store, bases[1])
		c.cluster.Sleep(40 * time.Second)
		moment := untilNowFlag()
		c.cluster.Sleep(50 * time.Second)
		c.wantRestoredKeys(3, location+moment)
		if damage := c.showArchive(location).Damage; len(damage) != 1 || store.Object(bases[0]) == nil {
			c.t.Errorf("damage = %q, bases = %q; want one damaged file, and the first base kept", damage,
				c.archiveObjects(store, true))
		}
	})
}

func TestPruningKeepsTheOldBaseIfTheNextHasNoChecksum(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		key, err := age.GenerateX25519Identity()
		c.must(err)
		location += " --every 1s --encrypt-to " + key.Recipient().String()
		stop := c.startBackupFollower(location)
		c.putOnePerSegment(0, 2)
		stop()
		c.startBackupFollower(location + " --anew --keep-for 1m")
		c.putOnePerSegment(2, 3)
		bases := c.archiveObjects(store, true)
		store.SetObject(bases[1]+".sum", nil) // release 6 wrote no checksum
		if c.cluster.Sleep(80 * time.Second); store.Object(bases[0]) == nil {
			c.t.Error("the first base was removed")
		}
	})
}

func TestFollowerRepairsDamageThatVerifyFound(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		store.Kind = mockbucket.Locked
		c.startBackupFollower(location + " --every 1s")
		c.putOnePerSegment(0, 2)
		moment := untilNowFlag()
		c.putOnePerSegment(2, 4)
		segments := c.archiveObjects(store, false)
		flipByte(store, segments[len(segments)-2])
		flipByte(store, segments[len(segments)-4])
		c.wantOutput("backup verify "+location, exit.Failure, "mends the archive")
		c.cluster.Sleep(35 * time.Second)
		c.mustCtl("backup verify " + location)
		c.wantRestoredKeys(2, location+moment)
	})
}

func TestArchiveFilesOfTwoLocationsCombine(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		other := strings.Replace(location, "/paxos", "/other", 1)
		stops := []func() testcluster.Result{c.startBackupFollower(location + " --every 1s"),
			c.startBackupFollower(other + " --every 1s")}
		c.putOnePerSegment(0, 2)
		stops[0]()
		c.putOnePerSegment(2, 4)
		stops[1]()
		for _, key := range c.archiveObjects(store, false) { // one location has the base, the other the later log
			if name, isOther := strings.CutPrefix(key, "other/"); isOther {
				store.SetObject("paxos/"+name, store.Object(key))
			}
		}
		c.wantRestoredKeys(4, location)
	})
}

func TestRestoreOfAPrefixPrefersTheRunningClustersBackups(t *testing.T) {
	withBucket(t, func(c *driver, _ *mockbucket.Store, bucket string) {
		staging := newDriver(c.t, c.cluster.NewCluster(machinesWithoutTLS(1)))
		staging.awaitCtl("put config/db staging", exit.OK, "")
		for _, location := range []string{bucket, c.t.TempDir()} {
			c.mustCtl("put config/db production")
			c.mustCtl("backup --to " + location)
			c.cluster.Sleep(time.Second)
			staging.mustCtl("backup --to " + location)
			c.mustCtl("del config/db")
			c.wantOutput("restore --prefix config/ "+location, exit.OK, c.clusterID().String()+", which is running",
				".backup")
			c.wantValues("config/db", "production")
			c.wantOutput("backup show "+location, exit.Usage, "--from-cluster", staging.clusterID().String())
			c.mustCtl(fmt.Sprint("restore --overwrite --prefix config/ ", location, " --from-cluster ",
				staging.clusterID()))
			c.wantValues("config/db", "staging")
		}
	})
}

func TestRestoreSkipsAnUnreadableFileAndTimesOutOnASilentBucket(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stops := []func() testcluster.Result{c.startBackupFollower(location + " --every 1s"),
			c.startBackupFollower(location + " --every 1s")}
		c.putOnePerSegment(0, 2)
		stops[0]()
		stops[1]()
		segments := c.archiveObjects(store, false)
		for _, duplicate := range segments[len(segments)-2:] {
			store.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
				if strings.HasSuffix(r.URL.Path, duplicate) {
					mockbucket.Refuse(w, http.StatusInternalServerError, "InternalError")
					return
				}
				serve(w)
			})
			c.mustCtl("del --prefix key")
			c.mustCtl("restore --prefix key --timeout 3s " + location)
			c.wantNumbered(0, 2)
		}
		store.SetFault(func(_ http.ResponseWriter, r *http.Request, _ func(http.ResponseWriter)) {
			<-r.Context().Done()
		})
		begun := time.Now()
		c.wantOutput("restore --prefix key --timeout 9s "+location, exit.Unavailable, "waiting for the bucket for 8s")
		if took := time.Since(begun); took > 9*time.Second {
			c.t.Errorf("restore took %v, want at most its timeout of 9s", took)
		}
	})
}

func TestFollowerWithAWrongClockLosesNoArchiveData(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stop := c.startBackupFollower(location + " --every 1s")
		c.putOnePerSegment(0, 2)
		moment := untilNowFlag()
		c.putOnePerSegment(2, 3)
		stop()
		c.startBackupFollowerWithClock(30*24*time.Hour, location+" --every 1s --anew --keep-for 7d")
		c.putOnePerSegment(3, 4)
		later := untilNowFlag()
		c.mustCtl("del " + numberedKey(0))
		c.cluster.Sleep(35 * time.Second)
		c.wantOutput("explain", exit.OK, "the clock of the follower is off by 720h")
		c.wantOutput("backup changes "+location+" "+numberedKey(0), exit.OK, "delete")
		c.wantRestoredKeys(2, location+moment)
		c.wantRestoredKeys(4, location+later)
	})
}

func TestIdleArchiveKnowsThatItIsComplete(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		store.Kind = mockbucket.Google
		c.startBackupFollower(location)
		c.putNumbered(0, 1)
		c.cluster.Sleep(2 * archiveDelay)
		before, _ := store.Keys()
		store.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
			if strings.HasSuffix(r.URL.Path, ".base") && r.Header.Get("Range") == "" {
				c.t.Error("an idle follower asks for its whole base")
			}
			serve(w)
		})
		c.cluster.Sleep(3 * archiveDelay)
		if after, _ := store.Keys(); len(after) != len(before) {
			c.t.Errorf("the archive of an idle cluster grew from %q to %q", before, after)
		}
		store.SetFault(nil)
		c.wantRestoredKeys(1, location+" --until 12s")
	})
}

func TestFollowerExitsWithZeroOnlyIfAllIsStored(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stop := c.startBackupFollower(location)
		c.awaitArchive(archiveDelay)
		c.putNumbered(0, 1)
		if got := stop(); got.Code != exit.OK {
			c.t.Error(got)
		}
		c.wantRestoredKeys(1, location)

		stop = c.startBackupFollower(location)
		c.cluster.Sleep(time.Second)
		store.SetFault(mockbucket.Disconnect)
		c.putNumbered(1, 2)
		c.cluster.Sleep(25 * time.Second)
		c.wantOutput("explain", exit.OK, "waiting for the bucket")
		if got := stop(); got.Code != exit.Failure || !strings.Contains(got.Err, "lacks the last writes") {
			c.t.Error(got)
		}
	})
}

func TestFollowerThatIsAlwaysThrottledRaisesAnAlert(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		store.SetFault(mockbucket.Throttling)
		stop := c.startBackupFollower(location)
		c.cluster.Sleep(6 * time.Minute)
		if age := c.cluster.Hosts[0].Metric(paxos.LearnerRole, "paxos_archive_age_seconds"); age < 300 {
			c.t.Errorf("paxos_archive_age_seconds = %v, want at least 300", age)
		}
		if got := stop(); got.Code == exit.OK {
			c.t.Error(got)
		}
	})
}

func TestMistypedLocationsRaiseNoAlertAndHideNoArchive(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		store.SetFault(func(w http.ResponseWriter, _ *http.Request, _ func(http.ResponseWriter)) {
			mockbucket.Refuse(w, http.StatusForbidden, "AccessDenied")
		})
		for i := range 9 { // exit code 2 would keep systemd from trying again
			typo := strings.Replace(location, "/paxos", fmt.Sprint("/typo", i), 1)
			c.wantOutput("backup --follow --to "+typo, exit.Denied)
		}
		store.SetFault(nil)
		stop := c.startBackupFollower(strings.Replace(location, "/paxos", "/typo-that-works", 1))
		c.cluster.Sleep(5 * time.Second)
		stop()
		c.startBackupFollower(location)
		c.cluster.Sleep(5 * time.Second)
		c.wantOutput("explain", exit.OK, "backup: the archive in s3://bucket/paxos")
		c.cluster.Sleep(30 * time.Second)
		metrics := c.cluster.Hosts[0].Do(paxos.LearnerRole, "GET /metrics", "").Body
		if strings.Contains(metrics, "typo") || !strings.Contains(metrics, "s3://bucket/paxos") {
			c.t.Error(metrics)
		}
	})
}
