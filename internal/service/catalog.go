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
	"slices"
	"strconv"
	"sync"

	"paxos/internal/frontend/dns"
	"paxos/internal/http/httpbase"
	"paxos/internal/node/config"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
)

// newCatalog returns the registry of a client service.
func (n *storeNode) newCatalog() (*catalog.Registry, error) {
	user, err := catalogUser(&n.Settings.Catalog)
	if err != nil {
		return nil, fmt.Errorf("%w: --catalog-password-file: %w", ErrUsage, err)
	}
	return catalog.New(catalog.Options{Settings: n.Settings, Store: n.flat, User: user, IsOwn: n.isOwnPort,
		Warnf: n.Log.Warnf}), nil
}

func catalogUser(s *config.Catalog) (store.Credentials, error) {
	if s.PasswordFile == "" { // over TLS, learners believe a client service that names a user
		return store.Credentials{Certificate: s.User}, nil
	}
	text, err := os.ReadFile(s.PasswordFile)
	if err != nil {
		return store.Credentials{}, err
	}
	password, err := config.ReadPassword(bytes.NewReader(text))
	if err == nil && password == "" {
		err = errors.New("its first line is empty")
	}
	return store.Credentials{Name: s.User, Password: password}, err
}

// isOwnPort reports whether an address joins a host and a port of the cluster. Gossip does not tell the ports for
// Consul and DNS, so those of this node stand for all.
func (n *storeNode) isOwnPort(to netip.AddrPort) bool {
	var addresses []string
	for _, l := range n.edges.listeners {
		addresses = append(addresses, l.Address)
	}
	for _, m := range n.Gossip.Members() {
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
	local, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(local, func(a net.Addr) bool {
		network, is := a.(*net.IPNet)
		return is && network.IP.Equal(to.Addr().AsSlice())
	})
}

// catalogServer runs the copy of the catalog, the checker and DNS. It stops before the loop, so that a checker can give
// up its key.
type catalogServer struct {
	life context.Context
	stop context.CancelFunc
	done chan struct{}
}

func newCatalogServer() *catalogServer {
	s := &catalogServer{done: make(chan struct{})}
	s.life, s.stop = context.WithCancel(context.Background())
	return s
}

func (n *storeNode) serveCatalog(s *catalogServer) {
	defer close(s.done)
	var running sync.WaitGroup
	defer running.Wait()
	if e := &n.edges; e.dnsTCP != nil {
		server := &dns.Server{Catalog: n.Catalog, Log: n.Faults.Logger()}
		tcp := httpbase.LimitConnections(e.dnsTCP, n.Settings.MaxConnections)
		running.Go(func() { server.Serve(s.life, tcp, e.dnsUDP) })
	}
	n.Catalog.Run(s.life)
}

// Shutdown returns when the server has stopped, or ctx ends.
func (s *catalogServer) Shutdown(ctx context.Context) {
	s.stop()
	select {
	case <-s.done:
	case <-ctx.Done():
	}
}
