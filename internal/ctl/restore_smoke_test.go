//go:build full

package ctl

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	backupcmd "paxos/internal/ctl/backup"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// connect returns a client of the local cluster.
func (m *machine) connect() *client.Client {
	m.t.Helper()
	opts, _, err := local.Saved(filepath.Join(m.dir, "data"))
	testutil.Must(m.t, err)
	cluster, err := local.New(opts)
	testutil.Must(m.t, err)
	var endpoints []string
	for _, n := range cluster.Of(paxos.ClientRole) {
		endpoints = append(endpoints, n.Address)
	}
	c, err := client.New(endpoints)
	testutil.Must(m.t, err)
	m.t.Cleanup(c.Close)
	return c
}

// storeHeld is what a cluster holds, as users see it.
type storeHeld struct {
	Keys   []client.KV
	Values []client.Value
	Lock   client.Queue
}

func holds(t *testing.T, c *client.Client) (h storeHeld) {
	t.Helper()
	for k, err := range c.GetPrefix(t.Context(), "") {
		testutil.Must(t, err)
		h.Keys = append(h.Keys, k)
	}
	for v, err := range c.ReadAll(t.Context(), client.Cursor{}) {
		testutil.Must(t, err)
		h.Values = append(h.Values, v)
	}
	var err error
	h.Lock, err = c.LockQueue(t.Context(), "l")
	testutil.Must(t, err)
	h.Lock.Freshness = client.Freshness{}
	return h
}

// blank starts blank nodes in place of the lost cluster.
func (m *machine) blank() {
	m.t.Helper()
	m.sweep()
	testutil.Must(m.t, os.RemoveAll(filepath.Join(m.dir, "data")))
	m.must(ExitOK, "local", "up", "--blank", "--detach", "--port-offset", m.offset, "--allow-unsafe-filesystem")
}

func (m *machine) clusters() (ids []string) {
	m.t.Helper()
	var st diagnose.Status
	got := m.run("status", "-o", "json")
	if err := json.Unmarshal([]byte(got.out), &st); err != nil {
		m.t.Fatal(err, got)
	}
	for _, n := range st.Nodes {
		if n.Health != nil && !n.ClusterID().IsZero() && !slices.Contains(ids, n.ClusterID().String()) {
			ids = append(ids, n.ClusterID().String())
		}
	}
	return ids
}

// interrupted begins a restore, and kills it when the first learner has the state.
func (m *machine) interrupted(file string) {
	m.t.Helper()
	cmd, _, _ := m.command("restore", file, "--data", filepath.Join(m.dir, "data"))
	cmd.Stderr = nil
	said, err := cmd.StderrPipe()
	testutil.Must(m.t, err, cmd.Start())
	lines := bufio.NewScanner(said)
	for lines.Scan() && !strings.Contains(lines.Text(), "has the state") {
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// healsEmptiedLearners restarts all nodes, the learners with empty directories. It checks that repeating the restore
// makes the learners work again.
func (m *machine) healsEmptiedLearners(backup string) {
	m.t.Helper()
	m.sweep()
	dirs, err := filepath.Glob(filepath.Join(m.dir, "data", "data", "learner*", "*"))
	testutil.Must(m.t, err)
	if len(dirs) == 0 {
		m.t.Fatal("learners have no files")
	}
	for _, path := range dirs {
		testutil.Must(m.t, os.RemoveAll(path))
	}
	start, _, said := m.command("local", "start", "--data", filepath.Join(m.dir, "data"))
	testutil.Must(m.t, start.Start())
	m.until(ExitOK, "restore", backup)
	if err := start.Wait(); err != nil {
		m.t.Errorf("the nodes are of no use: %v, %s", err, said)
	}
}

// A store is filled, backed up and written to again. Then all its disks are lost.
func TestABackupBecomesANewCluster(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	ctx, old := t.Context(), m.connect()
	for _, value := range []string{"green", "blue", "red"} {
		_, err := old.Put(ctx, "color", value)
		testutil.Must(t, err)
		_, err = old.Send(ctx, "sent "+value)
		testutil.Must(t, err)
	}
	first, err := old.Put(ctx, "once", "1", client.Key("my-key"))
	testutil.Must(t, err)
	long, err := old.Grant(ctx, time.Hour)
	testutil.Must(t, err)
	short, err := old.Grant(ctx, 4*time.Second)
	testutil.Must(t, err)
	_, err = old.Put(ctx, "lasts", "1", client.WithLease(long.ID))
	testutil.Must(t, err)
	_, err = old.TryLock(ctx, "l", client.OnLease(long.ID), client.Owner("me"))
	testutil.Must(t, err)
	service, err := old.Register(ctx, client.Registration{Name: "web", Port: 80, Lease: long.ID})
	testutil.Must(t, err)
	want := holds(t, old)
	_, err = old.Put(ctx, "ends", "1", client.WithLease(short.ID))
	testutil.Must(t, err)
	backup := filepath.Join(m.dir, "x.backup")
	m.must(ExitOK, "backup", backup)
	lost, err := old.Put(ctx, "color", "lost")
	testutil.Must(t, err)

	got := m.must(ExitConflict, "restore", backup)
	if !strings.Contains(got.err, "is there: ") || !strings.Contains(got.err, "restore --prefix") {
		t.Errorf("beside a cluster: %v", got)
	}
	m.blank()
	m.refusesWhatIsDamaged(backup)
	m.interrupted(backup)
	var made backupcmd.RestoreResult
	testutil.Must(t, json.Unmarshal([]byte(m.must(ExitOK, "restore", backup, "-o", "json").out), &made))
	m.sweep() // kill -9, for all nodes at once
	m.must(ExitOK, "local", "start")
	m.until(ExitOK, "get", "color")
	m.healsEmptiedLearners(backup)
	if ids := m.clusters(); len(ids) != 1 || ids[0] != made.Cluster.String() ||
		uint64(made.Slot)+1 != made.Cluster.RestoredAt() || made.Revision < 1e12 || made.Revision >= 1e14 {
		t.Errorf("there are the clusters %v, and %+v was made", ids, made)
	}

	c := m.connect()
	testutil.Until(t, "the lease ends", func() bool {
		_, err := c.Get(ctx, "ends")
		return errors.Is(err, client.ErrNotFound)
	})
	if diff := cmp.Diff(want, holds(t, c)); diff != "" {
		t.Error(diff)
	}
	if w, err := c.Put(ctx, "once", "1", client.Key("my-key")); err != nil || w.Revision != first.Revision {
		t.Errorf("a command of before is repeated: %+v, %v; its first answer was %+v", w, err, first)
	}
	if list, err := c.Services(ctx, "", 0); err != nil || !cmp.Equal(list.Instances, []client.Instance{service}) {
		t.Errorf("the services are %+v, %v", list, err)
	}
	lockGoesOn(t, c, long.ID, want.Lock.Holder.Token, lost.Revision)
	m.restoresKeys(c, backup)
}

// lockGoesOn checks that a client with a lease, a lock's token or a revision from the lost cluster can continue, or
// gets an error.
func lockGoesOn(t *testing.T, c *client.Client, lease kv.LeaseID, token, lost paxos.Number) {
	t.Helper()
	ctx := t.Context()
	if _, err := c.KeepAlive(ctx, lease); err != nil {
		t.Errorf("the lock's holder cannot renew its lease: %v", err)
	}
	if _, err := c.Put(ctx, "fenced", "1", client.Fenced("l", token)); err != nil {
		t.Errorf("the lock's holder cannot write: %v", err)
	}
	watching, cancel := context.WithTimeout(ctx, testutil.Patience)
	defer cancel()
	for _, err := range c.Watch(watching, client.Prefix(""), client.WatchFrom(lost)) {
		if !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a watcher of the lost cluster got %v, want ErrCompacted", err)
		}
		break
	}
}

// refusesWhatIsDamaged checks that a damaged file changes no node.
func (m *machine) refusesWhatIsDamaged(backup string) {
	m.t.Helper()
	good, err := os.ReadFile(backup)
	testutil.Must(m.t, err)
	bad := filepath.Join(m.dir, "bad")
	flipped := slices.Clone(good)
	flipped[len(good)/2] ^= 1
	for want, c := range map[string]struct {
		text []byte
		code int
	}{
		"is damaged at byte": {flipped, ExitError}, "is cut off": {good[:len(good)-9], ExitError},
		"is not a backup": {[]byte("hello, world"), ExitUsage},
	} {
		testutil.Must(m.t, os.WriteFile(bad, c.text, 0o600))
		if got := m.must(c.code, "restore", bad); !strings.Contains(got.err, want) {
			m.t.Errorf("%s: %v", want, got)
		}
	}
	if ids := m.clusters(); len(ids) > 0 {
		m.t.Errorf("somebody belongs to %v", ids)
	}
}

// restoresKeys checks what --prefix writes, and that a full restore now changes nothing.
func (m *machine) restoresKeys(c *client.Client, backup string) {
	m.t.Helper()
	ctx := m.t.Context()
	for _, key := range []string{"color", "once", "new"} {
		_, err := c.Put(ctx, key, "since")
		testutil.Must(m.t, err)
	}
	if got := m.must(ExitOK, "restore", backup); !strings.Contains(got.out, "before") {
		m.t.Errorf("said again: %v", got)
	}
	value := func(key string) string {
		g, err := c.Get(ctx, key)
		testutil.Must(m.t, err)
		return *g.Value
	}
	m.must(ExitOK, "restore", backup, "--prefix", "c", "--overwrite")
	if value("color") != "red" || value("once") != "since" || value("new") != "since" {
		m.t.Errorf("color is %s, once %s, new %s", value("color"), value("once"), value("new"))
	}
	got := m.must(ExitOK, "restore", backup, "--prefix", "", "--all", "--from", "lasts", "--overwrite", "-o", "json")
	var counts struct {
		Keys, Equal int
		Left        int `json:"left_out"`
	}
	testutil.Must(m.t, json.Unmarshal([]byte(got.out), &counts))
	if counts.Keys != 1 || counts.Equal != 1 || counts.Left != 4 || value("once") != "1" || value("new") != "since" {
		m.t.Errorf("%+v; once is %s, new %s", counts, value("once"), value("new"))
	}
	if got := m.must(ExitNotFound, "restore", backup, "--prefix", "nothing/"); !strings.Contains(got.err,
		"has no key for --prefix nothing/") {
		m.t.Error(got)
	}
	if got := m.must(ExitNotFound, "restore", backup, "--prefix", "c", "--from", "zzz"); !strings.Contains(got.err,
		"--from zzz leaves out 1 key") {
		m.t.Error(got)
	}
	m.must(ExitUsage, "restore", backup, "--from", "x")
}

// This test changes the working directory, so it is not parallel.
func TestABlankClusterIsCalledBlank(t *testing.T) {
	inDirectoryWithBackup(t)
	backup, err := filepath.Abs("b")
	testutil.Must(t, err)
	m := newMachine(t)
	m.blank()
	says := func(got result) {
		t.Helper()
		if !strings.Contains(got.err, "the cluster is blank") || !strings.Contains(got.err, "paxosctl init") {
			t.Error(got)
		}
	}
	says(m.must(ExitUnavailable, "get", "a", "--timeout", "2s"))
	says(m.must(ExitUnavailable, "restore", backup, "--prefix", "k", "--timeout", "2s"))
	m.must(ExitOK, "local", "kill", "learner1")
	if got := m.must(ExitUnavailable, "get", "a", "--timeout", "2s"); strings.Contains(got.err, "blank") {
		t.Errorf("a silent learner may hold a state: %v", got)
	}
	says(m.must(ExitOK, "local", "start"))
}

// backsUp checks that a backup of a real cluster has the writes that were acknowledged just before.
func (m *machine) backsUp() {
	m.t.Helper()
	path := filepath.Join(m.dir, "b")
	for i := range 5 {
		word := fmt.Sprint("word ", i)
		m.must(ExitOK, "put", "last", word)
		m.must(ExitOK, "backup", path)
		file, err := os.Open(path)
		testutil.Must(m.t, err)
		_, state, _, err := snapshot.Load(file, path, func(r io.Reader) (paxos.State, error) { return kv.Read(r) })
		testutil.Must(m.t, err)
		testutil.Must(m.t, file.Close())
		if last, _ := state.(*kv.View).Get("last"); last.Value != word {
			m.t.Errorf("%q was written, and %q is in the backup", word, last.Value)
		}
	}
}
