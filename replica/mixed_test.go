//go:build full

package replica_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/sleep"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// hookedDisk is diskCounter with the hook of counter.
type hookedDisk struct {
	*diskCounter
	hook func(command string) []byte
}

type hookedBatch struct {
	replica.Batch
	hook func(command string) []byte
}

func (d hookedDisk) Begin() (replica.Batch, error) {
	batch, err := d.diskCounter.Begin()
	return hookedBatch{batch, d.hook}, err
}

func (b hookedBatch) Apply(index uint64, logTime time.Duration, command []byte) ([]byte, error) {
	_, err := b.Batch.Apply(index, logTime, command)
	return b.hook(string(command)), err
}

// mixedCluster is a cluster that goes through faults and changes of members while a mixedLoad calls it.
type mixedCluster struct {
	*testcluster.Cluster
	mixedLoad
	random       *rand.Rand
	members      []*testcluster.Host
	disks        map[string]*diskCounter
	states       map[string]func() map[string]int // of each host's latest process
	stalledUntil atomic.Int64                     // each Apply waits until this Unix time, in milliseconds
}

func (c *mixedCluster) hook(command string) []byte {
	if wait := time.Until(time.UnixMilli(c.stalledUntil.Load())); wait > 0 {
		sleep.For(context.Background(), wait)
	}
	return mixedResult(command)
}

func (c *mixedCluster) newStateMachine(host string) replica.StateMachine {
	m := &counter{byName: map[string]int{}, hook: c.hook}
	c.states[host] = func() map[string]int { return m.byName }
	return m
}

// newDiskMachine keeps only the synced data. It makes a copy, because the test cannot see when a killed process stops.
func (c *mixedCluster) newDiskMachine(host string) replica.DiskMachine {
	d := &diskCounter{}
	if old := c.disks[host]; old != nil {
		old.withLock(func() { d.committed, d.synced = old.synced, old.synced })
	}
	c.disks[host], c.states[host] = d, func() map[string]int { return d.contents().Counts }
	return hookedDisk{d, c.hook}
}

func (c *mixedCluster) target(h *testcluster.Host) mixedTarget {
	return mixedTarget{h.Replica(), h.Name, c.states[h.Name]}
}

// startWithLoad starts a host unless it runs, and directs the load at it.
func (c *mixedCluster) startWithLoad(h *testcluster.Host) *testcluster.Host {
	if !h.Running() {
		h.Start()
	}
	r := c.target(h)
	c.withLock(func() {
		c.targets = append(slices.DeleteFunc(c.targets, func(old mixedTarget) bool { return old.name == h.Name }), r)
	})
	c.callers.Go(func() {
		for r.Lead(c.ctx, func(ctx context.Context) { c.lead(ctx, r) }) == nil {
			sleep.For(c.ctx, 100*time.Millisecond)
		}
	})
	return h
}

func (c *mixedCluster) anyMember() *testcluster.Host { return c.members[c.random.IntN(len(c.members))] }

func (c *mixedCluster) newHost() *testcluster.Host {
	return c.startWithLoad(c.AddHost(fmt.Sprint("m", len(c.Hosts)+1), ""))
}

// change removes one member and adds another. Either may be nil.
func (c *mixedCluster) change(leaves, joins *testcluster.Host) {
	c.Logf("change the members: %v leaves, %v joins", leaves, joins)
	c.members = slices.DeleteFunc(c.members, func(h *testcluster.Host) bool { return h == leaves })
	r, ctx := c.anyMember().Replica(), timeoutCtx(c.t, 3*time.Minute)
	c.Within(3*time.Minute, "the change", func() error { // it is refused while members still recover
		switch {
		case leaves == nil:
			return r.AddMember(ctx, joins.Name)
		case joins == nil:
			return r.RemoveMember(ctx, leaves.Name)
		}
		return r.ReplaceMember(ctx, leaves.Name, joins.Name)
	})
	if joins != nil {
		c.members = append(c.members, joins)
	}
	if leaves != nil && leaves != joins {
		c.Sleep(time.Second) // calls still come
		testutil.Must(c.t, leaves.Replica().Err())
		leaves.Stop()
	}
}

func (c *mixedCluster) restart(h *testcluster.Host, end func(*testcluster.Host)) {
	testutil.Must(c.t, h.Replica().Err())
	end(h)
	c.Sleep(500 * time.Millisecond)
	c.startWithLoad(h)
}

func (c *mixedCluster) loseDisk() {
	h := c.anyMember()
	c.restart(h, func(h *testcluster.Host) { h.Kill(); h.Wipe(); delete(c.disks, h.Name) })
	c.change(h, h)
}

// stall outlasts the callers' timeouts, so their commands are applied after they have given up.
func (c *mixedCluster) stall() {
	c.Logf("stall all machines")
	c.stalledUntil.Store(time.Now().Add(3500 * time.Millisecond).UnixMilli())
	c.Sleep(4 * time.Second)
}

// runFaults takes each action once, in a random order.
func (c *mixedCluster) runFaults() {
	actions := []func(){
		func() { c.change(nil, c.newHost()); c.change(c.anyMember(), nil) },
		func() { c.change(c.anyMember(), c.newHost()) },
		func() { c.restart(c.anyMember(), (*testcluster.Host).PowerOff) },
		func() { c.restart(c.Leader(), (*testcluster.Host).Stop) },
		func() { c.Isolate(c.Leader()); c.Sleep(3 * time.Second); c.Heal() },
		c.loseDisk,
		c.stall,
	}
	for _, i := range c.random.Perm(len(actions)) {
		c.startCostlyCalls(c.target(c.anyMember()))
		actions[i]()
		for _, h := range c.members {
			c.Within(3*time.Minute, h.Name+" to be ready", h.Ready)
		}
	}
}

func (c *mixedCluster) runLoad(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer c.callers.Wait()
	defer stop()
	c.mixedLoad = mixedLoad{t: t, ctx: ctx, outcomes: map[string]error{}, events: map[string]int{}}
	for _, h := range c.Hosts {
		c.members = append(c.members, c.startWithLoad(h))
	}
	testutil.Must(t, c.propose(timeoutCtx(t, testTimeout), c.pick(c.random), "", c.newCommand("plain")))
	for range 12 {
		random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
		c.callers.Go(func() {
			const beat = 100 * time.Millisecond // calls at the same instant share bundles
			for sleep.For(ctx, time.Until(time.Now().Truncate(beat).Add(beat))) {
				c.call(random)
			}
		})
	}
	c.runFaults()
	// The load must have produced each kind of event, or the test would prove little.
	for _, event := range []string{"once", "lead", "fenced", "unknown", "Read", "ReadStale", "large", "Backup"} {
		c.Await(event, func() (err error) {
			c.withLock(func() {
				if c.events[event] == 0 {
					err = fmt.Errorf("the events are %v", c.events)
				}
			})
			return err
		})
	}
}

func (c *mixedCluster) readAll() {
	c.Await("equal states", func() error { // a command of unknown outcome may come between two reads
		var first, counts map[string]int
		for _, h := range c.members {
			r := c.target(h)
			testutil.Must(c.t, r.Read(timeoutCtx(c.t, testTimeout), func() { counts = maps.Clone(r.counts()) }),
				r.Err())
			if c.check(h.Name, counts); first == nil {
				first = counts
			} else if !maps.Equal(counts, first) {
				return fmt.Errorf("%s has %d commands, and %s has %d", h, len(counts), c.members[0], len(first))
			}
		}
		return nil
	})
}

// A seed fixes the calls and the changes, but not the order in which goroutines run.
func TestMixedCallsApplyOnceThroughChangesOfMembers(t *testing.T) {
	t.Parallel()
	seeds := uint64(2)
	if testutil.Long() {
		seeds = 60
	}
	for seed := range seeds {
		onDisk := seed%2 == 1
		t.Run(fmt.Sprintf("seed=%d,disk=%t", seed, onDisk), func(t *testing.T) {
			t.Parallel()
			c := &mixedCluster{random: rand.New(rand.NewPCG(seed, 0)), disks: map[string]*diskCounter{},
				states: map[string]func() map[string]int{}}
			o := withReplicas(3, "--snapshot-slots=64")
			if onDisk {
				o.DiskMachine = c.newDiskMachine
			} else {
				o.StateMachine = c.newStateMachine
			}
			testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
				c.Cluster = cluster
				c.runLoad(t)
				c.readAll()
				t.Log(time.Now().Format(time.TimeOnly), c.events)
			})
		})
	}
}
