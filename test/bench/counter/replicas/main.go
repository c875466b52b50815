// Command replicas is one member of a cluster of test/bench/counter, on any of the three libraries. Each syncs its log
// before it answers, and none tunes the Go runtime.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	_ "net/http/pprof"
	"strconv"
	"strings"
	"sync"
	"time"

	"paxos/internal/base/quantile"
	"paxos/test/bench/counter"
)

// member is one library's replica of the counter. In the other variants, the count is that of finished jobs or of rows.
type member interface {
	increment(context.Context) error
	count(context.Context) (int, error)
	isLeader(context.Context) bool
}

// memberConfig holds a member's index in addresses, the addresses of all members, and its data directory.
type memberConfig struct {
	number    int
	addresses []string
	dir       string
}

var systems = map[string]func(memberConfig) (member, error){
	"paxos/counter": openReplica, "raft/counter": openRaft, "dragonboat/counter": openDragonboat,
	"paxos/jobs": openReplicaJobs, "dragonboat/jobs": openDragonboatJobs,
	"paxos/sql": openReplicaSQL(256), "paxos/sql-single": openReplicaSQL(1), "raft/sql": openRaftSQL}

func main() {
	var p memberConfig
	flag.IntVar(&p.number, "number", 0, "this member's place in -members, from 0")
	flag.StringVar(&p.dir, "data", "", "the data directory")
	system := flag.String("system", "paxos/counter", "paxos, raft or dragonboat, then /counter, /jobs or /sql")
	addresses := flag.String("members", "", "HOST:PORT of all members, with commas")
	listen := flag.String("http", "127.0.0.1:0", "the address for the bench")
	flag.Parse()
	if p.addresses = strings.Split(*addresses, ","); systems[*system] == nil {
		log.Fatalf("there is no system %q", *system)
	}
	m, err := systems[*system](p)
	if err != nil {
		log.Fatal(err)
	}
	handle("/leads", func(ctx context.Context, _ *http.Request) (any, error) { return m.isLeader(ctx), nil })
	handle("/count", func(ctx context.Context, _ *http.Request) (any, error) { return m.count(ctx) })
	handle("/increments", func(ctx context.Context, r *http.Request) (any, error) {
		return runCallers(ctx, r, m.increment)
	})
	handle("/reads", func(ctx context.Context, r *http.Request) (any, error) {
		want, err := strconv.Atoi(r.FormValue("want"))
		if err != nil {
			return nil, err
		}
		return runCallers(ctx, r, func(ctx context.Context) error {
			n, err := m.count(ctx)
			if err == nil && n != want {
				err = fmt.Errorf("the count is %d, not %d", n, want)
			}
			return err
		})
	})
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func handle(path string, answer func(context.Context, *http.Request) (any, error)) {
	http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		if v, err := answer(ctx, r); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			_ = json.NewEncoder(w).Encode(v)
		}
	})
}

// runCallers runs as many concurrent callers as r names, for the time that r names. Each caller repeats call as soon as
// it has returned.
func runCallers(ctx context.Context, r *http.Request, call func(context.Context) error) (l counter.Load, _ error) {
	callers, callersErr := strconv.Atoi(r.FormValue("callers"))
	ms, err := strconv.Atoi(r.FormValue("ms"))
	if err = errors.Join(callersErr, err); err != nil {
		return l, err
	}
	var latencies quantile.Histogram
	var mu sync.Mutex
	var wg sync.WaitGroup
	end := time.Now().Add(time.Duration(ms) * time.Millisecond)
	for range callers {
		wg.Go(func() {
			callerCtx, cancel := context.WithCancel(ctx) // so that callers do not contend for one Done channel
			defer cancel()
			for begun := time.Now(); begun.Before(end); {
				err, now := call(callerCtx), time.Now()
				mu.Lock()
				if err != nil {
					l.Failed++
				} else {
					l.Succeeded++
					latencies.Add(now.Sub(begun))
				}
				mu.Unlock()
				begun = now
			}
		})
	}
	wg.Wait()
	l.P50, l.P99 = latencies.Quantile(0.5), latencies.Quantile(0.99)
	return l, nil
}
