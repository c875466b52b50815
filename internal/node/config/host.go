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

// resolve returns the host in address, which is host or host:port, and the IP address that a listener or gossip would
// use for it. ip is invalid if the host does not resolve.
func (r *reader) resolve(ctx context.Context, address string) (host string, ip netip.Addr) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if ips, err := r.network.Resolve(ctx, host); err == nil { // an unknown name is reported later, when it is used
		ip = ips[0]
	}
	return host, ip
}

// isOwn reports whether ip is known to be an address of this host.
func (r *reader) isOwn(ip netip.Addr) bool {
	own, _ := r.network.System.IsOwn(ip)
	return own
}

// ownAddress disambiguates an IPv6 address without brackets. It splits fd00::1:6000 into host and port if this host has
// the address fd00::1, and does not have the address fd00::1:6000.
func (r *reader) ownAddress(address string) string {
	host, port := cutPort(address)
	short, err := netip.ParseAddr(host)
	if full, fullErr := netip.ParseAddr(address); cmp.Or(err, fullErr) == nil && r.isOwn(short) && !r.isOwn(full) {
		return net.JoinHostPort(host, port)
	}
	return address
}

// checkLoopback warns or fails if a node would advertise a loopback address to other hosts. That happens on Debian and
// Ubuntu, whose /etc/hosts maps the host's own name to 127.0.1.1. flags names the flags that set another address, for
// the message.
func (r *reader) checkLoopback(s *Settings, flags string) error {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	host, own := r.resolve(ctx, cmp.Or(s.GossipAdvertise, s.GossipListen))
	if !own.IsLoopback() {
		return nil
	}
	remote := slices.IndexFunc(s.Join, func(seed string) bool {
		_, ip := r.resolve(ctx, seed)
		return ip.IsValid() && !r.isOwn(ip)
	})
	if isIP(host) || host == "localhost" { // the user chose loopback, perhaps for a tunnel
		if remote >= 0 {
			r.warnf("%s is a loopback address, which the host at %s cannot reach: set %s", host, s.Join[remote], flags)
		}
		return nil
	}
	cause := fmt.Sprintf("%s resolves to the loopback address %s here, which other hosts cannot reach", host, own)
	remedy := fmt.Sprintf("give %s its real address in /etc/hosts, or set that address with %s", host, flags)
	if _, listens := r.resolve(ctx, s.Listen); remote >= 0 && listens.IsLoopback() {
		return fmt.Errorf("%s, and %s is on another host: %s", cause, s.Join[remote], remedy)
	}
	r.warnf("%s: %s", cause, remedy)
	return nil
}
