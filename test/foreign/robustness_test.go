//go:build linux

package foreign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
	"golang.org/x/time/rate"

	"paxos/paxos"
	"paxos/test/chaos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// TestRobustness runs the traffic of etcd's robustness tests while package chaos injects faults, and checks the
// recorded calls with etcd's validators. With PAXOS_PACKS set, the values are stored in tiny packs, and the faults
// include damage to packs.
func TestRobustness(t *testing.T) {
	// etcd's timeout of 200 ms suits runs with a single fault. Here it would leave so many writes with unknown outcomes
	// that the linearizability checker would not finish.
	traffic.RequestTimeout = 10 * time.Second
	type scenario struct {
		name     string
		traffic  traffic.Traffic
		faults   []string
		machines bool
	}
	scenarios, phase := []scenario{
		{"EtcdPutDeleteLease", safeCompactionTraffic{traffic.EtcdPutDeleteLease}, []string{"kill", "pause", "cut"},
			false},
		{"EtcdPut", safeCompactionTraffic{traffic.EtcdPut}, chaos.Faults, false},
		{"Kubernetes", traffic.Kubernetes, chaos.Faults, false},
		{"KubernetesCreateDelete", traffic.KubernetesCreateDelete, []string{"kill", "stop", "cut"}, false},
	}, 10*time.Second
	if testing.Short() {
		scenarios = []scenario{{"Kubernetes", traffic.Kubernetes, []string{"kill", "pause"}, false}}
		phase = 6 * time.Second
	} else {
		// One etcd scenario and one Kubernetes scenario run on machines, and the other two on ten nodes. So both
		// layouts are tested with every fault.
		seed := testutil.Seed(t)
		for _, i := range []uint64{seed % 2, 2 + seed%2} {
			scenarios[i].name, scenarios[i].machines = "machines/"+scenarios[i].name, true
		}
	}
	packs := os.Getenv("PAXOS_PACKS") != ""
	for _, s := range scenarios {
		if packs {
			s.faults = slices.Concat(s.faults, chaos.PackFaults)
		}
		t.Run(s.name, func(t *testing.T) {
			dir := harness.Dir(t)
			possible, why := chaos.Possible(dir)
			if slices.ContainsFunc(s.faults, func(f string) bool { return !slices.Contains(possible, f) }) {
				t.Fatalf("of the faults %q only %q are possible here: %v", s.faults, possible, why)
			}
			result, err := chaos.Run(t.Context(), chaos.Options{
				Program:  buildProgram(t, "paxosctl"),
				Dir:      dir,
				Seed:     testutil.Seed(t),
				Phase:    phase,
				Faults:   s.faults,
				Machines: s.machines,
				Packs:    packs,
				Guest: &etcdWorkload{t: t, traffic: s.traffic,
					log: zaptest.NewLogger(t, zaptest.Level(zap.ErrorLevel))},
				Logf: t.Logf,
			})
			if err != nil || len(result.Failures) > 0 {
				t.Fatalf("chaos.Run: error %v, violations %q", err, result.Failures)
			}
			t.Logf("%d faults", result.Sums["faults"])
		})
	}
}

// etcdWorkload implements chaos.Guest, a workload that runs during the faults, with etcd's traffic and validators.
type etcdWorkload struct {
	t       *testing.T
	traffic traffic.Traffic
	log     *zap.Logger

	endpoints    []string
	callers      *client.ClientSet
	watchers     *client.ClientSet // one at each endpoint, of all keys, for the whole run
	finish       chan struct{}
	workers      sync.WaitGroup
	lastRevision chan int64 // the revision at which the watchers stop
	watchResult  chan error
	revision     atomic.Int64 // the last revision that a probe has seen
}

// Begin implements chaos.Guest.
func (g *etcdWorkload) Begin(ctx context.Context, endpoints []string, succeeded func(reads, writes int64)) error {
	ids, now := identity.NewIDProvider(), time.Now()
	g.endpoints, g.callers, g.watchers = endpoints, client.NewSet(ids, now), client.NewSet(ids, now)
	g.finish, g.lastRevision, g.watchResult = make(chan struct{}), make(chan int64, 1), make(chan error, 1)
	if err := traffic.CheckEmptyDatabaseAtStart(ctx, g.log, endpoints, g.callers); err != nil {
		return err
	}
	go func() {
		g.watchResult <- client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: g.log, Endpoints: endpoints, MaxRevisionChan: g.lastRevision, ClientSet: g.watchers})
	}()
	probe := connectEtcd(g.t, endpoints...)
	for range probeCount {
		g.workers.Go(func() { g.runProbe(ctx, probe, succeeded) })
	}
	load := traffic.KeyValueMedium
	calls := traffic.RunTrafficLoopParam{
		QPSLimiter:                         rate.NewLimiter(rate.Limit(load.MaximalQPS), load.BurstableQPS),
		IDs:                                ids,
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(load.MaxNonUniqueRequestConcurrency),
		KeyStore:                           traffic.NewKeyStore(10, "key"),
		Storage:                            traffic.NewKubernetesStorage(),
		Finish:                             g.finish,
	}
	watches := traffic.RunWatchLoopParam{
		Config:     traffic.WatchDefault,
		QPSLimiter: calls.QPSLimiter,
		KeyStore:   calls.KeyStore,
		Storage:    calls.Storage,
		Finish:     g.finish,
		Logger:     g.log,
	}
	compactions := traffic.RunCompactLoopParam{Period: traffic.CompactionDefault.Period, Finish: g.finish}
	return errors.Join(
		traffic.SimulateKeyValueTraffic(ctx, &g.workers, &load, endpoints, g.callers, g.traffic, calls),
		traffic.SimulateWatchTraffic(ctx, &g.workers, &watches.Config, endpoints, g.callers, g.traffic, watches),
		traffic.SimulateCompactionTraffic(ctx, &g.workers, &traffic.CompactionDefault, endpoints, g.callers, g.traffic,
			compactions))
}

// probeCount is the number of probes: callers that only check whether the store answers. A fault blocks some of them.
const probeCount = 8

// runProbe reports its own reads, and the writes that their revisions reveal, because etcd's traffic reports nothing
// until it ends.
func (g *etcdWorkload) runProbe(ctx context.Context, c *clientv3.Client, succeeded func(reads, writes int64)) {
	repeatEvery(100*time.Millisecond, g.finish, func() {
		if got, err := c.Get(ctx, "none"); err == nil {
			succeeded(1, got.Header.Revision-g.revision.Swap(got.Header.Revision)) // the sum is the last revision
		}
	})
}

func repeatEvery(period time.Duration, until <-chan struct{}, do func()) {
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		select {
		case <-until:
			return
		case <-ticker.C:
			do()
		}
	}
}

// safeCompactionTraffic replaces a traffic's compaction loop. etcd's own loop takes the revision from Status, which is
// not linearizable, and panics if that member is behind the last compaction.
type safeCompactionTraffic struct{ traffic.Traffic }

// RunCompactLoop implements traffic.Traffic. It also requests revisions that are already compacted or in the future.
func (safeCompactionTraffic) RunCompactLoop(ctx context.Context, c *client.RecordingClient,
	p traffic.RunCompactLoopParam) {
	repeatEvery(p.Period, p.Finish, func() {
		if got, err := c.Get(ctx, "none"); err == nil {
			_, _ = c.Compact(ctx, max(1, got.Header.Revision+5-rand.Int64N(50))) // the client records the answer
		}
	})
}

// End implements chaos.Guest. The validators need a last write that has succeeded.
func (g *etcdWorkload) End(ctx context.Context) error {
	close(g.finish)
	g.workers.Wait()
	defer close(g.lastRevision)
	c, err := g.callers.NewClient(g.endpoints)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	last, err := c.Put(ctx, "last", "true")
	if err != nil {
		return fmt.Errorf("the last write: %w", err)
	}
	g.lastRevision <- last.Header.Revision
	select {
	case err := <-g.watchResult:
		return err
	case <-ctx.Done():
		return fmt.Errorf("a watcher does not get to revision %d: %w", last.Header.Revision, ctx.Err())
	}
}

// Judge implements chaos.Guest. It runs etcd's validators on the recorded calls and the cluster's log. It then checks
// the validators themselves: they must notice a dropped watch response.
func (g *etcdWorkload) Judge(log []paxos.Entry) error {
	persisted, err := persistedRequests(log)
	if err != nil {
		return err
	}
	reports := slices.Concat(g.callers.Reports(), g.watchers.Reports())
	runValidators := func(log *zap.Logger) validate.RobustnessResult {
		config := validate.Config{ExpectRevisionUnique: g.traffic.ExpectUniqueRevision()}
		return validate.ValidateAndReturnVisualize(log, config, reports, persisted, 3*time.Minute)
	}
	calls := traffic.CalculateStats(reports, 0, time.Hour)
	watches := traffic.CalculateWatchStats(reports, 0, time.Hour)
	result := runValidators(g.log)
	g.t.Logf("judged: %d calls that succeeded and %d that failed, %d requests in the log, %d watches with %d events "+
		"and %d notices of progress; linearizable: %v, watches: %v, reads of old revisions: %v", calls.Successes,
		calls.Failures, len(persisted), watches.Requests, watches.Events, watches.ProgressNotifies,
		result.Linearization.Result, result.Watch, result.Serializable)
	for _, r := range []validate.Result{result.Linearization.Result, result.Watch, result.Serializable} {
		if r.Status != validate.Success {
			return errors.Join(errors.New("not all validators have agreed"), result.Error())
		}
	}
	g.t.Log("now events are dropped from a watch on purpose, and the validators must print what is missing")
	if !dropWatchResponse(reports) || runValidators(zap.NewNop()).Watch.Status != validate.Failure {
		return errors.New("the validators do not notice events that are dropped from a watch")
	}
	return nil
}

// dropWatchResponse removes a response from the middle of a watch. It reports whether it found a watch long enough.
func dropWatchResponse(reports []report.ClientReport) bool {
	isEmpty := func(r model.WatchResponse) bool { return len(r.Events) == 0 }
	for _, r := range reports {
		for i := range r.Watch {
			w := &r.Watch[i]
			if full := slices.DeleteFunc(slices.Clone(w.Responses), isEmpty); len(full) >= 3 {
				w.Responses = slices.Delete(full, 1, 2)
				return true
			}
		}
	}
	return false
}
