package storeconfig

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spf13/pflag"

	"paxos/internal/base/network"
	"paxos/internal/node/config"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// Machine has the settings of a machine of the store. Common and Nodes extend those of config.Machine.
type Machine struct {
	*config.Machine
	Common *Settings
	Nodes  []*Settings
}

// MachineFlags declares the flags of a machine on set.
func MachineFlags(set *pflag.FlagSet) *Machine {
	m := config.MachineFlags(set)
	return &Machine{Machine: m, Common: addFlags(set, m.Common)}
}

// Check derives the settings of the machine's nodes, and validates them.
func (m *Machine) Check() error { return cmp.Or(m.Machine.Check(), m.checkStore()) }

// Read completes the parsed flags from the environment, and checks the result. The warnings are for the log.
func (m *Machine) Read(set *pflag.FlagSet, n *network.Network) (warnings []string, err error) {
	warnings, err = m.Machine.Read(set, n)
	unknown, misspelt := m.Common.checkVariableNames()
	return append(warnings, unknown...), cmp.Or(misspelt, err, m.checkStore())
}

// checkStore derives each node's settings of the store from the common ones, and validates them. Only the client
// service gets the front ends for etcd, Consul and DNS.
func (m *Machine) checkStore() error {
	c := m.Common
	if c.EtcdListen+c.ConsulListen+c.DNSListen != "" && !slices.Contains(m.Roles, string(paxos.ClientRole)) {
		return errors.New("--etcd-listen, --consul-listen and --dns-listen need the role client in --roles")
	}
	m.FitJournal(c.StateBytes())
	m.Nodes = nil
	for _, node := range m.Machine.Nodes {
		n := *c
		if n.Settings = node; n.Role != paxos.ClientRole {
			n.EtcdListen, n.EtcdAdvertise, n.ConsulListen, n.DNSListen = "", "", "", ""
			n.EtcdTLS = tlsnet.Files{}
		}
		if err := n.checkStore(); err != nil {
			return err
		}
		m.Nodes = append(m.Nodes, &n)
	}
	return nil
}
