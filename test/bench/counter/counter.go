// Package counter runs one page counter on three libraries: package replica, hashicorp/raft and dragonboat. The callers
// are goroutines inside the three processes (test/bench/counter/replicas), so no client and no HTTP is measured.
//
// The variant Jobs runs the queue of examples/jobs instead. There an increment is a job: added, taken and finished.
// The variants SQL and SingleSQL run the database of examples/sqlite, where it is an insert.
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
	// Variant follows the library in the name of a system, as in "raft/counter".
	Variant = "counter"
	// Jobs is the variant with its state on disk. hashicorp/raft has no interface for that.
	Jobs = "jobs"
	// SQL has batches where the library has them, and SingleSQL one command in each transaction.
	SQL, SingleSQL = "sql", "sql-single"
	// PayloadBytes is the size of a job's payload, and RowBytes that of a row.
	PayloadBytes, RowBytes = 256, 100
	// Package is the program of the members.
	Package = "paxos/test/bench/counter/replicas"
)

// Load is what callers have done.
type Load struct {
	Applied, Failed int64
	P50, P99        time.Duration
}

// Cluster implements system.System.
type Cluster struct {
	members.Cluster
	variant string
	http    []string // of each member
}

// New returns a cluster that is not started. library is "paxos", "raft" or "dragonboat".
func New(library, variant, program string) *Cluster {
	c := &Cluster{variant: variant}
	c.System, c.Program, c.Leads = library, program, c.leads
	return c
}

// Start implements system.System.
func (c *Cluster) Start(ctx context.Context, dir string) (err error) {
	if c.http, err = members.Addresses(members.Size); err != nil {
		return err
	}
	// Package replica derives further ports from this one, so the members get a loopback address of their own.
	host := fmt.Sprintf("127.77.%d.%d", rand.IntN(256), 1+rand.IntN(254))
	list := strings.Join([]string{host + ":7001", host + ":7002", host + ":7003"}, ",")
	var args [members.Size][]string
	for i := range args {
		args[i] = []string{"-system", c.System + "/" + c.variant, "-number", strconv.Itoa(i), "-members", list,
			"-http", c.http[i], "-data", filepath.Join(dir, c.Member(i))}
	}
	return c.Run(ctx, dir, args, func(ctx context.Context) (err error) {
		if c.Leader, err = c.leads(ctx); err == nil {
			_, err = c.Count(ctx)
		}
		return err
	})
}

func (c *Cluster) ask(ctx context.Context, member int, target string, into any) error {
	answer, err := wire.Get(ctx, c.http[member], target)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer.Body, into)
}

// leads returns the leader, once all members answer.
func (c *Cluster) leads(ctx context.Context) (leader int, err error) {
	err = errors.New("no member leads")
	for i := range c.http {
		var leads bool
		if failed := c.ask(ctx, i, "/leads", &leads); failed != nil {
			return 0, failed
		}
		if leads {
			leader, err = i, nil
		}
	}
	return leader, err
}

// Count reads the counter, linearizably. It reads the jobs at every member.
func (c *Cluster) Count(ctx context.Context) (count int64, err error) {
	err = c.ask(ctx, c.Leader, "/count", &count)
	for i := 1; i < members.Size && c.variant == Jobs && err == nil; i++ {
		var other int64
		if err = c.ask(ctx, (c.Leader+i)%members.Size, "/count", &other); err == nil && other != count {
			err = fmt.Errorf("the leader has %d jobs, and a follower %d", count, other)
		}
	}
	return count, err
}

// Call lets callers increment the counter for a time. They are all at the leader, or dealt out to the members,
// beginning with a follower. The latencies are those of the slowest member.
func (c *Cluster) Call(ctx context.Context, callers int, atLeader bool, d time.Duration) (sum Load, err error) {
	var shares [members.Size]int
	for i := range callers {
		if atLeader {
			shares[c.Leader]++
		} else {
			shares[(c.Leader+1+i)%members.Size]++
		}
	}
	var loads [members.Size]Load
	var errs [members.Size]error
	var calling sync.WaitGroup
	for i, share := range shares {
		calling.Go(func() {
			errs[i] = c.ask(ctx, i, fmt.Sprintf("/call?callers=%d&ms=%d", share, d.Milliseconds()), &loads[i])
		})
	}
	calling.Wait()
	for _, l := range loads {
		sum = Load{sum.Applied + l.Applied, sum.Failed + l.Failed, max(sum.P50, l.P50), max(sum.P99, l.P99)}
	}
	return sum, errors.Join(errs[:]...)
}

// Way implements system.System.
func (*Cluster) Way(string) (system.Way, error) { return nil, system.ErrNot }
