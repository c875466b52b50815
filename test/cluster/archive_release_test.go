//go:build release

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// A follower (paxosctl backup --follow) writes an archive, which consists of bases and log segments. A period is a span
// of time that the archive can restore, or a gap. wantRestoredKeys(n, args) restores onto a new machine, and expects
// the first n keys of putNumbered.

// putRandomData writes the given megabytes of incompressible data into the given number of keys.
func (c *driver) putRandomData(megabytes, keys int) {
	value := make([]byte, 1_000_000)
	source := rand.NewChaCha8([32]byte{})
	for i := range megabytes {
		_, _ = source.Read(value)
		c.must(c.cluster.Hosts[0].Put(fmt.Sprint("noise/", i%keys), string(value)).Err())
	}
}

func TestArchiveIsCompleteInAnUnreliableBucket(t *testing.T) {
	seed := testutil.Seed(t)
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		store, location := c.newBucket()
		c.putRandomData(60, 60) // the base needs several uploads, and must outlast the failure of one
		unreliable := mockbucket.Unreliable(seed)
		var throttledUntil atomic.Int64
		store.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
			if r.URL.Query().Has("partNumber") {
				throttledUntil.CompareAndSwap(0, time.Now().Add(time.Minute).UnixNano())
			}
			switch {
			case time.Now().UnixNano() < throttledUntil.Load():
				mockbucket.Throttling(w, r, serve)
			case throttledUntil.Load() == 0: // the follower soon gives up on a bucket that has never answered
				serve(w)
			default:
				unreliable(w, r, serve)
			}
		})
		stop := c.startBackupFollower(location)
		for i := range 40 {
			c.putNumbered(i, i+1)
			c.cluster.Sleep(5 * time.Second)
		}
		c.awaitArchive(30 * time.Minute)
		r := stop()
		if r.Code != exit.OK || regexp.MustCompile("fails|works again|stored again").MatchString(r.Err) {
			t.Error(r)
		}
		store.SetFault(nil)
		if a := c.showArchive(location); len(a.Periods) != 1 || len(a.Damage) > 0 {
			t.Errorf("archive = %+v, want one period and no damage", a)
		}
		c.wantRestoredKeys(40, location)
	})
}

func TestArchiveReportsTheGapAfterAnHourWithoutItsBucket(t *testing.T) {
	runWithDriver(t, machinesWithoutTLS(3, "--history-bytes=1000000"),
		func(t *testing.T, c *driver) { // test certificates last an hour
			store, location := c.newBucket()
			stop := c.startBackupFollower(location)
			c.putNumbered(0, 1)
			c.awaitArchive(archiveDelay)
			store.SetFault(mockbucket.Disconnect)
			begun := time.Now()
			for i := 1; i <= 60; i++ {
				c.putRandomData(6, 1) // each write must succeed at its first try
				c.putNumbered(i, i+1)
				c.cluster.Sleep(time.Minute)
			}
			wantText(t, c.mustCtl("explain"), "warning: the archive in s3://bucket/paxos lacks at most the last 1h",
				"waiting for the bucket")
			metric := func(name string) float64 {
				return c.cluster.Hosts[0].Metric(paxos.LearnerRole, name)
			}
			if age := metric("paxos_archive_age_seconds"); age < time.Since(begun).Seconds() {
				t.Errorf("paxos_archive_age_seconds = %v, want at least the length of the outage", age)
			}
			store.SetFault(nil)
			c.awaitArchive(time.Minute)
			periods, gapEnd := c.showArchive(location).Periods, metric("paxos_archive_gap_timestamp_seconds")
			if len(periods) != 3 || !periods[1].Gap || gapEnd != float64(periods[1].To.Unix()) {
				t.Fatalf("periods = %+v, want three, with a gap that ends at %v", periods, gapEnd)
			}
			wantText(t, c.mustCtl("explain")+c.mustCtl("backup show "+location)+stop().Err, "has a gap that ended",
				"no: GAP", "the archive has a gap")
			inGap := location + " --until " + begun.Add(50*time.Minute).Format(time.RFC3339)
			c.awaitCtl("backup show "+inGap, exit.NotFound, "--allow-older")
			c.mustCtl("backup show --allow-older " + inGap)
			c.wantRestoredKeys(61, location)
		})
}

func TestArchiveHasNoGapAfterItsFollowerRestarts(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		_, location := c.newBucket()
		stop := c.startBackupFollower(location)
		c.putNumbered(0, 3)
		c.awaitArchive(archiveDelay)
		stop()
		c.putNumbered(3, 4)
		c.cluster.Sleep(5 * time.Second)
		moment := time.Now()
		c.cluster.Sleep(time.Second)
		for range 8 { // more than a learner keeps for its peers
			c.must(c.cluster.Hosts[0].Put("large", strings.Repeat("x", 900_000)).Err())
		}
		c.putNumbered(4, 5)
		c.cluster.Sleep(30 * time.Second)
		wantText(t, c.mustCtl("explain"), "paxosctl backup --follow has not reported for")
		c.startBackupFollower(location)
		c.startBackupFollower(location)
		c.awaitArchive(archiveDelay)
		if periods := c.showArchive(location).Periods; len(periods) != 1 || periods[0].Bases != 1 {
			t.Errorf("periods = %+v, want one, with one base", periods)
		}
		c.wantRestoredKeys(4, location+" --until "+moment.Format(time.RFC3339Nano))
		c.wantRestoredKeys(5, location)
	})
}

func TestArchivePrunesOnlyFilesOutsideRetention(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		store, location := c.newBucket()
		stop := c.startBackupFollower(location + " --keep-for 1m --every 1s")
		c.awaitArchive(archiveDelay)
		first := c.archiveObjects(store, true)[0]
		c.putOnePerSegment(0, 1)
		stop()
		c.startBackupFollower(location + " --keep-for 1m --every 1s --anew")
		c.cluster.Sleep(30 * time.Second)
		c.putNumbered(1, 2)
		if c.cluster.Sleep(25 * time.Second); store.Object(first) == nil {
			t.Error("the first base was removed within --keep-for")
		}
		if c.cluster.Sleep(30 * time.Second); store.Object(first) != nil {
			t.Errorf("the first base was not pruned: %q", c.archiveObjects(store, true))
		}
		c.wantRestoredKeys(2, location)
	})
}

func TestArchiveGetsANewBaseAfterDamageOrANewKey(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		location, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "key")
		stop := c.startBackupFollower(location + " --every 1s")
		write := func(i int) {
			c.putNumbered(i, i+1)
			c.awaitArchive(archiveDelay)
		}
		write(0)
		bases, err := filepath.Glob(location + "/*.base")
		c.must(errors.Join(err, os.Remove(bases[0])))
		c.cluster.Sleep(35 * time.Second)
		write(1)
		c.wantRestoredKeys(2, location)

		write(2)
		stop()
		segments := c.segmentsIn(location)
		c.damageSegment(location, segments[len(segments)-2], true)
		c.awaitCtl("backup verify "+location, exit.Failure, "mends the archive")
		for _, flags := range []string{"--anew", "--encrypt-to", "--encrypt-to"} {
			key, err := age.GenerateX25519Identity()
			c.must(errors.Join(err, os.WriteFile(keyFile, []byte(key.String()), 0o600)))
			stop = c.startBackupFollower(location + " " + strings.Replace(flags, "-to", "-to "+key.Recipient().String(),
				1))
			c.awaitArchive(archiveDelay)
			stop()
			c.wantRestoredKeys(3, location+" --identity "+keyFile)
		}
		c.awaitCtl("backup --follow --to "+location, exit.Usage, "would store values in clear")
	})
}
