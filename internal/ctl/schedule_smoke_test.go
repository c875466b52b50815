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

// scheduled is a paxosctl process that keeps running.
type scheduled struct {
	*exec.Cmd
	out, err string // files
}

func (m *machine) schedule(args ...string) *scheduled {
	m.t.Helper()
	cmd, _, _ := m.command(append(args, "--data", filepath.Join(m.dir, "data"))...)
	s := &scheduled{cmd, filepath.Join(m.t.TempDir(), "out"), filepath.Join(m.t.TempDir(), "err")}
	for path, to := range map[string]*io.Writer{s.out: &cmd.Stdout, s.err: &cmd.Stderr} {
		f, err := os.Create(path)
		testutil.Must(m.t, err)
		defer f.Close()
		*to = f
	}
	testutil.Must(m.t, cmd.Start())
	m.t.Cleanup(func() { _ = cmd.Process.Kill() })
	return s
}

func lines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	testutil.Must(t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// until waits long: a request to a bucket that has gone is repeated for backups.Patience before it fails.
func (s *scheduled) until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(backups.Patience + testutil.Patience); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: never; it says\n%s", what, strings.Join(lines(t, s.err), "\n"))
		}
	}
}

// goesOn waits for the given number of further backups.
func (s *scheduled) goesOn(t *testing.T, more int) {
	t.Helper()
	before := len(lines(t, s.out))
	s.until(t, "another backup", func() bool { return len(lines(t, s.out)) >= before+more })
}

// says waits until a text is on standard error.
func (s *scheduled) says(t *testing.T, text string) {
	t.Helper()
	s.until(t, text, func() bool { return strings.Contains(strings.Join(lines(t, s.err), "\n"), text) })
}

// The bucket goes away and comes back, then the cluster does, and then backups are damaged.
func TestScheduledBackupsGoOnThroughFailures(t *testing.T) {
	store := seaweed.Start(t)
	store.Environment(t)
	store.Bucket(t, "backups")
	place, err := backups.At("s3://backups/paxos", backups.S3{})
	testutil.Must(t, err)
	good := func() (list []backups.Backup) {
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
	m := newMachine(t)
	m.up()
	m.must(ExitOK, "put", "color", "green")
	s := m.schedule("backup", "--to", "s3://backups/paxos", "--every", "1s", "--keep", "3")
	s.goesOn(t, 5)

	m.must(ExitOK, "local", "stop", "learner1", "learner2")
	s.says(t, "the next try is in")
	kept := good()
	if len(kept) < 3 || len(kept) > 4 { // the last one may have been stored when the learners stopped
		t.Errorf("there are %d good backups", len(kept))
	}
	// Damage all but one of the latest backups.
	for _, b := range kept[1:] {
		store.Write(t, "backups", "paxos/"+b.Name, []byte("damaged"))
	}
	store.Stop()
	m.must(ExitOK, "local", "start")
	s.says(t, "waiting for the bucket")
	store.Again(t)
	s.goesOn(t, 1)
	if now := good(); now[0].Name != kept[0].Name {
		t.Errorf("the last good backup %s was removed while there was one newer one: %+v", kept[0].Name, now)
	}
	s.goesOn(t, 4)
	testutil.Must(t, s.Process.Signal(syscall.SIGTERM))
	if err := s.Wait(); err != nil {
		t.Errorf("it ends with %v", err)
	}
	if now := good(); len(now) < 3 || len(now) > 4 || now[0].Name == kept[0].Name {
		t.Errorf("after many backups there are %+v", now)
	}

	var list []backup.ListEntry
	cmd, out, _ := m.command("backup", "list", "s3://backups/paxos", "-o", "json")
	testutil.Must(t, cmd.Run(), json.Unmarshal(out.Bytes(), &list))
	cmd, out, errs := m.command("backup", "verify", list[len(list)-1].File)
	if err := cmd.Run(); err != nil || !strings.Contains(out.String(), "keys") {
		t.Errorf("the newest backup is not intact: %v\n%s%s", err, out, errs)
	}
}
