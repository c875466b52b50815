//go:build release

package ctl

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// mountOverlay returns an empty directory on overlayfs, the file system of containers. Mounting needs root.
func mountOverlay(t *testing.T) string {
	t.Helper()
	layers, dir := t.TempDir(), t.TempDir()
	// The layers cannot be on overlayfs, and the temporary directory may be. So put them on a tmpfs.
	testutil.Must(t, syscall.Mount("tmpfs", layers, "tmpfs", 0, ""))
	t.Cleanup(func() { testutil.Must(t, syscall.Unmount(layers, syscall.MNT_DETACH)) })
	for _, name := range []string{"lower", "upper", "work"} {
		testutil.Must(t, syscall.Mkdir(filepath.Join(layers, name), 0o700))
	}
	options := fmt.Sprintf("lowerdir=%s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work", layers)
	testutil.Must(t, syscall.Mount("overlay", dir, "overlay", 0, options))
	t.Cleanup(func() { testutil.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

func TestLocalUpWarnsOfAnOverlayThatAServerRefuses(t *testing.T) {
	t.Parallel()
	offset := ports.Offset(t)
	sb := &sandbox{t: t, dir: mountOverlay(t), portOffset: strconv.Itoa(offset)}
	t.Cleanup(func() { sb.run("local", "down") })
	got := sb.mustRun(ExitOK, "local", "up", "--detach", "--port-offset", sb.portOffset)
	if !strings.Contains(fmt.Sprint(got), "is on overlayfs, so the data is lost with this container") {
		t.Errorf("no warning: %v", got)
	}
	sb.runUntil(ExitOK, "put", "color", "green")
	sb.mustRun(ExitOK, "local", "down")

	got = sb.run("node", "acceptor", "--id", "acceptor1", "--listen", fmt.Sprint("127.0.0.1:", 4001+offset))
	if got.code == ExitOK || !strings.Contains(fmt.Sprint(got), "is on overlayfs, which loses") {
		t.Errorf("a server must refuse the directory: %v", got)
	}
}
