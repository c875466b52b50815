// Package counter benchmarks one state machine, a counter of page visits, on three replication libraries: package
// replica, hashicorp/raft and dragonboat. The callers are goroutines inside the three member processes
// (test/bench/counter/replicas), so no client and no HTTP is measured.
//
// The variant Jobs runs the queue of examples/jobs instead, where one increment adds, takes and finishes a job. The
// variants SQL and SingleSQL run the database of examples/sqlite, where one increment inserts a row.
package counter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
	"paxos/test/bench/wire"
)

const (
	// A variant is the state machine that a benchmark runs. A system's name is a library and a variant, as in
	// "raft/counter". The constant Variant names the default one, the plain counter.
	Variant = "counter"
	// Jobs is the variant with its state on disk. hashicorp/raft has no interface for that.
	Jobs = "jobs"
	// SQL applies many commands per transaction if the library supports that. SingleSQL applies only one.
	SQL, SingleSQL = "sql", "sql-single"
	// PayloadBytes is the size of a job's payload, and RowBytes that of a row.
	PayloadBytes, RowBytes = 256, 100
	// Package is the import path of the program that each member runs.
	Package = "paxos/test/bench/counter/replicas"
)

// Load holds the counts and latencies of the callers' increments or reads.
type Load struct {
	Succeeded, Failed int64
	P50, P99          time.Duration
}

// Cluster implements system.System.
type Cluster struct {
	members.Cluster
	variant string
	http    []string // each member's HTTP address
}

// New returns a cluster that is not started. library is "paxos", "raft" or "dragonboat".
func New(library, variant, program string) *Cluster {
	c := &Cluster{variant: variant}
	c.System, c.Program, c.FindLeader = library, program, c.findLeader
	return c
}

// Start implements system.System.
func (c *Cluster) Start(ctx context.Context, dir string) (err error) {
	if c.http, err = members.Addresses(members.Size); err != nil {
		return err
	}
	// Package replica derives further ports from the given one, so each cluster gets its own loopback address.
	host := fmt.Sprintf("127.77.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	list := strings.Join([]string{host + ":7001", host + ":7002", host + ":7003"}, ",")
	var args [members.Size][]string
	for i := range args {
		args[i] = []string{"-system", c.System + "/" + c.variant, "-number", strconv.Itoa(i), "-members", list,
			"-http", c.http[i], "-data", filepath.Join(dir, c.Member(i))}
	}
	return c.Run(ctx, dir, args, func(ctx context.Context) (err error) {
		if c.Leader, err = c.findLeader(ctx); err == nil {
			_, err = c.Count(ctx)
		}
		return err
	})
}

func (c *Cluster) getJSON(ctx context.Context, member int, target string, into any) error {
	answer, err := wire.Get(ctx, c.http[member], target)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer.Body, into)
}

// findLeader returns the leader, once all members answer.
func (c *Cluster) findLeader(ctx context.Context) (leader int, err error) {
	err = errors.New("no member leads")
	for i := range c.http {
		var leads bool
		if getErr := c.getJSON(ctx, i, "/leads", &leads); getErr != nil {
			return 0, getErr
		}
		if leads {
			leader, err = i, nil
		}
	}
	return leader, err
}

// Count reads the counter linearizably. For Jobs it also checks that every member has the same count.
func (c *Cluster) Count(ctx context.Context) (count int64, err error) {
	err = c.getJSON(ctx, c.Leader, "/count", &count)
	for i := 1; i < members.Size && c.variant == Jobs && err == nil; i++ {
		var other int64
		if err = c.getJSON(ctx, (c.Leader+i)%members.Size, "/count", &other); err == nil && other != count {
			err = fmt.Errorf("the leader has %d jobs, and a follower %d", count, other)
		}
	}
	return count, err
}

// Callers describes the goroutines of a load.
type Callers struct {
	Count int
	// AtLeader runs all callers at the leader. Otherwise they are spread over the members, beginning with a follower.
	AtLeader bool
}

// Increment lets callers increment the counter for the duration d.
func (c *Cluster) Increment(ctx context.Context, callers Callers, d time.Duration) (Load, error) {
	return c.call(ctx, callers, fmt.Sprintf("/increments?ms=%d", d.Milliseconds()))
}

// Read lets callers read the counter linearizably for the duration d. A read fails unless it returns want.
func (c *Cluster) Read(ctx context.Context, callers Callers, d time.Duration, want int64) (Load, error) {
	return c.call(ctx, callers, fmt.Sprintf("/reads?ms=%d&want=%d", d.Milliseconds(), want))
}

// call sends each member the request target with its share of the callers. The latencies are those of the slowest
// member.
func (c *Cluster) call(ctx context.Context, callers Callers, target string) (sum Load, err error) {
	var shares [members.Size]int
	for i := range callers.Count {
		if callers.AtLeader {
			shares[c.Leader]++
		} else {
			shares[(c.Leader+1+i)%members.Size]++
		}
	}
	var loads [members.Size]Load
	var errs [members.Size]error
	var wg sync.WaitGroup
	for i, share := range shares {
		wg.Go(func() {
			errs[i] = c.getJSON(ctx, i, fmt.Sprintf("%s&callers=%d", target, share), &loads[i])
		})
	}
	wg.Wait()
	for _, l := range loads {
		sum = Load{sum.Succeeded + l.Succeeded, sum.Failed + l.Failed, max(sum.P50, l.P50), max(sum.P99, l.P99)}
	}
	return sum, errors.Join(errs[:]...)
}

// Connect implements system.System. It always fails, because the callers run inside the members.
func (*Cluster) Connect(string) (system.Connector, error) { return nil, system.ErrUnsupported }
