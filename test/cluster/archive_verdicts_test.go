//go:build full

package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/test/support/mockbucket"
)

// These tests check what paxosctl reports about an incomplete or damaged archive. A follower (paxosctl backup --follow)
// writes the archive, as bases and log segments; --anew starts a new base.

func TestStoppedFollowerFailsIfTheClusterIsDown(t *testing.T) {
	for _, downtime := range []time.Duration{0, 15 * time.Second} {
		t.Run(downtime.String(), func(t *testing.T) {
			withBucket(t, func(c *driver, _ *mockbucket.Store, location string) {
				stop := c.startBackupFollower(location)
				c.awaitArchive(archiveDelay)
				c.putNumbered(0, 1)
				c.cluster.Hosts[0].Kill()
				c.cluster.Sleep(downtime)
				if got := stop(); got.Code != exit.Failure || !strings.Contains(got.Err, "may lack the last writes") {
					c.t.Error(got)
				}
			})
		})
	}
}

func TestArchiveWithoutItsBaseIsReportedAsBroken(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stop := c.startBackupFollower(location + " --every 1s")
		c.putOnePerSegment(0, 2)
		store.SetObject(c.archiveObjects(store, true)[0], nil)
		if got := stop(); got.Code != exit.Failure || !strings.Contains(got.Err, "gone or damaged") {
			c.t.Error(got)
		}
		c.wantOutput("backup changes "+location+" k --prefix", exit.NotFound, "has no base")
		c.wantOutput("backup show "+location, exit.Failure, "can restore nothing")
		c.mustCtl("backup --to " + location)
		c.wantOutput("backup show "+location, exit.OK, "only separate backups")
	})
}

func TestSourceThatIsNamedTwiceCountsOnce(t *testing.T) {
	withBucket(t, func(c *driver, _ *mockbucket.Store, bucket string) {
		dir, link := c.t.TempDir(), filepath.Join(c.t.TempDir(), "link")
		c.must(os.Symlink(dir, link))
		stopBucket, stopDir := c.startBackupFollower(bucket+" --every 1s"), c.startBackupFollower(dir+" --every 1s")
		c.putOnePerSegment(0, 3)
		stopBucket()
		stopDir()
		revision := fmt.Sprint(" --revision ", c.revision())
		for _, twice := range []string{dir + " " + dir, dir + "/ " + link, "s3://bucket/paxos " + bucket,
			"s3://bucket//paxos/ " + bucket} {
			c.wantOutput("backup show "+twice, exit.OK, "RESTORES")
			c.wantOutput("backup verify "+twice, exit.OK, "RESTORES")
			c.wantOutput("restore --prefix k "+twice+revision, exit.OK)
		}
		if _, out := c.ctl("recover " + dir + " " + link); strings.Count(out, "the archive ends at") != 1 {
			c.t.Errorf("recover does not read the archive once:\n%s", out)
		}
		c.wantRestoredKeys(3, dir+" "+dir)
	})
}

func TestArchiveRefusalsNameTheirCause(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		stop := c.startBackupFollower(location + " --every 1s")
		c.putOnePerSegment(0, 1)
		moment := untilNowFlag()
		c.putOnePerSegment(1, 2)
		stop()
		stop = c.startBackupFollower(location + " --every 1s --anew")
		c.cluster.Sleep(3 * time.Second)
		stop()
		c.wantOutput("backup show "+location+" --from-cluster "+strings.Repeat("0", 32), exit.Usage, "is not the id")
		c.wantOutput("backup show "+strings.Replace(location, "/paxos", "/paxo", 1), exit.NotFound, "check the bucket")

		segments := c.archiveObjects(store, false)
		flipByte(store, segments[len(segments)-1]) // the second base has this slot, but no earlier state
		c.wantOutput("backup verify "+location, exit.Failure, "have cost an earlier period")
		c.wantOutput("backup show "+location+moment, exit.NotFound, "A gap follows")
	})
}

func TestMissingAgeKeyIsNotReportedAsMissingWrites(t *testing.T) {
	withBucket(t, func(c *driver, _ *mockbucket.Store, location string) {
		var identities []string
		for i := range 2 {
			encryption, identity := c.newAgeKey()
			identities = append(identities, identity)
			stop := c.startBackupFollower(location + " --every 1s" + encryption)
			c.putOnePerSegment(2*i, 2*i+2)
			stop()
		}
		c.wantOutput("restore --prefix k --dry-run "+location+identities[0], exit.Usage, "--identity")
		c.wantOutput("backup verify "+location+identities[1], exit.OK, "need another key")
	})
}

func TestDamagedAgeHeaderOfABaseIsNotMistakenForAnotherKey(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		encryption, identity := c.newAgeKey()
		for i := range 2 {
			stop := c.startBackupFollower(location + " --every 1s --anew" + encryption)
			c.putOnePerSegment(2*i, 2*i+2)
			stop()
		}
		newest := c.archiveObjects(store, true)[1]
		content := store.Object(newest)
		content[bytes.Index(content, []byte("X25519"))] = 'Y'
		store.SetObject(newest, content)
		c.wantRestoredKeys(4, location+identity)
	})
}

// newAgeKey returns the flags that encrypt to a new key, and that decrypt with it.
func (c *driver) newAgeKey() (encryption, identity string) {
	key, err := age.GenerateX25519Identity()
	c.must(err)
	return " --encrypt-to " + key.Recipient().String(), " --identity " + c.tempFile(key.String())
}

func TestFollowerSaysWhatItWaitsForBeforeAGap(t *testing.T) {
	withBucket(t, func(c *driver, _ *mockbucket.Store, location string) {
		c.wantBackupExit(location+" --follow", exit.OK)
		c.putNumbered(0, 2)
		c.cluster.Hosts[0].Stop()
		c.cluster.Hosts[0].Start()
		c.cluster.AwaitReady()
		wantText(c.t, c.startBackup(location+" --follow")(2*time.Second).Err, "waiting up to 5s for a learner",
			"until it prints a new base")
		wantText(c.t, c.startBackup(location+" --follow")(7*time.Second).Out, "a base of")
	})
}
