//go:build full

package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/backup"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func init() { // parallel tests cannot set variables
	_ = os.Setenv("AWS_ACCESS_KEY_ID", "id")
	_ = os.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
}

// segmentTime is a little longer than a follower needs to store a write.
const segmentTime = 12 * time.Second

// follow runs a follower until stop, which returns its result.
func (c *driver) follow(place string) (stop func() testcluster.Result) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan testcluster.Result, 1)
	run := c.cluster.PreparePaxosctl(strings.Fields("backup --follow --rate 0 --to " + place)...)
	go func() { ended <- run(ctx) }()
	stop = sync.OnceValue(func() testcluster.Result { cancel(); return <-ended })
	c.t.Cleanup(func() { c.t.Log("the follower: ", stop()) })
	return stop
}

// newBucket returns a mock bucket, and the words that name a place in it.
func (c *driver) newBucket() (_ *mockbucket.Store, place string) {
	address, store := testcluster.UserIP.String()+":9000", &mockbucket.Store{}
	listener, err := c.cluster.User.Listen(c.t.Context(), address)
	c.must(err)
	server := &http.Server{Handler: store, ReadHeaderTimeout: time.Hour}
	go func() { _ = server.Serve(listener) }()
	c.t.Cleanup(func() { _ = server.Close() })
	return store, "s3://bucket/paxos --s3-endpoint http://" + address
}

func (c *driver) archiveIn(place string) (summary backup.ArchiveSummary) {
	c.t.Helper()
	c.must(json.Unmarshal([]byte(c.do("backup show -o json "+place)), &summary))
	return summary
}

func (c *driver) awaitArchive(limit time.Duration) {
	c.t.Helper()
	wanted := time.Now()
	c.cluster.Within(limit, "the archive has all writes", func() error {
		h, err := c.cluster.With(paxos.LearnerRole)[0].Health(paxos.LearnerRole)
		if a := h.Archives; err != nil || len(a) == 0 || a[0].Empty || a[0].Age > time.Since(wanted).Seconds() {
			c.cluster.Sleep(time.Second)
			return fmt.Errorf("%+v, %v", a, err)
		}
		return nil
	})
}

// wantRestored restores a place onto a new machine, and checks that it has exactly the first n numbered keys.
func (c *driver) wantRestored(n int, line string) {
	c.t.Helper()
	h, _ := restoreOntoNewMachine(c.t, c.cluster, strings.Fields(line)...)
	defer h.Kill()
	for i := range n {
		c.must(h.Get(numberedKey(i)).Want(http.StatusOK, numberedValue(i)))
	}
	c.must(h.Get(numberedKey(n)).Want(http.StatusNotFound, ""))
}

func isGap(p backup.ArchivePeriod) bool { return p.Gap }

// segmentsIn returns the segments of a directory that have entries, in the order of their slots.
func (c *driver) segmentsIn(dir string) archive.Catalog {
	place, err := backups.At(dir, backups.S3{})
	c.must(err)
	files, err := archive.List(c.t.Context(), place)
	c.must(err)
	slices.SortFunc(files, func(a, b archive.File) int { return cmp.Compare(a.Last, b.Last) })
	return slices.DeleteFunc(files, func(f archive.File) bool { return f.IsBase || f.First > f.Last })
}

// spoil removes a segment, or cuts it off.
func (c *driver) spoil(dir string, f archive.File, remove bool) {
	if path := filepath.Join(dir, f.Name()); remove {
		c.must(os.Remove(path))
	} else {
		c.must(os.Truncate(path, f.Size/2))
	}
}

func wantText(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in:\n%s", part, got)
		}
	}
}

func TestArchiveUndoesADelete(t *testing.T) {
	for name, o := range map[string]testcluster.Options{"nodes": nodesWith(),
		"TLS and users": {Machines: 3, TLS: true}} {
		t.Run(name, func(t *testing.T) { drive(t, o, undoDelete) })
	}
}

func undoDelete(t *testing.T, c *driver) {
	key, err := age.GenerateX25519Identity()
	c.must(err)
	place, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "key.txt")
	c.must(os.WriteFile(keyFile, []byte("\ufeff# saved by Notepad\r\n"+key.String()+"\r\n"), 0o600))
	c.follow(place + " --encrypt-to " + key.Recipient().String())
	c.awaitArchive(segmentTime)
	c.do("put config/port 80")
	c.do("put config/host a")
	c.cluster.Sleep(2 * time.Second)
	c.do("del --prefix config/")
	c.do("put other later")
	secret := place + " --identity " + keyFile
	c.awaitCtl("restore --prefix config/ --until 1s "+secret, exit.NotFound, "the archive does not reach")
	c.awaitArchive(segmentTime)
	wantText(t, c.do("explain"), "backup: the archive in ", place+" lacks at most the last")
	c.awaitCtl("backup changes "+place+" config/", exit.Usage, "--identity")

	var changes []backup.Change
	c.must(json.Unmarshal([]byte(c.do("backup changes -o json --prefix "+secret+" config/")), &changes))
	if len(changes) != 3 || changes[2].Type != "delete" || changes[2].Keys != 2 {
		t.Fatalf("%+v", changes)
	}
	wantText(t, c.do("restore --prefix config/ --until "+changes[2].Time.Format(time.RFC3339)+" "+secret),
		changes[2].Time.Format(time.DateTime+" UTC")+" (local time", fmt.Sprint("at revision ", changes[1].Revision))
	wantText(t, c.do("get config/port")+c.do("get other"), "80", "later")
	c.do("backup verify " + secret)
}

func TestArchiveIsIdleWithTheClusterAndSurvivesItsFollower(t *testing.T) {
	drive(t, machinesWith(), func(t *testing.T, c *driver) {
		store, place := c.newBucket()
		stop := c.follow(place)
		c.putNumbered(0, 3)
		c.awaitArchive(segmentTime)
		before, _ := store.Keys()
		c.cluster.Sleep(3 * segmentTime)
		if after, _ := store.Keys(); !slices.Equal(before, after) {
			t.Errorf("an idle cluster turns %q into %q", before, after)
		}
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
		wantText(t, c.do("explain"), "paxosctl backup --follow has not reported for")
		c.follow(place)
		c.follow(place)
		c.awaitArchive(segmentTime)
		if periods := c.archiveIn(place).Periods; len(periods) != 1 || periods[0].Bases != 1 {
			t.Errorf("%+v", periods)
		}
		c.wantRestored(4, place+" --until "+moment.Format(time.RFC3339Nano))
		c.wantRestored(5, place)
	})
}

func TestArchiveKeepsHistoriesAndClustersApart(t *testing.T) {
	drive(t, machinesWith(), func(t *testing.T, c *driver) {
		place := t.TempDir()
		c.follow(place)
		c.putNumbered(0, 2)
		c.stop()
		copies := make([]func(), len(c.cluster.Hosts))
		for i, h := range c.cluster.Hosts {
			disk := h.CopyDisk()
			copies[i] = func() { h.PutBack(disk, paxos.AcceptorRole, paxos.LearnerRole) }
		}
		c.start()
		c.putNumbered(2, 6)
		c.awaitArchive(3 * segmentTime)
		c.cluster.Sleep(time.Second)
		firstEnd := c.archiveIn(place).Periods[0].Revision
		c.kill()
		for _, putBack := range copies {
			putBack()
		}
		c.start()
		for range 9 {
			c.awaitCtl("put other history", exit.OK, "")
		}
		c.awaitArchive(3 * segmentTime)
		c.wantRestored(2, place)
		periods := c.archiveIn(place).Periods
		if len(periods) != 3 || !periods[1].Gap || periods[0].Revision != firstEnd {
			t.Fatalf("%+v", periods)
		}
		c.wantRestored(6, fmt.Sprint(place, " --revision ", firstEnd))
		if got := c.do("backup changes " + place + " key --prefix"); strings.Count(got, " put ") < 4 {
			t.Errorf("the first history is missing in:\n%s", got)
		}

		h, _ := restoreOntoNewMachine(t, c.cluster, place)
		c.follow(place + " --endpoints " + h.Address(testcluster.Port(paxos.ClientRole)))
		c.awaitCtl("backup show --until 1s "+place, exit.Usage, testutil.Hint("name the cluster, as in --from-cluster"))
		c.wantRestored(2, place+" --from-cluster "+periods[0].Cluster.String())
	})
}

func TestArchiveHidesNoSingleBackup(t *testing.T) {
	drive(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		store, place := c.newBucket()
		store.SetFault(mockbucket.Away)
		stop := c.follow(place)
		c.awaitCtl("explain", exit.OK, "has no base that its follower knows of: the backup location does not answer")
		store.SetFault(nil)
		c.awaitArchive(segmentTime)
		stop()
		c.putNumbered(0, 2)
		c.do("backup --to " + place)
		c.wantRestored(2, place)
		keys, _ := store.Keys()
		store.SetObject(keys[slices.IndexFunc(keys, func(k string) bool { return strings.HasSuffix(k, ".base") })], nil)
		h, _ := restoreOntoNewMachine(t, c.cluster, strings.Fields(place)...)
		c.must(h.Put(numberedKey(2), numberedValue(2)).Err())
		c.do("backup --to " + place + " --endpoints " + h.Address(testcluster.Port(paxos.ClientRole)))
		successor, err := h.Health(paxos.LearnerRole)
		c.must(err)
		c.awaitCtl("restore "+place, exit.Usage, "--from-cluster "+successor.Cluster.String())
		c.wantRestored(3, place+" --from-cluster "+successor.Cluster.String())
	})
}

func TestArchiveRemovesOnlyWhatThePeriodDoesNotNeed(t *testing.T) {
	drive(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		store, place := c.newBucket()
		c.follow(place + " --keep-for 1m --every 1s")
		c.awaitArchive(segmentTime)
		first, _ := store.Keys()
		c.putNumbered(0, 1)
		c.cluster.Sleep(2 * time.Second)
		keys, _ := store.Keys()
		large := slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(first, key) })[0]
		store.SetObject(large, make([]byte, 64<<20)) // the next listing makes a base due
		c.cluster.Sleep(30 * time.Second)
		c.putNumbered(1, 2)
		c.cluster.Sleep(10 * time.Second)
		if store.Object(first[0]) == nil || store.Object(first[1]) == nil {
			t.Error("the first base is removed within the period")
		}
		c.cluster.Sleep(time.Minute)
		if keys, _ := store.Keys(); slices.Contains(keys, first[0]) || slices.Contains(keys, first[1]) {
			t.Errorf("the first base stays: %q", keys)
		}
		c.wantRestored(2, place)
	})
}

func TestEncryptedBackupsAreKeptAndRestored(t *testing.T) {
	drive(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		key, err := age.GenerateX25519Identity()
		c.must(err)
		place, file, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "b"), filepath.Join(t.TempDir(), "key")
		c.must(os.WriteFile(keyFile, []byte(key.String()), 0o600))
		if code, out := c.ctl("backup " + file + " --encrypt-to " + key.String()); code != exit.Usage ||
			strings.Contains(out, key.String()) {
			t.Errorf("a secret key in --encrypt-to: %d, %s", code, out)
		}
		for i := range 3 {
			c.putNumbered(i, i+1)
			c.do("backup --keep 2 --to " + place + " --encrypt-to " + key.Recipient().String())
		}
		c.do("backup " + file + " --encrypt-to " + key.Recipient().String())
		if files, err := filepath.Glob(place + "/*.backup.age"); err != nil || len(files) != 2 {
			t.Errorf("%q, %v", files, err)
		}
		c.awaitCtl("backup verify "+file, exit.Usage, "it is encrypted")
		c.wantRestored(3, file+" --identity "+keyFile)
		c.wantRestored(3, place+" --identity "+keyFile)
		c.must(os.Truncate(file, 1000))
		c.awaitCtl("backup verify "+file+" --identity "+keyFile, exit.Failure, "damaged or cut off")
	})
}
