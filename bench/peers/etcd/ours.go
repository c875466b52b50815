package etcd

import (
	"context"

	"paxos/bench/system"
)

// ours is our cluster as etcd's client reaches it.
type ours struct {
	*system.Ours
	members []string
}

// Facing gives our cluster the way "grpc": the same client and connections as etcd has, to the first client service.
func Facing(o *system.Ours) system.System { return &ours{Ours: o} }

// Start implements system.System.
func (o *ours) Start(ctx context.Context, dir string) (err error) {
	if err = o.Ours.Start(ctx, dir); err == nil {
		o.members, err = o.EtcdAddresses(ctx)
	}
	return err
}

// Way implements system.System.
func (o *ours) Way(protocol string) (system.Way, error) {
	if protocol != "grpc" {
		return o.Ours.Way(protocol)
	}
	return inTurn(o.members)
}
