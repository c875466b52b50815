package config

import (
	"fmt"
	"net"

	"paxos/gossip"
	"paxos/internal/base/network"
	"paxos/internal/security/access"
	"paxos/internal/security/tlsnet"
)

// CheckExposure returns an error if the settings let another host get or change data without a credential, unless
// --insecure allows that. Every start passes it, before the data directory is touched.
//
// It judges the node's own --tls-require, because an operator can lower the cluster's to that while the node runs.
// Settings cannot show whether the store has users: see store.Shared.NeedsUsers.
func (s *Settings) CheckExposure(isReplica bool) error {
	var cause string
	switch {
	case s.Insecure || !s.IsReachable():
		return nil
	case !s.TLS.On():
		cause = "without TLS"
	case s.TLS.Require == tlsnet.RequireNone:
		cause = "with --tls-require none"
	case s.GossipKeyFile == "":
		cause = "without a gossip key"
	case gossip.FileAllowsPlain(s.GossipKeyFile):
		cause = "with the line plain in " + s.GossipKeyFile
	default:
		return nil
	}
	return fmt.Errorf("other hosts can reach %s, and %s the data is not protected from them: %s",
		s.reachableAddress(), cause, access.Advice(isReplica))
}

// IsReachable reports whether other hosts may reach a port that leads to the data.
func (s *Settings) IsReachable() bool { return s.reachableAddress() != "" }

// reachableAddress returns the first such port, or "". Gossip's port counts, because whoever joins can pose as a node.
func (s *Settings) reachableAddress() string {
	for _, address := range append([]string{s.Listen, s.GossipListen}, s.OtherListeners...) {
		if host, _, _ := net.SplitHostPort(address); address != "" && !network.IsLoopbackHost(host) {
			return address
		}
	}
	return ""
}

// IsProtected reports whether the node requires TLS between nodes and has a gossip key, and --insecure is not set.
func (s *Settings) IsProtected() bool {
	return s.TLS.ForNodes() && s.GossipKeyFile != "" && !s.Insecure
}

// Access returns the mode of a node that has passed CheckExposure.
func (s *Settings) Access() access.Mode {
	switch {
	case s.Insecure:
		return access.Insecure
	case !s.IsProtected():
		return access.Loopback
	case s.TLS.NeedsCertificate():
		return access.Certificates
	}
	return access.Users
}
