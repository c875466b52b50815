package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// checkAddresses fills in the addresses that default to other addresses, and validates all of them.
func (s *Settings) checkAddresses() error {
	for _, address := range []*string{&s.Listen, &s.GossipListen, &s.MetricsListen} {
		// If an ambiguous IPv6 address is split wrongly, listening fails later.
		*address = NormalizeAddress(*address, *address)
	}
	s.Advertise = NormalizeAddress(s.Advertise, s.Listen)
	host, port, err := HostPort("--listen", s.Listen)
	if err != nil {
		return err
	}
	if s.Advertise == "" {
		s.Advertise = s.Listen
	}
	for _, name := range s.Hosts {
		if name == "" || name != "*" && strings.ContainsAny(name, ":/* ") {
			return fmt.Errorf("--hosts: %q is not * or a host name without scheme and port", name)
		}
	}
	if s.GossipListen == "" {
		if port+gossipOffset > 65535 {
			return fmt.Errorf("--gossip-listen is needed: --listen port %d + 10000 exceeds 65535", port)
		}
		s.GossipListen = net.JoinHostPort(host, strconv.Itoa(port+gossipOffset))
	}
	s.GossipAdvertise = NormalizeAddress(s.GossipAdvertise, s.GossipListen)
	for _, a := range [][2]string{{"--advertise", s.Advertise}, {"--gossip-listen", s.GossipListen},
		{"--gossip-advertise", s.GossipAdvertise}, {"--metrics-listen", s.MetricsListen}} {
		if a[1] == "" {
			continue
		}
		host, _, err := HostPort(a[0], a[1])
		if err != nil {
			return err
		}
		if err := checkNoZone(a[0], host); err != nil {
			return err
		}
	}
	if _, port, _ := HostPort("--advertise", s.Advertise); port == 0 {
		return fmt.Errorf("--advertise: %q has no port that others could use", s.Advertise)
	}
	if err := s.checkJoin(); err != nil {
		return err
	}
	if at := slices.IndexFunc(s.Join, isOtherMachine); at >= 0 && s.AdvertisesWildcard() {
		return fmt.Errorf("--advertise HOST:PORT is needed: %s stands for all addresses of this host, and the "+
			"nodes at %s cannot connect to that", s.Advertise, s.Join[at])
	}
	return nil
}

// AdvertisesWildcard reports whether other nodes are told an address such as 0.0.0.0:3001.
func (s *Settings) AdvertisesWildcard() bool {
	host, _, _ := net.SplitHostPort(s.Advertise)
	ip, err := netip.ParseAddr(host)
	return host == "" || err == nil && ip.IsUnspecified()
}

// isOtherMachine reports whether a seed may be on another machine.
func isOtherMachine(seed string) bool {
	host, _, err := net.SplitHostPort(seed)
	if err != nil {
		host = strings.Trim(seed, "[]")
	}
	ip, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !ip.IsLoopback() && !ip.IsUnspecified())
}

// checkJoin validates the seeds in --join, whose ports are optional. Gossip resolves the names later and retries for
// ever, so it would report a malformed seed only as a node that does not answer.
func (s *Settings) checkJoin() error {
	var seeds []string
	for _, seed := range s.Join {
		seed = NormalizeAddress(seed, "")
		seeds = append(seeds, seed)
		host := strings.Trim(seed, "[]")
		if _, _, err := net.SplitHostPort(seed); err == nil {
			if host, _, err = HostPort("--join", seed); err != nil {
				return err
			}
		}
		if host == "" {
			return fmt.Errorf("--join: %q has no host", seed)
		}
		if err := cmp.Or(checkHost("--join", host), checkNoZone("--join", host)); err != nil {
			return err
		}
	}
	s.Join = seeds
	return nil
}

// cutPort splits an address at its last colon.
func cutPort(address string) (host, port string) {
	i := strings.LastIndexByte(address, ':')
	return address[:max(i, 0)], address[i+1:]
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// NormalizeAddress returns host:port with brackets around an IPv6 address, and around nothing else. It accepts an IPv6
// host without brackets, because a template such as $(POD_IP):6000 cannot know the address family. fd00::1:6000 is also
// a valid address without a port, so it is split only if listen has the same port.
func NormalizeAddress(address, listen string) string {
	if host, port, err := net.SplitHostPort(address); err == nil {
		return net.JoinHostPort(host, port)
	}
	host, port := cutPort(address)
	if _, expected := cutPort(listen); isIP(host) && (!isIP(address) || port == expected) {
		return net.JoinHostPort(host, port)
	}
	return address
}

// HostPort splits and validates the address in a flag.
func HostPort(flag, address string) (string, int, error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil && strings.Contains(address, ":") && isIP(address) {
		return "", 0, fmt.Errorf("%s: %q is not host:port; an IPv6 address is written as in [fd00::1]:6001",
			flag, address)
	}
	if err != nil {
		return "", 0, fmt.Errorf("%s: %q is not host:port", flag, address)
	}
	port, err := strconv.Atoi(text)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("%s: %q has no port between 0 and 65535", flag, address)
	}
	return host, port, checkHost(flag, host)
}

// checkHost returns an error unless host is an IP address, a valid DNS name, or "", which means all addresses.
func checkHost(flag, host string) error {
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return nil
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, func(r rune) bool {
			return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
		}) {
			return fmt.Errorf("%s: %q is neither an IP address nor a host name", flag, host)
		}
	}
	if last := labels[len(labels)-1]; strings.Trim(last, "0123456789") == "" {
		return fmt.Errorf("%s: %q is not an IP address, and a host name cannot end with a number", flag, host)
	}
	return nil
}

// checkNoZone refuses an IPv6 address with a zone, such as fe80::1%eth0. A zone names an interface of this host, and
// means nothing to other hosts. Also, memberlist cannot parse such an address, and would listen on all addresses
// instead.
func checkNoZone(flag, host string) error {
	if ip, err := netip.ParseAddr(host); err == nil && ip.Zone() != "" {
		return fmt.Errorf("%s: %q has a zone, which only --listen may have: leave %%%s out, or choose another address", flag, host, ip.Zone())
	}
	return nil
}
