//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/backup"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
)

// A follower (paxosctl backup --follow) writes an archive, which consists of bases and log segments. putNumbered(i, j)
// writes the keys numbered i to j-1. wantRestoredKeys(n, args) restores onto a new machine, and expects the first n
// keys.

func TestArchiveUndoesADelete(t *testing.T) {
	for name, o := range map[string]testcluster.Options{"nodes": tenNodes(),
		"TLS and users": {Machines: 3, TLS: true}} {
		t.Run(name, func(t *testing.T) { runWithDriver(t, o, undoDelete) })
	}
}

func undoDelete(t *testing.T, c *driver) {
	key, err := age.GenerateX25519Identity()
	c.must(err)
	location, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "key.txt")
	c.must(os.WriteFile(keyFile, []byte("\ufeff# saved by Notepad\r\n"+key.String()+"\r\n"), 0o600))
	c.startBackupFollower(location + " --encrypt-to " + key.Recipient().String())
	c.awaitArchive(archiveDelay)
	c.mustCtl("put config/port 80")
	c.mustCtl("put config/host a")
	c.cluster.Sleep(2 * time.Second)
	c.mustCtl("del --prefix config/")
	c.mustCtl("put other later")
	secret := location + " --identity " + keyFile
	c.awaitCtl("restore --prefix config/ --until 1s "+secret, exit.NotFound, "the archive does not reach")
	c.awaitArchive(archiveDelay)
	wantText(t, c.mustCtl("explain"), "backup: the archive in ", location+" lacks at most the last")
	c.awaitCtl("backup changes "+location+" config/", exit.Usage, "--identity")

	var changes []backup.Change
	c.must(json.Unmarshal([]byte(c.mustCtl("backup changes -o json --prefix "+secret+" config/")), &changes))
	if len(changes) != 3 || changes[2].Type != "delete" || changes[2].Keys != 2 {
		t.Fatalf("changes = %+v, want two puts and a delete of two keys", changes)
	}
	wantText(t, c.mustCtl("restore --prefix config/ --until "+changes[2].Time.Format(time.RFC3339)+" "+secret),
		changes[2].Time.Format(time.DateTime+" UTC")+" (local time", fmt.Sprint("at revision ", changes[1].Revision))
	wantText(t, c.mustCtl("get config/port")+c.mustCtl("get other"), "80", "later")
	c.mustCtl("backup verify " + secret)
}

// Old copies of all disks are put back, so the cluster continues with another history. Later a restored cluster writes
// to the same location. Each history and each cluster must stay restorable.
func TestArchiveKeepsHistoriesAndClustersApart(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		location := t.TempDir()
		c.startBackupFollower(location)
		c.awaitArchive(3 * archiveDelay) // so that the writes go into segments: a base alone shows no revision
		c.putNumbered(0, 2)
		c.stop()
		copies := make([]func(), len(c.cluster.Hosts))
		for i, h := range c.cluster.Hosts {
			disk := h.CopyDisk()
			copies[i] = func() { h.ReplaceDisk(disk, paxos.AcceptorRole, paxos.LearnerRole) }
		}
		c.start()
		c.putNumbered(2, 6)
		c.awaitArchive(3 * archiveDelay)
		c.cluster.Sleep(time.Second)
		firstEnd := c.showArchive(location).Periods[0].Revision
		c.kill()
		for _, putBack := range copies {
			putBack()
		}
		c.start()
		for range 9 {
			c.awaitCtl("put other history", exit.OK, "")
		}
		c.awaitArchive(3 * archiveDelay)
		c.wantRestoredKeys(2, location)
		periods := c.showArchive(location).Periods
		if len(periods) != 3 || !periods[1].OtherHistory || periods[0].Revision != firstEnd {
			t.Fatalf("periods = %+v, want three, of which the second is another history", periods)
		}
		wantText(t, c.mustCtl("explain")+c.mustCtl("backup verify "+location), "has had another history since",
			"ANOTHER HISTORY")
		c.wantRestoredKeys(6, fmt.Sprint(location, " --revision ", firstEnd))
		if got := c.mustCtl("backup changes " + location + " key --prefix"); strings.Count(got, " put ") < 4 {
			t.Errorf("the first history is missing in:\n%s", got)
		}

		h, _ := restoreOntoNewMachine(t, c.cluster, location)
		c.startBackupFollower(location + " --endpoints " + h.Address(testcluster.Port(paxos.ClientRole)))
		c.awaitCtl("backup show --until 1s "+location, exit.Usage, "--from-cluster ID")
		c.wantRestoredKeys(2, location+" --from-cluster "+periods[0].Cluster.String())
	})
}

// A plain backup at an archive's location must be restored if it is newer than the archive, even after the archive has
// lost its base.
func TestPlainBackupBesideAnArchiveIsFound(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		store, location := c.newBucket()
		store.SetFault(mockbucket.Disconnect)
		stop := c.startBackupFollower(location)
		c.awaitCtl("explain", exit.OK, "has no base that its follower knows of: the backup location does not answer")
		store.SetFault(nil)
		c.awaitArchive(archiveDelay)
		stop()
		c.putNumbered(0, 2)
		c.mustCtl("backup --to " + location)
		c.wantRestoredKeys(2, location)
		keys, _ := store.Keys()
		store.SetObject(keys[slices.IndexFunc(keys, func(k string) bool { return strings.HasSuffix(k, ".base") })], nil)
		h, _ := restoreOntoNewMachine(t, c.cluster, strings.Fields(location)...)
		c.must(h.Put(numberedKey(2), numberedValue(2)).Err())
		c.mustCtl("backup --to " + location + " --endpoints " + h.Address(testcluster.Port(paxos.ClientRole)))
		successor, err := h.Health(paxos.LearnerRole)
		c.must(err)
		c.awaitCtl("restore "+location, exit.Usage, successor.Cluster.String())
		c.wantRestoredKeys(3, location+" --from-cluster "+successor.Cluster.String())
	})
}

// The archive loses a segment, and then its base. A plain backup that covers the gap must still combine with the later
// segments.
func TestArchiveContinuesAnotherSourceAfterAGap(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		location, single := t.TempDir(), filepath.Join(t.TempDir(), "paxos.backup")
		stop := c.startBackupFollower(location)
		c.awaitArchive(3 * archiveDelay)
		c.putNumbered(0, 2)
		c.awaitArchive(3 * archiveDelay)
		c.mustCtl("backup " + single)
		gap := c.segmentsIn(location)
		c.putNumbered(2, 4)
		c.awaitArchive(3 * archiveDelay)
		stop()
		c.damageSegment(location, gap[len(gap)-1], true)
		c.awaitCtl("backup verify "+location, exit.Failure, "")
		c.wantRestoredKeys(4, location+" "+single)

		bases, _ := filepath.Glob(filepath.Join(location, "*.base"))
		c.must(os.Truncate(bases[0], 10))
		c.awaitCtlHint("backup show --revision 1 "+location, "its log can still continue a backup")
		c.wantRestoredKeys(4, location+" "+single)
	})
}

// The machine's only copies of one value are damaged. A restore from its directory must take that value from the
// archive.
func TestArchiveSuppliesAValueThatANewerStateHasLost(t *testing.T) {
	o := testcluster.Options{Machines: 1, Flags: []string{"--values=disk", "--snapshot-bytes=16384"}}
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		location, h := t.TempDir(), c.cluster.Hosts[0]
		stop := c.startBackupFollower(location)
		c.awaitArchive(3 * archiveDelay)
		c.putNumbered(0, 50)
		c.awaitArchive(3 * archiveDelay)
		stop()
		c.kill()
		c.damageValue(h, 3)
		h.Wipe(paxos.AcceptorRole)
		c.wantRestoredKeys(50, c.exportDataDir(h)+" "+location)
	})
}

func TestEncryptedBackupsAreKeptAndRestored(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		key, err := age.GenerateX25519Identity()
		c.must(err)
		location, file, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "b"), filepath.Join(t.TempDir(), "key")
		c.must(os.WriteFile(keyFile, []byte(key.String()), 0o600))
		if code, out := c.ctl("backup " + file + " --encrypt-to " + key.String()); code != exit.Usage ||
			strings.Contains(out, key.String()) {
			t.Errorf("a secret key in --encrypt-to: %d, %s", code, out)
		}
		for i := range 3 {
			c.putNumbered(i, i+1)
			c.mustCtl("backup --keep 2 --to " + location + " --encrypt-to " + key.Recipient().String())
		}
		c.mustCtl("backup " + file + " --encrypt-to " + key.Recipient().String())
		if files, err := filepath.Glob(location + "/*.backup.age"); err != nil || len(files) != 2 {
			t.Errorf("kept backups = %q, %v; want two", files, err)
		}
		c.awaitCtl("backup verify "+file, exit.Usage, "it is encrypted")
		c.wantRestoredKeys(3, file+" --identity "+keyFile)
		c.wantRestoredKeys(3, location+" --identity "+keyFile)
		c.must(os.Truncate(file, 1000))
		c.awaitCtl("backup verify "+file+" --identity "+keyFile, exit.Failure, "damaged or cut off")
	})
}
