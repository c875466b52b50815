package common

// This file replaces the one of the same name in etcd's common tests. They then run the real etcdctl against our
// front ends, over a store in memory.

import (
	"context"
	"testing"

	"go.etcd.io/etcd/tests/v3/framework/config"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/framework/interfaces"
	"go.etcd.io/etcd/tests/v3/framework/testutils"

	"paxos/test/foreign/memory"
)

func init() {
	testRunner = ourRunner{e2e.NewE2eRunner()}
	clusterTestCases = func() []testCase {
		return []testCase{{name: "ThreeMembers", config: config.ClusterConfig{ClusterSize: 3}}}
	}
}

var (
	WithAuth       = e2e.WithAuth
	WithAuthToken  = e2e.WithAuthToken
	WithEndpoints  = e2e.WithEndpoints
	WithHTTP2Debug = e2e.WithHTTP2Debug
	WithTCPClient  = e2e.WithTCPClient
	WithUnixClient = e2e.WithUnixClient
)

// ourRunner is etcd's end-to-end runner, except that it starts our clusters.
type ourRunner struct{ interfaces.TestRunner }

// NewCluster ignores all options but the size: there is no TLS, no quota, and no choice of token type.
func (ourRunner) NewCluster(_ context.Context, t testing.TB, options ...config.ClusterOption) interfaces.Cluster {
	return ourCluster{memory.New(t, config.NewClusterConfig(options...).ClusterSize, 0)}
}

type ourCluster struct{ *memory.Cluster }

func (c ourCluster) WaitLeader(testing.TB) int { return c.Leader() }

func (c ourCluster) Close() error {
	c.Stop()
	return nil
}

func (c ourCluster) Members() (all []interfaces.Member) {
	for _, m := range c.Cluster.Members {
		all = append(all, ourMember{m})
	}
	return all
}

func (c ourCluster) Endpoints() (all []string) {
	for _, m := range c.Cluster.Members {
		all = append(all, m.URL())
	}
	return all
}

func (c ourCluster) Client(options ...config.ClientOption) (interfaces.Client, error) {
	return e2e.NewEtcdctl(e2e.ClientConfig{}, c.Endpoints(), options...)
}

type ourMember struct{ *memory.Member }

func (m ourMember) Start(context.Context) error { return m.Member.Start() }

func (m ourMember) Client() interfaces.Client {
	return testutils.MustClient(e2e.NewEtcdctl(e2e.ClientConfig{}, []string{m.URL()}))
}
