//go:build full

package ctl

import (
	"context"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

const testLeaseID = "0000000000000001"

// requiredArguments are the arguments without which a command stops before it looks for its cluster.
var requiredArguments = map[string]string{
	"append": "k 1", "backup": "out", "burn": "k", "cas": "k a b", "compact": "1", "del": "k --prefix", "elect": "e v",
	"get": "k", "import": "keys.jsonl", "incr": "k", "lease grant": "10s", "lease info": testLeaseID,
	"lease keep-alive": testLeaseID, "lease revoke": testLeaseID, "backup changes": "k",
	"lock": "l", "login": "u --password-file password", "member add": "m4",
	"member quorum": "--write 2", "member remove": "m3", "member replace": "m3=m4", "outcome": "k", "put": "k v",
	"quota remove": "p", "quota set": "p 1MiB",
	"restore": "backup", "role add": "r", "role delete": "r", "role get": "r", "role grant": "r read k",
	"role revoke": "r k", "scene": "election", "send": "v", "service run": "s --port 1", "txn": "txn.json",
	"ui": "--no-browser", "user add": "u --no-password", "user delete": "u", "user get": "u", "user grant-role": "u r",
	"user passwd": "u --no-password", "user revoke-role": "u r", "version": "--raise", "watch": "k",
	"local add": "m4", "local cut": "m1", "local kill": "m1", "local pause": "m1", "local remove": "m1",
	"local stop": "m1", "propose": "v", "certs revoke": "user.crt",
}

// commandLinesWithFlag returns a command line for each command below cmd that has a flag.
func commandLinesWithFlag(cmd *cobra.Command, flag string) (lines []string) {
	if name := strings.TrimPrefix(cmd.CommandPath(), "paxosctl "); cmd.Flags().Lookup(flag) != nil {
		lines = append(lines, name+" "+requiredArguments[name])
	}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			lines = append(lines, commandLinesWithFlag(sub, flag)...)
		}
	}
	return lines
}

// foreignServer is a server of another cluster, which listens at all ports of a stopped local cluster in ./paxos-data.
type foreignServer struct {
	address          string
	requests         atomic.Int32
	withoutClusterID atomic.Int32 // requests without the stopped cluster's id
}

// startForeignServer changes to a new directory with a stopped local cluster and the files that requiredArguments name,
// and starts the server.
func startForeignServer(t *testing.T) *foreignServer {
	certificate := &pem.Block{Type: "CERTIFICATE", Bytes: authority.New(t).User(t, "u").Leaf.Raw}
	var backup strings.Builder
	_, err := snapshot.Write(&backup, snapshot.Header{Cluster: paxos.ClusterID{8}, Slot: 1}, newState(t, 1))
	testutil.Must(t, err)
	t.Chdir(t.TempDir())
	t.Setenv("KUBECONFIG", "none")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	options, id := local.Options{Dir: "paxos-data", PortOffset: ports.Offset(t), Machines: 1}, paxos.ClusterID{7}
	c, err := local.New(options)
	testutil.Must(t, err)
	disk := c.DataDir("m1-acceptor")
	testutil.Must(t, os.MkdirAll(disk, 0o700), wal.WriteIdentity(wal.OS(), disk, wal.StoredIdentity{
		Identity: paxos.Identity{Standing: paxos.Forming, Cluster: id, Node: "m1-acceptor", Store: 1}}))
	for name, text := range map[string]string{
		"paxos-data/local.json": fmt.Sprintf(`{"port_offset":%d,"machines":1}`, options.PortOffset),
		"keys.jsonl":            `{"key":"k","value":"v"}`,
		"txn.json":              `{"then":[{"put":{"key":"k","value":"v"}}]}`,
		"password":              "secret",
		"user.crt":              string(pem.EncodeToMemory(certificate)),
		"backup":                backup.String(),
	} {
		testutil.Must(t, os.WriteFile(name, []byte(text), 0o600))
	}
	s := &foreignServer{address: c.NodesWithRole(paxos.ClientRole)[0].Address}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.requests.Add(1); r.Header.Get(client.HeaderCluster) != id.String() {
			s.withoutClusterID.Add(1)
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"type":"urn:paxos:wrong-cluster","detail":"a stranger answers"}`)
	})}
	t.Cleanup(func() { _ = server.Close() })
	for _, n := range c.Nodes() {
		listener, err := net.Listen("tcp", n.Address)
		testutil.Must(t, err)
		go func() { _ = server.Serve(listener) }()
	}
	return s
}

// runBriefly interrupts a command that would wait for its cluster.
func runBriefly(t *testing.T, line string) cliResult {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return run(ctx, strings.NewReader(""), strings.Fields(line)...)
}

func TestAmbiguousClusterSelectionStopsEveryCommand(t *testing.T) {
	s := startForeignServer(t)
	for _, c := range []struct {
		has, variables, flags string // has: run all commands with that flag; "" runs only del
		code                  int
		wantText              string
	}{
		{"", "", "--data=", ExitUsage, "--data is empty"},
		{"data", "PAXOS_DATA=", "", ExitUsage, "$PAXOS_DATA is empty"},
		{"", "PAXOS_DATA_DIR=x", "", ExitUsage, "may name another cluster"},
		{"kube", "PAXOS_DATA=typo", "", ExitNotFound, "no local cluster in typo"},
		{"", "", "--data=typo --endpoints=" + s.address, ExitNotFound, "no local cluster in typo"},
		{"", "", "--endpoints=", ExitUsage, "--endpoints is empty"},
		{"", "", "--context=", ExitUsage, "--context is empty"},
		{"", "", "--kube --namespace=", ExitUsage, "--namespace is empty"},
		{"", "PAXOS_ENDPOINTS=,", "", ExitUsage, "$PAXOS_ENDPOINTS is empty"},
		{"", "PAXOS_CONTEXT=", "--kube", ExitUsage, "$PAXOS_CONTEXT is empty"},
		{"", "PAXOS_CONTEXT=prod", "", ExitUsage, `no context "prod"`},
		{"", "PAXOS_CONTEXT=prod PAXOS_DATA=paxos-data", "", ExitUsage, "cannot be combined"},
		{"", "PAXOS_ENDPIONTS=x", "", ExitUsage, "may name another cluster"},
		{"", "PAXOS_CNOTEXT=x", "", ExitUsage, "may name another cluster"},
		{"", "PAXOS_CLIENT_ADDRESSES=x", "", ExitUsage, "may name another cluster"},
		{"", "PAXOS_NAMESPACE=x", "--context=prod", ExitUsage, "may name another cluster"},
		{"", "PAXOS_ACCEPTOR_ENDPOINTS=x", "", ExitUsage, "may name another cluster"},
		{"acceptors", "", "--acceptors=", ExitUsage, "--acceptors"},
	} {
		t.Run(c.variables+c.flags, func(t *testing.T) {
			for variable := range strings.FieldsSeq(c.variables) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			lines := []string{"del k"}
			if c.has != "" {
				lines = commandLinesWithFlag(Commands(), c.has)
			}
			for _, line := range lines {
				got := run(t.Context(), nil, strings.Fields(line+" "+c.flags)...)
				if n := s.requests.Swap(0); n > 0 || got.code != c.code || !strings.Contains(got.stderr, c.wantText) {
					t.Errorf("%s: %d requests, %v", line, n, got)
				}
			}
		})
	}
}

// checkNoCommandSucceeds runs all commands that talk to a cluster at once, and checks that none prints a result.
func checkNoCommandSucceeds(t *testing.T, flags string) {
	var group sync.WaitGroup
	for _, line := range commandLinesWithFlag(Commands(), "kube") {
		group.Go(func() {
			if got := runBriefly(t, line+" --timeout=200ms "+flags); got.code == ExitOK && got.stdout != "" {
				t.Errorf("%s %s: %v", line, flags, got)
			}
		})
	}
	group.Wait()
}

func TestStoppedClusterIsNotConfusedWithAnother(t *testing.T) {
	s := startForeignServer(t)
	checkNoCommandSucceeds(t, "--data=paxos-data")
	run(t.Context(), nil, "local", "status")
	got := run(t.Context(), nil, "send", "v")
	if n := s.requests.Load(); n > 0 || got.code != ExitUnavailable ||
		!strings.Contains(got.stderr, "another process") {
		t.Errorf("the stranger got %d requests: %v", n, got)
	}
}

func TestRequestsCarryTheClusterIDOfTheDataDirectory(t *testing.T) {
	s := startForeignServer(t)
	checkNoCommandSucceeds(t, "--data=paxos-data/data/m1 --endpoints="+s.address)
	t.Setenv("PAXOS_DATA", "paxos-data")
	t.Setenv("PAXOS_ENDPOINTS", s.address)
	if got := run(t.Context(), nil, "del", "k"); s.withoutClusterID.Load() > 0 || got.code != ExitConflict {
		t.Errorf("%d of %d requests lack the id: %v", s.withoutClusterID.Load(), s.requests.Load(), got)
	}
}

func TestAcceptorsFlagIgnoresTheDefaultCluster(t *testing.T) {
	s := startForeignServer(t)
	addr := serveJSON(t, http.StatusOK, client.Members{})
	if got := runBriefly(t, "status --acceptors="+addr); s.requests.Load() > 0 || strings.Contains(got.stdout, "m1") {
		t.Errorf("the stranger got %d requests: %v", s.requests.Load(), got)
	}
}

func TestBlankDataDirectoryRejectsAnInitialisedCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	testutil.Must(t, os.WriteFile("LOCK", nil, 0o600))
	for id, want := range map[paxos.ClusterID]int{{}: ExitOK, {7}: ExitConflict} {
		addr := serveJSON(t, http.StatusOK, client.Members{Lineage: paxos.Lineage{Cluster: id}})
		if got := run(t.Context(), nil, "members", "--data=.", "--endpoints", addr); got.code != want {
			t.Errorf("cluster %v: %v", id, got)
		}
	}
}
