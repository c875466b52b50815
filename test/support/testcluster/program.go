package testcluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"paxos/internal/security/certs"
	"paxos/internal/service"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

// Every host listens on these ports, and on the HTTP ports that Port returns.
const (
	GossipPort = 16001
	EtcdPort   = 2379
	ConsulPort = 8500
	DNSPort    = 8600
)

// Port returns the HTTP port of a role.
func Port(role paxos.RoleName) int { return 3001 + 1000*slices.Index(paxos.Roles(), role) }

// HostName returns the name or the IP address by which others refer to the host.
func (h *Host) HostName() string {
	if h.cluster.options.Names {
		return h.Name + ".test"
	}
	return h.IP.String()
}

// Address returns the host:port of one of the host's ports.
func (h *Host) Address(port int) string { return net.JoinHostPort(h.HostName(), strconv.Itoa(port)) }

// program returns the function that runs the host's process until ctx ends. The process is a single node, a machine, or
// a replica: a machine with a test's own state machine (package replica) in place of the store.
func (h *Host) program(env service.Environment, run *processRun) func(ctx context.Context) error {
	c, set := h.cluster, pflag.NewFlagSet("", pflag.ContinueOnError)
	if h.Role != "" {
		s := storeconfig.Flags(set, h.Role)
		testutil.Must(c.t, set.Parse(h.arguments(set)), s.Check())
		return func(ctx context.Context) error { return service.Run(ctx, s, env) }
	}
	s := storeconfig.MachineFlags(set)
	if !c.options.hasReplicas() {
		testutil.Must(c.t, set.Parse(h.arguments(set)), s.Check())
		return func(ctx context.Context) error { return service.RunMachine(ctx, s, env) }
	}
	settings, machine := replica.Config{Flags: h.arguments(set), Log: run, KeyLife: c.options.KeyLife}, any(nil)
	if h.Configure != nil {
		h.Configure(&settings)
	}
	if c.options.DiskMachine != nil {
		machine = c.options.DiskMachine(h.Name)
	} else {
		machine = c.options.StateMachine(h.Name)
	}
	return func(ctx context.Context) error {
		r, err := replica.OpenIn(env.Environment, settings, machine)
		if err == nil {
			run.replica.Store(r)
			<-ctx.Done()
			_ = r.Close() // a failed replica stays open, so tests check Replica.Err
		}
		return err
	}
}

func (o *Options) hasReplicas() bool { return o.StateMachine != nil || o.DiskMachine != nil }

// arguments returns the host's flags. It omits the product's flags that set does not define, which belong to other
// roles. If several flags have the same name, the last wins.
func (h *Host) arguments(set *pflag.FlagSet) (args []string) {
	seen := map[string]bool{}
	for _, flag := range slices.Backward(slices.Concat(h.defaultFlags(), h.cluster.options.Flags, h.Flags)) {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		if !seen[name] && (set.Lookup(name) != nil || !storeconfig.IsFlag(name)) {
			args, seen[name] = append(args, flag), true
		}
	}
	return args
}

func (h *Host) defaultFlags() []string {
	c := h.cluster
	// Segments are small, because a new segment is filled with zeros. At the default size that adds a second to a
	// start.
	flags := []string{"--data=" + dataDir, "--segment-bytes=262144", "--log-format=text", "--log-level=info"}
	if !c.options.hasReplicas() {
		flags = append(flags, "--etcd-listen="+h.Address(EtcdPort), "--consul-listen="+h.Address(ConsulPort),
			"--dns-listen="+h.Address(DNSPort))
	}
	if c.Authority != nil {
		flags = append(flags, h.IssueCertificate(c.Authority)...)
	}
	if c.GossipKeyFile != "" {
		flags = append(flags, "--gossip-key-file="+c.GossipKeyFile)
	}
	if c.options.Names { // a node cannot tell that a name is on loopback
		flags = append(flags, "--insecure=true")
	}
	list := func(name string, role paxos.RoleName, entry func(*Host) string) string {
		var entries []string
		for _, other := range c.initialHosts {
			if role == "" || other.Has(role) {
				entries = append(entries, entry(other))
			}
		}
		return fmt.Sprintf("--%s=%s", name, strings.Join(entries, ","))
	}
	if h.Role == "" {
		return append(flags, "--machine="+h.Name, "--address="+h.HostName(),
			list("machines", "", func(m *Host) string { return m.Name + "=" + m.HostName() }))
	}
	return append(flags, "--id="+h.Name, "--listen="+h.Address(Port(h.Role)), "--gossip-listen="+h.Address(GossipPort),
		list("join", "", func(n *Host) string { return n.Address(GossipPort) }),
		list("acceptors", paxos.AcceptorRole, func(n *Host) string { return string(n.ID(paxos.AcceptorRole)) }),
		list("learners", paxos.LearnerRole, func(n *Host) string { return string(n.ID(paxos.LearnerRole)) }))
}

// IssueCertificate returns the flags that name a new certificate for the host.
func (h *Host) IssueCertificate(issuer *authority.Authority) (flags []string) {
	c, nodes := h.cluster, certs.OfMachine(h.Name)
	if h.Role != "" {
		nodes = []certs.Node{{Role: h.Role, ID: h.ID(h.Role)}}
	}
	dir := c.t.TempDir()
	issuer.Write(c.t, dir, issuer.Node(c.t, nodes...))
	for pair := range slices.Chunk(authority.Flags(dir), 2) {
		flags = append(flags, strings.Join(pair, "="))
	}
	return flags
}
