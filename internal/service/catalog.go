package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strconv"

	"paxos/client/api"
	"paxos/gossip"
	"paxos/internal/base/network"
	"paxos/internal/frontend/dns"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// newCatalog returns a client service's registry of services, for Consul's API and DNS.
func (n *storeNode) newCatalog() (*catalog.Registry, error) {
	user, err := catalogUser(&n.Settings.Catalog, n.Settings.TLS.On())
	if err != nil {
		return nil, fmt.Errorf("%w: --catalog-password-file: %w", ErrUsage, err)
	}
	return catalog.New(catalog.Options{Settings: n.Settings, Store: n.Store, User: user, IsOwn: n.isOwnPort,
		IsClosed: n.isClosed, Address: n.Gossip.Address, Peers: n.countOtherClients, Network: n.Network,
		Log: n.Log}), nil
}

// countOtherClients returns the number of other client services. It includes those that gossip has recently declared
// dead, because they may only be cut off.
func (n *storeNode) countOtherClients() (count int) {
	for _, m := range n.Gossip.Members() {
		if m.Role == paxos.ClientRole && m.ID != n.Settings.ID && m.State != gossip.Left {
			count++
		}
	}
	return count
}

// catalogUser returns the credentials with which the catalog reads and writes its keys.
func catalogUser(s *storeconfig.Catalog, hasTLS bool) (store.Credentials, error) {
	if s.PasswordFile == "" && s.User != "" && !hasTLS {
		return store.Credentials{}, errors.New("--catalog-user needs it, unless the nodes have TLS")
	} else if s.PasswordFile == "" { // over TLS, learners trust a client service that names a user
		return store.Credentials{Certificate: s.User}, nil
	}
	text, err := os.ReadFile(s.PasswordFile)
	if err != nil {
		return store.Credentials{}, err
	}
	password, err := storeconfig.ReadPassword(bytes.NewReader(text))
	if err == nil && password == "" {
		err = errors.New("its first line is empty")
	}
	return store.Credentials{Name: s.User, Password: password}, err
}

// isOwnPort reports whether an address is a port of this cluster's own nodes.
func (n *storeNode) isOwnPort(to netip.AddrPort) bool {
	return isPortOf(n.Network.System, n.Gossip.Members(), n.frontEnds.listeners, to)
}

// isPortOf reports whether the address to has both a host and a port of the cluster. Gossip does not publish the ports
// for Consul and DNS, so other nodes are assumed to use the same ports as this node. If it cannot tell whether the host
// is this one, it assumes so.
func isPortOf(system network.System, members []gossip.Member, listeners []api.Listener, to netip.AddrPort) bool {
	var addresses []string
	for _, l := range listeners {
		addresses = append(addresses, l.Address)
	}
	for _, m := range members {
		addresses = append(addresses, m.REST, m.Gossip)
		if u, err := url.Parse(m.Etcd); err == nil {
			addresses = append(addresses, u.Host)
		}
	}
	ownHost, ownPort := to.Addr().IsLoopback(), false
	for _, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		ownHost, ownPort = ownHost || host == to.Addr().String(), ownPort || port == strconv.Itoa(int(to.Port()))
	}
	if !ownPort || ownHost {
		return ownPort
	}
	ownHost, err := system.IsOwn(to.Addr())
	return ownHost || err != nil
}

// addCatalogTask adds tasks that run the copy of the catalog, the checker and DNS. When the node stops, the loop waits
// for them, so that a checker can release its key.
func (n *storeNode) addCatalogTask() {
	e, done := &n.frontEnds, make(chan struct{})
	e.shutdowns = append(e.shutdowns, func(ctx context.Context) {
		select {
		case <-done:
		case <-ctx.Done():
		}
	})
	e.tasks = append(e.tasks, func(ctx context.Context, _ *routes.Server) {
		defer close(done)
		n.Catalog.Run(ctx)
	})
	if e.dnsTCP != nil {
		server := &dns.Server{Catalog: n.Catalog, Log: n.Faults.Logger(), Memory: n.Budget.Memory}
		limits := httpio.ConnectionLimits{MaxOpen: n.Settings.MaxConnections, Budget: n.Budget}
		e.tasks = append(e.tasks, func(ctx context.Context, _ *routes.Server) {
			server.Serve(ctx, httpio.LimitConnections(e.dnsTCP, limits), e.dnsUDP)
		})
	}
}
