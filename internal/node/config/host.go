package config

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// lookupTimeout bounds all lookups of one start.
const lookupTimeout = 2 * time.Second

// lookUp resolves a host. Tests replace it.
var lookUp = net.DefaultResolver.LookupNetIP

// resolve returns the IP address that a listener or gossip takes for host or host:port. It is invalid if there is none.
func resolve(ctx context.Context, address string) (host string, ip netip.Addr) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if ip, err := netip.ParseAddr(host); err == nil || host == "" {
		return host, ip.Unmap()
	}
	ips, _ := lookUp(ctx, "ip", host) // whoever uses the name reports that it is unknown
	if len(ips) == 0 {
		return host, netip.Addr{}
	}
	return host, ips[max(0, slices.IndexFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() }))].Unmap()
}

// isOwn reports whether ip is an address of this host.
func isOwn(ip netip.Addr) bool {
	own, _ := net.InterfaceAddrs()
	return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}

// ownAddress reads fd00::1:6000 as host and port if this host has the address fd00::1, and not fd00::1:6000.
func ownAddress(address string) string {
	host, port := cutPort(address)
	short, err := netip.ParseAddr(host)
	if whole, wholeErr := netip.ParseAddr(address); cmp.Or(err, wholeErr) == nil && isOwn(short) && !isOwn(whole) {
		return net.JoinHostPort(host, port)
	}
	return address
}

// checkLoopback finds a node that tells other hosts to reach it at a loopback address. Debian and Ubuntu cause that:
// their /etc/hosts gives the host's own name the address 127.0.1.1. flags are those that set another address.
func (r *reader) checkLoopback(s *Settings, flags string) error {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	host, own := resolve(ctx, cmp.Or(s.GossipAdvertise, s.GossipListen))
	if !own.IsLoopback() {
		return nil
	}
	far := slices.IndexFunc(s.Join, func(seed string) bool {
		_, ip := resolve(ctx, seed)
		return ip.IsValid() && !isOwn(ip)
	})
	if isIP(host) || host == "localhost" { // typed on purpose, perhaps for a tunnel
		if far >= 0 {
			r.warnf("%s is a loopback address, which the host at %s cannot reach: set %s", host, s.Join[far], flags)
		}
		return nil
	}
	cause := fmt.Sprintf("%s resolves to the loopback address %s here, which other hosts cannot reach", host, own)
	remedy := fmt.Sprintf("give %s its real address in /etc/hosts, or set that address with %s", host, flags)
	if _, listens := resolve(ctx, s.Listen); far >= 0 && listens.IsLoopback() {
		return fmt.Errorf("%s, and %s is on another host: %s", cause, s.Join[far], remedy)
	}
	r.warnf("%s: %s", cause, remedy)
	return nil
}
