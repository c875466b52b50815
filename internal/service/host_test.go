package service_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

func TestNodeWaitsForItsLockedDirectory(t *testing.T) {
	t.Parallel()
	for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole} {
		t.Run(string(role), func(t *testing.T) {
			dir := t.TempDir()
			lock, err := wal.Lock(dir, "its predecessor")
			testutil.Must(t, err)
			flags := []string{"--data", dir, "--allow-unsafe-filesystem"}
			p := launch(t, role, ports.Free(t), nil, append(flags, "--lock-wait", "1m")...)
			testutil.Until(t, "the node logs the holder of the lock", func() bool {
				return strings.Contains(p.output.String(), "waiting at most 1m") &&
					strings.Contains(p.output.String(), "its predecessor")
			})
			if code, _, err := get(p.address, "/livez"); err == nil {
				t.Errorf("/livez = %d while another process holds the directory, want no answer", code)
			}
			testutil.Must(t, lock.Unlock())
			awaitLive(t, p.address)
			launch(t, role, ports.Free(t), nil, flags...).wantFailure(t, "is held by "+string(role)+"1")
			p.stop(t)
		})
	}
}

func TestWaitForALockedDirectoryEndsOnSignalOrTimeout(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lock, err := wal.Lock(dir, "its predecessor")
	testutil.Must(t, err)
	defer func() { testutil.Must(t, lock.Unlock()) }()
	for name, wait := range map[string]string{"stopped": "10m", "the wait expires": "200ms", "no wait": "0"} {
		t.Run(name, func(t *testing.T) {
			p := launch(t, paxos.AcceptorRole, ports.Free(t), nil, append(dataFlags(dir), "--lock-wait", wait)...)
			if wait == "10m" {
				testutil.Until(t, "it waits", func() bool {
					return strings.Contains(p.output.String(), "waiting at most")
				})
				testutil.Must(t, p.cmd.Process.Signal(syscall.SIGTERM))
			}
			p.wantFailure(t, "is held by its predecessor")
		})
	}
}

func TestSecondProcessOnADirectoryExitsAndNamesTheHolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := launch(t, paxos.AcceptorRole, ports.Free(t), nil, dataFlags(dir)...)
	awaitLive(t, first.address)
	for name, address := range map[string]string{"at another address": ports.Free(t), "at the same address": first.address} {
		second := launch(t, paxos.AcceptorRole, address, nil, dataFlags(dir)...)
		if code := second.exitCode(t); code != 1 {
			t.Errorf("%s: exit code = %d, want 1", name, code)
		}
		for _, want := range []string{dir + " is held by acceptor1", "process "} {
			if !strings.Contains(second.output.String(), want) {
				t.Errorf("%s: the output lacks %q:\n%s", name, want, second.output.String())
			}
		}
	}
	if h := healthOf(t, first.address); h.Status != "waiting" {
		t.Errorf("health of the first process = %+v, want waiting", h)
	}
	first.stop(t)
	third := launch(t, paxos.AcceptorRole, first.address, nil, dataFlags(dir)...)
	awaitLive(t, third.address)
	third.stop(t)
}

func TestNodeExitsIfItsAddressIsInUse(t *testing.T) {
	t.Parallel()
	first := launch(t, paxos.ProposerRole, ports.Free(t), nil)
	awaitLive(t, first.address)
	launch(t, paxos.ProposerRole, first.address, nil).wantFailure(t, "--listen: listen tcp "+first.address)
}

func TestDataDirectoryInMemoryIsRefusedUnlessAllowed(t *testing.T) {
	t.Parallel()
	const memory = "/dev/shm"
	if wal.CheckFileSystem(memory) == nil {
		t.Skipf("%s is not a file system in memory here", memory)
	}
	dir, err := os.MkdirTemp(memory, "paxos-test-")
	testutil.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	launch(t, paxos.AcceptorRole, ports.Free(t), nil, "--data", dir).
		wantFailure(t, "is on tmpfs, which loses", "--allow-unsafe-filesystem")
	n := launch(t, paxos.AcceptorRole, ports.Free(t), nil, dataFlags(dir)...)
	initialise(t, n.address)
	if h := healthOf(t, n.address); h.Status != "ok" {
		t.Fatalf("/health says %+v", h)
	}
}

func TestMachineTellsSystemdThatItIsReadyAndAlive(t *testing.T) {
	t.Parallel()
	name := "@" + filepath.Base(filepath.Dir(t.TempDir())) // an abstract socket, since a path may be too long
	systemd, err := net.ListenPacket("unixgram", name)
	testutil.Must(t, err)
	defer func() { _ = systemd.Close() }()
	testutil.Must(t, systemd.SetDeadline(time.Now().Add(time.Minute)))
	await := func(state string) {
		for message, n := make([]byte, 4096), 0; !strings.Contains(string(message[:n]), state); {
			n, _, err = systemd.ReadFrom(message)
			testutil.Must(t, err)
		}
	}
	address := fmt.Sprint("127.0.0.1:", 6001+ports.Offset(t))
	spawn(t, "machine", address, append([]string{"env", "NOTIFY_SOCKET=" + name, "WATCHDOG_USEC=1000000", os.Args[0],
		"--machine", "m1", "--machines", "m1=" + address, "--local"}, dataFlags(t.TempDir())...))
	await("READY=1")
	if code, body, err := get(address, "/machine/readyz"); code != http.StatusOK {
		t.Errorf("READY=1 was sent, but /machine/readyz = %d %s (%v)", code, body, err)
	}
	await("WATCHDOG=1")
}
