//go:build full

package replica_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// hookedWriter calls a function before each write.
type hookedWriter struct {
	io.Writer
	hook func()
}

func (w hookedWriter) Write(b []byte) (int, error) {
	w.hook()
	return w.Writer.Write(b)
}

func TestBackupOfADiskMachineIsRestored(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(3), func(t *testing.T, c diskCluster) {
		proposeOnce(t, c.replica(0), "key", "a")
		ctx, cancel := context.WithCancel(t.Context())
		if err := c.replica(1).Backup(ctx, hookedWriter{io.Discard, cancel}); !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled backup: %v", err)
		}
		var backup bytes.Buffer
		testutil.Must(t, c.replica(1).Backup(t.Context(), hookedWriter{&backup, func() {
			if backup.Len() == 0 {
				propose(t, c.replica(1), "a") // too late for the backup
				c.Sleep(3 * time.Second)
			}
		}}))
		for _, h := range c.Hosts {
			h.Stop()
		}
		clear(c.disks)
		restoreOnNewDisks(t, c.Cluster, backup.Bytes())
		proposeOnce(t, c.replica(2), "key", "a")
		for i := range c.Hosts {
			c.wantCount(t, i, "a", 1)
		}
	})
}

func TestBackupOfADiskMachineNeedsItsFiles(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(3), func(t *testing.T, c diskCluster) {
		survivor, dir := c.Hosts[0], t.TempDir()
		propose(t, survivor.Replica(), "a")
		for _, h := range c.Hosts {
			h.Stop()
		}
		for _, name := range survivor.Disk.Files() {
			content, err := survivor.Disk.Content(name)
			testutil.Must(t, err, os.WriteFile(filepath.Join(dir, filepath.Base(name)), content, 0o600))
		}
		if result := c.Paxosctl("restore", dir); result.Code != 2 || !strings.Contains(result.Err, "backup --stale") {
			t.Error(result)
		}
		survivor.Start()
		testutil.Must(t, survivor.Replica().ReadStale(timeoutCtx(t, time.Second), func() {}))
		result := survivor.Paxosctl("backup", "--stale", "-")
		if result.Code != 0 {
			t.Fatal(result.Err)
		}
		survivor.Stop()
		clear(c.disks)
		restoreOnNewDisks(t, c.Cluster, []byte(result.Out))
		c.wantCount(t, 1, "a", 1)
	})
}
