package config

import (
	"net"
	"slices"

	"paxos/internal/base/network"
	"paxos/internal/security/access"
)

// IsProtected reports whether the node requires TLS between nodes and has a gossip key, and --insecure is not set.
func (s *Settings) IsProtected() bool {
	return s.TLS.ForNodes() && s.GossipKeyFile != "" && !s.Insecure
}

// Access returns the access mode that a new cluster would have with these settings.
func (s *Settings) Access() access.Mode {
	isReachable := func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		return address != "" && !network.IsLoopbackHost(host)
	}
	switch {
	case s.Insecure:
		return access.Insecure
	case s.IsProtected() && s.TLS.NeedsCertificate():
		return access.Certificates
	case s.IsProtected():
		return access.Users
	case isReachable(s.Listen) || isReachable(s.GossipListen) || slices.ContainsFunc(s.OtherListeners, isReachable):
		return access.Exposed
	}
	return access.Loopback
}
