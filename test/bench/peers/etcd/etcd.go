package etcd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
)

// Package is the import path of etcd's server program.
const Package = "go.etcd.io/etcd/server/v3"

// connections is the number of gRPC connections that all users share.
const connections = 32

type cluster struct {
	members.Cluster
	tuned bool
	grpc  []string // host:port of each member, by its number
	http  []string

	credentials *credentials // nil without TLS
}

// New returns a cluster that runs program. It is not started yet.
func New(name, program string) system.System {
	c := &cluster{}
	c.System, c.Program, c.FindLeader = name, program, c.findLeader
	return c
}

// NewTuned is New with short heartbeats, for a network without delay.
func NewTuned(name, program string) system.System {
	c := New(name, program).(*cluster)
	c.tuned = true
	return c
}

// Start implements system.System.
func (c *cluster) Start(ctx context.Context, dir string) error {
	addresses, err := members.Addresses(3 * members.Size)
	if err != nil {
		return err
	}
	c.grpc, c.http = addresses[:members.Size], addresses[members.Size:2*members.Size]
	return c.start(ctx, dir, addresses[2*members.Size:])
}

// start starts the members, which talk to each other at peerAddresses.
func (c *cluster) start(ctx context.Context, dir string, peerAddresses []string) error {
	var login members.Login
	if c.Network != nil {
		login = c.Network.Login
	}
	var peers, initial []string
	for i, address := range peerAddresses {
		peers = append(peers, login.URL(address))
		initial = append(initial, c.Member(i)+"="+peers[i])
	}
	var args [members.Size][]string
	for i := range args {
		args[i] = append([]string{
			"--name", c.Member(i), "--data-dir", filepath.Join(dir, c.Member(i)),
			"--listen-client-urls", login.URL(c.grpc[i]), "--advertise-client-urls", login.URL(c.grpc[i]),
			"--listen-client-http-urls", login.URL(c.http[i]),
			"--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
			"--initial-cluster", strings.Join(initial, ","),
		}, c.extraFlags()...)
		if c.credentials != nil {
			args[i] = append(args[i], c.credentials.etcdFlags(members.Machines[i])...)
		}
	}
	return c.Run(ctx, dir, args, c.writeFirstKey)
}

// extraFlags returns the flags that differ from etcd's defaults. In addition, start gives gRPC and REST separate ports
// (--listen-client-http-urls), which saves etcd from demultiplexing them.
func (c *cluster) extraFlags() []string {
	flags := []string{
		// Under load etcd would log each slow request, which slows it down.
		"--log-level", "error",
		// No benchmark may run into etcd's space alarm. The default quota is 2 GiB.
		"--quota-backend-bytes", strconv.Itoa(8 << 30),
	}
	if c.tuned {
		// The defaults are 100 ms and 1 s. etcd asks for ten heartbeats in an election
		// timeout (etcd.io/docs, "Tuning").
		flags = append(flags, "--heartbeat-interval", "50", "--election-timeout", "500")
	}
	return flags
}

// writeFirstKey writes a key, and then finds the leader.
func (c *cluster) writeFirstKey(ctx context.Context) error {
	client, err := Dial(c.Network, c.grpc...)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	if _, err := client.Put(ctx, "first", "first"); err != nil {
		return err
	}
	c.Leader, err = c.findLeader(ctx)
	return err
}

func (c *cluster) findLeader(ctx context.Context) (int, error) {
	client, err := Dial(c.Network, c.grpc...)
	if err != nil {
		return 0, err
	}
	defer func() { _ = client.Close() }()
	var errs []error
	for i, endpoint := range c.grpc {
		tryCtx, cancel := context.WithTimeout(ctx, time.Second)
		status, err := client.Status(tryCtx, endpoint)
		cancel()
		if err == nil && status.Leader == status.Header.MemberId {
			return i, nil
		}
		errs = append(errs, err)
	}
	return 0, fmt.Errorf("no member of etcd says that it leads: %w", errors.Join(errs...))
}

// Dial returns a client of the endpoints, which are on network, or on loopback if that is nil.
func Dial(network *members.Network, endpoints ...string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()}
	if network != nil {
		config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(network.Dial)}
		config.TLS, config.Username, config.Password = network.Login.TLS, network.Login.User, network.Login.Password
	}
	return clientv3.New(config)
}

// Connect implements system.System.
func (c *cluster) Connect(protocol string) (system.Connector, error) {
	if protocol != "grpc" {
		return nil, fmt.Errorf("etcd has no way %q: %w", protocol, system.ErrUnsupported)
	}
	// All users call the leader, so that no member forwards writes.
	return newGRPCConnector(nil, connections, slices.Concat(c.grpc[c.Leader:], c.grpc[:c.Leader]))
}
