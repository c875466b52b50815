// Package testserver replaces Kubernetes' package of that name. It starts our etcd front end instead of an etcd.
package testserver

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"

	"paxos/test/foreign/memory"
)

// NewTestConfig returns a configuration. Only its progress interval has an effect.
func NewTestConfig(testing.TB) *embed.Config { return &embed.Config{} }

// RunEtcd returns a client of an empty store. The client is wrapped in recorders, with which the tests count reads.
func RunEtcd(t testing.TB, cfg *embed.Config) *kubernetes.Client {
	var progressEvery time.Duration
	if cfg != nil {
		progressEvery = cfg.WatchProgressNotifyInterval
	}
	member := memory.New(t, 1, progressEvery).Members[0]
	c, err := kubernetes.New(clientv3.Config{Endpoints: []string{member.URL()}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	lists := storagetesting.NewKubernetesRecorder(c.Kubernetes)
	c.KV, c.Kubernetes = storagetesting.NewKVRecorder(c.KV, lists), lists
	return c
}
