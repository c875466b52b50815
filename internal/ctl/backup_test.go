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
	view := aState(t, 100)
	got := backedUp(t, clusterWith(t, learnerOf(t, view)), "b", "-o", "json")
	var s backup.Summary
	if got.code != ExitOK || got.err != "" || json.Unmarshal([]byte(got.out), &s) != nil ||
		s.Keys != 101 || s.Slot != 1 || s.Locks != 1 || s.File != "b" {
		t.Fatal(got)
	}
	var want bytes.Buffer
	h := snapshot.Header{Cluster: paxos.ClusterID{7}, Config: paxos.Stamp{Acceptors: 9}, Slot: 1}
	_, err := snapshot.Write(&want, h, view)
	testutil.Must(t, err)
	content, err := os.ReadFile("b")
	testutil.Must(t, err)
	if !bytes.Equal(content, want.Bytes()) {
		t.Errorf("%d bytes, and not the %d that a learner would write", len(content), want.Len())
	}
	if info, err := os.Stat("b"); err != nil || info.Mode() != 0o600 || left(t) != "b" {
		t.Errorf("%v, %v; there are %s", info.Mode(), err, left(t))
	}
	l := learnerOf(t, view)
	if got := backedUp(t, clusterWith(t, l), "b"); got.code != ExitOK || l.fresh != "" {
		t.Errorf("the learner need not have caught up, only be %q: %v", l.fresh, got)
	}
	if got := backedUp(t, clusterWith(t, l), "b", "--stale"); got.code != ExitOK || l.fresh != "stale" {
		t.Errorf("the learner must be %q: %v", l.fresh, got)
	}
	got = backedUp(t, clusterWith(t, l), "-")
	if got.code != ExitOK || got.out != want.String() || !strings.Contains(got.err, s.Digest) {
		t.Errorf("to standard output: exit code %d, %d bytes, %s", got.code, len(got.out), got.err)
	}
}

// If a learner fails and the backup can start over, another learner takes over. An incomplete backup leaves no file.
func TestOnlyACompleteStateBecomesABackup(t *testing.T) {
	t.Chdir(t.TempDir())
	view := aState(t, 3000)
	for what, spoil := range map[string]func(*learner){
		"broke off":                 func(l *learner) { l.cut = len(l.state) / 2 },
		"without its digest":        func(l *learner) { l.digest = "none" },
		"does not match its digest": func(l *learner) { l.digest = "00" },
		"has not caught up yet":     func(l *learner) { l.applied = 3 },
	} {
		bad, good := learnerOf(t, view), learnerOf(t, view)
		spoil(bad)
		got := backedUp(t, clusterWith(t, bad), "b")
		if got.code != ExitUnavailable || !strings.Contains(got.err, what) || left(t) != "" {
			t.Errorf("a state that %s: %v; there are %q", what, got, left(t))
		}
		got = backedUp(t, clusterWith(t, bad, good), "b")
		if got.code != ExitOK || bad.asked != 2 || good.asked != 1 || !strings.Contains(got.err, what) {
			t.Errorf("a state that %s, and one that is whole: %v", what, got)
		}
		if got := run(t.Context(), nil, "backup", "verify", "b"); got.code != ExitOK {
			t.Error(got)
		}
		testutil.Must(t, os.Remove("b"))
		got = backedUp(t, clusterWith(t, bad, good), "-")
		if begun := bad.applied == 2; (got.code == ExitOK) == begun || (good.asked == 2) == begun {
			t.Errorf("a state that %s to a stream that cannot be begun anew: exit code %d, %s", what, got.code, got.err)
		}
	}
}

func TestABackupReplacesOnlyOlderOnes(t *testing.T) {
	t.Chdir(t.TempDir())
	one, other := learnerOf(t, aState(t, 3)), learnerOf(t, aState(t, 5))
	other.cluster = paxos.ClusterID{8}
	testutil.Must(t, os.WriteFile("notes", []byte("of great importance"), 0o644))
	testutil.Must(t, os.Mkdir("dir", 0o755))
	testutil.Must(t, os.WriteFile("empty", nil, 0o644)) // as mktemp makes it
	testutil.Must(t, os.Symlink("b", "link"))
	for _, x := range []struct {
		from *learner
		line string
		code int
		says string
	}{
		{one, "b", ExitOK, ""}, {one, "b", ExitOK, ""}, {one, "link", ExitOK, ""}, {one, "empty", ExitOK, ""},
		{one, "/dev/null", ExitOK, ""},
		{other, "b", ExitConflict,
			"is a backup of the cluster 07000000000000000000000000000000, and this is the cluster 08"},
		{one, "notes", ExitConflict, "is not a backup\nname another file, or use --overwrite"},
		{one, "dir", ExitUsage, "dir is a directory\nname a file in that directory: dir/paxos.backup"},
		{one, "nowhere/b", ExitUsage, "no such file or directory"},
		{other, "b --overwrite", ExitOK, ""}, {one, "notes --overwrite", ExitOK, ""},
	} {
		words := strings.Fields(x.line)
		got := backedUp(t, clusterWith(t, x.from), words[0], words[1:]...)
		if got.code != x.code || !strings.Contains(got.err, x.says) || left(t) != "b dir empty link notes" {
			t.Errorf("%s: want exit code %d and %q: %v; there are %s", x.line, x.code, x.says, got, left(t))
		}
	}
	if info, err := os.Lstat("link"); err != nil || info.Mode()&fs.ModeSymlink == 0 {
		t.Errorf("a link was replaced, and not what it names: %v", err)
	}
	testutil.Must(t, os.WriteFile("c.part", []byte("of a process that died"), 0o644))
	if got := backedUp(t, clusterWith(t, one), "c"); got.code != ExitOK || strings.Contains(left(t), "part") {
		t.Errorf("%v; there are %s", got, left(t))
	}
	writing, err := backup.CreateFile("c", false)
	testutil.Must(t, err)
	defer writing.Abort()
	got := backedUp(t, clusterWith(t, one), "c")
	if got.code != ExitConflict || !strings.Contains(got.err, "another backup is being written") {
		t.Error(got)
	}
}

// upTo returns a fake learner that has applied the slots up to last.
func upTo(t *testing.T, last paxos.Slot) *learner {
	t.Helper()
	m := aMachine(3000) // more than is written at once
	for slot := paxos.Slot(2); slot <= last; slot++ {
		m.Apply(paxos.Entry{Slot: slot, Value: paxos.Value{Time: 1}})
	}
	return learnerOf(t, m.View())
}

func TestStaleBackupUsesTheFurthestLearnerAndKeepsALaterBackup(t *testing.T) {
	t.Chdir(t.TempDir())
	behind, furthest, middle := upTo(t, 3), upTo(t, 9), upTo(t, 5)
	all := clusterWith(t, behind, furthest, middle)
	of := func(want paxos.Slot) {
		t.Helper()
		var s backup.Summary
		got := run(t.Context(), nil, "backup", "show", "b", "-o", "json")
		if json.Unmarshal([]byte(got.out), &s) != nil || s.Slot != want {
			t.Errorf("the backup is not of slot %d: %v", want, got)
		}
	}
	if got := backedUp(t, all, "b", "--stale"); got.code != ExitOK || got.err != "" {
		t.Fatal(got)
	}
	of(9)
	const later = "b is a backup of slot 9, and the new backup only reaches slot 5\n" +
		"name another file, or use --overwrite"
	if got := backedUp(t, clusterWith(t, middle), "b", "--stale"); got.code != ExitConflict ||
		!strings.Contains(got.err, later) {
		t.Errorf("one of a later slot is there: %v", got)
	}
	// The furthest learner breaks off, and the next one is behind the existing file.
	furthest.cut = len(furthest.state) / 2
	if got := backedUp(t, all, "b", "--stale"); got.code != ExitConflict || !strings.Contains(got.err, later) {
		t.Errorf("one of a later slot is there, and the furthest learner breaks off: %v", got)
	}
	of(9)
	if got := backedUp(t, all, "b", "--stale", "--overwrite"); got.code != ExitOK {
		t.Error(got)
	}
	of(5)
	gone := client.Member{ID: "learner1", Role: paxos.LearnerRole, REST: ports.Closed(t)}
	there := client.Member{ID: "learner2", Role: paxos.LearnerRole, REST: made(t, middle.ServeHTTP)}
	known := answers(t, http.StatusOK, client.Members{Members: []client.Member{gone, there}})
	got := backedUp(t, known, "b", "--stale")
	if got.code != ExitOK || !strings.Contains(got.err,
		"the learner at "+gone.REST+" does not answer, and may have newer data") {
		t.Errorf("a learner is silent: %v", got)
	}
}

func TestAnInterruptedBackupLeavesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	l := learnerOf(t, aState(t, 3000))
	ctx, cancel := context.WithCancel(t.Context())
	at := made(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/snapshot" {
			l.ServeHTTP(w, r)
			return
		}
		w.Header().Set(client.HeaderApplied, "2")
		w.Header().Set(client.HeaderCluster, l.cluster.String())
		_, _ = w.Write(l.state[:64<<10]) // one whole read, so that the next one ends without bytes
		_ = http.NewResponseController(w).Flush()
		cancel()
		<-r.Context().Done()
	})
	member := client.Member{ID: "learner1", Role: paxos.LearnerRole, REST: at}
	known := answers(t, http.StatusOK, client.Members{Members: []client.Member{member}})
	got := run(ctx, nil, "backup", "b", "--endpoints", known)
	if got.code != ExitInterrupted || left(t) != "" {
		t.Errorf("%v; there are %q", got, left(t))
	}
	for slow, cluster := range map[string]string{"rate": clusterWith(t, l), "learner": known} {
		got = run(t.Context(), nil, "backup", "b", "--endpoints", cluster, "--rate", "1", "--timeout", "1s")
		if got.code != ExitUnavailable || !strings.Contains(got.err, "--timeout is too short") || left(t) != "" {
			t.Errorf("with a slow %s: %v; there are %q", slow, got, left(t))
		}
	}
}

func TestInvalidBackupIsRefusedWithTheCause(t *testing.T) {
	t.Chdir(t.TempDir())
	var whole, foreign bytes.Buffer
	view := aState(t, 100)
	h := snapshot.Header{Cluster: paxos.ClusterID{7}, Slot: 1}
	_, err := snapshot.Write(&whole, h, view)
	testutil.Must(t, err)
	_, err = snapshot.Write(&foreign, h, strings.NewReader("kv\x09 and what nobody knows yet"))
	testutil.Must(t, err)
	damaged := bytes.Clone(whole.Bytes())
	damaged[5000] ^= 1
	for _, x := range []struct {
		content, says string
		code          int
	}{
		{whole.String(), "", ExitOK},
		{"", "is empty\n", ExitUsage},
		{"a text", `is not a backup: it begins with "a text"`, ExitUsage},
		{"\x1f\x8b\x08" + strings.Repeat("x", 100), "gunzip it first", ExitUsage},
		{strings.Repeat("\x00", 16) + "\xed\xda\x0c\xed" + strings.Repeat("\x00", 99), "is cut off", ExitError},
		{string(damaged), "is damaged at byte 64: ", ExitError},
		{whole.String()[:20], "is cut off: the file ends at byte 20", ExitError},
		{whole.String()[:whole.Len()-1], "is cut off: ", ExitError},
		{whole.String() + "x", "data follows the trailer", ExitError},
		{foreign.String(), "from a newer release", ExitError},
	} {
		testutil.Must(t, os.WriteFile("f", []byte(x.content), 0o600))
		for _, verb := range []string{"verify", "show"} {
			got := run(t.Context(), nil, "backup", verb, "f")
			piped := run(t.Context(), strings.NewReader(x.content), "backup", verb, "-")
			for _, r := range []result{got, piped} {
				if r.code != x.code || !strings.Contains(r.err, x.says) ||
					x.code == ExitOK && !strings.Contains(r.out, "keys              101\n") {
					t.Errorf("%s: want exit code %d and %q: %v", verb, x.code, x.says, r)
				}
			}
		}
	}
	for line, code := range map[string]int{"verify .": ExitUsage, "verify nothing": ExitNotFound, "show": ExitUsage,
		"- -o json": ExitUsage, "x --rate -1": ExitUsage} {
		got := run(t.Context(), nil, append([]string{"backup"}, strings.Fields(line)...)...)
		if got.code != code || got.out != "" {
			t.Errorf("%s: want exit code %d: %v", line, code, got)
		}
	}
	if got := backedUp(t, ports.Closed(t), "b"); got.code != ExitUnavailable || left(t) != "f" {
		t.Errorf("without a cluster: %v; there are %s", got, left(t))
	}
}
