//go:build release

package integration

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/testutil"
	"paxos/test/support/users"
)

// capture is a packet socket in the test's network namespace. The kernel keeps the packets until they are read.
type capture int

func startCapture(t *testing.T) capture {
	t.Helper()
	ip := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, int(ip))
	testutil.Must(t, err)
	t.Cleanup(func() { _ = unix.Close(fd) })
	testutil.Must(t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 256<<20))
	return capture(fd)
}

// flow is one direction between two ports.
type flow struct{ protocol, from, to int }

// flows returns the payload of each flow so far. It joins the packets, so that a text is found even if it spans two.
func (fd capture) flows(t *testing.T) map[flow][]byte {
	t.Helper()
	flows, packet, size := map[flow][]byte{}, make([]byte, 1<<18), 0
	for {
		n, err := unix.Read(int(fd), packet)
		if errors.Is(err, unix.EAGAIN) {
			break
		}
		testutil.Must(t, err)
		segment, header := packet[4*int(packet[0]&15):n], 8 // skip the IP header; UDP and ICMP have 8 more bytes
		f := flow{int(packet[9]), int(binary.BigEndian.Uint16(segment)), int(binary.BigEndian.Uint16(segment[2:]))}
		if f.protocol == unix.IPPROTO_TCP {
			header = 4 * int(segment[12]>>4)
		}
		flows[f], size = append(flows[f], segment[header:]...), size+n
	}
	stats, err := unix.GetsockoptTpacketStats(int(fd), unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err != nil || stats.Drops > 0 {
		t.Fatalf("the capture dropped packets: %+v, %v", stats, err)
	}
	t.Logf("captured: %d packets, %d bytes, %d flows", stats.Packets, size, len(flows))
	return flows
}

// containsSecret reports whether text contains the secret: literally, in hex, or at any offset within base64.
func containsSecret(text, secret string) bool {
	digits := hex.EncodeToString([]byte(secret))
	forms := []string{secret, digits, strings.ToUpper(digits)}
	for skip := range 3 {
		groups := []byte(secret[skip : skip+(len(secret)-skip)/3*3])
		forms = append(forms, base64.StdEncoding.EncodeToString(groups), base64.URLEncoding.EncodeToString(groups))
	}
	return slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(text, form) })
}

// withAuditLogs is a script that gives each node an audit log of its own, in the cluster's directory.
const withAuditLogs = `PAXOS_AUDIT_LOG="$5.audit" exec "$@"`

func TestNoSecretIsInTrafficOrLogs(t *testing.T) {
	t.Parallel()
	if !runInNetworkNamespace(t) {
		return
	}
	runSystemCommand(t, "ip link set lo up")
	// The run without TLS is the control: it must reveal everything that the run with TLS must hide.
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", secure), func(t *testing.T) {
			socket := startCapture(t)
			c := startClusterAsGiven(t, local.Options{TLS: secure, Program: viaShellScript(withAuditLogs),
				Args: []string{"--log-level", "debug"}})
			c.enableUsers("known/", "values/")
			secrets := c.useSecrets()
			c.searchLogs(secrets)
			c.must(c.Kill())
			// Without encryption, gossip shows the nodes' names.
			secrets["name in gossip"] = "acceptor1/"
			c.searchTraffic(socket.flows(t), secrets)
		})
	}
}

// useSecrets writes and reads a value in many ways, some of which are refused. It returns the secrets by name.
func (c *cluster) useSecrets() map[string]string {
	ctx, value, wrongPassword := harness.Context(c.t), rand.Text(), rand.Text()
	login, err := c.Store().Login(ctx, time.Hour)
	c.must(err)
	clientWith := func(credentials client.Option) *client.Client {
		return c.StoreWith(nil, append(c.userOptions(), credentials)...)
	}
	expect := func(want error) func(any, error) {
		return func(_ any, err error) {
			if c.t.Helper(); !errors.Is(err, want) {
				c.t.Fatalf("want %v, got %v", want, err)
			}
		}
	}
	c.must(c.Kill("learner2")) // so that it gets the value by catch-up
	withoutStream := c.StoreWith(nil, client.WithHTTPClient(c.HTTP))
	for _, store := range []*client.Client{withoutStream, clientWith(client.WithToken(login.Token))} {
		expect(nil)(store.Put(ctx, "known/key", value))
		expect(nil)(store.Swap(ctx, "known/key", value, value))
		expect(nil)(store.Append(ctx, "known/list", value))
		expect(nil)(store.Txn(ctx, client.Txn{Then: []client.Operation{client.ThenPut("known/txn", value)}}))
		expect(client.ErrConflict)(store.Increment(ctx, "known/key", 1))
		expect(client.ErrDenied)(store.Put(ctx, "elsewhere", value))
	}
	expect(client.ErrDenied)(clientWith(client.WithUser(users.Name, wrongPassword)).Put(ctx, "known/key", value))
	c.Within(5*time.Second, "the value is sent", func() bool {
		outcome, _, _ := c.Send("client2", value, harness.SendTimeout)
		return outcome == history.Acknowledged
	})
	c.must(c.Start("learner2"))
	for _, id := range append(c.IDs(paxos.LearnerRole), c.IDs(paxos.ClientRole)...) {
		if got, err := c.Store(id).Get(ctx, "known/key"); err != nil || got.Text() != value {
			c.t.Fatalf("Get at %s = %+v, %v; want the written value", id, got, err)
		}
	}
	for changes, err := range c.Store().Watch(ctx, client.Prefix("known/"), client.WatchFrom(uint64(1))) {
		if c.must(err); len(changes.Events) > 0 {
			break
		}
	}
	return map[string]string{"value": value, "password": users.Password, "wrong password": wrongPassword,
		"token": login.Token}
}

// searchLogs fails the test if a secret appears in any node's logs, audit log, metrics or health.
func (c *cluster) searchLogs(secrets map[string]string) {
	texts := map[string]string{}
	for _, id := range c.IDs("") {
		for _, path := range []string{"/view-logs?limit=10000", "/view-logs?format=text", "/metrics", "/health"} {
			texts[string(id)+path] = c.getBody(id, path)
		}
		texts[string(id)+".log"] = c.readLog(id)
	}
	for _, id := range append(c.IDs(paxos.LearnerRole), c.IDs(paxos.ClientRole)...) {
		name := string(id) + ".audit"
		c.Within(2*time.Second, name+" names the key", func() bool {
			text, err := os.ReadFile(filepath.Join(c.Dir(), name))
			c.must(err)
			texts[name] = string(text)
			return strings.Contains(texts[name], "known/key")
		})
	}
	for where, text := range texts {
		for name, secret := range secrets {
			if containsSecret(text, secret) {
				c.t.Errorf("the %s is in %s", name, where)
			}
		}
	}
	c.t.Logf("%d logs and pages were searched", len(texts))
}

// searchTraffic checks that the captured traffic has no secret with TLS, and every secret without TLS.
func (c *cluster) searchTraffic(flows map[flow][]byte, secrets map[string]string) {
	valueSeenAtAcceptors := false // only other nodes send values to acceptors
	for name, secret := range secrets {
		found := 0
		for f, payload := range flows {
			if containsSecret(string(payload), secret) {
				found++
				valueSeenAtAcceptors = valueSeenAtAcceptors || name == "value" && c.isAtAcceptor(f)
			}
		}
		c.t.Logf("the %s is in %d flows", name, found)
		if hidden := found == 0; hidden != c.Options.TLS {
			c.t.Errorf("the %s must be hidden with TLS, and seen without", name)
		}
	}
	if !c.Options.TLS && !valueSeenAtAcceptors {
		c.t.Error("without TLS the value must be visible between nodes, but the capture lacks it")
	}
}

func (c *cluster) isAtAcceptor(f flow) bool {
	return slices.ContainsFunc(c.IDs(paxos.AcceptorRole), func(id paxos.NodeID) bool {
		return f.to == c.port(id) || f.from == c.port(id)
	})
}

// inNamespaceVariable is set in the test's second process, which runs in the network namespace.
const inNamespaceVariable = "PAXOS_TEST_NETWORK"

// runInNetworkNamespace runs the test again in a new network namespace, and returns false. In that second process it
// returns true at once.
func runInNetworkNamespace(t *testing.T) bool {
	t.Helper()
	if os.Getenv(inNamespaceVariable) != "" {
		return true
	}
	if os.Getuid() != 0 {
		t.Skip("!!! only root can make networks: this is NOT tested")
	}
	for _, tool := range []string{"ip", "setpriv"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("!!! there is no %s (iproute2, util-linux): this is NOT tested", tool)
		}
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.count=1", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), inNamespaceVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatalf("the test failed in its network namespace: %v", err)
	}
	if strings.Contains(string(out), "no tests to run") {
		t.Fatal("no test ran in the network namespace")
	}
	return false
}

// runSystemCommand runs a command that must succeed.
func runSystemCommand(t *testing.T, words string) {
	t.Helper()
	argv := strings.Fields(words)
	if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", words, err, out)
	}
}

// port returns the port on which a node listens.
func (c *cluster) port(id paxos.NodeID) int {
	n, _ := c.Node(id)
	_, text, err := net.SplitHostPort(n.Address)
	c.must(err)
	port, err := strconv.Atoi(text)
	c.must(err)
	return port
}
