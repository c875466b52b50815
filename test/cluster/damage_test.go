//go:build full

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
)

func numberedKey(i int) string { return fmt.Sprintf("key%04d", i) }

// valueMarker returns the start of a numbered key's value, so that a test can find the value in a file.
func valueMarker(i int) string { return fmt.Sprintf("<%04d>", i) }

func numberedValue(i int) string { return valueMarker(i) + strings.Repeat("v", 1000) }

// putNumbered writes the numbered keys from first to before end, and returns their slots.
func (c *driver) putNumbered(first, end int) (slots []paxos.Slot) {
	c.t.Helper()
	to := c.Store()
	for i := first; i < end; i++ {
		w, err := to.Put(harness.Context(c.t), numberedKey(i), numberedValue(i))
		c.must(err)
		slots = append(slots, w.Slot)
	}
	return slots
}

func (c *driver) readNumbered(i int) error {
	return c.cluster.With(paxos.ClientRole)[0].Get(numberedKey(i)).Want(http.StatusOK, numberedValue(i))
}

func (c *driver) wantNumbered(first, end int) {
	c.t.Helper()
	c.cluster.Await("a read", func() error { return c.readNumbered(first) })
	for i := first; i < end; i++ {
		if err := c.readNumbered(i); err != nil {
			c.t.Fatalf("%s: %.300v", numberedKey(i), err)
		}
	}
}

// flipBitInFiles flips one bit in some files of a host, which may be running. find returns the offset in a file, or -1
// to skip it. The result is the number of changed files.
func (c *driver) flipBitInFiles(h *testcluster.Host, find func(name string, content []byte) int) (flipped int) {
	c.t.Helper()
	for _, name := range h.Disk.Files() {
		content, err := h.Disk.Content(name)
		c.must(err)
		if at := find(name, content); at >= 0 {
			f, err := h.Disk.Open(name)
			c.must(err)
			_, err = f.WriteAt([]byte{content[at] ^ 1}, int64(at))
			c.must(err)
			c.must(f.Sync())
			c.must(f.Close())
			flipped++
		}
	}
	return flipped
}

// findNumberedValue finds a numbered value in the files with these extensions.
func findNumberedValue(i int, extensions string) func(string, []byte) int {
	return func(name string, content []byte) int {
		if path.Ext(name) == "" || !strings.Contains(extensions, path.Ext(name)) {
			return -1
		}
		return bytes.Index(content, []byte(valueMarker(i)))
	}
}

func (c *driver) damageValue(h *testcluster.Host, i int) {
	c.t.Helper()
	if c.flipBitInFiles(h, findNumberedValue(i, ".pack .twin")) == 0 {
		c.t.Fatalf("%s has no pack with %s: %v", h, numberedKey(i), h.Disk.Files())
	}
}

// exportDataDir copies a host's simulated data directory to the real file system, and returns its path.
func (c *driver) exportDataDir(h *testcluster.Host) string { return c.exportDisk(h, h.Disk) }

func (c *driver) exportDisk(h *testcluster.Host, disk *memfs.Disk) string {
	dir, top := filepath.Join(c.t.TempDir(), h.Name), h.Dir(paxos.LearnerRole)
	if h.Role == "" {
		top = path.Dir(top)
	}
	c.must(os.Mkdir(dir, 0o700))
	for _, name := range disk.Files() {
		if inner, ok := strings.CutPrefix(name, top); ok {
			content, err := disk.Content(name)
			c.must(err)
			c.must(os.MkdirAll(filepath.Dir(dir+inner), 0o700))
			c.must(os.WriteFile(dir+inner, content, 0o400))
		}
	}
	return dir
}

// withPacks runs a test on three machines that have the first n numbered values in packs.
func withPacks(t *testing.T, n int, test func(*testing.T, *driver)) {
	o := threeMachines("--values=disk", "--snapshot-bytes=16384", "--segment-bytes=65536")
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.putNumbered(0, n+40)
		c.cluster.Sleep(2 * time.Second)
		test(t, c)
		for _, h := range c.cluster.Hosts {
			if strings.Contains(h.Log(), "the node ends") {
				t.Errorf("a node of %s has exited", h)
			}
		}
	})
}

func TestBackupRepairsADifferentValueAtEachMachine(t *testing.T) {
	withPacks(t, 10, func(t *testing.T, c *driver) {
		for i, h := range c.cluster.Hosts {
			c.damageValue(h, i)
		}
		c.mustCtl("backup " + filepath.Join(t.TempDir(), "backup"))
		c.wantNumbered(0, 50)
	})
}

func TestRestoreOfDirectoriesAddsTheirJournals(t *testing.T) {
	withPacks(t, 10, func(t *testing.T, c *driver) {
		c.putNumbered(50, 53)
		c.kill()
		var dirs []string
		for i, h := range c.cluster.Hosts {
			c.damageValue(h, i)
			c.flipBitInFiles(h, findNumberedValue(50+i, ".wal"))
			dirs = append(dirs, c.exportDataDir(h))
		}
		h, _ := restoreOntoNewMachine(t, c.cluster, dirs...)
		for i := range 53 {
			c.must(h.Get(numberedKey(i)).Want(http.StatusOK, numberedValue(i)))
		}
	})
}

func TestStateTransferSurvivesDamagedValues(t *testing.T) {
	withPacks(t, 200, func(_ *testing.T, c *driver) {
		c.damageValue(c.host("m1"), 1)
		c.damageValue(c.host("m2"), 2)
		c.loseDisks("m3-learner")
		c.cluster.Await("m3's state", c.host("m3").Ready)
		c.AwaitEqualStates()
		c.wantNumbered(0, 240)
	})
}

func TestValueLostEverywhereAffectsOnlyItsKey(t *testing.T) {
	withPacks(t, 200, func(t *testing.T, c *driver) {
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 0)
			c.flipBitInFiles(h, findNumberedValue(0, ".wal"))
		}
		m1, key := c.host("m1"), numberedKey(0)
		for _, line := range []string{"GET /kv/" + key, "GET /kv/key?prefix"} {
			if r := m1.Do(paxos.ClientRole, line, ""); r.Want(http.StatusInternalServerError, key) != nil {
				t.Errorf("%s: %.300v", line, r)
			}
		}
		c.wantNumbered(1, 240)
		c.awaitCtl("backup "+filepath.Join(t.TempDir(), "backup"), exit.Unavailable, key)
		c.awaitCtl("explain", exit.OK, "restore --exact --prefix "+key)

		dir := c.exportDataDir(m1)
		c.awaitCtl("restore "+dir, exit.Failure, key)
		h, _ := restoreOntoNewMachine(t, c.cluster, dir, "--skip-lost-values")
		c.must(h.Get(key).Want(http.StatusNotFound, ""))
		c.must(h.Get(numberedKey(1)).Want(http.StatusOK, numberedValue(1)))

		c.putNumbered(0, 1)
		c.wantNumbered(0, 1)
		c.putNumbered(1, 2)
		c.mustCtl("compact --keep 1")
		c.awaitCtl("backup "+filepath.Join(t.TempDir(), "backup"), exit.OK, "")
	})
}

// overwriteWithPrev overwrites the first numbered key and requests its previous value. The learners must read that
// value to apply the command.
func (c *driver) overwriteWithPrev() (client.Written, error) {
	return c.Store().Put(harness.Context(c.t), numberedKey(0), "new", client.WithPrev())
}

func TestCommandWaitsForTheValueThatItNeeds(t *testing.T) {
	withPacks(t, 10, func(t *testing.T, c *driver) {
		c.damageValue(c.host("m1"), 0)
		c.damageValue(c.host("m2"), 0)
		if w, err := c.overwriteWithPrev(); err != nil || len(w.Prev) != 1 || *w.Prev[0].Value != numberedValue(0) {
			t.Fatalf("Put = %+v, %v; want the previous value", w, err)
		}
		c.AwaitEqualStates()
	})
}

// All disks but learner2's are rolled back, so learner2 has applied slots that the others have lost.
func TestLearnerWithADivergedHistoryStopsOnlyItself(t *testing.T) {
	runWithDriver(t, tenNodes("--snapshot-slots=16"), func(t *testing.T, c *driver) {
		c.putNumbered(0, 5)
		old := map[*testcluster.Host]*memfs.Disk{}
		for _, h := range c.cluster.Except(c.host("learner2")) {
			old[h] = h.CopyDisk()
		}
		c.putNumbered(5, 25)
		for h := range old {
			h.Kill()
		}
		for h, disk := range old {
			h.ReplaceDisk(disk)
		}
		c.start("acceptor1", "acceptor2", "acceptor3", "learner1")
		c.cluster.Sleep(5 * time.Second) // learner2 still runs, and sends its digest
		c.start()
		if err := c.host("learner2").Wait(); err == nil {
			t.Fatal("learner2 has ended without an error")
		}
		c.wantNumbered(0, 5)
		c.putNumbered(100, 160)
		c.cluster.Sleep(time.Minute)
		c.wantNumbered(100, 160)
	})
}

func TestRestoreOfALostValueLeavesOtherKeysAlone(t *testing.T) {
	withPacks(t, 10, func(t *testing.T, c *driver) {
		m1, key, backup := c.host("m1"), numberedKey(0), filepath.Join(t.TempDir(), "backup")
		c.must(m1.Put(key+"/child", "old").Err())
		c.mustCtl("backup " + backup)
		c.must(m1.Put(key+"/child", "new").Err())
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 0)
		}
		c.must(m1.Get(key).Want(http.StatusInternalServerError, "restore --exact --prefix"))
		c.mustCtl("restore --exact --prefix " + key + " " + backup)
		c.wantNumbered(0, 1)
		c.must(m1.Get(key+"/child").Want(http.StatusOK, "new"))
	})
}
