package local

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/test/support/testutil"
)

func TestKeepDoesNotReadTheDirectoryAsAPattern(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"course [2027]", "a [b"} {
		dir, program := filepath.Join(t.TempDir(), name), filepath.Join(t.TempDir(), "program")
		for _, version := range []string{"old", "new"} {
			testutil.Must(t, os.WriteFile(program, []byte(version), 0o600))
			_, err := InstallProgram(dir, program)
			testutil.Must(t, err)
		}
		if kept, err := os.ReadDir(filepath.Join(dir, "bin")); len(kept) != 1 {
			t.Errorf("%s holds %v (%v), want only the new program", name, kept, err)
		}
	}
}
