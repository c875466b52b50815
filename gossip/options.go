package gossip

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"

	"paxos/internal/base/network"
	"paxos/paxos"
)

// DefaultPort is the default gossip port, for TCP and UDP.
const DefaultPort = 7946

const (
	defaultRejoin = 10 * time.Second
	lookupTimeout = 2 * time.Second // to resolve all seeds; a slower answer is used in the next round
	streamTimeout = 2 * time.Second // for one state exchange
)

// Options identify this node and say where it finds the others.
type Options struct {
	Node paxos.NodeID
	Role paxos.RoleName
	// Bind is the host:port to listen on, for TCP and UDP. Port 0 lets the system choose. The
	// default is DefaultPort on all IPv4 addresses.
	Bind string
	// Advertise is the host:port that other nodes use; port 0 means the bound port. The default is Bind, or the host's
	// private address if Bind is 0.0.0.0. A pod advertises its own IP.
	Advertise string
	// REST is the advertised host:port of this node's HTTP API.
	REST string
	// Ports makes this process a machine, with a node of each of these roles at these ports. Node is then the
	// machine's name, Role is not used, and REST is a host without a port.
	Ports map[paxos.RoleName]uint16
	// Label is the cluster's name, at most 255 bytes. Packets with another label are ignored.
	Label string
	// Seeds are host:port addresses or DNS names, and may include this node. Every RejoinInterval
	// they are resolved again and all their addresses are joined. A seed without a port gets this node's bound port.
	Seeds []string
	// SeedNames are the names of the processes that should listen at Seeds, if they are known.
	SeedNames []paxos.NodeID
	// Remembered are addresses at which members were last seen. They are joined like Seeds.
	Remembered []string
	// Moved is set if the process's data directory was last used at another address. The directory may then belong to
	// another cluster than the one at Seeds.
	Moved bool
	// Lineage is the cluster that this process belongs to, if it knows. Processes of other clusters are ignored. A
	// process without a cluster joins the cluster to which most of its seeds belong.
	Lineage paxos.Lineage
	// KeyFile names a file with one base64 AES key of 16, 24 or 32 bytes per line. The first key
	// encrypts, and all keys decrypt. The file is reloaded every second. A line with the word "plain"
	// allows unencrypted traffic. Adding or removing that line takes effect only when the node restarts.
	// Without a KeyFile, nothing is encrypted.
	KeyFile string
	// RejoinInterval defaults to 10 s. A seed that cannot be reached is tried again after a second.
	RejoinInterval time.Duration
	// Log is the operator's log; nil logs nothing. It is called from one goroutine and may be slow.
	Log Log
	// Fast detects failures sooner. Use it for nodes on one host.
	Fast bool
	// Network has the sockets and the resolver; nil stands for the operating system's.
	Network *network.Network
}

func (o Options) metadata(now time.Time) metadata {
	m := metadata{ID: o.Node, REST: o.REST, Started: uint64(now.UnixMilli()), Lineage: o.Lineage}
	for i, role := range roles {
		m.Ports[i] = o.Ports[role]
	}
	if !m.isMachine() {
		m.Role = o.Role
	}
	return m
}

func (o Options) check() error {
	m := o.metadata(time.Now())
	// Check the size first, so that an overlong address is reported as too long.
	if err := m.checkSize(); err != nil {
		return err
	}
	if err := m.check(); err != nil {
		return err
	}
	if n := len(o.Label); n > memberlist.LabelMaxSize {
		return fmt.Errorf("label %.20q… has %d bytes, at most %d are allowed", o.Label, n, memberlist.LabelMaxSize)
	}
	if o.RejoinInterval < 0 {
		return fmt.Errorf("rejoin interval %v is negative", o.RejoinInterval)
	}
	return nil
}

// memberlistConfig returns memberlist's settings for a LAN or, with Fast, for one host.
func (o Options) memberlistConfig() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.PushPullInterval = 15 * time.Second
	if o.Fast {
		c = memberlist.DefaultLocalConfig()
		c.ProbeInterval = 500 * time.Millisecond
		c.PushPullInterval = 5 * time.Second
		c.SuspicionMaxTimeoutMult = 3 // a suspect is dead after 4.5 s at most, among up to ten nodes
		c.RetransmitMult = 4          // as on a LAN, because the hosts that run tests are busy
	}
	c.TCPTimeout = streamTimeout
	c.Label = o.Label
	c.EnableCompression = false // our packets are too small to gain from it
	return c
}
