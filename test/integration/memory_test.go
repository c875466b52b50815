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
	// memoryStepTimeout bounds each step. It is generous because the host may be busy.
	memoryStepTimeout = 3 * time.Minute
)

// writeRequest is a request to a client service's REST API.
type writeRequest struct{ method, path, body, idempotencyKey string }

// dataShape is a way to fill the state.
type dataShape struct {
	name       string
	inShortRun bool // the shape is also tested without PAXOS_LONG
	write      func(i int) writeRequest
	// writes is the number of writes for a shape that need not fill the state. With 0, the test writes until the state
	// is full.
	writes int
	// deletePrefix is the prefix to delete so that writes succeed again, or "" if there are no keys to delete.
	deletePrefix string
	// packs lets the values move to disk, where they may take twice the memory.
	packs bool
}

var hugeValue = strings.Repeat("v", 1<<20)

// putReturningLarge puts a large value and asks for the previous one, so that its response is large too.
var putReturningLarge = txnRequest(1, func(int) string {
	return fmt.Sprintf(`{"put":{"key":"k/0","value":%q,"prev":true}}`, hugeValue[:512<<10])
})

var dataShapes = []dataShape{
	{name: "tiny keys", inShortRun: true, deletePrefix: "k/",
		write: func(i int) writeRequest { return manyPuts(1000*i, 1000) }},
	{name: "huge values", inShortRun: true, deletePrefix: "k/",
		write: func(i int) writeRequest { return putRequest(i, hugeValue) }},
	{name: "packs", packs: true, deletePrefix: "k/",
		write: func(i int) writeRequest { return putRequest(i, hugeValue) }},
	{name: "values of 32 KiB", deletePrefix: "k/",
		write: func(i int) writeRequest { return putRequest(i, hugeValue[:32<<10]) }},
	{name: "long keys", deletePrefix: "k/", write: func(i int) writeRequest {
		return writeRequest{method: http.MethodPut, path: fmt.Sprintf("/kv/k/%04000d", i)}
	}},
	{name: "overwrites", writes: 300, deletePrefix: "k/",
		write: func(i int) writeRequest { return putRequest(i%24, hugeValue) }},
	{name: "large transactions", writes: 1000, deletePrefix: "k/",
		write: func(i int) writeRequest { return manyPuts(i%64*1000, 1000) }},
	{name: "lists", writes: 2000, deletePrefix: "k/", write: func(i int) writeRequest {
		return txnRequest(8, func(n int) string {
			const items = 2500 // a list is one value, of at most 1 MiB
			return fmt.Sprintf(`{"append":{"key":"k/%d/%d","item":%q}}`, i/items, n, hugeValue[:400])
		})
	}},
	{name: "sent values", deletePrefix: "values/", write: func(int) writeRequest {
		return writeRequest{method: http.MethodPost, path: "/send", body: fmt.Sprintf(`{"value":%q}`, hugeValue[:200])}
	}},
	{name: "locks", deletePrefix: "locks/", write: func(i int) writeRequest {
		return writeRequest{method: http.MethodPost, path: fmt.Sprint("/lock/", i), body: `{"ttl":3600}`}
	}},
	{name: "leases", write: func(int) writeRequest {
		return writeRequest{method: http.MethodPost, path: "/lease", body: `{"ttl":3600}`}
	}},
	{name: "idempotency keys", deletePrefix: "k/", write: func(i int) writeRequest {
		w := putRequest(0, "1")
		w.idempotencyKey = fmt.Sprintf("%0100d", i)
		return w
	}},
	{name: "large answers", writes: 500, deletePrefix: "k/", write: func(i int) writeRequest {
		w := putReturningLarge
		w.idempotencyKey = fmt.Sprint(paxos.CallKeyPrefix, i)
		return w
	}},
}

func putRequest(i int, value string) writeRequest {
	return writeRequest{method: http.MethodPut, path: fmt.Sprintf("/kv/k/%07d", i), body: value}
}

func manyPuts(first, n int) writeRequest {
	return txnRequest(n, func(i int) string { return fmt.Sprintf(`{"put":{"key":"k/%07d","value":"1"}}`, first+i) })
}

func txnRequest(n int, operation func(i int) string) writeRequest {
	operations := make([]string, n)
	for i := range operations {
		operations[i] = operation(i)
	}
	return writeRequest{method: http.MethodPost, path: "/txn", body: `{"then":[` + strings.Join(operations, ",") + `]}`}
}

// No kind of data may get a machine killed for lack of memory. Each machine has its own memory cgroup, and derives its
// limits from it. The test needs root.
func TestMemoryLimitHoldsForEveryDataShape(t *testing.T) {
	t.Parallel()
	for _, shape := range dataShapes {
		if !shape.inShortRun && !testutil.Long() {
			continue
		}
		t.Run(shape.name, func(t *testing.T) {
			values, limit := "--values=memory", "--state-limit-bytes"
			if shape.packs {
				values, limit = fmt.Sprint("--stored-limit-bytes=", 2*machineMemory), "--stored-limit-bytes"
			}
			c := startInCgroups(t, values)
			c.limitFlag = limit
			c.fillWith(shape, c.IDs(paxos.ClientRole)...)
			c.snapshotAll()
			if shape.inShortRun { // with these shapes, only a delete frees space
				c.checkRefusalsNameLimit()
			}
			c.CheckAlive()
			c.restartWith()
			c.awaitPut("an answer after the restart", http.StatusOK, http.StatusInsufficientStorage)
			c.snapshotAll()
			if shape.deletePrefix != "" {
				// m3 restarts with a full state, and must fetch a different full state as a snapshot.
				c.must(c.Kill("m3-client"))
				c.deleteEverything(shape.deletePrefix)
				c.fillWith(shape, "m1-client", "m2-client")
				c.consumeSlots(2 * snapshotSlots)
				c.must(c.Start("m3-client"))
				c.fillWith(shape, "m1-client", "m2-client")
			}
			c.snapshotAll()
			c.CheckAlive()
		})
	}
}

// cgroupCluster is three machines in memory cgroups.
type cgroupCluster struct {
	*cluster
	http      *http.Client
	next      atomic.Int64 // numbers the writes
	limitFlag string       // the flag that a refusal must name when the state is full
}

func startInCgroups(t *testing.T, flag string) *cgroupCluster {
	enterCgroup := harness.MemoryCgroups(t, machineMemory)
	c := &cgroupCluster{http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: memoryWriters}}}
	t.Cleanup(c.http.CloseIdleConnections)
	c.cluster = startClusterAsGiven(t, local.Options{Machines: 3,
		Program: viaShellScript(enterCgroup + ` && exec "$@"`),
		Args:    []string{"--snapshot-slots", fmt.Sprint(snapshotSlots), flag}})
	c.AwaitVersion(paxos.Reads) // the newest cluster version
	return c
}

// send returns the status and the body of an answer. The status is 0 if there is no answer.
func (c *cgroupCluster) send(base string, w writeRequest) (int, string) {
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
func (c *cgroupCluster) fillWith(shape dataShape, services ...paxos.NodeID) {
	var writers errgroup.Group
	var accepted, refused atomic.Int64
	done := func() bool {
		if shape.writes > 0 {
			return accepted.Load()+refused.Load() >= int64(shape.writes)
		}
		return refused.Load() >= memoryWriters
	}
	began, retries := time.Now(), rate.NewLimiter(retriesPerSecond, 1)
	for n := range memoryWriters {
		writers.Go(func() error {
			for id := services[n%len(services)]; !done(); {
				switch status, body := c.send(c.At(id, ""), shape.write(int(c.next.Add(1)))); {
				case status == http.StatusOK:
					accepted.Add(1)
				case status == http.StatusInsufficientStorage && strings.Contains(body, c.limitFlag):
					refused.Add(1)
				case shape.packs && strings.Contains(body, "with --values disk"): // values are not on disk yet
				case strings.Contains(body, "urn:paxos:confirmed"): // applied, but newer results evicted this one
				case c.isBusy(id, status) && time.Since(began) < 3*memoryStepTimeout:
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
	c.t.Logf("%d writes accepted and %d refused in %v", accepted.Load(), refused.Load(), time.Since(began))
}

// isBusy reports whether a status says that a client service is overloaded. It may also close the connection.
func (c *cgroupCluster) isBusy(id paxos.NodeID, status int) bool {
	if status == 0 {
		_, _, err := c.Fetch(id, "/livez")
		return err == nil
	}
	return status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

var smallPut = writeRequest{method: http.MethodPut, path: "/kv/small", body: "v"}

// awaitPut sends small puts until one gets either status.
func (c *cgroupCluster) awaitPut(what string, wantStatus, otherStatus int) {
	status := 0
	took := c.Await(memoryStepTimeout, what, func() bool {
		status, _ = c.send(c.At("m1-client", ""), smallPut)
		return status == wantStatus || status == otherStatus
	})
	c.t.Logf("%s: %d in %v", what, status, took.Round(time.Millisecond))
}

// consumeSlots sends n puts, one after the other. Each takes a slot, even if it is refused.
func (c *cgroupCluster) consumeSlots(n int) {
	for range n {
		c.send(c.At("m1-client", ""), smallPut)
	}
}

// snapshotAll uses enough slots for a snapshot to be due, and waits until all learners have applied them.
func (c *cgroupCluster) snapshotAll() {
	c.consumeSlots(snapshotSlots)
	for _, id := range c.IDs(paxos.LearnerRole) {
		c.Await(memoryStepTimeout, string(id)+" is up to date", func() bool {
			status, _, _ := c.Fetch(id, "/kv/absent")
			return status == http.StatusNotFound
		})
	}
}

// checkRefusalsNameLimit checks that each API's refusal names --state-limit-bytes, and does not blame the disk.
func (c *cgroupCluster) checkRefusalsNameLimit() {
	var node local.Node
	for _, n := range c.Nodes() {
		if n.ID == "m2-client" {
			node = n
		}
	}
	for base, w := range map[string]writeRequest{
		"http://" + node.Address: smallPut,
		"http://" + node.Consul:  {method: http.MethodPut, path: "/v1/kv/small", body: "v"},
		"http://" + node.Etcd:    {method: http.MethodPost, path: "/v3/kv/put", body: `{"key":"c21hbGw="}`},
	} {
		c.Await(memoryStepTimeout, "a refusal of "+w.path+" that names the limit and no disk", func() bool {
			_, body := c.send(base, w)
			body = strings.ReplaceAll(body, "urn:paxos:disk-full", "") // the error type, which is meant for programs
			body = strings.ReplaceAll(body, "--values disk", "")
			return strings.Contains(body, "--state-limit-bytes allows") && !strings.Contains(body, "disk")
		})
	}
}

// deleteEverything deletes a prefix in one command, and waits until writes succeed again.
func (c *cgroupCluster) deleteEverything(prefix string) {
	c.Await(memoryStepTimeout, "a delete of "+prefix, func() bool {
		status, _ := c.send(c.At("m2-client", ""),
			writeRequest{method: http.MethodDelete, path: "/kv/" + prefix + "?prefix"})
		return status == http.StatusOK
	})
	c.awaitPut("writes succeed again", http.StatusOK, http.StatusOK)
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
