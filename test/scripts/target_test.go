//go:build full

package scripts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// The script prefers a local cluster in ./paxos-data to Kubernetes, but only while that cluster runs. The stopped
// cluster has a stale pid file, whose pid another process has reused.
func TestLocalClusterComesBeforeKubernetesOnlyWhileItRuns(t *testing.T) {
	t.Parallel()
	c, stopped := sharedCluster(t), t.TempDir()
	k := newFakeKubernetes(t, c)
	testutil.Must(t, os.Mkdir(filepath.Join(stopped, "run"), 0o700))
	reused := fmt.Appendf(nil, "%d earlier\n", os.Getpid())
	testutil.Must(t, os.WriteFile(filepath.Join(stopped, "run", "client1.pid"), reused, 0o600))
	for dir, want := range map[string]bool{c.Dir(): false, stopped: true} {
		menu := script{name: "paxos-client.sh", env: k.env()}.command(t, "leader")
		testutil.Must(t, os.Symlink(dir, filepath.Join(menu.Dir, "paxos-data")))
		out, err := menu.CombinedOutput()
		if err != nil || strings.Contains(string(out), "context kind-paxos") != want {
			t.Errorf("want Kubernetes: %v; %v\n%s", want, err, out)
		}
	}
}
