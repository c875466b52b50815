//go:build release

package ctl

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/ctl/backup"
	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/seaweed"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// loggedProcess is a long-running paxosctl process whose output goes to files.
type loggedProcess struct {
	*exec.Cmd
	out, err string // the paths of those files
}

func (sb *sandbox) startLogged(args ...string) *loggedProcess {
	sb.t.Helper()
	cmd, _, _ := sb.command(append(args, "--data", filepath.Join(sb.dir, "data"))...)
	s := &loggedProcess{cmd, filepath.Join(sb.t.TempDir(), "out"), filepath.Join(sb.t.TempDir(), "err")}
	for path, to := range map[string]*io.Writer{s.out: &cmd.Stdout, s.err: &cmd.Stderr} {
		f, err := os.Create(path)
		testutil.Must(sb.t, err)
		defer f.Close()
		*to = f
	}
	testutil.Must(sb.t, cmd.Start())
	sb.t.Cleanup(func() { _ = cmd.Process.Kill() })
	return s
}

func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	testutil.Must(t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// waitFor waits until holds returns true. Its limit is long, because a request to an unreachable bucket is retried for
// backups.RetryPeriod before it fails.
func (s *loggedProcess) waitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	end := time.Now().Add(backups.RetryPeriod + testutil.Patience)
	for ; !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s; standard error:\n%s", what, strings.Join(readLines(t, s.err), "\n"))
		}
	}
}

// waitForBackups waits for the given number of further backups.
func (s *loggedProcess) waitForBackups(t *testing.T, more int) {
	t.Helper()
	before := len(readLines(t, s.out))
	s.waitFor(t, "another backup", func() bool { return len(readLines(t, s.out)) >= before+more })
}

// waitForStderr waits until a text is on standard error.
func (s *loggedProcess) waitForStderr(t *testing.T, text string) {
	t.Helper()
	s.waitFor(t, text, func() bool { return strings.Contains(strings.Join(readLines(t, s.err), "\n"), text) })
}

// The bucket and the cluster each go away and come back, and some backups are damaged.
func TestScheduledBackupsSurviveFailures(t *testing.T) {
	store := seaweed.Start(t)
	store.Environment(t)
	store.Bucket(t, "backups")
	place, err := backups.At("s3://backups/paxos", backups.S3{})
	testutil.Must(t, err)
	intactBackups := func() (list []backups.Backup) {
		t.Helper()
		all, err := backups.Backups(t.Context(), place, paxos.ClusterID{})
		testutil.Must(t, err)
		for _, b := range all {
			if b.Damage == nil {
				list = append(list, b)
			}
		}
		return list
	}
	sb := newSandbox(t)
	sb.startCluster()
	sb.mustRun(ExitOK, "put", "color", "green")
	s := sb.startLogged("backup", "--to", "s3://backups/paxos", "--every", "1s", "--keep", "3")
	s.waitForBackups(t, 5)

	sb.mustRun(ExitOK, "local", "stop", "learner1", "learner2")
	s.waitForStderr(t, "the next try is in")
	kept := intactBackups()
	if len(kept) < 3 || len(kept) > 4 { // the last one may have been stored when the learners stopped
		t.Errorf("intact backups = %d, want 3 or 4", len(kept))
	}
	// Damage all but one of the latest backups.
	for _, b := range kept[1:] {
		store.Write(t, "backups", "paxos/"+b.Name, []byte("damaged"))
	}
	store.Stop()
	sb.mustRun(ExitOK, "local", "start")
	s.waitForStderr(t, "waiting for the bucket")
	store.Restart(t)
	s.waitForBackups(t, 1)
	if now := intactBackups(); now[0].Name != kept[0].Name {
		t.Errorf("the last good backup %s was removed while there was one newer one: %+v", kept[0].Name, now)
	}
	s.waitForBackups(t, 4)
	testutil.Must(t, s.Process.Signal(syscall.SIGTERM))
	if err := s.Wait(); err != nil {
		t.Errorf("exit after SIGTERM = %v, want success", err)
	}
	if now := intactBackups(); len(now) < 3 || len(now) > 4 || now[0].Name == kept[0].Name {
		t.Errorf("intact backups at the end = %+v, want 3 or 4 without the oldest", now)
	}

	var list []backup.ListEntry
	cmd, out, _ := sb.command("backup", "list", "s3://backups/paxos", "-o", "json")
	testutil.Must(t, cmd.Run(), json.Unmarshal(out.Bytes(), &list))
	cmd, out, errs := sb.command("backup", "verify", list[len(list)-1].File)
	if err := cmd.Run(); err != nil || !strings.Contains(out.String(), "keys") {
		t.Errorf("the newest backup is not intact: %v\n%s%s", err, out, errs)
	}
}
