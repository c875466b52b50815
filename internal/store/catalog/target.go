package catalog

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"paxos/internal/base/network"
)

// forbidden are ranges that no probe may reach, besides link-local and multicast addresses: "this network", broadcast,
// and the metadata services of Alibaba, Azure, Oracle, AWS and Google that are not link-local.
var forbidden = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("::/128"),
	netip.MustParsePrefix("255.255.255.255/32"),
	netip.MustParsePrefix("100.100.100.200/32"),
	netip.MustParsePrefix("168.63.129.16/32"),
	netip.MustParsePrefix("192.0.0.192/32"),
	netip.MustParsePrefix("fd00:ec2::/32"),
	netip.MustParsePrefix("fd20:ce::254/128"),
}

// nat64 holds an IPv4 address in its last four bytes (RFC 6052).
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

// refusal says why an address is not probed.
type refusal string

func (r refusal) Error() string { return string(r) }

// refuseAddress returns a refusal unless a probe may connect to the address. Whoever registers a check must not reach
// more from the store's hosts than the operator has listed in --check-networks (CVE-2022-29153). A loopback address
// needs a range that is itself loopback, so 0.0.0.0/0 does not allow it.
func (r *Registry) refuseAddress(to netip.AddrPort) error {
	ip := to.Addr().Unmap().WithZone("")
	if nat64.Contains(ip) {
		ip = netip.AddrFrom4([4]byte(ip.AsSlice()[12:]))
	}
	contains := func(p netip.Prefix) bool { return p.Contains(ip) }
	allows := func(p netip.Prefix) bool { return contains(p) && (!ip.IsLoopback() || p.Masked().Addr().IsLoopback()) }
	switch {
	case ip.IsLinkLocalUnicast() || ip.IsMulticast() || slices.ContainsFunc(forbidden, contains):
		return refusal(fmt.Sprintf("%v is a link-local, multicast, unspecified or cloud metadata address", ip))
	case !slices.ContainsFunc(r.Settings.Catalog.Networks, allows):
		return refusal(fmt.Sprintf("%v is in no range of --check-networks", ip))
	case r.IsOwn(netip.AddrPortFrom(ip, to.Port())):
		return refusal(fmt.Sprintf("%v is a port of the store itself", to))
	}
	return nil
}

// allowedAddresses returns the addresses that a probe may connect to. If there is none, it returns the first refusal.
func (r *Registry) allowedAddresses(ips []netip.Addr, port uint16) (to []netip.AddrPort, err error) {
	for _, ip := range ips {
		address := netip.AddrPortFrom(ip, port)
		if refused := r.refuseAddress(address); refused != nil {
			err = cmp.Or(err, refused)
		} else if !slices.Contains(to, address) {
			to = append(to, address)
		}
	}
	if len(to) == 0 {
		return nil, err
	}
	return to, nil
}

// literalAddresses returns the addresses of a host that needs no resolver, or nil. The names below localhost are
// loopback (RFC 6761, section 6.3), and so are the empty host and the unspecified addresses, as for net.Dial.
func literalAddresses(host string) []netip.Addr {
	name := strings.TrimSuffix(strings.ToLower(host), ".")
	ip, err := netip.ParseAddr(host)
	switch {
	case isUnspecified(host), strings.HasSuffix("."+name, ".localhost"), slices.Contains(loopbackNames, name):
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	case err == nil:
		return []netip.Addr{ip.Unmap()}
	}
	return nil
}

// loopbackNames are in the /etc/hosts of common systems. The checker's host may have another system.
var loopbackNames = []string{"localhost.localdomain", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback"}

func isUnspecified(host string) bool {
	ip, _ := netip.ParseAddr(host) // the zero address is not the unspecified one
	return host == "" || ip.Unmap().IsUnspecified()
}

func hasLoopback(ips []netip.Addr) bool { return slices.ContainsFunc(ips, netip.Addr.IsLoopback) }

// origin returns the host that registered an instance. With --catalog-one-node, only the instance's address is known.
func (d *Definition) origin() string { return cmp.Or(d.Node.Address, d.Address) }

// probedHost returns the host that a check probes, or "" if the check is not a probe.
func (d *Definition) probedHost(c Check) string {
	host, _, err := c.target()
	if err == nil && hasLoopback(literalAddresses(host)) && !hasLoopback(literalAddresses(d.origin())) {
		return d.origin()
	}
	return host
}

// translateLoopback returns the addresses to probe for a check that names loopback, which means the host that
// registered the check. In Consul, that host's own agent probes. Here, only a client service on that host can use
// loopback itself.
func (r *Registry) translateLoopback(loopback, origin []netip.Addr) []netip.Addr {
	if hasLoopback(origin) { // the whole cluster is on one host
		return loopback
	}
	for _, ip := range origin {
		if own, err := r.Network.System.IsOwn(ip); own && err == nil {
			return slices.Concat(loopback, origin)
		}
	}
	return origin
}

func resolveHost(ctx context.Context, n *network.Network, host string) ([]netip.Addr, error) {
	if ips := literalAddresses(host); ips != nil {
		return ips, nil
	}
	return n.Resolve(ctx, host)
}

// resolve returns the addresses that a probe connects to. It checks the resolved addresses, so a host name cannot
// bypass the rule.
func (r *Registry) resolve(ctx context.Context, origin string, c Check) ([]netip.AddrPort, error) {
	host, port, err := c.target()
	if err != nil {
		return nil, err
	}
	ips, err := resolveHost(ctx, r.Network, host)
	if err != nil {
		return nil, err
	}
	if hasLoopback(ips) {
		origins, err := resolveHost(ctx, r.Network, origin)
		if err != nil {
			return nil, err
		}
		ips = r.translateLoopback(ips, origins)
	}
	return r.allowedAddresses(ips, port)
}

// admitProbe returns an error if the checker would certainly not run a probe that a node registers.
func (r *Registry) admitProbe(node Node, c *Check) error {
	host, port, err := c.target()
	if err != nil {
		return err
	}
	ips, field := literalAddresses(host), "field "+strings.ToUpper(c.Kind())
	if hasLoopback(ips) && node.Address == "" {
		ips = nil // the instance's address is checked at each probe
	} else if hasLoopback(ips) {
		ips, field = r.translateLoopback(ips, literalAddresses(node.Address)), field+" means the host that registers"
	}
	if ips != nil {
		_, err = r.allowedAddresses(ips, port)
	} else if len(r.Settings.Catalog.Networks) == 0 {
		err = refusal("--check-networks is empty, so the store probes nothing")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}
