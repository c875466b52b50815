//go:build full

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// forgedState is a state with some bytes changed.
type forgedState struct {
	*kv.View
	old, new string
}

// WriteTo implements paxos.State.
func (f forgedState) WriteTo(w io.Writer) (int64, error) {
	var b bytes.Buffer
	if _, err := f.View.WriteTo(&b); err != nil {
		return 0, err
	}
	if bytes.Count(b.Bytes(), []byte(f.old)) == 0 || len(f.old) != len(f.new) {
		return 0, fmt.Errorf("%q is not in the state", f.old)
	}
	n, err := w.Write(bytes.ReplaceAll(b.Bytes(), []byte(f.old), []byte(f.new)))
	return int64(n), err
}

// forgeSnapshot alters the last snapshot of a stopped learner, as a bit flip in memory before the write would. The
// checksums are right, but the state is wrong.
func (c *driver) forgeSnapshot(id paxos.NodeID, old, new string) {
	c.t.Helper()
	disk, dir := c.host(id).Disk, c.host(id).Dir(paxos.LearnerRole)
	stored, _, err := wal.ReadIdentity(disk, dir)
	c.must(err)
	var settings = paxos.Seeds{Acceptors: c.IDs(paxos.AcceptorRole), Learners: c.IDs(paxos.LearnerRole)}
	opts := snapshot.Options{FS: disk, Dir: dir, Cluster: stored.Cluster,
		Decode: func(r io.Reader) (paxos.State, error) { return kv.Read(r) }}
	k, found, err := snapshot.Open(opts)
	c.must(err)
	c.must(k.Close())
	view, ok := found.State.(*kv.View)
	if !ok {
		c.t.Fatalf("%s has no snapshot", id)
	}
	for _, name := range c.files(id, ".snapshot") {
		c.must(disk.Remove(name))
	}
	k, _, err = snapshot.Open(opts)
	c.must(err)
	_, err = k.Do(paxos.SaveSnapshot{Cluster: opts.Cluster, Config: settings.Stamp(),
		State: forgedState{view, old, new}})
	c.must(err)
	c.must(k.Close())
}

// corruptLearner2 kills learner2, and alters a value in its last snapshot.
func (c *driver) corruptLearner2() {
	ctx, to := harness.Context(c.t), c.Store()
	_, err := to.Put(ctx, "precious", "the right value of it")
	c.must(err)
	c.Within(5*time.Second, "all have the same last snapshot", func() bool {
		_, err := to.Put(ctx, "filler", strings.Repeat("f", 1000))
		c.must(err)
		return c.sameSnapshots()
	})
	c.kill("learner2")
	c.forgeSnapshot("learner2", "the right value of it", "the wrong value of it")
}

// A learner whose state differs from the others' stops and reports that. The others continue.
func TestALearnerWithAnotherStateStops(t *testing.T) {
	o := tenNodes("--snapshot-bytes=16384")
	o.Nodes = map[paxos.RoleName]int{paxos.LearnerRole: 3}
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		ctx := harness.Context(t)
		c.corruptLearner2()
		c.start("learner2")
		c.Within(5*time.Second, "learner2 stops", func() bool { return !c.host("learner2").Running() })
		hint := fmt.Sprint(c.host("learner2").Wait())
		t.Logf("learner2: %s", hint)
		if !strings.Contains(hint, "this one is wrong") {
			t.Errorf("learner2 does not say why: %q", hint)
		}
		c.CheckAlive("learner2")
		for _, id := range []paxos.NodeID{"learner1", "learner3"} {
			got, err := c.Store(id).Get(ctx, "precious")
			if err != nil || got.Text() != "the right value of it" {
				t.Errorf("%s: %q %v", id, got.Text(), err)
			}
		}
		// It rejoins with a new directory.
		c.loseDisks("learner2")
		c.Within(10*time.Second, "learner2 is back with the right state", func() bool {
			got, err := c.Store("learner2").Get(ctx, "precious")
			if errors.Is(err, client.ErrUnavailable) {
				return false
			}
			return err == nil && got.Text() == "the right value of it"
		})
		c.AwaitEqualStates()
	})
}

// The first learner to see the difference stops, perhaps before it has reported its digest.
func TestBothOfTwoLearnersThatDifferStop(t *testing.T) {
	runWithDriver(t, tenNodes("--snapshot-bytes=16384"), func(t *testing.T, c *driver) {
		c.corruptLearner2()
		c.start("learner2")
		for _, id := range c.IDs(paxos.LearnerRole) {
			c.Within(5*time.Second, string(id)+" stops", func() bool { return !c.host(id).Running() })
			if err := c.host(id).Wait(); !strings.Contains(fmt.Sprint(err), "cannot tell which is right") {
				t.Errorf("%s ends with: %v", id, err)
			}
		}
	})
}

// sameSnapshots reports whether all learners have the same snapshots on disk.
func (c *driver) sameSnapshots() bool {
	var first []string
	for n, id := range c.IDs(paxos.LearnerRole) {
		found := c.files(id, ".snapshot")
		if n == 0 {
			first = found
		}
		if len(found) == 0 || !slices.Equal(first, found) {
			return false
		}
	}
	return true
}
