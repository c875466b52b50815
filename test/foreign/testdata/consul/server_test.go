package api

import (
	"flag"
	"os"
	"os/exec"
	"time"

	"github.com/hashicorp/consul/sdk/testutil"
)

var paxosctl = flag.String("paxosctl", "", "the program that runs the store")

// storeServer replaces Consul's test server in the tests of Consul's Go client. It runs our store as one machine, on
// the default ports, which are free because each test has its own network namespace.
type storeServer struct {
	Config                                *testutil.TestServerConfig
	HTTPAddr, HTTPSAddr, LANAddr, WANAddr string

	process *exec.Cmd
	data    string
}

// startStore starts the store and waits until it is ready. It ignores the settings that a test asks for, so a test
// that needs them fails.
func startStore(t testutil.TestingTB, _ testutil.ServerConfigCallback) (_ *storeServer, err error) {
	s := &storeServer{HTTPAddr: "127.0.0.1:8500"}
	if s.data, err = os.MkdirTemp("", "store"); err != nil {
		return nil, err
	}
	s.process = exec.Command(*paxosctl, "node", "machine", "--machine=m1", "--machines=m1=127.0.0.1",
		"--data", s.data, "--allow-unsafe-filesystem", "--segment-bytes=262144", "--consul-listen", s.HTTPAddr,
		"--check-networks=127.0.0.0/8")
	if err := s.process.Start(); err != nil {
		return nil, err
	}
	client, err := NewClient(&Config{Address: s.HTTPAddr})
	for deadline := time.Now().Add(time.Minute); err == nil; time.Sleep(20 * time.Millisecond) {
		// This call serves as a readiness check: maintenance mode works only at the newest cluster version.
		if failure := client.Agent().EnableNodeMaintenance(""); failure == nil {
			err = client.Agent().DisableNodeMaintenance()
			break
		} else if time.Now().After(deadline) {
			err = failure
		}
	}
	if err != nil {
		s.Stop()
		return nil, err
	}
	self, err := client.Agent().Self()
	text := func(name string) string { value, _ := self["Config"][name].(string); return value }
	s.Config = &testutil.TestServerConfig{NodeName: text("NodeName"), NodeID: text("NodeID"), Version: text("Version"),
		Bind: "127.0.0.1"}
	return s, err
}

func (s *storeServer) Stop() error {
	if s.process.Process.Kill() == nil {
		_ = s.process.Wait() // it was killed
	}
	return os.RemoveAll(s.data)
}

// The store is ready when startStore returns, and lacks Consul's gossip (serf), service mesh (Connect) and WAN.

func (*storeServer) WaitForLeader(testutil.TestingTB)       {}
func (*storeServer) WaitForSerfCheck(testutil.TestingTB)    {}
func (*storeServer) WaitForActiveCARoot(testutil.TestingTB) {}
func (*storeServer) JoinWAN(t testutil.TestingTB, _ string) { t.Fatal("there is no WAN") }
