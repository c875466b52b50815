package sweep

import (
	"context"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
)

// etcdStore is a Store for the APIs Etcd and Client.
type etcdStore struct {
	api      string
	machines []*connection
	contents
}

// contents describes what fill has written.
type contents struct {
	keys   int
	leases []v3.LeaseID
	filled int64 // the revision before the keys under gone/ were deleted
}

// connection has the clients of one machine.
type connection struct {
	machine    int
	address    string
	etcd       *v3.Client
	etcdStatus v3.Maintenance // unlike that of etcd, it does not dial for each call
	session    *concurrency.Session
	ours       *client.Client // nil unless the API is Client
}

// caller is what one call needs.
type caller struct {
	context.Context
	*connection
	*contents
	n int
}

// pod returns the key of an existing pod (see podKey). The prime factor spreads consecutive calls over all keys.
func (c caller) pod() string       { return podKey(c.n * 7919 % c.keys) }
func (c caller) lease() v3.LeaseID { return c.leases[c.n%len(c.leases)] }

// own returns a key that only the caller at this machine writes.
func (c caller) own() string { return fmt.Sprint("own/", c.machine) }

func openEtcd(ctx context.Context, api string, network *members.Network, keys int) (Store, error) {
	s := &etcdStore{api: api, contents: contents{keys: keys}}
	for i, address := range network.Addresses(etcd.GRPCPort) {
		c, err := etcd.Dial(network, address)
		if err != nil {
			return s, err
		}
		m := &connection{machine: i, address: address, etcd: c,
			etcdStatus: v3.NewMaintenanceFromMaintenanceClient(pb.NewMaintenanceClient(c.ActiveConnection()), c)}
		s.machines = append(s.machines, m)
		if m.session, err = concurrency.NewSession(c, concurrency.WithContext(ctx)); err == nil && api == Client {
			m.ours, err = client.New(network.Addresses(etcd.ClientPort)[i:i+1], etcd.ClientOptions(network)...)
		}
		if err != nil {
			return s, err
		}
	}
	return s, s.fill(ctx, s.machines[0].etcd)
}

// fill writes the pods, a quarter as many keys that it deletes again, and the leases with one key each.
func (s *contents) fill(ctx context.Context, c *v3.Client) error {
	var puts []v3.Op
	for n := range s.keys {
		if puts = append(puts, v3.OpPut(podKey(n), value)); n%4 == 0 {
			puts = append(puts, v3.OpPut(fmt.Sprintf("gone/%07d", n), value))
		}
	}
	for batch := range slices.Chunk(puts, 100) {
		done, err := c.Txn(ctx).Then(batch...).Commit()
		if err != nil {
			return err
		}
		s.filled = done.Header.Revision
	}
	s.leases = make([]v3.LeaseID, s.keys/10)
	var group errgroup.Group
	group.SetLimit(64)
	for i := range s.leases {
		group.Go(func() error {
			lease, err := c.Grant(ctx, 3600)
			if err != nil {
				return err
			}
			s.leases[i] = lease.ID
			return errorOf(c.Put(ctx, fmt.Sprint("leased/", i), value, v3.WithLease(lease.ID)))
		})
	}
	group.Go(func() error { return errorOf(c.Delete(ctx, "gone/", prefix)) })
	return group.Wait()
}

// Do implements Store.
func (s *etcdStore) Do(ctx context.Context, name string, machine, n int) error {
	call := storeCalls[slices.IndexFunc(storeCalls, func(c storeCall) bool { return c.name == name })]
	c := caller{ctx, s.machines[machine], &s.contents, n}
	if s.api == Client {
		return call.client(c)
	}
	return call.etcd(c)
}

// Close implements Store.
func (s *etcdStore) Close() {
	for _, m := range s.machines {
		if _ = m.etcd.Close(); m.ours != nil {
			m.ours.Close()
		}
	}
}
