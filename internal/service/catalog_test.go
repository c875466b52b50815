package service

import (
	"net/netip"
	"testing"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/network"
)

func TestOwnPortsAreThoseOfGossipAndOfTheListeners(t *testing.T) {
	members := []gossip.Member{{REST: "m2.example:4001", Gossip: "192.0.2.2:7946", Etcd: "https://192.0.2.2:2379"}}
	listeners := []client.Listener{{API: "consul", Address: "[::]:8500"}}
	for address, want := range map[string]bool{
		"192.0.2.2:4001": true, "192.0.2.2:7946": true, "192.0.2.2:2379": true, "192.0.2.2:8500": true,
		"127.0.0.5:8500": true, "192.0.2.2:8080": false, "127.0.0.1:8080": false, "198.51.100.7:8500": false,
	} {
		if isPortOf(network.OS(), members, listeners, netip.MustParseAddrPort(address)) != want {
			t.Errorf("isPortOf(%s) = %v, want %v", address, !want, want)
		}
	}
}
