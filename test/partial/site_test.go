//go:build full

package partial

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/client/session"
	"paxos/gossip"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

const (
	etcdPort   = 2379
	consulPort = 8500
	gossipPort = 16001
	// recoveryLimit is how long a cluster may take to start, or to become whole after a cut.
	recoveryLimit = 2 * time.Minute
)

var rolePorts = map[paxos.RoleName]int{
	paxos.ProposerRole: 3001, paxos.AcceptorRole: 4001, paxos.LearnerRole: 5001, paxos.ClientRole: 6001,
}

// site is a cluster with the default settings. Each of its processes has a host of its own.
type site struct {
	harness.API
	t       *testing.T
	program string
	world   *netns.World
	hosts   []string
	history *history.History
	load    sync.WaitGroup // requests that loadUntil has left in flight
	systemd sync.Map       // the last STATUS that each host has sent to systemd
}

// hostOf returns the host that runs a node.
func hostOf(id paxos.NodeID) string {
	if machine := id.Machine(); machine != "" {
		return machine
	}
	return string(id)
}

func newSite(t *testing.T, program string, hosts []string) *site {
	world, err := netns.NewFree("cuts", hosts...)
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, world.Close()) })
	return &site{t: t, program: program, world: world, hosts: hosts, history: history.New("value-")}
}

func (s *site) address(host string, port int) string {
	return fmt.Sprintf("%s:%d", s.world.Address(host), port)
}

func (s *site) node(id paxos.NodeID, role paxos.RoleName) local.Node {
	host := hostOf(id)
	return local.Node{ID: id, Role: role, Address: s.address(host, rolePorts[role]),
		Gossip: s.address(host, gossipPort)}
}

// bootMachines starts n machines.
func bootMachines(t *testing.T, program string, n int) *site {
	var hosts, list []string
	for i := range n {
		hosts = append(hosts, fmt.Sprint("m", i+1))
	}
	s := newSite(t, program, hosts)
	var nodes []local.Node
	for _, host := range hosts {
		list = append(list, fmt.Sprintf("%s=%s", host, s.world.Address(host)))
		for _, role := range paxos.Roles() {
			nodes = append(nodes, s.node(paxos.NodeOf(host, role), role))
		}
	}
	for _, host := range hosts {
		s.start(host, []string{"machine", "--machine", host, "--machines", strings.Join(list, ",")},
			s.diskFlags(), s.edgeFlags(host))
	}
	s.initialise(nodes)
	return s
}

// bootTenNodes starts three proposers, three acceptors, two learners and two client services.
func bootTenNodes(t *testing.T, program string) *site {
	var hosts []string
	var roles []paxos.RoleName
	for r, n := range []int{3, 3, 2, 2} {
		for i := range n {
			role := paxos.Roles()[r]
			hosts, roles = append(hosts, fmt.Sprint(role, i+1)), append(roles, role)
		}
	}
	s := newSite(t, program, hosts)
	var nodes []local.Node
	for i, host := range hosts {
		nodes = append(nodes, s.node(paxos.NodeID(host), roles[i]))
	}
	for i, n := range nodes {
		var flags []string
		switch n.Role {
		case paxos.AcceptorRole, paxos.LearnerRole:
			flags = s.diskFlags()
		case paxos.ClientRole:
			flags = s.edgeFlags(hosts[i])
		}
		args := slices.DeleteFunc(local.Arguments(n, nodes), func(arg string) bool { return arg == "--local" })
		s.start(hosts[i], args, flags)
	}
	s.initialise(nodes)
	return s
}

func (s *site) diskFlags() []string {
	dir := s.t.TempDir()
	return append(harness.DiskFlags(dir), "--data", filepath.Join(dir, "data"))
}

func (s *site) edgeFlags(host string) []string {
	return []string{"--etcd-listen", s.address(host, etcdPort), "--consul-listen", s.address(host, consulPort)}
}

func (s *site) start(host string, args ...[]string) {
	argv := append([]string{"node"}, slices.Concat(args...)...)
	cmd := s.world.Command(context.Background(), host, s.program, argv...)
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+s.listenAsSystemd(host))
	harness.Spawn(s.t, host, cmd)
}

// listenAsSystemd records a host's STATUS, and returns the socket to which the host must send it.
func (s *site) listenAsSystemd(host string) string {
	dir, err := os.MkdirTemp("", "notify") // the path of t.TempDir is too long for a socket
	testutil.Must(s.t, err)
	path := filepath.Join(dir, "socket")
	conn, err := net.ListenPacket("unixgram", path)
	testutil.Must(s.t, err)
	s.t.Cleanup(func() { testutil.Must(s.t, conn.Close(), os.RemoveAll(dir)) })
	go func() {
		for buf := make([]byte, 4096); ; {
			n, _, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			if _, status, ok := strings.Cut(string(buf[:n]), "STATUS="); ok {
				s.systemd.Store(host, status)
			}
		}
	}()
	return path
}

// initialise creates the cluster, and waits for the newest cluster version.
func (s *site) initialise(nodes []local.Node) {
	transport := &http.Transport{DialContext: s.world.Dial, MaxIdleConnsPerHost: 16}
	s.t.Cleanup(transport.CloseIdleConnections)
	s.API = harness.NewAPI(s.t, &http.Client{Timeout: 15 * time.Second, Transport: transport}, nodes)
	s.Await(recoveryLimit, "the cluster is initialised", func() bool {
		status, _, err := s.Post(s.IDs(paxos.AcceptorRole)[0], "/init", struct{}{})
		return err == nil && status == http.StatusOK
	})
	s.Await(recoveryLimit, "the cluster version has risen", func() bool {
		var h client.Health
		return s.Get(s.IDs(paxos.LearnerRole)[0], "/health", &h) && h.ClusterVersion != nil &&
			h.ClusterVersion.Version >= paxos.MachinesVersion && h.ClusterVersion.Next == 0
	})
	s.Await(recoveryLimit, "a key is put", func() bool {
		return s.put(s.IDs(paxos.ClientRole)[0], loadKey, "x") == nil
	})
}

// leader returns the only proposer that leads, or "".
func (s *site) leader() (leader paxos.NodeID) {
	for _, id := range s.IDs(paxos.ProposerRole) {
		var l client.Leader
		if s.Get(id, "/leader", &l) && l.Leading {
			if leader != "" {
				return ""
			}
			leader = id
		}
	}
	return leader
}

// awaitWhole waits until nothing is left of a cut, and returns the leader. In particular, no client service still
// takes a detour.
func (s *site) awaitWhole() (leader paxos.NodeID) {
	s.t.Helper()
	var missing string
	err := harness.Until(s.t.Context(), recoveryLimit, "the cluster is whole", func() bool {
		leader, missing = s.leader(), s.findDamage()
		return leader != "" && missing == ""
	})
	if err != nil {
		s.t.Fatalf("%v: the leader is %q; %s", err, leader, missing)
	}
	return leader
}

func (s *site) findDamage() string {
	for _, id := range s.IDs(paxos.ProposerRole) {
		var l client.Leader
		if !s.Get(id, "/leader", &l) || l.Answering != len(s.IDs(paxos.AcceptorRole)) {
			return fmt.Sprintf("%s hears %d acceptors", id, l.Answering)
		}
	}
	for _, id := range s.IDs("") {
		var view struct{ Members []gossip.Member }
		s.Get(id, "/gossip/nodes", &view)
		alive := slices.DeleteFunc(view.Members, func(m gossip.Member) bool { return m.State != gossip.Alive })
		if len(alive) != len(s.IDs("")) {
			return fmt.Sprintf("%s finds %d nodes by gossip", id, len(alive))
		}
	}
	for _, id := range s.IDs(paxos.ClientRole) {
		var logs struct {
			State struct{ Contact session.Contact }
		}
		if !s.Get(id, "/view-logs?limit=1", &logs) || logs.State.Contact.Via != "" || !logs.State.Contact.OK() {
			return fmt.Sprintf("%s has the contact %+v", id, logs.State.Contact)
		}
		if put, get := s.use(id); put != nil || get != nil {
			return fmt.Sprintf("%s: put: %v; get: %v", id, put, get)
		}
	}
	return ""
}
