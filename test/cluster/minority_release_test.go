//go:build release

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestCompactionKeepsUpWithOverwrites(t *testing.T) {
	for name, machines := range map[string]int{"machines": 3, "nodes": 0} {
		o := testcluster.Options{Machines: machines, Flags: []string{"--state-limit-bytes=5000000", "--values=memory"}}
		runDegraded(t, name, o, func(c degradedCluster) {
			h, value := c.With(paxos.ClientRole)[0], strings.Repeat("v", 300_000)
			for i := range 14 { // 85 % of the state limit
				testutil.Must(c.t, h.Put(fmt.Sprint("k", i), value).Err())
			}
			c.Sleep(time.Second)
			etcd := etcdserverpb.NewKVClient(h.Etcd())
			var callers sync.WaitGroup
			for range 16 {
				callers.Go(func() {
					put := &etcdserverpb.PutRequest{Key: []byte("k0"), Value: []byte(value)}
					_, err := etcd.Put(c.t.Context(), put)
					err = errors.Join(err, h.Put("k0", value).Err(), h.Consul("PUT /v1/kv/k0", value).Err())
					if err != nil {
						c.t.Error(err)
					}
				})
			}
			callers.Wait()
			testutil.Must(c.t, h.Put("ka", value).Err(), h.Put("kb", value).Err(), h.Put("kc", value).Err(),
				h.Put("d", value).Want(http.StatusInsufficientStorage, "the state is full"),
				h.Do(paxos.ClientRole, "DELETE /kv/k?prefix", "").Err())
			c.Until("the deleted keys are freed without another write", func() bool {
				health, err := c.With(paxos.LearnerRole)[0].Health(paxos.LearnerRole)
				return err == nil && health.Limits.UsedBytes < 1_000_000
			})
		})
	}
}
