package etcd

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/client"
	"paxos/internal/base/tuning"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
)

// Here a machine is a simulated host: a network namespace that runs one server. These are the ports on each machine.
const (
	GRPCPort     = 2379
	peerPort     = 2380
	httpPort     = 2381
	proposerPort = 3001
	acceptorPort = 4001
	learnerPort  = 5001
	ClientPort   = 6001
	ConsulPort   = 8500
	DNSPort      = 8600
)

// Options say how machines are set up.
type Options struct {
	Delay     time.Duration // between two machines, one way
	HasConsul bool          // our machines serve Consul's API and DNS
	HasQuotas bool          // our cluster has a quota for each caller's keys; see WithQuotas
	IsSecure  bool          // all connections use TLS, and callers log in as a user
}

// newNetwork returns the network of the machines. For a secure cluster it also returns the credentials, and lets
// callers use the operator's certificate at first.
func (o Options) newNetwork(ctx context.Context, dir string) (*members.Network, *credentials, error) {
	network, err := members.NewNetwork(ctx, o.Delay)
	if err != nil || !o.IsSecure {
		return network, nil, err
	}
	c, err := newCredentials(dir, network)
	if err == nil {
		network.Login.TLS = c.operator
	}
	return network, c, err
}

// etcdMachines is an etcd cluster with each member on a machine of a members.Network.
type etcdMachines struct {
	*members.Cluster // points into the field etcd
	etcd             *cluster
	options          Options
}

// OnMachines puts each member of peer on its own machine. The peer must be etcd.
func OnMachines(peer system.System, options Options) (system.System, error) {
	c, ok := peer.(*cluster)
	if !ok {
		return nil, fmt.Errorf("%s on machines: %w", peer.Name(), system.ErrUnsupported)
	}
	return &etcdMachines{Cluster: &c.Cluster, etcd: c, options: options}, nil
}

// Start implements system.System.
func (n *etcdMachines) Start(ctx context.Context, dir string) (err error) {
	if n.Network, n.etcd.credentials, err = n.options.newNetwork(ctx, dir); err != nil {
		return err
	}
	n.etcd.grpc, n.etcd.http = n.Network.Addresses(GRPCPort), n.Network.Addresses(httpPort)
	if err := n.etcd.start(ctx, dir, n.Network.Addresses(peerPort)); err != nil || !n.options.IsSecure {
		return err
	}
	return n.etcd.credentials.logIn(ctx, n.Network)
}

// Connect implements system.System.
func (n *etcdMachines) Connect(protocol string) (system.Connector, error) {
	if protocol == "http" {
		return &system.HTTPConnector{Addresses: n.etcd.http, Dial: n.Network.Dial, NewUser: newGatewayUser}, nil
	}
	return newMachineConnector(n.Network, protocol)
}

// paxosMachines is our cluster as three machines on a members.Network.
type paxosMachines struct {
	members.Cluster
	args        []string
	options     Options
	credentials *credentials // nil without TLS
}

// OurMachines returns three machines that run program with the extra flags args.
func OurMachines(program string, args []string, options Options) system.System {
	m := &paxosMachines{args: args, options: options}
	m.System, m.Program, m.FindLeader = "paxos", program, m.findLeader
	m.Env = tuning.Environment(os.Environ(), args) // else a node re-executes itself, and may outlive the bench
	m.Env = append(m.Env, fmt.Sprint("PAXOS_INSECURE=", !options.IsSecure))
	return m
}

// Start implements system.System.
func (m *paxosMachines) Start(ctx context.Context, dir string) (err error) {
	if m.Network, m.credentials, err = m.options.newNetwork(ctx, dir); err != nil {
		return err
	}
	var list []string
	for i, name := range members.Machines {
		list = append(list, name+"="+m.Network.Host(i))
	}
	var args [members.Size][]string
	for i, name := range members.Machines {
		args[i] = append([]string{
			"--machine", name, "--machines", strings.Join(list, ","), "--data", filepath.Join(dir, name),
			"--etcd-listen", m.Network.Addresses(GRPCPort)[i],
		}, m.args...)
		if m.options.HasConsul {
			args[i] = append(args[i], "--consul-listen", m.Network.Addresses(ConsulPort)[i],
				"--dns-listen", m.Network.Addresses(DNSPort)[i])
		}
		if m.options.IsSecure {
			args[i] = append(args[i], m.credentials.ourFlags(name)...)
		}
	}
	if err = m.Run(ctx, dir, args, m.initialize); err == nil && m.options.HasQuotas {
		err = setQuotas(ctx, m.Network)
	}
	if err != nil || !m.options.IsSecure {
		return err
	}
	return m.credentials.logIn(ctx, m.Network)
}

// initialize initialises the cluster, checks that every machine is ready, and writes a key at each.
func (m *paxosMachines) initialize(ctx context.Context) error {
	if _, err := m.request(ctx, http.MethodPost, m.Network.Addresses(acceptorPort)[0], "/init"); err != nil {
		return err
	}
	for _, address := range m.Network.Addresses(learnerPort) {
		if _, err := m.request(ctx, http.MethodGet, address, "/machine/readyz"); err != nil {
			return err
		}
		var h client.Health
		if err := m.get(ctx, address, "/health", &h); err != nil {
			return err
		}
		if h.ClusterVersion == nil || h.ClusterVersion.Version == 0 || h.ClusterVersion.Next != 0 {
			return fmt.Errorf("%s does not have the newest cluster version yet", h.Node)
		}
	}
	for _, address := range m.Network.Addresses(GRPCPort) {
		if err := putAt(ctx, m.Network, address); err != nil {
			return err
		}
	}
	return nil
}

func (m *paxosMachines) findLeader(ctx context.Context) (int, error) {
	var errs []error
	for i, address := range m.Network.Addresses(proposerPort) {
		var l client.Leader
		err := m.get(ctx, address, "/leader", &l)
		if err == nil && l.Leading && string(l.Node) == members.Machines[i]+"-proposer" {
			return i, nil
		}
		errs = append(errs, err)
	}
	return 0, errors.Join(errors.New("no proposer says that it leads"), errors.Join(errs...))
}

// Connect implements system.System.
func (m *paxosMachines) Connect(protocol string) (system.Connector, error) {
	if protocol == "http" {
		return &system.HTTPConnector{Addresses: m.Network.Addresses(ClientPort), Dial: m.Network.Dial,
			NewUser: system.NewRESTUser}, nil
	}
	if protocol == "client" {
		return system.NewClientConnector(m.Network.Addresses(ClientPort), ClientOptions(m.Network)...)
	}
	return newMachineConnector(m.Network, protocol)
}

// ClientOptions returns the options with which our Go client reaches the machines.
func ClientOptions(network *members.Network) []client.Option {
	options := []client.Option{
		client.WithDialer(func(ctx context.Context, _, to string) (net.Conn, error) { return network.Dial(ctx, to) }),
	}
	if login := network.Login; login.TLS != nil {
		options = append(options, client.WithTLS(login.TLS), client.WithUser(login.User, login.Password))
	}
	return options
}

// Elections implements system.ElectionCounter.
func (m *paxosMachines) Elections(ctx context.Context) (sum int64, _ error) {
	for _, address := range m.Network.Addresses(proposerPort) {
		page, err := m.request(ctx, http.MethodGet, address, "/metrics")
		if err != nil {
			return 0, err
		}
		n, err := system.Metric(string(page), "paxos_elections_stood_total")
		if err != nil {
			return 0, err
		}
		sum += int64(n)
	}
	return sum, nil
}

// Profile implements system.Profiler, and saves the heap too. The machines need the flag --pprof.
func (m *paxosMachines) Profile(ctx context.Context, dir string, seconds int) error {
	var errs [members.Size]error
	var running sync.WaitGroup
	for i, address := range m.Network.Addresses(ClientPort) {
		running.Go(func() {
			save := func(profile, suffix string) error {
				data, err := m.request(ctx, http.MethodGet, address, "/debug/pprof/"+profile)
				if err != nil {
					return err
				}
				return os.WriteFile(filepath.Join(dir, members.Machines[i]+suffix), data, 0o644)
			}
			errs[i] = errors.Join(save(fmt.Sprint("profile?seconds=", seconds), ".pprof"), save("heap", ".heap"))
		})
	}
	running.Wait()
	return errors.Join(errs[:]...)
}

func (m *paxosMachines) get(ctx context.Context, address, path string, to any) error {
	body, err := m.request(ctx, http.MethodGet, address, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, to)
}

func (m *paxosMachines) request(ctx context.Context, method, address, path string) ([]byte, error) {
	if m.credentials == nil {
		return request(ctx, m.Network, nil, method, address+path)
	}
	return request(ctx, m.Network, m.credentials.operator, method, address+path)
}

// request returns the body of a response, which must have status 200. target is a URL without its scheme.
func request(ctx context.Context, network *members.Network, config *tls.Config, method, target string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, network.Login.URL(target), nil)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   config,
		DialContext:       func(ctx context.Context, _, to string) (net.Conn, error) { return network.Dial(ctx, to) },
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s: %s", request.URL, response.Status, body)
	}
	return body, err
}

// machineConnector connects users on machines. User n is on machine n mod members.Size, and calls only that machine.
type machineConnector struct{ *grpcConnector }

// newMachineConnector supports only the protocol "grpc". It divides among the machines the connections that the leader
// alone gets when etcd runs on loopback.
func newMachineConnector(network *members.Network, protocol string) (system.Connector, error) {
	if protocol != "grpc" {
		return nil, fmt.Errorf("machines have no way %q: %w", protocol, system.ErrUnsupported)
	}
	w, err := newGRPCConnector(network, connections/members.Size, network.Addresses(GRPCPort))
	return machineConnector{w}, err
}

// User implements system.Connector.
func (w machineConnector) User(n int) (system.User, error) {
	local := &grpcConnector{clients: [][]*clientv3.Client{w.clients[n%members.Size]}}
	return local.User(n / members.Size)
}
