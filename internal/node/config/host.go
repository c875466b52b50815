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

// resolve returns the IP address that a listener or gossip takes for host or host:port. It is invalid if there is none.
func (r *reader) resolve(ctx context.Context, address string) (host string, ip netip.Addr) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if ips, err := r.network.Resolve(ctx, host); err == nil { // whoever uses an unknown name reports it
		ip = ips[0]
	}
	return host, ip
}

// isOwn reports whether ip is known to be an address of this host.
func (r *reader) isOwn(ip netip.Addr) bool {
	own, _ := r.network.System.IsOwn(ip)
	return own
}

// ownAddress reads fd00::1:6000 as host and port if this host has the address fd00::1, and not fd00::1:6000.
func (r *reader) ownAddress(address string) string {
	host, port := cutPort(address)
	short, err := netip.ParseAddr(host)
	if whole, wholeErr := netip.ParseAddr(address); cmp.Or(err, wholeErr) == nil && r.isOwn(short) && !r.isOwn(whole) {
		return net.JoinHostPort(host, port)
	}
	return address
}

// checkLoopback finds a node that tells other hosts to reach it at a loopback address. Debian and Ubuntu cause that:
// their /etc/hosts gives the host's own name the address 127.0.1.1. flags are those that set another address.
func (r *reader) checkLoopback(s *Settings, flags string) error {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	host, own := r.resolve(ctx, cmp.Or(s.GossipAdvertise, s.GossipListen))
	if !own.IsLoopback() {
		return nil
	}
	far := slices.IndexFunc(s.Join, func(seed string) bool {
		_, ip := r.resolve(ctx, seed)
		return ip.IsValid() && !r.isOwn(ip)
	})
	if isIP(host) || host == "localhost" { // typed on purpose, perhaps for a tunnel
		if far >= 0 {
			r.warnf("%s is a loopback address, which the host at %s cannot reach: set %s", host, s.Join[far], flags)
		}
		return nil
	}
	cause := fmt.Sprintf("%s resolves to the loopback address %s here, which other hosts cannot reach", host, own)
	remedy := fmt.Sprintf("give %s its real address in /etc/hosts, or set that address with %s", host, flags)
	if _, listens := r.resolve(ctx, s.Listen); far >= 0 && listens.IsLoopback() {
		return fmt.Errorf("%s, and %s is on another host: %s", cause, s.Join[far], remedy)
	}
	r.warnf("%s: %s", cause, remedy)
	return nil
}
