package ctl

import (
	"strings"
	"testing"

	"paxos/test/ports"
)

// inDirectoryWithBackup makes the test work in a new directory with the backup b.
func inDirectoryWithBackup(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	if got := backedUp(t, clusterWith(t, learnerOf(t, aState(t, 1))), "b"); got.code != ExitOK {
		t.Fatal(got)
	}
}

func TestRestoreSaysThatTheStoresOwnKeysAreLeftOut(t *testing.T) {
	inDirectoryWithBackup(t)
	got := run(t.Context(), nil, "restore", "b", "--prefix", "locks/", "--endpoints", ports.Closed(t))
	if got.code != ExitNotFound || !strings.Contains(got.err, "1 key left out on purpose") {
		t.Error(got)
	}
}

func TestVerifySaysThatABackupIsWhole(t *testing.T) {
	inDirectoryWithBackup(t)
	if got := run(t.Context(), nil, "backup", "verify", "b"); got.code != ExitOK || got.err != "the backup is whole\n" {
		t.Error(got)
	}
}
