package ctl

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

func TestBackupToExplainsItsErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "topsecret")
	closed := ports.Closed(t)
	testutil.Must(t, os.WriteFile("text.txt", []byte("a text"), 0o600))
	for line, want := range map[string]struct {
		code     int
		wantText string
	}{
		"backup":                                     {ExitUsage, "FILE is missing"},
		"backup --every 1h":                          {ExitUsage, "--every requires --to"},
		"backup --keep 3 x":                          {ExitUsage, "--keep requires --to"},
		"backup --to x y":                            {ExitUsage, `"y" is not expected`},
		"backup --to x --overwrite":                  {ExitUsage, "--overwrite is for FILE"},
		"backup --to x --every 10ms":                 {ExitUsage, "the minimum is 1s"},
		"backup --to x --keep 0":                     {ExitUsage, "omit --keep to keep all backups"},
		"backup --to x --keep -1":                    {ExitUsage, "--keep 1"},
		"backup --to gs://x":                         {ExitUsage, "gs:// is not supported"},
		"backup --to s3://bucket --s3-endpoint x":    {ExitUsage, "https://HOST"},
		"backup --to text.txt":                       {ExitUsage, "text.txt is not a directory"},
		"backup --to x":                              {ExitUnavailable, "connection refused"},
		"backup --to no/such/x --every 1h":           {ExitNotFound, "no/such"},
		"backup --to s3://bucket --s3-endpoint DOWN": {ExitUnavailable, "the backup location does not answer"},
	} {
		line = strings.ReplaceAll(line, "DOWN", "http://"+closed)
		got := run(t.Context(), strings.NewReader(""), append(strings.Fields(line), "--endpoints", closed)...)
		if got.code != want.code || !strings.Contains(got.stderr, want.wantText) ||
			strings.Contains(got.stderr, "topsecret") ||
			got.stdout != "" {
			t.Errorf("%s: want exit code %d and %q\n%v", line, want.code, want.wantText, got)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	in, out := io.Pipe()
	go func() { // the first line says why the first try failed
		_, _ = bufio.NewReader(in).ReadString('\n')
		cancel()
		_, _ = io.Copy(io.Discard, in)
	}()
	line := []string{"paxosctl", "backup", "--to", "x", "--every", "1h", "--endpoints", closed}
	if code := Run(ctx, line, Streams{Out: out, Err: out}); code != ExitUnavailable {
		t.Errorf("exit code after an interrupt before any backup = %d, want ExitUnavailable", code)
	}
	if got := run(t.Context(), nil, "backup", "list", "nothing"); got.code != ExitNotFound ||
		got.stderr != "there is no directory nothing\n" {
		t.Errorf("a list of a directory that is not there: %v", got)
	}
	if got := run(t.Context(), nil, "backup", "list", "text.txt"); got.code != ExitUsage ||
		!strings.Contains(got.stderr, "is not a directory") {
		t.Errorf("a list of a file: %v", got)
	}
}

// A stale backup may be older than the existing backups, of this cluster or of others.
func TestStaleBackupRemovesNoOtherBackup(t *testing.T) {
	t.Chdir(t.TempDir())
	ours, other, noCluster := newFakeLearner(t, newState(t, 5)), newFakeLearner(t, newState(t, 5)),
		newFakeLearner(t, newState(t, 3))
	other.cluster, noCluster.cluster = paxos.ClusterID{8}, paxos.ClusterID{}
	backUp := func(from *fakeLearner, more ...string) cliResult {
		t.Helper()
		line := []string{"backup", "--to", "kept", "--rate", "0", "--endpoints", serveLearners(t, from)}
		return run(t.Context(), nil, append(line, more...)...)
	}
	checkCount := func(want int) {
		t.Helper()
		if list, err := filepath.Glob("kept/*"); err != nil || len(list) != want {
			t.Errorf("backups = %q, %v; want %d", list, err, want)
		}
	}
	for _, l := range []*fakeLearner{ours, ours, other} {
		if got := backUp(l); got.code != ExitOK {
			t.Fatalf("unexpected result: %v", got)
		}
	}
	got := backUp(noCluster, "--keep", "1", "--stale")
	if got.code != ExitUnavailable ||
		!strings.Contains(got.stderr, "does not know which cluster its state belongs to\npaxosctl restore also") {
		t.Errorf("a state of no cluster: %v", got)
	}
	checkCount(3)
	if got := backUp(ours, "--keep", "1", "--stale"); got.code != ExitOK ||
		!strings.Contains(got.stderr, "--keep removes nothing") {
		t.Errorf("unexpected result: %v", got)
	}
	checkCount(4)
	if got := backUp(ours, "--keep", "1", "--stale", "-o", "json"); got.code != ExitOK || got.stderr != "" ||
		!strings.Contains(got.stdout, `"removed": []`) {
		t.Errorf("unexpected result: %v", got)
	}
	checkCount(5)
	if got := backUp(ours, "--keep", "1"); got.code != ExitOK || got.stderr != "" {
		t.Errorf("unexpected result: %v", got)
	}
	checkCount(2)
}
