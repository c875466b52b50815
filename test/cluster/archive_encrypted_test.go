//go:build full

package cluster

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
)

// These tests check that no writer stores values in clear in a place (a directory or a bucket) that is encrypted.

// backupWriters has the flags of each kind of writer, for paxosctl backup --to.
var backupWriters = map[string]string{"single": "", "periodic": " --every 1s", "follower": " --follow --every 1s"}

// startBackup starts paxosctl backup --to. stopAfter lets it run for some time, and then interrupts it.
func (c *driver) startBackup(line string) (stopAfter func(time.Duration) testcluster.Result) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan testcluster.Result, 1)
	run := c.cluster.PrepareWithClock(0, strings.Fields("backup --rate 0 --to "+line)...)
	go func() { ended <- run(ctx) }()
	return func(d time.Duration) testcluster.Result { c.cluster.Sleep(d); cancel(); return <-ended }
}

func (c *driver) wantBackupExit(line string, code int) {
	c.t.Helper()
	got := c.startBackup(line)(3 * time.Second)
	if got.Code != code || code == exit.Usage && !strings.Contains(got.Err, "--anew") {
		c.t.Fatalf("backup --to %s: want exit code %d, got %v", line, code, got)
	}
}

func (c *driver) wantNotInClear(store *mockbucket.Store, value string) {
	c.t.Helper()
	keys, _ := store.Keys()
	for _, key := range keys {
		if strings.Contains(string(store.Object(key)), value) {
			c.t.Errorf("%s has the value in clear", key)
		}
	}
}

func TestEncryptedPlaceRefusesEveryWriterInClearUntilAnew(t *testing.T) {
	for _, first := range []string{"single", "follower"} {
		for second, flags := range backupWriters {
			t.Run(first+" then "+second, func(t *testing.T) {
				withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
					encryption, _ := c.newAgeKey()
					c.wantBackupExit(location+flags, exit.OK)
					c.wantBackupExit(location+backupWriters[first]+encryption, exit.OK)
					c.mustCtl("put password s3cret")
					c.wantBackupExit(location+flags, exit.Usage)
					c.wantNotInClear(store, "s3cret")

					c.wantBackupExit(location+flags+" --anew", exit.OK)
					for _, flags := range backupWriters {
						c.wantBackupExit(location+flags, exit.OK)
					}
				})
			})
		}
	}
}

// The writer in clear has the newest file for most of the time, and perhaps when a supervisor starts it again.
func TestEncryptedPlaceStopsARunningWriterInClear(t *testing.T) {
	for _, running := range []string{"periodic", "follower"} {
		for _, second := range []string{"single", "follower"} {
			t.Run(running+" and "+second, func(t *testing.T) {
				withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
					encryption, _ := c.newAgeKey()
					stopAfter := c.startBackup(location + backupWriters[running])
					c.putOnePerSegment(0, 2)
					c.wantBackupExit(location+backupWriters[second]+encryption, exit.OK)
					c.mustCtl("put password s3cret")
					if got := stopAfter(5 * time.Second); got.Code != exit.Usage {
						c.t.Error(got)
					}
					c.wantBackupExit(location+backupWriters[running], exit.Usage)
					c.wantNotInClear(store, "s3cret")
				})
			})
		}
	}
}

func TestEncryptedPlaceStopsAWriterThatBeganAnew(t *testing.T) {
	for _, running := range []string{"periodic", "follower"} {
		t.Run(running, func(t *testing.T) {
			withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
				encryption, _ := c.newAgeKey()
				c.wantBackupExit(location+encryption, exit.OK)
				stopAfter := c.startBackup(location + backupWriters[running] + " --anew")
				c.putOnePerSegment(0, 2)
				c.wantBackupExit(location+encryption, exit.OK)
				c.mustCtl("put password s3cret")
				if got := stopAfter(5 * time.Second); got.Code != exit.Usage {
					c.t.Error(got)
				}
				c.wantNotInClear(store, "s3cret")
			})
		})
	}
}

func TestEncryptedArchiveNeedsNoKeyOnceItIsInClearAgain(t *testing.T) {
	withBucket(t, func(c *driver, store *mockbucket.Store, location string) {
		encryption, _ := c.newAgeKey()
		follow := func(flags string, from int) {
			stop := c.startBackupFollower(location + " --every 1s" + flags)
			c.putOnePerSegment(from, from+2)
			stop()
		}
		follow("", 0)
		for _, from := range []int{2, 8} { // the second time, the encrypted files continue without a base
			follow(encryption, from)
			c.wantOutput("restore --prefix k --dry-run "+location, exit.Usage, ".log: it is encrypted")
			c.wantBackupExit(location+" --anew", exit.OK)
			follow("", from+2)
			c.wantRestoredKeys(from+4, location)
			c.mustCtl("backup verify " + location)

			bases := len(c.archiveObjects(store, true))
			follow("", from+4)
			if got := len(c.archiveObjects(store, true)); got != bases {
				c.t.Errorf("a further start in clear leaves %d bases, want %d", got, bases)
			}
		}
	})
}

// In a large place the follower does not list the files before each segment.
func TestEncryptedPlaceStopsTheFollowerOfALargeArchive(t *testing.T) {
	withBucket(t, func(c *driver, _ *mockbucket.Store, location string) {
		encryption, _ := c.newAgeKey()
		stopAfter := c.startBackup(location + backupWriters["follower"])
		c.putOnePerSegment(0, 110)
		c.wantBackupExit(location+encryption, exit.OK)
		c.putOnePerSegment(110, 112)
		if got := stopAfter(90 * time.Second); got.Code != exit.Usage {
			c.t.Error(got)
		}
		c.wantBackupExit(location+backupWriters["follower"], exit.Usage)
	})
}

func TestEncryptedPlaceRefusesAFileInClear(t *testing.T) {
	runWithDriver(t, machinesWithoutTLS(1), func(t *testing.T, c *driver) {
		encryption, _ := c.newAgeKey()
		file := filepath.Join(t.TempDir(), "by-hand.backup")
		c.mustCtl("backup --to " + filepath.Dir(file) + encryption)
		c.wantOutput("backup "+file, exit.Usage, "--encrypt-to", "--anew")
		c.wantOutput("backup verify "+file, exit.NotFound)
		c.mustCtl("backup --anew " + file)
	})
}
