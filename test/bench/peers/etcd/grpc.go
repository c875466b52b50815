package etcd

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
)

// grpcConnector implements system.Connector over gRPC. All users share a few connections of etcd's own client to the
// leader. After an error a user moves to the next member.
type grpcConnector struct {
	clients [][]*clientv3.Client // by member, beginning with the leader
}

// newGRPCConnector makes count connections to each member.
func newGRPCConnector(network *members.Network, count int, addresses []string) (*grpcConnector, error) {
	w := &grpcConnector{}
	for _, address := range addresses {
		var shared []*clientv3.Client
		for range count {
			client, err := Dial(network, address) // connects at the first request
			if err != nil {
				return nil, errors.Join(err, w.Close())
			}
			shared = append(shared, client)
		}
		w.clients = append(w.clients, shared)
	}
	return w, nil
}

// Close implements system.Connector.
func (w *grpcConnector) Close() error {
	var errs []error
	for _, shared := range w.clients {
		for _, client := range shared {
			errs = append(errs, client.Close())
		}
	}
	return errors.Join(errs...)
}

// User implements system.Connector.
func (w *grpcConnector) User(n int) (system.User, error) {
	return &grpcUser{connector: w, number: n}, nil
}

// grpcUser is a user over gRPC.
type grpcUser struct {
	connector *grpcConnector
	number    int
	member    int
	// revisions has the mod revision of each key, as PutIfUnchanged last saw it.
	revisions map[string]int64
}

func (u *grpcUser) client() *clientv3.Client {
	shared := u.connector.clients[u.member]
	return shared[u.number%len(shared)]
}

// failOver moves the user to the next member if err is not nil. It returns err.
func (u *grpcUser) failOver(err error) error {
	if err != nil {
		u.member = (u.member + 1) % len(u.connector.clients)
	}
	return err
}

// Put implements system.User.
func (u *grpcUser) Put(ctx context.Context, key string, value []byte) error {
	_, err := u.client().Put(ctx, key, string(value))
	return u.failOver(err)
}

// PutIfUnchanged implements system.ConditionalPutter, with the transaction of Kubernetes' updates.
func (u *grpcUser) PutIfUnchanged(ctx context.Context, key string, value []byte) error {
	if u.revisions == nil {
		u.revisions = map[string]int64{}
	}
	known := u.revisions[key]
	answer, err := u.client().Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", known)).
		Then(clientv3.OpPut(key, string(value))).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return u.failOver(err)
	}
	if answer.Succeeded {
		u.revisions[key] = answer.Header.Revision
		return nil
	}
	for _, response := range answer.Responses {
		for _, kv := range response.GetResponseRange().GetKvs() {
			u.revisions[key] = kv.ModRevision
		}
	}
	return errChanged
}

// errChanged should only follow a put whose outcome was unknown, because no key has two writers.
var errChanged = errors.New("the key has another mod revision")

// Get implements system.User.
func (u *grpcUser) Get(ctx context.Context, key string) ([]byte, error) {
	answer, err := u.client().Get(ctx, key)
	if err != nil {
		return nil, u.failOver(err)
	}
	if len(answer.Kvs) == 0 {
		return nil, system.ErrMissing
	}
	return answer.Kvs[0].Value, nil
}

// PutAll implements system.User with one transaction.
func (u *grpcUser) PutAll(ctx context.Context, keys []string, values [][]byte) error {
	puts := make([]clientv3.Op, len(keys))
	for i, key := range keys {
		puts[i] = clientv3.OpPut(key, string(values[i]))
	}
	_, err := u.client().Txn(ctx).Then(puts...).Commit()
	return u.failOver(err)
}
