package cli

import (
	"context"
	"strings"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// Platform is what runs the nodes of a cluster: a local cluster (localPlatform), Kubernetes (kubePlatform), or
// something of which paxosctl knows only addresses (addressPlatform). No method asks a node.
type Platform interface {
	// Location describes the cluster for messages.
	Location() string
	// Reload lists the deployed nodes again. After an error, the previous list stays.
	Reload(context.Context)
	// WhySilent returns what the platform knows about a node that does not answer, or "".
	WhySilent(paxos.NodeID) string
	// StartCommand returns a command that brings silent nodes back or shows why they do not run, or "".
	StartCommand([]paxos.NodeID) string
	// Remedies returns the states and the commands that a diagnosis needs.
	Remedies() diagnose.Platform

	// deployed lists the nodes that the platform has, whether or not they run.
	deployed() []diagnose.Target
	// addressOf returns where to reach one of gossip's members, and reports whether it still belongs to the cluster.
	addressOf(client.Member) (string, bool)
	// outageHint returns the hint for err, which says that no client service answers, or "".
	outageHint(err error) string
}

// Platform returns the platform of the cluster that the command has found. Before that, it knows nothing.
func (env *Env) Platform() Platform {
	if env.Cluster == nil {
		return addressPlatform{}
	}
	return env.Cluster.Platform
}

// addressPlatform is the platform of a cluster of which paxosctl knows only these endpoints.
type addressPlatform []string

func (a addressPlatform) Location() string                       { return "the cluster at " + strings.Join(a, ", ") }
func (addressPlatform) Reload(context.Context)                   {}
func (addressPlatform) WhySilent(paxos.NodeID) string            { return "" }
func (addressPlatform) StartCommand([]paxos.NodeID) string       { return "" }
func (addressPlatform) deployed() []diagnose.Target              { return nil }
func (addressPlatform) addressOf(m client.Member) (string, bool) { return m.REST, true }
func (addressPlatform) outageHint(error) string                  { return "" }

func (a addressPlatform) Remedies() diagnose.Platform { return diagnose.Platform{State: a.WhySilent} }

// addressesWithRole returns the addresses of the nodes that have a role.
func addressesWithRole(nodes []diagnose.Target, role paxos.RoleName) (addresses []string) {
	for _, n := range nodes {
		if n.Role == role {
			addresses = append(addresses, n.Address)
		}
	}
	return addresses
}
