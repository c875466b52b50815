package replica_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

const testTimeout = 30 * time.Second

// counter counts how often each command was applied. Its snapshots are in map order, and padded so that a
// transfer has several parts.
type counter struct {
	byName map[string]int
	hook   func(command string) []byte // if set, it runs first, and a result that is not nil replaces the count
	pad    int
}

func newCounter() *counter { return &counter{byName: map[string]int{}} }

func (c *counter) Apply(command []byte) []byte {
	name := string(command)
	clear(command) // a machine may modify the command
	var result []byte
	if c.hook != nil {
		result = c.hook(name)
	}
	if c.byName[name]++; result != nil {
		return result
	}
	return strconv.AppendInt(nil, int64(c.byName[name]), 10)
}

type entry struct {
	Name, Pad string
	Count     int
}

func (c *counter) Snapshot(w io.Writer) error {
	for name, n := range c.byName {
		if err := json.NewEncoder(w).Encode(entry{name, strings.Repeat("x", c.pad), n}); err != nil {
			return err
		}
	}
	return nil
}

func (c *counter) Restore(r io.Reader) error {
	clear(c.byName)
	for in := json.NewDecoder(r); ; {
		var e entry
		if err := in.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		c.byName[e.Name] = e.Count
	}
}

// cluster is a testcluster of replicas. Tests of the public replicatest.Cluster, and of real files, do not use it.
type cluster[M replica.StateMachine] struct {
	*testcluster.Cluster
	machines map[string]M // of each host's latest start
}

func (c cluster[M]) replica(i int) *replica.Replica { return c.Hosts[i].Replica() }
func (c cluster[M]) machine(i int) M                { return c.machines[c.Hosts[i].Name] }

// withReplicas returns the options of n replicas.
func withReplicas(n int, flags ...string) testcluster.Options {
	return testcluster.Options{Machines: n, Flags: flags}
}

// runCluster runs test on a simulated cluster of replicas, whose state machines come from create.
func runCluster[M replica.StateMachine](t *testing.T, o testcluster.Options, create func() M,
	test func(*testing.T, cluster[M])) {
	machines := map[string]M{}
	o.StateMachine = func(host string) replica.StateMachine {
		machines[host] = create()
		return machines[host]
	}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) { test(t, cluster[M]{c, machines}) })
}

// withHook returns a constructor whose i-th machine, counted from 0, has the hook.
func withHook(i int, hook func(string) []byte) func() *counter {
	index := -1
	return func() *counter {
		c := newCounter()
		if index++; index == i {
			c.hook = hook
		}
		return c
	}
}

func timeoutCtx(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func propose(t *testing.T, r *replica.Replica, command string) string {
	t.Helper()
	result, err := r.Propose(timeoutCtx(t, testTimeout), []byte(command))
	testutil.Must(t, err)
	return string(result)
}

// countAt reads a count, linearizably, from a replica whose state machine is m.
func countAt(t *testing.T, r *replica.Replica, m *counter, name string) (count int) {
	t.Helper()
	testutil.Must(t, r.Read(timeoutCtx(t, testTimeout), func() { count = m.byName[name] }))
	return count
}

func wantCount(t *testing.T, c cluster[*counter], i int, name string, want int) {
	t.Helper()
	if got := countAt(t, c.replica(i), c.machine(i), name); got != want {
		t.Errorf("replica %d counts %d of %q, want %d", i, got, name, want)
	}
}

func awaitFailure(t *testing.T, r *replica.Replica) error {
	t.Helper()
	select {
	case <-r.Failed():
	case <-time.After(testcluster.SettleTime):
		t.Fatal("the replica has not failed")
	}
	return r.Err()
}
