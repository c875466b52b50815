// Package sweep lists one call for each feature of each API, so that the bench can find a call that costs more than its
// answer needs. Each call runs at our machines and at a peer, on a store with the same contents.
//
// The package only sends the calls. Package run starts the systems and measures their CPU.
package sweep

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"paxos/test/bench/peers/members"
)

// The APIs of the sweep. They are also the protocols of its cells.
const (
	Etcd   = "grpc"
	Client = "client" // our Go client, which uses REST for all but single gets and puts; its peer is etcd's client
	Consul = "consul" // with DNS
)

const (
	pageKeys   = 500
	namespaces = 100
)

var value = strings.Repeat("0123456789abcdef", 16)

// Store is a connection to each machine of a system that Open has filled.
type Store interface {
	// Do sends the named call to a machine. n differs from call to call.
	Do(ctx context.Context, call string, machine, n int) error
	Close()
}

// Open connects to a system, and writes this many keys. A tenth as many leases, and service instances, go with them.
func Open(ctx context.Context, api string, network *members.Network, keys int) (s Store, err error) {
	if api == Consul {
		s, err = openConsul(ctx, network, keys)
	} else {
		s, err = openEtcd(ctx, api, network, keys)
	}
	if err != nil {
		s.Close() // it may have some connections
		return nil, err
	}
	return s, nil
}

// Calls returns the names of the calls of an API or a tool.
func Calls(api string) (names []string) {
	if api == Paxosctl || api == Etcdctl {
		for _, c := range toolCalls {
			names = append(names, c.name)
		}
		return names
	}
	if api == Consul {
		for _, c := range consulCalls {
			names = append(names, c.name)
		}
		return names
	}
	for _, c := range storeCalls {
		if api == Etcd || c.client != nil {
			names = append(names, c.name)
		}
	}
	return slices.Clip(names)
}

// podKey returns the n-th key of the store's main contents, which are named like the pods of Kubernetes.
func podKey(n int) string { return fmt.Sprintf("pods/ns-%02d/pod-%07d", n%namespaces, n) }

func errorOf[T any](_ T, err error) error { return err }
