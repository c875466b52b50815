//go:build release

package release

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestTheLastReleaseLeavesARaisedClusterAlone takes the last release that does not read today's version. While one
// node runs that release, the version cannot be raised. After the raise, its programs name the release that is needed,
// and change nothing on any disk.
func TestTheLastReleaseLeavesARaisedClusterAlone(t *testing.T) {
	older := slices.DeleteFunc(slices.Clone(All), func(r Release) bool {
		return r.Version >= int(paxos.Reads)
	})
	forReleases(t, older[len(older)-1:], raiseVersion)
}

func raiseVersion(t *testing.T, old, now Programs) {
	m := start(t, old, now, local.Options{Args: []string{"--snapshot-slots=20"}}, "client1")
	learner, _ := m.Node("learner1")
	service, _ := m.Node("client2")
	c, err := client.New([]string{service.Address})
	testutil.Must(t, err)
	put := func(value string) {
		t.Helper()
		for range 50 {
			_, err := c.Put(t.Context(), "key", value)
			testutil.Must(t, err)
		}
	}
	put("before")
	m.await("learner1", "client1 is missed", func(paxos.NodeID) string {
		_, err := c.RaiseVersion(t.Context(), learner.Address)
		if !errors.Is(err, client.ErrConflict) || !strings.Contains(err.Error(), "[client1]") ||
			!strings.Contains(err.Error(), testutil.Hint("upgrade them first")) {
			return errorText(err)
		}
		return ""
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	testutil.Must(t, m.Stop(ctx, "client1"))
	m.switchTo()
	testutil.Must(t, m.Start("client1"))
	m.await("learner1", "the version is raised", func(paxos.NodeID) string {
		v, err := c.RaiseVersion(t.Context(), learner.Address)
		if err != nil || v.Version != paxos.Reads {
			return errorText(err)
		}
		return ""
	})
	put("after")
	dirs := map[paxos.NodeID]string{}
	for _, n := range m.Nodes() {
		if n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole {
			dirs[n.ID] = m.DataDir(n.ID)
			m.await(n.ID, string(n.ID)+" has heard of it", func(id paxos.NodeID) string {
				if s, _, err := wal.ReadIdentity(wal.OS(), dirs[id]); err != nil || s.Version != paxos.Reads ||
					n.Role == paxos.AcceptorRole && s.Configuration == nil {
					return "its identity does not say so: " + errorText(err)
				}
				return ""
			})
		}
	}
	testutil.Must(t, m.Stop(ctx))
	for id, dir := range dirs {
		before := files(t, dir)
		n, _ := m.Node(id)
		said := startOld(t, old, n, dir)
		cause := fmt.Sprintf("release %d or a later one", paxos.Reads)
		if !strings.Contains(said, cause) || strings.Contains(said, "emptied") {
			t.Errorf("the last release's %s says %s", id, said)
		}
		if !maps.Equal(before, files(t, dir)) {
			t.Errorf("the last release's %s changed something", id)
		}
	}
	m.begin()
	if got, err := c.Get(t.Context(), "key"); err != nil || *got.Value != "after" {
		t.Errorf("afterwards: %+v, %v", got, err)
	}
	m.alike()
}

func errorText(err error) string {
	if err == nil {
		return "no error"
	}
	return err.Error()
}

// startOld starts a node of the last release on a directory, and returns what it says before it ends.
func startOld(t *testing.T, old Programs, n local.Node, dir string) string {
	t.Helper()
	c := exec.Command(old.Ctl, "node", string(n.Role), "--id", string(n.ID), "--data", dir, "--allow-unsafe-filesystem",
		"--listen", n.Address)
	var said bytes.Buffer
	c.Stdout, c.Stderr = &said, &said
	testutil.Must(t, c.Start())
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()
	select {
	case err := <-ended:
		if err == nil {
			t.Errorf("%s ended: %v", n.ID, err)
		}
	case <-time.After(testutil.Patience):
		t.Errorf("%s goes on", n.ID)
		testutil.Must(t, c.Process.Signal(syscall.SIGTERM))
		<-ended
	}
	return said.String()
}

// files are the digests of all files but the lock, which bears the name of who took it last.
func files(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	found := map[string][sha256.Size]byte{}
	testutil.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "LOCK" {
			return err
		}
		b, err := os.ReadFile(path)
		found[path] = sha256.Sum256(b)
		return err
	}))
	return found
}
