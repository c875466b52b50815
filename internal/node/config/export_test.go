package config

import (
	"context"
	"net/netip"
	"testing"
)

// UseHosts answers all lookups from hosts until the test ends.
func UseHosts(t *testing.T, hosts map[string]string) {
	before := lookUp
	t.Cleanup(func() { lookUp = before })
	lookUp = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(hosts[host])
		if err != nil {
			return nil, err
		}
		return []netip.Addr{ip}, nil
	}
}
