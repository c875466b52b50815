package run

import (
	"context"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/report"
)

// These operations fill a store as largeStoreOp does, and then run one or two jobs of a busy Kubernetes cluster.
const (
	listAndRenew   load.Op = "list-and-renew"
	watchedReplace load.Op = "watched-replace"
)

func busyPlans() []rowSpec {
	return []rowSpec{
		{name: "busy-list", description: "200,000 keys listed in pages at one revision, under writes", op: listAndRenew,
			users: etcd.Fillers, keys: 200_000, figure: report.ListCPU, bound: 0.25, stretch: 0.1},
		{name: "busy-leases", description: "5,000 leases, each renewed every 3 s for 9 s", op: listAndRenew,
			users: etcd.Fillers, keys: 200_000, figure: report.LeaseCPU, bound: 1, stretch: 0.5},
		{name: "busy-replace", description: "100,000 conditional puts among a million keys, with 101 watchers",
			op: watchedReplace, users: etcd.Fillers, keys: 1_000_000, figure: report.ReplaceCPU, bound: 0.35,
			stretch: 0.25},
	}
}

func (l *largeRun) listAndRenewSteps() []step {
	const ttl, period, periods = 30 * time.Second, 3 * time.Second, 3
	var granted etcd.Leases
	return []step{
		{"fill", report.FillCPU, l.fill},
		{"list", report.ListCPU, l.workload.ListUnderWrites},
		{"grant", "", func(ctx context.Context) (err error) {
			granted, err = l.workload.Grant(ctx, leases/l.sizeDivisor, ttl)
			return err
		}},
		{"leases", report.LeaseCPU, func(ctx context.Context) error {
			return l.workload.RenewSteadily(ctx, granted, period, periods)
		}},
		{"check", "", l.check},
	}
}

func (l *largeRun) watchedReplaceSteps() []step {
	const namespaces = 100
	return []step{
		{"fill", report.FillCPU, l.fill},
		{"replace", report.ReplaceCPU, func(ctx context.Context) error {
			return l.workload.ReplaceWatched(ctx, maxReplaced/l.sizeDivisor, namespaces)
		}},
		{"check", "", l.check},
	}
}
