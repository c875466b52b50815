//go:build release && linux

package integration

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

const (
	machineMemory = 256 << 20
	memoryWriters = 48
	// snapshotSlots makes the learners take snapshots all the time, which the default does only under longer loads.
	snapshotSlots = 256
	// retriesPerSecond makes the writers back off after a 503, as clients would.
	retriesPerSecond = 100
	// memoryPatience bounds each step. It is generous because the host may be busy.
	memoryPatience = 3 * time.Minute
)

// write is a request to a client service's REST API.
type write struct{ method, path, body, idempotencyKey string }

// dataShape is a way to fill the state.
type dataShape struct {
	name  string
	short bool // it is part of the short form
	write func(i int) write
	// writes is the number of writes for a shape that need not fill the state. With 0, the test writes until the state
	// is full.
	writes int
	// free is the prefix whose deletion brings writes back, or "" if there are no keys to delete.
	free string
	// packs lets the values move to disk, where they may take twice the memory.
	packs bool
}

var hugeValue = strings.Repeat("v", 1<<20)

var swapLarge = txnOf(1, func(int) string {
	return fmt.Sprintf(`{"put":{"key":"k/0","value":%q,"prev":true}}`, hugeValue[:512<<10])
})

var dataShapes = []dataShape{
	{name: "tiny keys", short: true, free: "k/", write: func(i int) write { return manyPuts(1000*i, 1000) }},
	{name: "huge values", short: true, free: "k/", write: func(i int) write { return putOf(i, hugeValue) }},
	{name: "packs", packs: true, free: "k/", write: func(i int) write { return putOf(i, hugeValue) }},
	{name: "values of 32 KiB", free: "k/", write: func(i int) write { return putOf(i, hugeValue[:32<<10]) }},
	{name: "long keys", free: "k/", write: func(i int) write {
		return write{method: http.MethodPut, path: fmt.Sprintf("/kv/k/%04000d", i)}
	}},
	{name: "overwrites", writes: 300, free: "k/", write: func(i int) write { return putOf(i%24, hugeValue) }},
	{name: "large transactions", writes: 1000, free: "k/",
		write: func(i int) write { return manyPuts(i%64*1000, 1000) }},
	{name: "lists", writes: 2000, free: "k/", write: func(i int) write {
		return txnOf(8, func(n int) string {
			const items = 2500 // a list is one value, of at most 1 MiB
			return fmt.Sprintf(`{"append":{"key":"k/%d/%d","item":%q}}`, i/items, n, hugeValue[:400])
		})
	}},
	{name: "sent values", free: "values/", write: func(int) write {
		return write{method: http.MethodPost, path: "/send", body: fmt.Sprintf(`{"value":%q}`, hugeValue[:200])}
	}},
	{name: "locks", free: "locks/", write: func(i int) write {
		return write{method: http.MethodPost, path: fmt.Sprint("/lock/", i), body: `{"ttl":3600}`}
	}},
	{name: "leases", write: func(int) write {
		return write{method: http.MethodPost, path: "/lease", body: `{"ttl":3600}`}
	}},
	{name: "idempotency keys", free: "k/", write: func(i int) write {
		w := putOf(0, "1")
		w.idempotencyKey = fmt.Sprintf("%0100d", i)
		return w
	}},
	{name: "large answers", writes: 500, free: "k/", write: func(i int) write {
		w := swapLarge
		w.idempotencyKey = fmt.Sprint(paxos.CallKeyPrefix, i)
		return w
	}},
}

func putOf(i int, value string) write {
	return write{method: http.MethodPut, path: fmt.Sprintf("/kv/k/%07d", i), body: value}
}

func manyPuts(first, n int) write {
	return txnOf(n, func(i int) string { return fmt.Sprintf(`{"put":{"key":"k/%07d","value":"1"}}`, first+i) })
}

func txnOf(n int, operation func(i int) string) write {
	operations := make([]string, n)
	for i := range operations {
		operations[i] = operation(i)
	}
	return write{method: http.MethodPost, path: "/txn", body: `{"then":[` + strings.Join(operations, ",") + `]}`}
}

// Each machine has a memory cgroup of its own, and finds its limits by itself. The test needs root.
func TestNoShapeOfDataGetsAMachineKilled(t *testing.T) {
	t.Parallel()
	for _, shape := range dataShapes {
		if !shape.short && !testutil.Long() {
			continue
		}
		t.Run(shape.name, func(t *testing.T) {
			values, limit := "--values=memory", "--state-limit-bytes"
			if shape.packs {
				values, limit = fmt.Sprint("--stored-limit-bytes=", 2*machineMemory), "--stored-limit-bytes"
			}
			c := startInCgroups(t, values)
			c.limit = limit
			c.fillWith(shape, c.IDs(paxos.ClientRole)...)
			c.snapshotAll()
			if shape.short { // nothing but a delete makes room after these
				c.refusesByName()
			}
			c.CheckAlive()
			c.restartWith()
			c.awaitPut("an answer after the restart", http.StatusOK, http.StatusInsufficientStorage)
			c.snapshotAll()
			if shape.free != "" {
				// m3 restarts with one full state, and has to fetch another.
				c.must(c.Kill("m3-client"))
				c.deleteEverything(shape.free)
				c.fillWith(shape, "m1-client", "m2-client")
				c.useSlots(2 * snapshotSlots)
				c.must(c.Start("m3-client"))
				c.fillWith(shape, "m1-client", "m2-client")
			}
			c.snapshotAll()
			c.CheckAlive()
		})
	}
}

// confinedCluster is three machines in memory cgroups.
type confinedCluster struct {
	*cluster
	http  *http.Client
	next  atomic.Int64 // numbers the writes
	limit string       // the flag that a full state names
}

func startInCgroups(t *testing.T, flag string) *confinedCluster {
	enter := harness.MemoryCgroups(t, machineMemory)
	c := &confinedCluster{http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: memoryWriters}}}
	t.Cleanup(c.http.CloseIdleConnections)
	c.cluster = bootExactly(t, local.Options{Machines: 3, Program: through(enter + ` && exec "$@"`),
		Args: []string{"--snapshot-slots", fmt.Sprint(snapshotSlots), flag}})
	c.AwaitVersion(paxos.Reads)
	return c
}

// send returns the status and the body of an answer. The status is 0 if there is no answer.
func (c *confinedCluster) send(base string, w write) (int, string) {
	request, err := http.NewRequestWithContext(c.t.Context(), w.method, base+w.path, strings.NewReader(w.body))
	if err != nil {
		return 0, err.Error()
	}
	if w.idempotencyKey != "" {
		request.Header.Set("Idempotency-Key", w.idempotencyKey)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(body)
}

// fillWith writes at these client services until many writes were refused, or the shape's writes are sent.
func (c *confinedCluster) fillWith(shape dataShape, services ...paxos.NodeID) {
	var writers errgroup.Group
	var taken, refused atomic.Int64
	done := func() bool {
		if shape.writes > 0 {
			return taken.Load()+refused.Load() >= int64(shape.writes)
		}
		return refused.Load() >= memoryWriters
	}
	began, retries := time.Now(), rate.NewLimiter(retriesPerSecond, 1)
	for n := range memoryWriters {
		writers.Go(func() error {
			for id := services[n%len(services)]; !done(); {
				switch status, body := c.send(c.At(id, ""), shape.write(int(c.next.Add(1)))); {
				case status == http.StatusOK:
					taken.Add(1)
				case status == http.StatusInsufficientStorage && strings.Contains(body, c.limit):
					refused.Add(1)
				case shape.packs && strings.Contains(body, "with --values disk"): // a burst has outrun the move
				case strings.Contains(body, "urn:paxos:confirmed"): // newer large answers have displaced its answer
				case c.isBusy(id, status) && time.Since(began) < 3*memoryPatience:
					if err := retries.Wait(c.t.Context()); err != nil {
						return err
					}
				default:
					return fmt.Errorf("%s answers a write with %d: %.500s", id, status, body)
				}
			}
			return nil
		})
	}
	c.must(writers.Wait())
	c.t.Logf("%d writes taken and %d refused in %v", taken.Load(), refused.Load(), time.Since(began))
}

// isBusy reports whether a status says that a client service is overloaded. It may also close the connection.
func (c *confinedCluster) isBusy(id paxos.NodeID, status int) bool {
	if status == 0 {
		_, _, err := c.Fetch(id, "/livez")
		return err == nil
	}
	return status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

var smallPut = write{method: http.MethodPut, path: "/kv/small", body: "v"}

// awaitPut sends small puts until one gets either status.
func (c *confinedCluster) awaitPut(what string, one, other int) {
	status := 0
	took := c.Await(memoryPatience, what, func() bool {
		status, _ = c.send(c.At("m1-client", ""), smallPut)
		return status == one || status == other
	})
	c.t.Logf("%s: %d in %v", what, status, took.Round(time.Millisecond))
}

// useSlots sends n puts, one after the other. Each takes a slot, even if it is refused.
func (c *confinedCluster) useSlots(n int) {
	for range n {
		c.send(c.At("m1-client", ""), smallPut)
	}
}

// snapshotAll uses enough slots for a snapshot to be due, and waits until all learners have applied them.
func (c *confinedCluster) snapshotAll() {
	c.useSlots(snapshotSlots)
	for _, id := range c.IDs(paxos.LearnerRole) {
		c.Await(memoryPatience, string(id)+" is up to date", func() bool {
			status, _, _ := c.Fetch(id, "/kv/absent")
			return status == http.StatusNotFound
		})
	}
}

// refusesByName checks the refusal of each API.
func (c *confinedCluster) refusesByName() {
	var node local.Node
	for _, n := range c.Nodes() {
		if n.ID == "m2-client" {
			node = n
		}
	}
	for base, w := range map[string]write{
		"http://" + node.Address: smallPut,
		"http://" + node.Consul:  {method: http.MethodPut, path: "/v1/kv/small", body: "v"},
		"http://" + node.Etcd:    {method: http.MethodPost, path: "/v3/kv/put", body: `{"key":"c21hbGw="}`},
	} {
		c.Await(memoryPatience, "a refusal of "+w.path+" that names the limit and no disk", func() bool {
			_, body := c.send(base, w)
			body = strings.ReplaceAll(body, "urn:paxos:disk-full", "") // the type by which programs know it
			body = strings.ReplaceAll(body, "--values disk", "")
			return strings.Contains(body, "--state-limit-bytes allows") && !strings.Contains(body, "disk")
		})
	}
}

// deleteEverything deletes a prefix in one command, and waits until writes are back.
func (c *confinedCluster) deleteEverything(prefix string) {
	c.Await(memoryPatience, "a delete of "+prefix, func() bool {
		status, _ := c.send(c.At("m2-client", ""), write{method: http.MethodDelete, path: "/kv/" + prefix + "?prefix"})
		return status == http.StatusOK
	})
	c.awaitPut("writes are back", http.StatusOK, http.StatusOK)
}

// restartWith kills all nodes, and starts them with further flags.
func (c *cluster) restartWith(args ...string) {
	c.t.Helper()
	o := c.Options
	o.Args = append(o.Args, args...)
	c.SetOptions(o)
	c.must(c.Kill())
	c.must(c.Start())
}
