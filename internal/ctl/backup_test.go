//go:build full

package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/ctl/backup"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

func TestBackupEqualsALearnersSnapshot(t *testing.T) {
	t.Chdir(t.TempDir())
	view := newState(t, 100)
	got := runBackup(t, serveLearners(t, newFakeLearner(t, view)), "b", "-o", "json")
	var s backup.Summary
	if got.code != ExitOK || got.stderr != "" || json.Unmarshal([]byte(got.stdout), &s) != nil ||
		s.Keys != 101 || s.Slot != 1 || s.Locks != 1 || s.File != "b" {
		t.Fatalf("unexpected result: %v", got)
	}
	var want bytes.Buffer
	h := snapshot.Header{Cluster: paxos.ClusterID{7}, Config: paxos.Stamp{Acceptors: 9}, Slot: 1}
	_, err := snapshot.Write(&want, h, view)
	testutil.Must(t, err)
	content, err := os.ReadFile("b")
	testutil.Must(t, err)
	if !bytes.Equal(content, want.Bytes()) {
		t.Errorf("the backup (%d bytes) differs from a learner's snapshot (%d bytes)", len(content), want.Len())
	}
	if info, err := os.Stat("b"); err != nil || info.Mode() != 0o600 || listFiles(t) != "b" {
		t.Errorf("%v, %v; files: %s", info.Mode(), err, listFiles(t))
	}
	l := newFakeLearner(t, view)
	if got := runBackup(t, serveLearners(t, l), "b"); got.code != ExitOK || l.consistency != "" {
		t.Errorf("the backup asked for consistency %q, want linearizable: %v", l.consistency, got)
	}
	if got := runBackup(t, serveLearners(t, l), "b", "--stale"); got.code != ExitOK || l.consistency != "stale" {
		t.Errorf("the backup asked for consistency %q, want stale: %v", l.consistency, got)
	}
	got = runBackup(t, serveLearners(t, l), "-")
	if got.code != ExitOK || got.stdout != want.String() || !strings.Contains(got.stderr, s.Digest) {
		t.Errorf("to standard output: exit code %d, %d bytes, %s", got.code, len(got.stdout), got.stderr)
	}
}

// If a learner fails and the backup can start over, another learner takes over. An incomplete backup leaves no file.
//
// Each case maps the expected error text to a defect of the fake learner. To standard output a backup cannot start over
// once it has written something.
func TestBackupRejectsIncompleteState(t *testing.T) {
	t.Chdir(t.TempDir())
	view := newState(t, 3000)
	for reason, corrupt := range map[string]func(*fakeLearner){
		"broke off":                 func(l *fakeLearner) { l.cutAfter = len(l.state) / 2 },
		"without its digest":        func(l *fakeLearner) { l.digest = "none" },
		"does not match its digest": func(l *fakeLearner) { l.digest = "00" },
		"has not caught up yet":     func(l *fakeLearner) { l.applied = 3 },
	} {
		bad, good := newFakeLearner(t, view), newFakeLearner(t, view)
		corrupt(bad)
		got := runBackup(t, serveLearners(t, bad), "b")
		if got.code != ExitUnavailable || !strings.Contains(got.stderr, reason) || listFiles(t) != "" {
			t.Errorf("defect %q: %v; files: %q", reason, got, listFiles(t))
		}
		got = runBackup(t, serveLearners(t, bad, good), "b")
		if got.code != ExitOK || bad.snapshotRequests != 2 || good.snapshotRequests != 1 ||
			!strings.Contains(got.stderr, reason) {
			t.Errorf("first learner with defect %q, second learner intact: %v", reason, got)
		}
		if got := run(t.Context(), nil, "backup", "verify", "b"); got.code != ExitOK {
			t.Errorf("unexpected result: %v", got)
		}
		testutil.Must(t, os.Remove("b"))
		got = runBackup(t, serveLearners(t, bad, good), "-")
		if outputBegun := bad.applied == 2; (got.code == ExitOK) == outputBegun ||
			(good.snapshotRequests == 2) == outputBegun {
			t.Errorf("first learner with defect %q, backup to standard output: exit code %d, %s", reason, got.code,
				got.stderr)
		}
	}
}

func TestBackupOverwritesOnlyOlderBackups(t *testing.T) {
	t.Chdir(t.TempDir())
	ours, other := newFakeLearner(t, newState(t, 3)), newFakeLearner(t, newState(t, 5))
	other.cluster = paxos.ClusterID{8}
	testutil.Must(t, os.WriteFile("notes", []byte("of great importance"), 0o644))
	testutil.Must(t, os.Mkdir("dir", 0o755))
	testutil.Must(t, os.WriteFile("empty", nil, 0o644)) // as mktemp makes it
	testutil.Must(t, os.Symlink("b", "link"))
	for _, x := range []struct {
		from     *fakeLearner
		line     string
		code     int
		wantText string
	}{
		{ours, "b", ExitOK, ""}, {ours, "b", ExitOK, ""}, {ours, "link", ExitOK, ""}, {ours, "empty", ExitOK, ""},
		{ours, "/dev/null", ExitOK, ""},
		{other, "b", ExitConflict,
			"is a backup of the cluster 07000000000000000000000000000000, and this is the cluster 08"},
		{ours, "notes", ExitConflict, "is not a backup\nname another file, or use --overwrite"},
		{ours, "dir", ExitUsage, "dir is a directory\nname a file in that directory: dir/paxos.backup"},
		{ours, "nowhere/b", ExitUsage, "no such file or directory"},
		{other, "b --overwrite", ExitOK, ""}, {ours, "notes --overwrite", ExitOK, ""},
	} {
		words := strings.Fields(x.line)
		got := runBackup(t, serveLearners(t, x.from), words[0], words[1:]...)
		if got.code != x.code || !strings.Contains(got.stderr, x.wantText) || listFiles(t) != "b dir empty link notes" {
			t.Errorf("%s: want exit code %d and %q: %v; files: %s", x.line, x.code, x.wantText, got, listFiles(t))
		}
	}
	if info, err := os.Lstat("link"); err != nil || info.Mode()&fs.ModeSymlink == 0 {
		t.Errorf("the link was replaced instead of its target: %v", err)
	}
	testutil.Must(t, os.WriteFile("c.part", []byte("of a process that died"), 0o644))
	if got := runBackup(t, serveLearners(t, ours), "c"); got.code != ExitOK || strings.Contains(listFiles(t), "part") {
		t.Errorf("%v; files: %s", got, listFiles(t))
	}
	writing, err := backup.CreateFile("c", false)
	testutil.Must(t, err)
	defer writing.Abort()
	got := runBackup(t, serveLearners(t, ours), "c")
	if got.code != ExitConflict || !strings.Contains(got.stderr, "another backup is being written") {
		t.Errorf("unexpected result: %v", got)
	}
}

// newLearnerAt returns a fake learner that has applied the slots up to last.
func newLearnerAt(t *testing.T, last paxos.Slot) *fakeLearner {
	t.Helper()
	m := newKVMachine(3000) // more than is written at once
	for slot := paxos.Slot(2); slot <= last; slot++ {
		m.Apply(paxos.Entry{Slot: slot, Value: paxos.Value{Time: 1}})
	}
	return newFakeLearner(t, m.View())
}

func TestStaleBackupUsesTheFurthestLearnerAndKeepsALaterBackup(t *testing.T) {
	t.Chdir(t.TempDir())
	behind, furthest, middle := newLearnerAt(t, 3), newLearnerAt(t, 9), newLearnerAt(t, 5)
	all := serveLearners(t, behind, furthest, middle)
	checkSlot := func(want paxos.Slot) {
		t.Helper()
		var s backup.Summary
		got := run(t.Context(), nil, "backup", "show", "b", "-o", "json")
		if json.Unmarshal([]byte(got.stdout), &s) != nil || s.Slot != want {
			t.Errorf("the backup is not of slot %d: %v", want, got)
		}
	}
	if got := runBackup(t, all, "b", "--stale"); got.code != ExitOK || got.stderr != "" {
		t.Fatalf("unexpected result: %v", got)
	}
	checkSlot(9)
	const later = "b has later writes than the new backup, which lacks its last 4 log entries\n" +
		"name another file, or use --overwrite"
	if got := runBackup(t, serveLearners(t, middle), "b", "--stale"); got.code != ExitConflict ||
		!strings.Contains(got.stderr, later) {
		t.Errorf("a backup of a later slot exists: %v", got)
	}
	// The furthest learner's transfer fails, and the next learner is behind the existing file.
	furthest.cutAfter = len(furthest.state) / 2
	if got := runBackup(t, all, "b", "--stale"); got.code != ExitConflict || !strings.Contains(got.stderr, later) {
		t.Errorf("a backup of a later slot exists, and the furthest learner breaks off: %v", got)
	}
	checkSlot(9)
	if got := runBackup(t, all, "b", "--stale", "--overwrite"); got.code != ExitOK {
		t.Errorf("unexpected result: %v", got)
	}
	checkSlot(5)
	silent := client.Member{ID: "learner1", Role: paxos.LearnerRole, REST: ports.Closed(t)}
	alive := client.Member{ID: "learner2", Role: paxos.LearnerRole, REST: startServer(t, middle.ServeHTTP)}
	endpoint := serveJSON(t, http.StatusOK, client.Members{Members: []client.Member{silent, alive}})
	got := runBackup(t, endpoint, "b", "--stale")
	if got.code != ExitOK || !strings.Contains(got.stderr,
		"the learner at "+silent.REST+" does not answer, and may have newer data") {
		t.Errorf("a learner is silent: %v", got)
	}
}

func TestInterruptedBackupLeavesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	l := newFakeLearner(t, newState(t, 3000))
	ctx, cancel := context.WithCancel(t.Context())
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/snapshot" {
			l.ServeHTTP(w, r)
			return
		}
		w.Header().Set(client.HeaderApplied, "2")
		w.Header().Set(client.HeaderCluster, l.cluster.String())
		_, _ = w.Write(l.state[:64<<10]) // fills one whole read, so that the next read returns no bytes
		_ = http.NewResponseController(w).Flush()
		cancel()
		<-r.Context().Done()
	})
	member := client.Member{ID: "learner1", Role: paxos.LearnerRole, REST: addr}
	endpoint := serveJSON(t, http.StatusOK, client.Members{Members: []client.Member{member}})
	got := run(ctx, nil, "backup", "b", "--endpoints", endpoint)
	if got.code != ExitInterrupted || listFiles(t) != "" {
		t.Errorf("%v; files: %q", got, listFiles(t))
	}
	for slow, cluster := range map[string]string{"rate": serveLearners(t, l), "learner": endpoint} {
		got = run(t.Context(), nil, "backup", "b", "--endpoints", cluster, "--rate", "1", "--timeout", "1s")
		if got.code != ExitUnavailable || !strings.Contains(got.stderr, "--timeout is too short") ||
			listFiles(t) != "" {
			t.Errorf("with a slow %s: %v; files: %q", slow, got, listFiles(t))
		}
	}
}

func TestInvalidBackupIsRefusedWithTheCause(t *testing.T) {
	t.Chdir(t.TempDir())
	var intact, newerFormat bytes.Buffer
	view := newState(t, 100)
	h := snapshot.Header{Cluster: paxos.ClusterID{7}, Slot: 1}
	_, err := snapshot.Write(&intact, h, view)
	testutil.Must(t, err)
	_, err = snapshot.Write(&newerFormat, h, strings.NewReader("kv\x09 and what nobody knows yet"))
	testutil.Must(t, err)
	damaged := bytes.Clone(intact.Bytes())
	damaged[5000] ^= 1
	for _, x := range []struct {
		content, wantText string
		code              int
	}{
		{intact.String(), "", ExitOK},
		{"", "is empty\n", ExitUsage},
		{"a text", `is not a backup: it begins with "a text"`, ExitUsage},
		{"\x1f\x8b\x08" + strings.Repeat("x", 100), "gunzip it first", ExitUsage},
		{strings.Repeat("\x00", 16) + "\xed\xda\x0c\xed" + strings.Repeat("\x00", 99), "is cut off", ExitError},
		{string(damaged), "is damaged at byte 64: ", ExitError},
		{intact.String()[:20], "is cut off: the file ends at byte 20", ExitError},
		{intact.String()[:intact.Len()-1], "is cut off: ", ExitError},
		{intact.String() + "x", "data follows the trailer", ExitError},
		{newerFormat.String(), "from a newer release", ExitError},
	} {
		testutil.Must(t, os.WriteFile("f", []byte(x.content), 0o600))
		for _, verb := range []string{"verify", "show"} {
			got := run(t.Context(), nil, "backup", verb, "f")
			piped := run(t.Context(), strings.NewReader(x.content), "backup", verb, "-")
			for _, r := range []cliResult{got, piped} {
				if r.code != x.code || !strings.Contains(r.stderr, x.wantText) ||
					x.code == ExitOK && !strings.Contains(r.stdout, "keys              101\n") {
					t.Errorf("%s: want exit code %d and %q: %v", verb, x.code, x.wantText, r)
				}
			}
		}
	}
	for line, code := range map[string]int{"verify .": ExitUsage, "verify nothing": ExitNotFound, "show": ExitUsage,
		"- -o json": ExitUsage, "x --rate -1": ExitUsage} {
		got := run(t.Context(), nil, append([]string{"backup"}, strings.Fields(line)...)...)
		if got.code != code || got.stdout != "" {
			t.Errorf("%s: want exit code %d: %v", line, code, got)
		}
	}
	if got := runBackup(t, ports.Closed(t), "b"); got.code != ExitUnavailable || listFiles(t) != "f" {
		t.Errorf("without a cluster: %v; files: %s", got, listFiles(t))
	}
}
