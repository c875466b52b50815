//go:build full

package scripts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

func TestDirectoryOfAStoppedClusterDoesNotReachAnotherAtItsPorts(t *testing.T) {
	running, stopped := cluster(t).Dir(), t.TempDir()
	disk := filepath.Join(stopped, "data", "acceptor1")
	testutil.Must(t, os.MkdirAll(disk, 0o700))
	for _, name := range []string{"local.json", "addresses"} {
		testutil.Must(t, os.Symlink(filepath.Join(running, name), filepath.Join(stopped, name)))
	}
	in := func(dir string) script { return script{name: "paxos-client.sh", env: []string{"PAXOS_DATA=" + dir}} }
	in(running).run(t, "send", "ours").want(t, 0)
	in(stopped).run(t, "send", "theirs").want(t, 2, "there is no cluster in")
	identity := `{"cluster": "` + strings.Repeat("07", 16) + `"}`
	testutil.Must(t, os.WriteFile(filepath.Join(disk, "identity"), []byte(identity), 0o600))
	in(stopped).run(t, "send", "theirs").want(t, 1, "a stranger answers")
}
