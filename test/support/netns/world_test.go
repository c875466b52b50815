//go:build full

package netns_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// A world is a test network, with one Linux network namespace for each host.
//
// roleVariable makes the test binary act as a helper on a host, or as a process that is killed while it owns a world.
const roleVariable = "PAXOS_TEST_NETNS"

func TestMain(m *testing.M) {
	var err error
	switch role, value, _ := strings.Cut(os.Getenv(roleVariable), " "); role {
	case "":
		os.Exit(m.Run())
	case "receive":
		err = receiveDatagrams()
	case "send":
		err = sendDatagrams()
	case "serve":
		err = http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) }))
	case "world":
		err = holdWorldUntilKilled(value)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// receiveDatagrams prints the datagrams that arrive.
func receiveDatagrams() error {
	conn, err := net.ListenPacket("udp", ":7000")
	if err != nil {
		return err
	}
	fmt.Println("ready")
	for b := make([]byte, 100); ; {
		n, _, err := conn.ReadFrom(b)
		if err != nil {
			return err
		}
		fmt.Printf("%s\n", b[:n])
	}
}

// sendDatagrams sends a datagram for each line "HOST:PORT TEXT".
func sendDatagrams() error {
	conn, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		to, text, _ := strings.Cut(lines.Text(), " ")
		address, err := net.ResolveUDPAddr("udp", to)
		if err != nil {
			return err
		}
		if _, err := conn.WriteTo([]byte(text), address); err != nil {
			return err
		}
	}
	return nil
}

// holdWorldUntilKilled creates a world with a running process, and waits to be killed.
func holdWorldUntilKilled(prefix string) error {
	w, err := netns.New(prefix, "one", "two")
	if err != nil {
		return err
	}
	// The process must outlive this one. So it is not started with World.Command, whose processes die with their
	// parent.
	orphan := exec.Command("ip", "netns", "exec", prefix+".two", "sleep", "600")
	if err := orphan.Start(); err != nil {
		return err
	}
	fmt.Println(orphan.Process.Pid)
	_, err = io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, w.Close())
}

func skipUnlessPossible(t *testing.T) {
	t.Helper()
	if err := netns.Possible(); err != nil {
		t.Skipf("!!! %v: networks of namespaces are NOT tested", err)
	}
}

func newWorld(t *testing.T, hosts ...string) *netns.World {
	t.Helper()
	skipUnlessPossible(t)
	w, err := netns.NewFree("netns-test", hosts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
	return w
}

func link(from, to string) netns.Link { return netns.Link{From: from, To: to} }

// linksOf returns the links between a host and others, in both directions.
func linksOf(host string, others ...string) (links []netns.Link) {
	for _, other := range others {
		links = append(links, link(host, other), link(other, host))
	}
	return links
}

// startHelper starts the test binary on a host, in a helper role.
func startHelper(t *testing.T, w *netns.World, host, role string) (io.Writer, *bufio.Scanner) {
	t.Helper()
	cmd := w.Command(t.Context(), host, os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), roleVariable+"="+role), os.Stderr
	in, err := cmd.StdinPipe()
	testutil.Must(t, err)
	out, err := cmd.StdoutPipe()
	testutil.Must(t, err)
	testutil.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return in, bufio.NewScanner(out)
}

func TestHostNetworkIsUnchanged(t *testing.T) {
	w := newWorld(t, "one", "two")
	testutil.Must(t, w.Cut(link("one", "two")))
	conn, err := w.Dial(t.Context(), "udp", "one:9")
	testutil.Must(t, err)
	testutil.Must(t, conn.Close())
	for _, command := range []string{"ip addr", "ip route show table all", "ip neigh", "iptables-save"} {
		argv := strings.Fields(command)
		out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
		testutil.Must(t, err)
		if bytes.Contains(out, []byte("10.77.0.")) {
			t.Errorf("%s shows the world's network:\n%s", command, out)
		}
	}
	for range 100 { // no thread may be left in another namespace
		addresses, err := net.InterfaceAddrs()
		testutil.Must(t, err)
		for _, a := range addresses {
			if strings.HasPrefix(a.String(), "10.77.0.") {
				t.Fatalf("this process has %v", a)
			}
		}
	}
}

func TestLeftoversOfADeadProcessAreRemoved(t *testing.T) {
	skipUnlessPossible(t)
	name := "netns-test-of-" + strconv.Itoa(os.Getpid()) // the test removes it in the end
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), roleVariable+"=world "+name), os.Stderr
	_, err := cmd.StdinPipe()
	testutil.Must(t, err)
	out, err := cmd.StdoutPipe()
	testutil.Must(t, err)
	testutil.Must(t, cmd.Start())
	line := bufio.NewScanner(out)
	line.Scan()
	pid, err := strconv.Atoi(line.Text())
	testutil.Must(t, err)
	if _, err := netns.New(name, "one"); !errors.Is(err, netns.ErrInUse) {
		t.Errorf("a world was recreated while its owner runs: %v", err)
	}
	testutil.Must(t, syscall.Kill(pid, 0))
	testutil.Must(t, cmd.Process.Kill())
	_ = cmd.Wait()
	w, err := netns.New(name, "one")
	testutil.Must(t, err)
	if err := w.Cut(link("one", "two")); err == nil || !strings.Contains(err.Error(), `no host "two"`) {
		t.Errorf("the old world's host still exists: %v", err)
	}
	testutil.Must(t, w.Close())
	isDead := func() bool { // a zombie counts as dead
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || bytes.Contains(stat, []byte(") Z "))
	}
	testutil.Until(t, "the old world's process has ended", isDead)
	if left, _ := exec.Command("ip", "netns", "list").Output(); bytes.Contains(left, []byte(name+".")) {
		t.Errorf("the old world's namespaces still exist:\n%s", left)
	}
}

func TestCommandsDieWithTheirWorld(t *testing.T) {
	skipUnlessPossible(t)
	w, err := netns.NewFree("netns-test", "one")
	testutil.Must(t, err)
	cmd := w.Command(t.Context(), "one", "sleep", "600")
	testutil.Must(t, cmd.Start())
	testutil.Must(t, w.Close())
	if err := cmd.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("the command ended with %v, want it to be killed", err)
	}
}

func TestWorldsOnOneMachineAreIndependent(t *testing.T) {
	one := newWorld(t, "one")
	two := newWorld(t, "one")
	if err := one.Command(t.Context(), "one", "ip", "link", "set", "eth0", "down").Run(); err != nil {
		t.Fatal(err)
	}
	out, err := two.Command(t.Context(), "one", "ip", "link", "show", "eth0").Output()
	if err != nil || !bytes.Contains(out, []byte(",UP")) {
		t.Errorf("a link that was set down in one world is down in the other too: %v: %s", err, out)
	}
}

func TestWrongNamesAreRefused(t *testing.T) {
	for _, c := range []struct {
		prefix, hosts, want string
	}{
		{"", "one", `prefix "": 1 to 63 letters`}, {"a.b", "one", `prefix "a.b"`}, {"a/b", "one", `prefix "a/b"`},
		{"-a", "one", `prefix "-a"`},
		{"a", "", "0 hosts: 1 to 250"}, {"a", strings.Repeat("x ", 251), "251 hosts"}, {"a", "b/c", `host "b/c"`},
		{"a", "b b", `host "b": the name is taken`},
		{"a", "bridge", `host "bridge": the name is taken`}, {"a", strings.Repeat("x", 64), "1 to 63"},
	} {
		if _, err := netns.New(c.prefix, strings.Fields(c.hosts)...); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("New(%q, %q) = %v, want an error with %q", c.prefix, c.hosts, err, c.want)
		}
	}
	w := newWorld(t, "one", "two")
	for name, err := range map[string]error{
		"cut": w.Cut(link("one", "three")), "heal": w.Heal(link("three", "one")), "itself": w.Cut(link("one", "one")),
		"command": w.Command(t.Context(), "three", "true").Run(),
	} {
		if err == nil {
			t.Errorf("%s succeeds for an unknown host", name)
		}
	}
	if _, err := w.Dial(t.Context(), "tcp", "three:80"); err == nil ||
		!strings.Contains(err.Error(), `no host "three"`) {
		t.Errorf("dial: %v", err)
	}
}
