package local

import (
	"errors"
	"fmt"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"paxos/paxos"
)

// Options describe a cluster, and how its nodes are run.
type Options struct {
	// Dir is the cluster's directory. Start creates it if it is missing.
	Dir string `json:"-"`
	// Program is the beginning of a node's command line, such as {"/path/paxosctl", "node"}. The role and the node's
	// flags follow.
	Program []string `json:"-"`
	// Attached makes the kernel kill the nodes when this process ends, for any reason. Otherwise they outlive it.
	Attached bool `json:"-"`

	// PortOffset is added to the REST ports, which count up from 3001, 4001, 5001 and 6001, and to the ports of the
	// front ends. A node's gossip port is its REST port + 10000.
	PortOffset int `json:"port_offset"`
	// Args are further flags, each given to every node whose role has it. AcceptorArgs are given to acceptors. Learners
	// have a disk too, so they get the AcceptorArgs that their role has.
	Args         []string `json:"args,omitempty"`
	AcceptorArgs []string `json:"acceptor_args,omitempty"`
	// TLS makes all nodes use TLS and encrypt gossip. The certificates and the gossip key are created in Dir/certs.
	TLS bool `json:"tls,omitempty"`
	// These are the numbers of nodes of each role. Zero means the default: 3, 3, 2 and 2.
	Proposers int `json:"proposers"`
	Acceptors int `json:"acceptors"`
	Learners  int `json:"learners"`
	Clients   int `json:"clients"`
	// Machines, if not 0, is how many machines the cluster begins with in place of single nodes: m1, m2 and so on.
	Machines int `json:"machines,omitempty"`
	// Added lists the nodes that were added after the first start. Removed lists the nodes that were removed.
	Added   []paxos.NodeID `json:"added,omitempty"`
	Removed []paxos.NodeID `json:"removed,omitempty"`
}

// Node is one node of the cluster, running or not. It has its own process, unless its id names a machine.
type Node struct {
	ID   paxos.NodeID
	Role paxos.RoleName
	// Address is the host:port at which the node serves HTTP.
	Address string
	// Gossip is the host:port where it gossips, over TCP and UDP.
	Gossip string
	// Etcd, Consul and DNS are the host:port of a client service's front ends, and "" for other roles. The node's
	// health says whether it really listens there.
	Etcd, Consul, DNS string
}

const (
	host            = "127.0.0.1"
	gossipPortShift = 10000
	maxNodes        = 99 // per role; the ports of the next role begin 1000 higher
)

// withDefaults fills in the defaults, and validates the options.
func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("a directory is needed for the cluster")
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return o, err
	}
	o.Dir = dir
	if o.Machines < 0 || o.Machines > maxMachines {
		return o, fmt.Errorf("%d machines: 1 to %d are possible", o.Machines, maxMachines)
	}
	for _, n := range []struct {
		role  string
		count *int
		def   int
	}{
		{"proposers", &o.Proposers, 3},
		{"acceptors", &o.Acceptors, 3},
		{"learners", &o.Learners, 2},
		{"clients", &o.Clients, 2},
	} {
		if *n.count == 0 {
			*n.count = n.def
		}
		if *n.count < 1 || *n.count > maxNodes {
			return o, fmt.Errorf("%d %s: 1 to %d are possible on one host", *n.count, n.role, maxNodes)
		}
	}
	last := 6000 + max(o.Clients, o.Machines) + o.PortOffset + gossipPortShift
	if o.PortOffset < -2000 || last > 65535 {
		return o, fmt.Errorf("port offset %d: ports from %d to %d would be needed", o.PortOffset, 3001+o.PortOffset, last)
	}
	return o, nil
}

// roles lists the roles in the order in which a value passes through them. Each role's ports begin 1000 above those of
// the previous role.
var roles = paxos.Roles()

const basePort = 3000

// initialNodes lists the nodes that the cluster began with.
func (o Options) initialNodes() (list []Node) {
	for r, count := range []int{o.Proposers, o.Acceptors, o.Learners, o.Clients} {
		for i := 1; i <= count && o.Machines == 0; i++ {
			list = append(list, o.node(r, i))
		}
		for i := 1; i <= o.Machines; i++ {
			list = append(list, o.machineNode(r, i))
		}
	}
	return list
}

// nodes lists the nodes that the cluster has now, by role and number. They have no DNS address if the cluster requires
// certificates, because DNS would answer anybody.
func (o Options) nodes() (list []Node) {
	first := o.initialNodes()
	for r := range roles {
		var possible []Node
		for i := 1; i <= maxNodes; i++ {
			possible = append(possible, o.node(r, i))
		}
		for i := 1; i <= maxMachines; i++ {
			possible = append(possible, o.machineNode(r, i))
		}
		for _, n := range possible {
			if slices.Contains(o.Added, n.ID) || slices.Contains(first, n) && !slices.Contains(o.Removed, n.ID) {
				list = append(list, n)
			}
		}
	}
	if requiresCertificates(o.Args) {
		for i := range list {
			list[i].DNS = ""
		}
	}
	return list
}

// node returns the node with this number. role is an index into roles.
func (o Options) node(role, number int) Node {
	port := basePort + 1000*role + number + o.PortOffset
	n := Node{
		ID:      paxos.NodeID(string(roles[role]) + strconv.Itoa(number)),
		Role:    roles[role],
		Address: net.JoinHostPort(host, strconv.Itoa(port)),
		Gossip:  net.JoinHostPort(host, strconv.Itoa(port+gossipPortShift)),
	}
	if n.Role == paxos.ClientRole {
		n.Etcd, n.Consul = etcdPorts.address(number, o.PortOffset), consulPorts.address(number, o.PortOffset)
		if n.DNS = dnsPorts.address(number, o.PortOffset); number == 1 && o.PortOffset == 0 {
			n.DNS = net.JoinHostPort(host, standardDNSPort)
		}
	}
	return n
}

// frontEndPorts holds the ports of one front end at client1 and client2. Further client services count up from second.
type frontEndPorts struct{ first, second int }

// These ports end in 9 or 0. With up to eight nodes per role, the REST and gossip ports end in 1 to 8. So if clusters'
// offsets are multiples of 10, a front end never takes a port that a node of another cluster needs to start.
var etcdPorts, consulPorts = frontEndPorts{2379, 22379}, frontEndPorts{8500, 18500}

// standardDNSPort is client1's DNS port at offset 0 only. It is just 100 above Consul's port, so with offsets the two
// would collide.
const standardDNSPort = "8600"

var dnsPorts = frontEndPorts{20600, 21600}

// address returns the front end's address at the client service with this number, or "" if its port would exceed 65535.
func (p frontEndPorts) address(number, offset int) string {
	port := p.first + offset
	if number > 1 {
		port = p.second + number - 2 + offset
	}
	if port > math.MaxUint16 {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// With returns the options with these nodes or machines added.
func (o Options) With(ids ...paxos.NodeID) (Options, error) {
	ids = NodesOf(ids...)
	o.Added = paxos.Union(o.Added, ids)
	have := o.nodes()
	for _, id := range ids {
		if !slices.ContainsFunc(have, func(n Node) bool { return n.ID == id }) {
			return o, fmt.Errorf("%q is not a local node id: use a role and a number from 1 to %d, such as acceptor4, "+
				"or a machine from m1 to m%d", string(id), maxNodes, maxMachines)
		}
	}
	return o, nil
}
