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

func TestLocalClusterComesBeforeKubernetesOnlyWhileItRuns(t *testing.T) {
	t.Parallel()
	c, stopped := cluster(t), t.TempDir()
	k := onKubernetes(t, c)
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
