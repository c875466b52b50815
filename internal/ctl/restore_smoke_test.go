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

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// connect returns a client of the local cluster.
func (sb *sandbox) connect() *client.Client {
	sb.t.Helper()
	opts, _, err := local.LoadOptions(filepath.Join(sb.dir, "data"))
	testutil.Must(sb.t, err)
	cluster, err := local.New(opts)
	testutil.Must(sb.t, err)
	var endpoints []string
	for _, n := range cluster.NodesWithRole(paxos.ClientRole) {
		endpoints = append(endpoints, n.Address)
	}
	c, err := client.New(endpoints)
	testutil.Must(sb.t, err)
	sb.t.Cleanup(c.Close)
	return c
}

// storeContents is what a cluster holds, as users see it.
type storeContents struct {
	Keys   []client.KV
	Values []client.Value
	Lock   client.Queue
}

func readContents(t *testing.T, c *client.Client) (h storeContents) {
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

// restartBlank starts blank nodes in place of the lost cluster.
func (sb *sandbox) restartBlank() {
	sb.t.Helper()
	sb.killAll()
	testutil.Must(sb.t, os.RemoveAll(filepath.Join(sb.dir, "data")))
	sb.mustRun(ExitOK, "local", "up", "--blank", "--detach", "--port-offset", sb.portOffset,
		"--allow-unsafe-filesystem")
}

// clusterIDs returns the distinct cluster ids that the nodes report.
func (sb *sandbox) clusterIDs() (ids []string) {
	sb.t.Helper()
	var st diagnose.Status
	got := sb.run("status", "-o", "json")
	if err := json.Unmarshal([]byte(got.stdout), &st); err != nil {
		sb.t.Fatal(err, got)
	}
	for _, n := range st.Nodes {
		if n.Health != nil && !n.ClusterID().IsZero() && !slices.Contains(ids, n.ClusterID().String()) {
			ids = append(ids, n.ClusterID().String())
		}
	}
	return ids
}

// interruptRestore begins a restore, and kills it when the first learner has the state.
func (sb *sandbox) interruptRestore(file string) {
	sb.t.Helper()
	cmd, _, _ := sb.command("restore", file, "--data", filepath.Join(sb.dir, "data"))
	cmd.Stderr = nil
	stderr, err := cmd.StderrPipe()
	testutil.Must(sb.t, err, cmd.Start())
	lines := bufio.NewScanner(stderr)
	for lines.Scan() && !strings.Contains(lines.Text(), "has the state") {
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// checkRestoreRefillsLearners restarts all nodes, the learners with empty directories. It checks that repeating the
// restore makes the learners work again.
func (sb *sandbox) checkRestoreRefillsLearners(backup string) {
	sb.t.Helper()
	sb.killAll()
	dirs, err := filepath.Glob(filepath.Join(sb.dir, "data", "data", "learner*", "*"))
	testutil.Must(sb.t, err)
	if len(dirs) == 0 {
		sb.t.Fatal("learners have no files")
	}
	for _, path := range dirs {
		testutil.Must(sb.t, os.RemoveAll(path))
	}
	start, _, stderr := sb.command("local", "start", "--data", filepath.Join(sb.dir, "data"))
	testutil.Must(sb.t, start.Start())
	sb.runUntil(ExitOK, "restore", backup)
	if err := start.Wait(); err != nil {
		sb.t.Errorf("local start failed: %v, %s", err, stderr)
	}
}

// A store is filled, backed up and written to again. Then all its disks are lost, and the backup is restored.
func TestABackupBecomesANewCluster(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	ctx, old := t.Context(), sb.connect()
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
	want := readContents(t, old)
	_, err = old.Put(ctx, "ends", "1", client.WithLease(short.ID))
	testutil.Must(t, err)
	backup := filepath.Join(sb.dir, "x.backup")
	sb.mustRun(ExitOK, "backup", backup)
	lost, err := old.Put(ctx, "color", "lost")
	testutil.Must(t, err)

	got := sb.mustRun(ExitConflict, "restore", backup)
	if !strings.Contains(got.stderr, "is there: ") || !strings.Contains(got.stderr, "restore --prefix") {
		t.Errorf("restore onto a running cluster: %v", got)
	}
	sb.restartBlank()
	sb.checkDamagedBackupsRefused(backup)
	sb.interruptRestore(backup)
	var restored backupcmd.RestoreResult
	testutil.Must(t, json.Unmarshal([]byte(sb.mustRun(ExitOK, "restore", backup, "-o", "json").stdout), &restored))
	sb.killAll() // kill -9, for all nodes at once
	sb.mustRun(ExitOK, "local", "start")
	sb.runUntil(ExitOK, "get", "color")
	sb.checkRestoreRefillsLearners(backup)
	// A restored cluster's first slot and revision are derived from the clock. The revision has 13 or 14 digits.
	if ids := sb.clusterIDs(); len(ids) != 1 || ids[0] != restored.Cluster.String() ||
		uint64(restored.Slot)+1 != restored.Cluster.RestoredAt() || restored.Revision < 1e12 ||
		restored.Revision >= 1e14 {
		t.Errorf("the nodes' clusters = %v, want only that of the restore result %+v", ids, restored)
	}

	c := sb.connect()
	testutil.Until(t, "the lease ends", func() bool {
		_, err := c.Get(ctx, "ends")
		return errors.Is(err, client.ErrNotFound)
	})
	if diff := cmp.Diff(want, readContents(t, c)); diff != "" {
		t.Error(diff)
	}
	if w, err := c.Put(ctx, "once", "1", client.Key("my-key")); err != nil || w.Revision != first.Revision {
		t.Errorf("a retry of a command from before the restore: %+v, %v; its first answer was %+v", w, err, first)
	}
	if list, err := c.Services(ctx, "", 0); err != nil || !cmp.Equal(list.Instances, []client.Instance{service}) {
		t.Errorf("the services are %+v, %v", list, err)
	}
	checkOldClientContinues(t, c, long.ID, want.Lock.Holder.Token, lost.Revision)
	sb.checkRestorePrefix(c, backup)
}

// checkOldClientContinues checks that a client of the lost cluster can still use its lease and its lock's token, and
// that a watch from its last revision (lost) gets an error.
func checkOldClientContinues(t *testing.T, c *client.Client, lease kv.LeaseID, token, lost paxos.Number) {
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

// checkDamagedBackupsRefused checks that a damaged file changes no node.
func (sb *sandbox) checkDamagedBackupsRefused(backup string) {
	sb.t.Helper()
	good, err := os.ReadFile(backup)
	testutil.Must(sb.t, err)
	bad := filepath.Join(sb.dir, "bad")
	flipped := slices.Clone(good)
	flipped[len(good)/2] ^= 1
	for want, c := range map[string]struct {
		text []byte
		code int
	}{
		"is damaged at byte": {flipped, ExitError}, "is cut off": {good[:len(good)-9], ExitError},
		"is not a backup": {[]byte("hello, world"), ExitUsage},
	} {
		testutil.Must(sb.t, os.WriteFile(bad, c.text, 0o600))
		if got := sb.mustRun(c.code, "restore", bad); !strings.Contains(got.stderr, want) {
			sb.t.Errorf("%s: %v", want, got)
		}
	}
	if ids := sb.clusterIDs(); len(ids) > 0 {
		sb.t.Errorf("nodes joined the clusters %v", ids)
	}
}

// checkRestorePrefix checks what --prefix writes, and that a full restore now changes nothing.
func (sb *sandbox) checkRestorePrefix(c *client.Client, backup string) {
	sb.t.Helper()
	ctx := sb.t.Context()
	// The value "since" marks a key as written since the backup.
	for _, key := range []string{"color", "once", "new"} {
		_, err := c.Put(ctx, key, "since")
		testutil.Must(sb.t, err)
	}
	if got := sb.mustRun(ExitOK, "restore", backup); !strings.Contains(got.stdout, "before") {
		sb.t.Errorf("a repeated restore: %v", got)
	}
	value := func(key string) string {
		g, err := c.Get(ctx, key)
		testutil.Must(sb.t, err)
		return *g.Value
	}
	sb.mustRun(ExitOK, "restore", backup, "--prefix", "c", "--overwrite")
	if value("color") != "red" || value("once") != "since" || value("new") != "since" {
		sb.t.Errorf("keys color, once, new = %s, %s, %s; want only color restored", value("color"), value("once"),
			value("new"))
	}
	got := sb.mustRun(ExitOK, "restore", backup, "--prefix", "", "--all", "--from", "lasts", "--overwrite", "-o",
		"json")
	var counts struct {
		Keys, Equal int
		Left        int `json:"left_out"`
	}
	testutil.Must(sb.t, json.Unmarshal([]byte(got.stdout), &counts))
	if counts.Keys != 1 || counts.Equal != 1 || counts.Left != 4 || value("once") != "1" || value("new") != "since" {
		sb.t.Errorf("counts = %+v; keys once, new = %s, %s; want only once restored", counts, value("once"),
			value("new"))
	}
	if got := sb.mustRun(ExitNotFound, "restore", backup, "--prefix", "nothing/"); !strings.Contains(got.stderr,
		"has no key for --prefix nothing/") {
		sb.t.Errorf("unexpected result: %v", got)
	}
	if got := sb.mustRun(ExitNotFound, "restore", backup, "--prefix", "c", "--from",
		"zzz"); !strings.Contains(got.stderr,
		"--from zzz leaves out 1 key") {
		sb.t.Errorf("unexpected result: %v", got)
	}
	sb.mustRun(ExitUsage, "restore", backup, "--from", "x")
}

// This test changes the working directory, so it is not parallel.
func TestErrorsSayThatTheClusterIsBlank(t *testing.T) {
	inDirectoryWithBackup(t)
	backup, err := filepath.Abs("b")
	testutil.Must(t, err)
	sb := newSandbox(t)
	sb.restartBlank()
	checkBlankHint := func(got cliResult) {
		t.Helper()
		if !strings.Contains(got.stderr, "the cluster is blank") || !strings.Contains(got.stderr, "paxosctl init") {
			t.Errorf("unexpected result: %v", got)
		}
	}
	checkBlankHint(sb.mustRun(ExitUnavailable, "get", "a", "--timeout", "2s"))
	checkBlankHint(sb.mustRun(ExitUnavailable, "restore", backup, "--prefix", "k", "--timeout", "2s"))
	sb.mustRun(ExitOK, "local", "kill", "learner1")
	if got := sb.mustRun(ExitUnavailable, "get", "a", "--timeout", "2s"); strings.Contains(got.stderr, "blank") {
		t.Errorf("a silent learner may hold a state: %v", got)
	}
	checkBlankHint(sb.mustRun(ExitOK, "local", "start"))
}

// checkBackupIsCurrent checks that a backup of a real cluster has the writes that were acknowledged just before.
func (sb *sandbox) checkBackupIsCurrent() {
	sb.t.Helper()
	path := filepath.Join(sb.dir, "b")
	for i := range 5 {
		value := fmt.Sprint("word ", i)
		sb.mustRun(ExitOK, "put", "last", value)
		sb.mustRun(ExitOK, "backup", path)
		file, err := os.Open(path)
		testutil.Must(sb.t, err)
		_, state, _, err := snapshot.Load(file, path, func(r io.Reader) (paxos.State, error) { return kv.Read(r) })
		testutil.Must(sb.t, err)
		testutil.Must(sb.t, file.Close())
		if last, _ := state.(*kv.View).Get("last"); last.Value != value {
			sb.t.Errorf("%q was written, and %q is in the backup", value, last.Value)
		}
	}
}
