//go:build linux

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/client"
	"paxos/internal/audit"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// cluster holds the processes, their network and disks, and the means to reach them.
type cluster struct {
	report  *report
	dir     string
	hosts   []*host
	seeds   []local.Node // the initial nodes, whose addresses every node gets in its flags
	network clusterNetwork
	http    *http.Client

	// memberLost is set while a member is permanently lost and not yet replaced. One more fault may then leave no
	// quorum.
	memberLost atomic.Bool

	mu    sync.Mutex
	nodes []*node // the nodes in service; the slice is replaced, never modified
	// streaming has the Go clients that users share for reads, by the URL of their client service.
	streaming map[string]*client.Client

	reads atomic.Int64 // at client services; every second one uses a Go client

	tls           bool
	membersChange bool         // the members change during the run
	machines      bool         // each process runs all roles
	etcd          bool         // the client services answer etcd's API
	packs         bool         // the values move from memory to packs on disk during the run
	onDisk        atomic.Bool  // learners start with --values disk
	operator      *http.Client // the same as http, unless the run is secure
	authorization string       // the users' Authorization header in a secure run

	// These fields are set only with Options.Mistakes, in which a simulated operator confuses two clusters.
	second *cluster // the other cluster; nil in that cluster itself
	// marker is a stored value that identifies this cluster.
	marker     string
	program    string // the path of paxosctl
	reassigned reassignedAddresses
}

// roleCounts lists how many nodes each role has at first, and how many spare hosts it gets if the members change.
var roleCounts = []struct {
	role         paxos.RoleName
	count, spare int
}{{paxos.ProposerRole, 3, 0}, {paxos.AcceptorRole, 3, 4}, {paxos.LearnerRole, 2, 2}, {paxos.ClientRole, 2, 0}}

func nodeID(role paxos.RoleName, number int) paxos.NodeID {
	return paxos.NodeID(string(role) + strconv.Itoa(number))
}

// roleFlags are the extra flags of each role. Small segments and frequent snapshots make even a run of a minute
// truncate journals and send snapshots.
var roleFlags = map[paxos.RoleName][]string{
	paxos.AcceptorRole: {"--segment-bytes", "1048576", "--allow-unsafe-filesystem"},
	paxos.LearnerRole:  {"--snapshot-slots", "1000", "--snapshot-bytes", "2097152", "--allow-unsafe-filesystem"},
}

// newCluster describes a cluster in a directory, and makes its network and its
// disks. It must be closed, also after an error.
func newCluster(o Options, dir string, r *report) (*cluster, error) {
	c := &cluster{report: r, dir: dir, tls: o.Secure, membersChange: o.Members || o.Machines, machines: o.Machines,
		etcd: o.Guest != nil, packs: o.Packs}
	for _, sub := range []string{"log", "data", "trace"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return c, err
		}
	}
	makeProcesses := c.makeSingleNodes
	if o.Machines {
		makeProcesses = c.makeMachines
	}
	if err := makeProcesses(o); err != nil {
		return c, err
	}
	if o.Mistakes {
		if err := c.makeSecondCluster(o); err != nil {
			return c, err
		}
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 128, DisableCompression: true, DialContext: c.dial}
	c.http = &http.Client{Timeout: 2 * time.Second, Transport: transport}
	c.operator = c.http
	if o.Secure {
		return c, c.secure(transport)
	}
	return c, nil
}

// close stops and removes everything, even if the setup was incomplete.
func (c *cluster) close() error {
	for _, shared := range c.streaming {
		shared.Close()
	}
	var errs []error
	if c.second != nil {
		errs = append(errs, c.second.close())
	}
	for _, n := range c.all() {
		if n.disk != nil {
			n.disk.Cut() // a process that waits for its disk cannot be killed
			n.disk.Refuse()
		}
		errs = append(errs, n.End(syscall.SIGKILL))
	}
	for _, h := range c.hosts {
		if h.disk != nil {
			errs = append(errs, h.disk.Close())
		}
	}
	if c.http != nil {
		c.http.CloseIdleConnections()
	}
	if c.network != nil {
		errs = append(errs, c.network.Close())
	}
	return errors.Join(errs...)
}

// newNode describes a node on a host.
func (c *cluster) newNode(id paxos.NodeID, h *host, program string) *node {
	n := &node{Node: local.Node{ID: id, Role: h.role}, host: h, secure: c.tls}
	n.Address, n.Gossip = c.network.addresses(h.name)
	c.setCommand(n, program, roleFlags[n.Role])
	return n
}

// launchConfig is the part of a process's settings that an operator can get wrong.
type launchConfig struct {
	node         local.Node
	seeds        []local.Node
	data, traces string // directories
	flags        []string
}

// launchConfigOf returns the correct settings of a process. The caller may change them.
func (c *cluster) launchConfigOf(n *node) launchConfig {
	return launchConfig{node: n.Node, seeds: slices.Clone(c.seeds), data: n.data, traces: filepath.Join(c.dir, "trace")}
}

// setCommand sets a process's log and its command line. The command line changes only while n.wrongConfig is set.
func (c *cluster) setCommand(n *node, program string, flags []string) {
	n.Log = filepath.Join(c.dir, "log", string(local.ProcessOf(n.ID))+"-"+n.name+".log")
	n.Command = func() *exec.Cmd {
		l := c.launchConfigOf(n)
		if n.wrongConfig != nil {
			l = *n.wrongConfig
		}
		args := slices.Concat([]string{"node"}, local.Arguments(l.node, l.seeds), flags, c.packFlags(n), l.flags)
		if n.secure {
			args = append(args, local.SecretsIn(c.dir).Arguments(n.ID)...)
		}
		if l.data != "" {
			args = append(args, "--data", l.data)
		}
		if l.data != "" && c.membersChange {
			args = append(args, "--heal-after", healAfter.String())
		}
		if c.etcd && n.Role == paxos.ClientRole {
			args = append(args, "--etcd-listen", n.etcdAddress())
		}
		cmd := c.network.Command(context.Background(), n.name, program, args...)
		cmd.Env = append(os.Environ(), audit.TraceVariable+"="+l.traces, fmt.Sprint("PAXOS_INSECURE=", !n.secure))
		return cmd
	}
}

// all returns one node for each process in service. The list must not be changed.
func (c *cluster) all() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

// add puts a node into service: users send requests to it, and faults hit it.
func (c *cluster) add(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = append(slices.Clone(c.nodes), n)
}

// retire kills a node permanently, as soon as it has no active fault. Its files stay.
func (c *cluster) retire(n *node) error {
	n.claim.Lock()
	defer n.claim.Unlock()
	err := n.End(syscall.SIGKILL)
	n.retired = true
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.DeleteFunc(slices.Clone(c.nodes), func(other *node) bool { return other == n })
	return err
}

func (n *node) url(path string) string {
	if n.secure {
		return "https://" + n.Address + path
	}
	return "http://" + n.Address + path
}

// nodesOf lists the nodes of a role.
func (c *cluster) nodesOf(role paxos.RoleName) (list []*node) {
	for _, n := range c.endpoints() {
		if n.Role == role {
			list = append(list, n)
		}
	}
	return list
}

// readers returns the nodes that answer reads.
func (c *cluster) readers() []*node {
	return append(c.nodesOf(paxos.ClientRole), c.nodesOf(paxos.LearnerRole)...)
}

// start starts each of these nodes that is not running.
func (c *cluster) start(nodes ...*node) error {
	for _, n := range nodes {
		if err := n.Start(func(err error) { c.report.Errorf("%v", err) }); err != nil {
			return err
		}
	}
	return nil
}

// get reads a JSON answer; it reports whether the node answered with 200.
func (c *cluster) get(ctx context.Context, n *node, path string, to any) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url(path), nil)
	if err != nil {
		return false
	}
	response, err := c.http.Do(request)
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	return response.StatusCode == http.StatusOK && json.NewDecoder(response.Body).Decode(to) == nil
}

// form initialises a cluster from nodes that have just started.
func (c *cluster) form(ctx context.Context) error {
	first := c.nodesOf(paxos.AcceptorRole)[0]
	err := harness.Until(ctx, time.Minute, "the acceptors to form the cluster", func() bool {
		response, err := c.operator.Post(first.url("/init"), "application/json", nil)
		if err != nil {
			return false
		}
		defer func() { _ = response.Body.Close() }()
		var made paxos.Initialised
		return json.NewDecoder(response.Body).Decode(&made) == nil && (made.Progress == paxos.InitDone || made.Progress == paxos.InitAlready)
	})
	if err != nil {
		return err
	}
	if c.membersChange {
		// Members can change only once the log has the first configuration.
		if err := harness.Until(ctx, time.Minute, "the first configuration to be in the log", func() bool {
			var h client.Health
			return c.get(ctx, first, "/health", &h) && h.Configuration != nil && h.Configuration.At > 0
		}); err != nil {
			return err
		}
	}
	return c.awaitHealthy(ctx)
}

// awaitHealthy waits until there is a leader, and all nodes answer and are healthy.
func (c *cluster) awaitHealthy(ctx context.Context) error {
	hasLeader := func() bool { _, ok := c.findLeader(ctx); return ok }
	if err := harness.Until(ctx, time.Minute, "a leader", hasLeader); err != nil {
		return err
	}
	return harness.Until(ctx, time.Minute, "all nodes to be well",
		func() bool { return len(c.unhealthyNodes(ctx)) == 0 })
}

// unhealthyNodes returns the status that each unhealthy node reports.
func (c *cluster) unhealthyNodes(ctx context.Context) (list []string) {
	for _, n := range c.endpoints() {
		h := client.Health{Status: "without an answer"}
		if c.get(ctx, n, "/health", &h); h.Status != "ok" {
			list = append(list, fmt.Sprintf("%s is %s %s", n.ID, h.Status, h.Why))
		}
	}
	return list
}

// findLeader asks the proposers for the leader. If two claim to lead, it returns the one with the higher ballot.
func (c *cluster) findLeader(ctx context.Context) (best client.Leader, known bool) {
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, n := range c.nodesOf(paxos.ProposerRole) {
		group.Go(func() {
			var l client.Leader
			if c.get(ctx, n, "/leader", &l) && l.Leading {
				mu.Lock()
				defer mu.Unlock()
				if !best.Leading || best.Ballot.Less(l.Ballot) {
					best = l
				}
			}
		})
	}
	group.Wait()
	return best, best.Leading
}
