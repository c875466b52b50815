package local

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paxos/paxos"
)

const (
	maxMachines = 9
	// machinePortShift is added to a machine's number to find its ports, if the machine joins a cluster that was
	// started with separate nodes. Those nodes have the ports of the low numbers. So the acceptor of m1 listens where
	// acceptor6 would, that of m2 where acceptor7 would, and likewise for the other roles.
	machinePortShift = 5
)

var machineName = regexp.MustCompile(`^m[1-9]$`)

// machineNode returns a node of the machine with this number. role is an index into roles. All nodes of a machine share
// one gossip address, that of its client service.
func (o Options) machineNode(role, number int) Node {
	position := number
	if o.Machines == 0 {
		position += machinePortShift
	}
	n := o.node(role, position)
	n.ID, n.Gossip = paxos.NodeOf("m"+strconv.Itoa(number), n.Role), o.node(len(roles)-1, position).Gossip
	return n
}

// ProcessOf returns the name of a node's process: its machine's name if it has one, and otherwise its own id.
func ProcessOf(id paxos.NodeID) paxos.NodeID { return cmp.Or(paxos.NodeID(id.Machine()), id) }

// NodesOf returns all nodes in the processes of the given nodes or machines.
func NodesOf(names ...paxos.NodeID) (ids []paxos.NodeID) {
	for _, name := range names {
		machine := string(ProcessOf(name))
		if !machineName.MatchString(machine) {
			ids = append(ids, name)
			continue
		}
		for _, role := range roles {
			ids = append(ids, paxos.NodeOf(machine, role))
		}
	}
	return paxos.Union(ids)
}

// HasMachines reports whether some nodes of the cluster share a process.
func (c *Cluster) HasMachines() bool {
	return slices.ContainsFunc(c.nodes, func(n Node) bool { return n.ID.Machine() != "" })
}

// processes returns one node for each process that the nodes run in. A machine is represented by its client service.
func (c *Cluster) processes(nodes []Node) (list []Node) {
	for _, n := range nodes {
		if client, ok := c.Node(n.ID.Neighbour(paxos.ClientRole)); ok {
			n = client
		}
		list = append(list, n)
	}
	return paxos.Union(list)
}

// machineArguments returns the arguments that a machine takes instead of a single node's role and address flags. client
// is the machine's client service.
func machineArguments(client Node, all []Node) []string {
	var machines []string
	for _, n := range all {
		if n.Role == paxos.ClientRole && n.ID.Machine() != "" {
			machines = append(machines, n.ID.Machine()+"="+n.Address)
		}
	}
	name := client.ID.Machine()
	return []string{"machine", "--machine", name, "--address", client.Address,
		"--machines", cmp.Or(strings.Join(machines, ","), name+"="+client.Address)}
}

// ShapeError says that a cluster was first started with a different number of machines than is now requested.
type ShapeError struct {
	Dir      string
	Machines int // the number at the first start; 0 for one process per node
}

// Error implements error.
func (e *ShapeError) Error() string {
	began := "one process for each node"
	if e.Machines > 0 {
		began = "--machines " + strconv.Itoa(e.Machines)
	}
	return "the cluster in " + e.Dir + " began with " + began + ", and a restart cannot change that"
}
