package assembly

import (
	"os"
	"testing"

	"paxos/test/support/testutil"
)

// A directory belongs either to the key-value store or to a program with its own state machine (custom).
func TestClaimDirectoryKeepsTheStoreAndReplicasApart(t *testing.T) {
	for _, custom := range []bool{false, true} {
		dir := t.TempDir()
		testutil.Must(t, OS().claimDirectory(dir, custom), os.Mkdir(dir+"/learner", 0o700))
		if OS().claimDirectory(dir, !custom) == nil {
			t.Errorf("a directory claimed with custom=%v was accepted for the other kind of program", custom)
		}
		testutil.Must(t, OS().claimDirectory(dir, custom))
	}
}
