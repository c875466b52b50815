package ctl

import (
	"strings"
	"testing"

	"paxos/test/support/ports"
)

// inDirectoryWithBackup changes to a new directory, and writes a backup named b there.
func inDirectoryWithBackup(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	if got := runBackup(t, serveLearners(t, newFakeLearner(t, newState(t, 1))), "b"); got.code != ExitOK {
		t.Fatalf("unexpected result: %v", got)
	}
}

func TestRestoreReportsThatInternalKeysAreOmitted(t *testing.T) {
	inDirectoryWithBackup(t)
	got := run(t.Context(), nil, "restore", "b", "--prefix", "locks/", "--endpoints", ports.Closed(t))
	if got.code != ExitNotFound || !strings.Contains(got.stderr, "1 key left out on purpose") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestVerifyReportsAnIntactBackup(t *testing.T) {
	inDirectoryWithBackup(t)
	if got := run(t.Context(), nil, "backup", "verify", "b"); got.code != ExitOK ||
		got.stderr != "the backup is whole\n" {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestHintsAboutUsersFitTheCommand(t *testing.T) {
	for _, x := range []struct {
		status               int
		kind, line, wantText string
	}{
		{401, "unauthenticated", "login ann --password-file -", "check the name and the password"},
		{409, "root-needed", "user delete root", "only after paxosctl auth disable"},
		{403, "permission-denied", "user passwd ann --new-password-file -", "needs the role root"},
	} {
		args := append(strings.Fields(x.line), "--endpoints", serveProblem(t, x.status, x.kind, "no"))
		if got := run(t.Context(), strings.NewReader("sesame"), args...); !strings.Contains(got.stderr, x.wantText) {
			t.Errorf("%s: %v", x.line, got)
		}
	}
}

func TestExplainSaysWhichAcceptorsCanStop(t *testing.T) {
	t.Chdir(t.TempDir())
	for fault, want := range map[string]int{"healthy": 3, "one-acceptor-down": 1, "two-acceptors-down": 0} {
		fc := newFakeCluster(t)
		scenarios[fault].setUp(fc)
		_, entry := fc.start(func(_ int, address string) string { return address })
		got := 0
		for _, name := range []string{"acceptor1", "acceptor2", "acceptor3", "acceptor1,acceptor2", "stranger", ""} {
			r := run(t.Context(), nil, "explain", "--endpoints", entry, "--can-stop", name)
			if r.code == ExitOK {
				got++
			}
			answer := r.stdout + r.stderr
			if r.code != ExitUsage &&
				(strings.Count(answer, "\n") != 1 || strings.HasPrefix(answer, "yes: ") != (r.code == ExitOK)) {
				t.Errorf("%s: --can-stop %s: %v, want one line that agrees with the exit code", fault, name, r)
			}
		}
		if got != want {
			t.Errorf("%s: %d can stop, want %d", fault, got, want)
		}
	}
}
