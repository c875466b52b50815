//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// recordPrefix is the prefix of the records. A record is the key that the holders of one lock write; each value begins
// with the holder's fencing token.
const recordPrefix = "records/"

// recordWatch collects every change of the lock holders' records through a watch, in log order. It thus sees changes
// that no user has read.
type recordWatch struct {
	stop    context.CancelFunc
	done    chan struct{}
	client  *client.Client
	mu      sync.Mutex
	changes []client.Changes
}

// watchRecords watches all records from now on.
func (c *cluster) watchRecords(ctx context.Context) (*recordWatch, error) {
	cl, err := c.client(rand.New(rand.NewPCG(1, 2)))
	if err != nil {
		return nil, err
	}
	now, err := cl.Count(ctx, client.Prefix(recordPrefix))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	f := &recordWatch{stop: cancel, done: make(chan struct{}), client: cl}
	go func() {
		defer close(f.done)
		for changes, err := range cl.Watch(ctx, client.Prefix(recordPrefix), client.WatchFrom(now.Revision+1)) {
			if err != nil {
				if ctx.Err() == nil || !errors.Is(err, client.ErrUnavailable) {
					c.report.Errorf("the watch ended: %v", err)
				}
				return
			}
			f.mu.Lock()
			f.changes = append(f.changes, changes)
			f.mu.Unlock()
		}
	}()
	return f, nil
}

// hasSeen reports whether the watch has delivered a change of key.
func (f *recordWatch) hasSeen(key string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, change := range f.changes {
		for _, e := range change.Events {
			if e.Key == key {
				return true
			}
		}
	}
	return false
}

// check compares the watched changes with the writers' answers. Each acknowledged write must appear once, no refused
// write may appear, and a lock's tokens must never decrease.
func (f *recordWatch) check(ctx context.Context, r *recorder) error {
	putCtx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	_, err := f.client.Put(putCtx, recordPrefix+"the end", "")
	if err == nil {
		err = harness.Until(ctx, 30*time.Second, "the watch to show the last change", func() bool {
			return f.hasSeen(recordPrefix + "the end")
		})
	}
	f.stop()
	<-f.done
	f.client.Close()
	if err != nil {
		return err
	}
	outcomes := map[string]outcome{} // by written value
	for _, op := range r.ops {
		if in := op.Input.(opInput); in.kind == "write" {
			outcomes[in.value] = op.Output.(opOutput).outcome
		}
	}
	problems, shown := checkOrder(f.changes)
	for value, times := range shown {
		switch f, known := outcomes[value]; {
		case times > 1:
			problems = append(problems, fmt.Sprintf("%q was shown %d times", value, times))
		case !known || f == declined:
			problems = append(problems, fmt.Sprintf("%q was shown, and was refused or never written", value))
		}
	}
	for value, f := range outcomes {
		if f == acknowledged && shown[value] == 0 {
			problems = append(problems, fmt.Sprintf("%q was acknowledged, and never shown", value))
		}
	}
	for _, w := range problems {
		r.report.Errorf("the watch: %s", w)
	}
	r.report.Logf("locks: the watch shows %d changes, every acknowledged one once, the tokens of each lock in order",
		len(f.changes))
	return nil
}

// checkOrder returns the ordering errors in changes, and how often each value of a lock's record appeared. Revisions
// must increase, and the tokens of a lock must not decrease.
func checkOrder(changes []client.Changes) (problems []string, shown map[string]int) {
	shown = map[string]int{}
	last := map[string]uint64{}
	revision := paxos.Number(0)
	for _, change := range changes {
		if change.Revision <= revision {
			problems = append(problems, fmt.Sprintf("revision %d follows %d", change.Revision, revision))
		}
		revision = change.Revision
		for _, e := range change.Events {
			text := e.Text()
			if text == "" {
				continue
			}
			shown[text]++
			var token uint64
			if _, err := fmt.Sscanf(text, "%d ", &token); err != nil || e.Type != "put" ||
				!strings.HasPrefix(e.Key, recordPrefix) {
				problems = append(problems, fmt.Sprintf("%+v is no record", e))
			}
			if token < last[e.Key] {
				problems = append(problems, fmt.Sprintf("%s: %q of the token %d follows a record of the token %d",
					e.Key, text, token, last[e.Key]))
			}
			last[e.Key] = token
		}
	}
	return problems, shown
}
