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

	"paxos/internal/base/exit"
	"paxos/internal/ctl/backup"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testcluster"
)

func init() { // parallel tests cannot set variables
	_ = os.Setenv("AWS_ACCESS_KEY_ID", "id")
	_ = os.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
}

// archiveDelay is a little longer than a follower needs to store a write in the archive.
const archiveDelay = 12 * time.Second

// startBackupFollower runs paxosctl backup --follow until stop is called, which returns its result.
func (c *driver) startBackupFollower(location string) (stop func() testcluster.Result) {
	return c.startBackupFollowerWithClock(0, location)
}

// startBackupFollowerWithClock is startBackupFollower with the follower's clock set ahead.
func (c *driver) startBackupFollowerWithClock(ahead time.Duration, location string) (stop func() testcluster.Result) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan testcluster.Result, 1)
	run := c.cluster.PrepareWithClock(ahead, strings.Fields("backup --follow --rate 0 --to "+location)...)
	go func() { ended <- run(ctx) }()
	stop = sync.OnceValue(func() testcluster.Result { cancel(); return <-ended })
	c.t.Cleanup(func() { c.t.Log("the follower: ", stop()) })
	return stop
}

// newBucket returns a mock bucket, and the arguments that name a location in it.
func (c *driver) newBucket() (_ *mockbucket.Store, location string) {
	address, store := testcluster.UserIP.String()+":9000", &mockbucket.Store{}
	listener, err := c.cluster.User.Listen(c.t.Context(), address)
	c.must(err)
	server := &http.Server{Handler: store, ReadHeaderTimeout: time.Hour}
	go func() { _ = server.Serve(listener) }()
	c.t.Cleanup(func() { _ = server.Close() })
	return store, "s3://bucket/paxos --s3-endpoint http://" + address
}

func (c *driver) clusterID() paxos.ClusterID {
	h, err := c.cluster.With(paxos.LearnerRole)[0].Health(paxos.LearnerRole)
	c.must(err)
	return h.Cluster
}

// showArchive runs backup show, which must fail exactly if the archive can restore nothing.
func (c *driver) showArchive(location string) (summary backup.ArchiveSummary) {
	c.t.Helper()
	got := c.cluster.Paxosctl(strings.Fields("backup show -o json " + location)...)
	err := json.Unmarshal([]byte(got.Out), &summary)
	restores := slices.ContainsFunc(summary.Periods, func(p backup.ArchivePeriod) bool { return !p.Gap })
	if err != nil || restores != (got.Code == exit.OK) {
		c.t.Fatalf("%v: %v", err, got)
	}
	return summary
}

// awaitArchive waits until a learner reports that the archive has all writes made so far.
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

// wantRestoredKeys runs paxosctl restore with the arguments in line onto a new machine, and checks that it has exactly
// the first n numbered keys (key0000, key0001, ...).
func (c *driver) wantRestoredKeys(n int, line string) {
	c.t.Helper()
	h, _ := restoreOntoNewMachine(c.t, c.cluster, strings.Fields(line)...)
	defer h.Kill()
	for i := range n {
		c.must(h.Get(numberedKey(i)).Want(http.StatusOK, numberedValue(i)))
	}
	c.must(h.Get(numberedKey(n)).Want(http.StatusNotFound, ""))
}

func isGap(p backup.ArchivePeriod) bool { return p.Gap }

// segmentsIn returns the log segments of an archive directory, in the order of their slots. It omits bases, and marks
// (segments without entries).
func (c *driver) segmentsIn(dir string) archive.Catalog {
	return slices.DeleteFunc(c.filesIn(dir), func(f *archive.File) bool { return f.IsBase || f.IsMark() })
}

// filesIn returns the files of an archive, in the order of their last slots.
func (c *driver) filesIn(dir string) archive.Catalog {
	location, err := backups.At(dir, backups.S3{})
	c.must(err)
	files, err := archive.List(c.t.Context(), location)
	c.must(err)
	slices.SortFunc(files, func(a, b *archive.File) int { return cmp.Compare(a.Last, b.Last) })
	return files
}

// damageSegment removes or truncates a segment.
func (c *driver) damageSegment(dir string, f *archive.File, remove bool) {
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
