package etcd

import (
	"context"
	"fmt"

	"paxos/client"
	"paxos/test/bench/peers/members"
)

// WithQuotas is the suffix of our system's name if it has 1,000 quotas. They cover the keys of a load's callers.
const WithQuotas = "-quotas"

func setQuotas(ctx context.Context, network *members.Network) error {
	c, err := client.New(network.Addresses(ClientPort), ClientOptions(network)...)
	if err != nil {
		return err
	}
	defer c.Close()
	for caller := 0; caller < 1000 && err == nil; caller++ {
		_, err = c.SetQuota(ctx, fmt.Sprintf("bench/%d/", caller), client.Quota{Bytes: 1 << 30})
	}
	return err
}
