package assembly

import (
	"os"
	"testing"

	"paxos/test/support/testutil"
)

func TestClaimDirectoryKeepsTheStoreAndReplicasApart(t *testing.T) {
	for _, custom := range []bool{false, true} {
		dir := t.TempDir()
		testutil.Must(t, OS().claimDirectory(dir, custom), os.Mkdir(dir+"/learner", 0o700))
		if OS().claimDirectory(dir, !custom) == nil {
			t.Errorf("the other kind takes the directory (custom: %v)", custom)
		}
		testutil.Must(t, OS().claimDirectory(dir, custom))
	}
}
