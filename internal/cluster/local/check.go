package local

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"paxos/internal/node/config"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// perNodeFlags identify a node and its cluster. This package sets them for each node, so users must not set them for
// all nodes.
var perNodeFlags = []string{"id", "listen", "advertise", "gossip-listen", "gossip-advertise", "data", "join", "peers",
	"acceptors", "learners", "local", "cluster-name",
	"tls-cert", "tls-key", "tls-ca"}

// Check validates Options.Args and Options.AcceptorArgs as the nodes would at their start.
func (c *Cluster) Check() error {
	given := allFlags()
	if err := parseFlags(given, c.opts.Args); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(c.opts.Args, " "), err)
	}
	var perNodeErr error
	given.Visit(func(f *pflag.Flag) {
		if slices.Contains(perNodeFlags, f.Name) {
			perNodeErr = fmt.Errorf("--%s cannot be set for all nodes: each gets its own value", f.Name)
		}
	})
	if perNodeErr != nil {
		return perNodeErr
	}
	for _, n := range c.processes(c.nodes) {
		if err := c.checkProcess(n); err != nil {
			return fmt.Errorf("%s: %w", ProcessOf(n.ID), err)
		}
	}
	return nil
}

// checkProcess parses and validates the arguments that a node's process would be started with.
func (c *Cluster) checkProcess(n Node) error {
	flags := newRoleFlags(n.Role)
	check := flags.settings.Check
	if n.ID.Machine() != "" {
		flags.set = newFlagSet()
		m := storeconfig.MachineFlags(flags.set)
		flags.settings, check = m.Common, m.Check
	}
	if err := parseFlags(flags.set, c.arguments(n)[1:]); err != nil {
		return err
	}
	if c.opts.TLS { // the certificates may not exist yet
		flags.settings.TLS, flags.settings.EtcdTLS = config.TLS{}, tlsnet.Files{}
	}
	if n.Role == paxos.ClientRole || n.ID.Machine() != "" { // a node gets this address from an environment variable
		flags.settings.EtcdListen = cmp.Or(flags.settings.EtcdListen, n.Etcd)
	}
	return check()
}

// requiresCertificates reports whether the flags of the nodes have --tls-require certificates, which forbids DNS.
func requiresCertificates(args []string) bool {
	given := allFlags()
	return parseFlags(given, args) == nil &&
		strings.EqualFold(given.Lookup("tls-require").Value.String(), "certificates")
}

func newFlagSet() *pflag.FlagSet {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.Usage = func() {}
	return set
}

// roleFlags holds a role's flags, and the settings into which they are parsed.
type roleFlags struct {
	set      *pflag.FlagSet
	settings *storeconfig.Settings
}

func newRoleFlags(role paxos.RoleName) roleFlags {
	set := newFlagSet()
	return roleFlags{set, storeconfig.Flags(set, role)}
}

// allFlags returns the flags of all roles.
func allFlags() *pflag.FlagSet {
	all := newFlagSet()
	for _, role := range roles {
		all.AddFlagSet(newRoleFlags(role).set)
	}
	return all
}

// argsOfRole returns the arguments that are flags of the role. If args cannot be parsed, it returns them all, so that
// the node reports the error.
func argsOfRole(role paxos.RoleName, args []string) []string {
	all, flags := allFlags(), newRoleFlags(role).set
	if parseFlags(all, args) != nil {
		return args
	}
	var list []string
	all.Visit(func(f *pflag.Flag) {
		if flags.Lookup(f.Name) != nil {
			list = append(list, "--"+f.Name+"="+f.Value.String())
		}
	})
	return list
}

func parseFlags(set *pflag.FlagSet, args []string) error {
	if err := set.Parse(args); err != nil {
		return config.ExplainFlag(err)
	}
	if set.NArg() > 0 {
		return fmt.Errorf("%q is not expected: a node takes flags only", set.Arg(0))
	}
	return nil
}
