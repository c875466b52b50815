package service_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"paxos/internal/service"
	"paxos/internal/store/storeconfig"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// runAlone runs a cluster of one machine in this process. It returns the client service's address, and a function that
// stops the machine.
func runAlone(t *testing.T, dir string, log *output) (address string, end func() error) {
	address = fmt.Sprint("127.0.0.1:", 6001+ports.Offset(t))
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	m := storeconfig.MachineFlags(set)
	testutil.Must(t, set.Parse([]string{"--machine", "m1", "--machines", "m1=" + address, "--data", dir, "--local",
		"--allow-unsafe-filesystem"}), m.Check())
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- service.RunMachine(ctx, m, service.OS(log)) }()
	end = sync.OnceValue(func() error { stop(); return <-ended })
	t.Cleanup(func() { _ = end() })
	return address, end
}

func untilAnswer(t *testing.T, address, path string, status int, text string) {
	t.Helper()
	testutil.Until(t, fmt.Sprintf("%s answers %d with %q", path, status, text), func() bool {
		code, body, _ := get(address, path)
		return code == status && strings.Contains(string(body), text)
	})
}

func TestMachineAloneInitialisesItselfAndKeepsItsData(t *testing.T) {
	t.Parallel()
	dir, log := t.TempDir(), &output{}
	address, end := runAlone(t, dir, log)
	testutil.Until(t, "a value is taken", func() bool {
		code, _, _ := post(address, "/send", `{"value":"teste123"}`)
		return code == http.StatusOK
	})
	untilAnswer(t, address, "/machine/readyz", http.StatusOK, "ok")
	untilAnswer(t, address, "/machine/livez", http.StatusOK, "ok")
	_, metrics, err := get(address, "/machine/metrics")
	testutil.Must(t, err, end())
	for line, want := range map[string]int{"\ngo_goroutines ": 1, "\npaxos_loop_turns_total{": 4} {
		if got := strings.Count(string(metrics), line); got != want {
			t.Errorf("/machine/metrics has %q %d times, want %d", line, got, want)
		}
	}
	var stopped []string
	for line := range strings.Lines(log.String()) {
		if _, node, found := strings.Cut(line, `"msg":"stopping","node":"`); found {
			stopped = append(stopped, node[:strings.Index(node, `"`)])
		}
	}
	if got := strings.Join(stopped, " "); got != "m1-proposer m1-client m1-learner m1-acceptor" {
		t.Errorf("the nodes stopped in the order %s", got)
	}
	if !strings.Contains(log.String(), "survives no lost disk") {
		t.Errorf("the log has no warning:\n%s", log)
	}
	address, end = runAlone(t, dir, log)
	untilAnswer(t, address, "/read", http.StatusOK, "teste123")
	testutil.Must(t, end())

	_, end = runAlone(t, filepath.Join(dir, "acceptor"), log)
	if err := end(); !errors.Is(err, service.ErrUsage) || !strings.Contains(err.Error(), "single node (m1-acceptor)") {
		t.Errorf("in the directory of an acceptor: %v", err)
	}
}

func TestMachineAloneRefusesToGrow(t *testing.T) {
	t.Parallel()
	address, _ := runAlone(t, t.TempDir(), &output{})
	untilAnswer(t, address, "/machine/readyz", http.StatusOK, "ok")
	learner := fmt.Sprint("127.0.0.1:", netip.MustParseAddrPort(address).Port()-1000)
	const change = `{"acceptors":["m1-acceptor"],"learners":["m1-learner","m2-learner"]}`
	testutil.Until(t, "the change is refused with its way out", func() bool {
		code, body, _ := post(learner, "/members", change)
		return code == http.StatusConflict && strings.Contains(string(body), "start m1 with --join")
	})
}

func TestMachineTellsSystemdThatItIsReadyAndAlive(t *testing.T) {
	name := "@" + filepath.Base(filepath.Dir(t.TempDir())) // an abstract socket, since a path may be too long
	systemd, err := net.ListenPacket("unixgram", name)
	testutil.Must(t, err)
	defer func() { _ = systemd.Close() }()
	testutil.Must(t, systemd.SetDeadline(time.Now().Add(time.Minute)))
	t.Setenv("NOTIFY_SOCKET", name)
	t.Setenv("WATCHDOG_USEC", "1000000")
	await := func(state string) {
		for message, n := make([]byte, 4096), 0; !strings.Contains(string(message[:n]), state); {
			n, _, err = systemd.ReadFrom(message)
			testutil.Must(t, err)
		}
	}
	address, _ := runAlone(t, t.TempDir(), &output{})
	await("READY=1")
	if code, body, err := get(address, "/machine/readyz"); code != http.StatusOK {
		t.Errorf("systemd was told too early: %d %s (%v)", code, body, err)
	}
	await("WATCHDOG=1")
}
