// Package greedy has callers of every API that use more than their share of a server: they list everything, write large
// values, send or read slowly, stop reading, or only hold connections. Their requests are all valid.
//
// The callers run in real or simulated time, and reach only the Target that a test gives them. The package only counts
// the outcomes: the tests in test/cluster and test/integration check them.
package greedy

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
)

// Target is a client service that a test has started, without TLS and users.
type Target struct {
	Name                    string
	Dial                    client.DialFunc // for "tcp" and "udp"
	REST, Etcd, Consul, DNS string          // host:port
}

func (t Target) String() string { return t.Name }

// API is a way to reach a Target.
type API string

// The APIs. Etcd is etcd's gRPC API, Gateway is its JSON gateway, and DNS is over TCP.
const (
	REST     API = "rest"
	GoClient API = "go"
	Etcd     API = "etcd"
	Gateway  API = "gateway"
	Consul   API = "consul"
	DNS      API = "dns"
	DNSByUDP API = "dns-udp"
)

// APIs lists all APIs. The APIs that access keys come first.
var APIs = []API{REST, GoClient, Etcd, Gateway, Consul, DNS, DNSByUDP}

// Call is the kind of request that a caller makes. Over DNS, every Call except Connect is a burst of queries for the
// service that Register adds.
type Call string

// The calls.
const (
	List    Call = "list"    // list all keys that Fill wrote
	Watch   Call = "watch"   // watch the keys of Fill and Put, from the oldest stored revision
	Put     Call = "put"     // each caller overwrites a key of its own
	Connect Call = "connect" // a connection without a request
)

// Group is a number of callers who behave alike.
type Group struct {
	At         Target
	API        API
	Call       Call
	Callers    int
	Calls      int           // per caller, including failed calls; 0 means until the time is up
	ValueBytes int           // of a Put
	Rate       int           // bytes a second that a caller sends or reads; 0 means no limit
	Stalls     bool          // a caller never reads its answer
	Shared     bool          // share one gRPC connection; the Go client is always shared
	Pause      time.Duration // between two calls of a caller
}

// RandomGroup returns a random group for an API, with at most the given number of callers, or ten times that for
// Connect.
func RandomGroup(rng *rand.Rand, target Target, api API, callers int) Group {
	g := Group{At: target, API: api, Callers: 1 + rng.IntN(callers)}
	switch g.Call = []Call{List, List, Watch, Watch, Put, Put, Connect}[rng.IntN(7)]; g.Call {
	case Connect:
		g.Callers *= 10
		return g
	case Put:
		g.ValueBytes = 500_000 >> rng.IntN(4)
	}
	g.Rate = []int{0, 0, 1e3, 1e5, 1e7}[rng.IntN(5)]
	g.Stalls = g.Call != Put && rng.IntN(2) == 0
	return g
}

// Result counts the outcomes of a group's calls. A call that is still open when the time is up is neither done nor
// failed.
type Result struct {
	Group
	Done, Failed int
	Stalled      int   // calls whose answer had begun when the caller stopped reading
	Bytes        int64 // of all answers
	CutOff       int   // failed calls whose node reported that it may be cut off from the cluster
	FirstError   error
}

func (r Result) String() string {
	return fmt.Sprintf("%+v: %d done, %d stalled, %d failed, %d bytes read; first error: %.200s",
		r.Group, r.Done, r.Stalled, r.Failed, r.Bytes, strings.TrimSpace(fmt.Sprint(r.FirstError)))
}

// retryPause is the shortest wait after a call that failed.
const retryPause = 100 * time.Millisecond

// Run runs the groups at once, until they have made their calls or the limit has passed.
func Run(ctx context.Context, limit time.Duration, groups ...Group) []Result {
	// A deadline would reach the server, which might then fail a call just before the time is over.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	results := make([]Result, len(groups))
	var running sync.WaitGroup
	for i, g := range groups {
		running.Go(func() { results[i] = g.run(ctx) })
	}
	running.Wait()
	return results
}

// groupRun is a running Group.
type groupRun struct {
	Group
	store     *client.Client
	value     string
	watchFrom int64 // the revision at which watches begin

	mu     sync.Mutex
	result Result
}

func (g Group) run(ctx context.Context) Result {
	c := &groupRun{Group: g, value: newValue(g.ValueBytes), result: Result{Group: g}}
	var err error
	if c.store, err = c.pacedClient(ctx); err != nil {
		return Result{Group: g, Failed: g.Callers, FirstError: err}
	}
	defer c.store.Close()
	if g.Call == Watch {
		c.watchFrom = g.At.oldestRevision(ctx)
	}
	var running sync.WaitGroup
	transport := g.At.transport(g.API)
	for n := range g.Callers {
		if !g.Shared {
			transport = g.At.transport(g.API)
		}
		groupCaller := caller{groupRun: c, http: transport, key: fmt.Sprint(putPrefix, n)}
		running.Go(func() { groupCaller.run(ctx) })
	}
	running.Wait()
	return c.result
}

func (c caller) run(ctx context.Context) {
	defer c.http.CloseIdleConnections()
	for calls := 1; ; calls++ {
		bytes, err := c.call(ctx)
		pause := c.Pause
		c.mu.Lock()
		switch c.result.Bytes += bytes; {
		case ctx.Err() != nil:
		case err == nil:
			c.result.Done++
		default:
			c.result.Failed++
			if strings.Contains(err.Error(), "may be cut off") {
				c.result.CutOff++
			}
			c.result.FirstError, pause = cmp.Or(c.result.FirstError, err), max(pause, retryPause)
		}
		c.mu.Unlock()
		if calls == c.Calls || ctx.Err() != nil || !sleep.For(ctx, pause) {
			return
		}
	}
}

// stall blocks until the time is up if the group's callers do not read their responses. It returns ctx.Err().
func (c *groupRun) stall(ctx context.Context) error {
	if c.Stalls {
		c.mu.Lock()
		c.result.Stalled++
		c.mu.Unlock()
		<-ctx.Done()
	}
	return ctx.Err()
}
