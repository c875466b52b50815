package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"paxos/internal/base/tuning"
	"paxos/paxos"
)

// A client service listens on clientPort by default. The port of each other role is roleStep below that of the next
// role in paxos.Roles. A gossip port is gossipOffset above its HTTP port.
const (
	clientPort   = 6001
	roleStep     = 1000
	gossipOffset = 10000
)

// heartbeatsPerTimeout is the least number of heartbeats in an election timeout.
const heartbeatsPerTimeout = 4

// portOf returns the port of a role, given the port of the client service.
func portOf(role paxos.RoleName, client int) int {
	roles := paxos.Roles()
	return client - roleStep*(len(roles)-1-slices.Index(roles, role))
}

// Machine has the settings of a process that runs several roles (docs/operate/machines.md).
type Machine struct {
	Name        string
	Machines    []string // NAME=HOST or NAME=HOST:PORT
	Address     string
	Bind        string
	Roles       []string
	LearnerData string
	// JoinAt has the addresses of other machines, in the form of Address. It adds to --join, and is not a flag.
	JoinAt []string
	// Common has the flags that the machine's nodes share. Its Role is empty.
	Common *Settings

	// Check sets these.
	Nodes []*Settings // in the order of paxos.Roles
	Host  string      // the host at which other machines reach this machine
	Ports map[paxos.RoleName]uint16
	// Alone is true if the machine is the whole cluster, and has no address of another machine.
	Alone bool

	flags *pflag.FlagSet
}

// nodeFlags are the flags that identify a single node. A machine does not have them.
var nodeFlags = []string{"id", "listen", "advertise"}

// MachineFlags declares the flags of a machine on set: the machine's own flags, and the flags of all roles except
// nodeFlags.
func MachineFlags(set *pflag.FlagSet) *Machine {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	m := &Machine{Common: Flags(all, ""), flags: set}
	set.StringVar(&m.Name, "machine", "", "this machine's name, which must never change (required)")
	set.StringSliceVar(&m.Machines, "machines", nil, "the machines that the cluster begins with, as NAME=HOST, comma "+
		"separated; HOST:PORT moves the client service from port 6001, and the other ports with it (required, "+
		"unless the machine joins with --join and --address)")
	set.StringVar(&m.Address, "address", "", "HOST or HOST:PORT at which others reach this machine "+
		"(default: its entry in --machines)")
	set.StringVar(&m.Bind, "bind", "", "host to listen on, such as 0.0.0.0 (default: the host of --address)")
	set.StringSliceVar(&m.Roles, "roles", []string{"proposer", "acceptor", "learner", "client"}, "roles to run")
	set.StringVar(&m.Common.Data, "data", "",
		"data directory, on a real disk; acceptor and learner each get a directory in it (required for these roles)")
	set.StringVar(&m.LearnerData, "learner-data", "", "the learner's data directory (default: learner in --data)")
	m.Common.Acceptors, m.Common.Learners = nil, nil
	set.StringSliceVar(&m.Common.Acceptors, "acceptors", nil,
		"ids of the initial acceptors (default: NAME-acceptor for each of --machines)")
	set.StringSliceVar(&m.Common.Learners, "learners", nil,
		"ids of the initial learners (default: NAME-learner for each of --machines)")
	m.Common.ID, m.Common.Listen = "", ""
	all.VisitAll(func(f *pflag.Flag) {
		if set.Lookup(f.Name) == nil && !slices.Contains(nodeFlags, f.Name) {
			set.AddFlag(f)
		}
	})
	set.Lookup("gossip-listen").Usage = "host:port for gossip, TCP and UDP; the port must be the same on " +
		"all machines (default: --bind, and the client service's port + 10000)"
	set.Lookup("gossip-advertise").Usage = "host:port that other nodes use for gossip (default: the host of " +
		"--address, and the port of --gossip-listen)"
	set.Lookup("heartbeat").DefValue = "a fourth of --election-timeout"
	set.SortFlags = false
	UseSplitList(set)
	return m
}

// location is the name and address of a machine.
type location struct {
	name, host string
	port       int // of the client service
}

func (p location) withPort(port int) string { return net.JoinHostPort(p.host, strconv.Itoa(port)) }

// parseLocation reads HOST or HOST:PORT.
func parseLocation(flag, name, address string) (p location, err error) {
	address = NormalizeAddress(address, "")
	p = location{name, strings.Trim(address, "[]"), clientPort}
	if _, _, splitErr := net.SplitHostPort(address); splitErr == nil {
		if p.host, p.port, err = HostPort(flag, address); err != nil {
			return p, err
		}
	}
	if lowest, highest := 1-portOf(paxos.ProposerRole, 0), 65535-gossipOffset; p.port < lowest || p.port > highest {
		return p, fmt.Errorf("%s: the port of %q is not between %d and %d: the other roles listen below it, "+
			"and gossip above", flag, address, lowest, highest)
	}
	if ip := net.ParseIP(p.host); p.host == "" || ip != nil && ip.IsUnspecified() {
		return p, fmt.Errorf("%s: others cannot connect to %q; --bind names the host to listen on", flag, address)
	}
	return p, cmp.Or(checkHost(flag, p.host), checkNoZone(flag, p.host))
}

// parseLocations reads --machines.
func parseLocations(entries []string) (all []location, err error) {
	for _, entry := range entries {
		name, address, ok := strings.Cut(entry, "=")
		if name, address = Trim(name), Trim(address); !ok {
			return nil, fmt.Errorf("--machines: %q is not NAME=HOST", entry)
		}
		if err := paxos.CheckMachine(name); err != nil {
			return nil, fmt.Errorf("--machines: %w", err)
		}
		p, err := parseLocation("--machines", name, address)
		if err != nil {
			return nil, err
		}
		for _, other := range all {
			if other.name == name {
				return nil, fmt.Errorf("--machines: %s is named twice", name)
			}
			if other.withPort(other.port) == p.withPort(p.port) {
				return nil, fmt.Errorf("--machines: %s and %s have the same address: on one host, give each "+
					"its own port, such as %s=%s", other.name, name, name, p.withPort(p.port+1))
			}
		}
		all = append(all, p)
	}
	return all, nil
}

// Endpoints checks a list in the form of --machines, and returns the addresses of its client services.
func Endpoints(machines []string) (addresses []string, err error) {
	all, err := parseLocations(machines)
	for _, p := range all {
		addresses = append(addresses, p.withPort(p.port))
	}
	return addresses, err
}

// locations returns this machine's location, and the locations in --machines.
func (m *Machine) locations() (own location, all []location, err error) {
	if all, err = parseLocations(m.Machines); err != nil {
		return own, nil, err
	}
	if i := slices.IndexFunc(all, func(p location) bool { return p.name == m.Name }); i >= 0 {
		own = all[i]
	}
	switch {
	case len(all)+len(m.JoinAt)+len(m.Common.Join) == 0:
		err = errors.New("--machines is required, such as m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3")
	case len(all) == 0 && m.Name == placeholderMachine:
		err = fmt.Errorf("--machine: a machine named %s needs --machines", m.Name)
	case len(all) == 0 && m.Address == "":
		err = errors.New("--address is required for a machine that joins without --machines")
	case m.Address != "":
		own, err = parseLocation("--address", m.Name, m.Address)
	case own.name != "":
	case slices.ContainsFunc(all, func(p location) bool { return strings.EqualFold(p.name, m.Name) }):
		err = fmt.Errorf("--machine: %s is in --machines only in another letter case: write both alike", m.Name)
	default:
		err = fmt.Errorf("--machine: %s is not in --machines (%s); a machine that joins later needs --address",
			m.Name, strings.Join(m.Machines, ","))
	}
	return own, all, err
}

// Check derives the settings of the machine's nodes, and returns an error for the first invalid setting.
func (m *Machine) Check() error {
	if m.Name == "" {
		return errors.New("--machine is required: this machine's name, such as m1")
	}
	if err := paxos.CheckMachine(m.Name); err != nil {
		return fmt.Errorf("--machine: %w", err)
	}
	m.Bind = strings.Trim(m.Bind, "[]")
	own, all, err := m.locations()
	if err = cmp.Or(err, m.checkRoles(), checkHost("--bind", m.Bind)); err != nil {
		return err
	}
	if err := m.complete(own, all); err != nil {
		return err
	}
	m.Nodes, m.Host, m.Ports = nil, own.host, map[paxos.RoleName]uint16{}
	for _, role := range paxos.Roles() {
		if !slices.Contains(m.Roles, string(role)) {
			continue
		}
		n := m.node(role, own)
		if err := n.Check(); err != nil {
			return err
		}
		m.Nodes, m.Ports[role] = append(m.Nodes, n), uint16(portOf(role, own.port))
	}
	m.FitJournal(tuning.StateRoom(tuning.Memory()))
	return nil
}

func (m *Machine) checkRoles() error {
	for _, role := range m.Roles {
		if !slices.Contains(paxos.Roles(), paxos.RoleName(role)) {
			return fmt.Errorf("--roles: %q is not proposer, acceptor, learner or client", role)
		}
	}
	c := m.Common
	switch {
	case len(m.Roles) == 0:
		return errors.New("--roles: at least one role is needed")
	case c.TruncateLearners == 1:
		return errors.New("--truncate-learners: 1 is not allowed on a machine, whose loss would take the only snapshot")
	case m.LearnerData != "" && c.Data != "" && slices.Contains([]string{filepath.Clean(c.Data),
		filepath.Join(c.Data, string(paxos.AcceptorRole))}, filepath.Clean(m.LearnerData)):
		return fmt.Errorf("--learner-data: %s is already used; the learner needs its own directory", m.LearnerData)
	}
	return nil
}

// placeholderMachine stands for the first machines of a cluster, at a joining machine that was not given their names.
// The joining machine is then missing from its own list of initial members, so it cannot create a cluster.
const placeholderMachine = "first-machine"

// JoinAdvice names the setting that keeps a machine or a replica from creating a cluster by itself.
func JoinAdvice(isReplica bool) string {
	if isReplica {
		return "another replica's address in Config.Join"
	}
	return "--join and another machine's gossip address, such as HOST:16001"
}

// complete fills in the common settings that follow from --machines.
func (m *Machine) complete(own location, all []location) error {
	c := m.Common
	m.Alone = len(all) == 1 && all[0].name == m.Name &&
		len(c.Join)+len(m.JoinAt)+len(c.Acceptors)+len(c.Learners) == 0
	c.GossipListen = NormalizeAddress(c.GossipListen, c.GossipListen)
	_, gossipPort, _ := HostPort("--gossip-listen", c.GossipListen) // Settings.Check reports an invalid address
	for _, address := range m.JoinAt {
		p, err := parseLocation("Config.Join", "", Trim(address))
		if err != nil {
			return err
		}
		c.Join = append(c.Join, p.withPort(cmp.Or(gossipPort, p.port+gossipOffset)))
	}
	if len(all) == 0 {
		all = []location{{name: placeholderMachine}}
	}
	var acceptors, learners []string
	for _, p := range all {
		acceptors = append(acceptors, string(paxos.NodeOf(p.name, paxos.AcceptorRole)))
		learners = append(learners, string(paxos.NodeOf(p.name, paxos.LearnerRole)))
		if p.name != m.Name && p.host != "" {
			c.Join = append(c.Join, p.withPort(cmp.Or(gossipPort, p.port+gossipOffset)))
		}
	}
	if len(c.Acceptors) == 0 {
		c.Acceptors = slices.Sorted(slices.Values(acceptors))
	}
	if len(c.Learners) == 0 {
		c.Learners = slices.Sorted(slices.Values(learners))
	}
	m.Bind = cmp.Or(m.Bind, own.host)
	c.GossipListen = cmp.Or(c.GossipListen, location{host: m.Bind}.withPort(own.port+gossipOffset))
	if _, port, err := HostPort("--gossip-listen", c.GossipListen); err == nil {
		c.GossipAdvertise = cmp.Or(c.GossipAdvertise, own.withPort(port))
	}
	if !m.flags.Changed("heartbeat") {
		c.Heartbeat = max(c.Election/heartbeatsPerTimeout, c.Tick) // each heartbeat wakes an idle machine
	}
	return nil
}

// node returns the settings of one of the machine's nodes.
func (m *Machine) node(role paxos.RoleName, own location) *Settings {
	n := *m.Common
	port := portOf(role, own.port)
	n.Role, n.ID, n.Data = role, paxos.NodeOf(m.Name, role), ""
	n.Listen, n.Advertise = location{host: m.Bind}.withPort(port), own.withPort(port)
	if n.HasDisk() && m.Common.Data != "" {
		n.Data = filepath.Join(m.Common.Data, string(role))
	}
	if role == paxos.LearnerRole {
		n.Data = cmp.Or(m.LearnerData, n.Data)
	}
	return &n
}

// FitJournal sets the journal's limit for a state of up to stateBytes, unless --disk-limit-bytes is given. An acceptor
// keeps the log of up to three snapshot intervals, and an interval is a quarter of the state's size.
func (m *Machine) FitJournal(stateBytes int64) {
	for _, n := range m.Nodes {
		if !m.flags.Changed("disk-limit-bytes") {
			n.DiskLimit = max(defaultDiskLimit, stateBytes)
		}
	}
}
