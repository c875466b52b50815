package replica_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

const patience = 30 * time.Second

// counts counts its commands. Its snapshots are in map order, and padded so that a transfer has several parts.
type counts struct {
	byName map[string]int
	hook   func(command string) []byte // if set, it runs first, and a result that is not nil replaces the count
	pad    int
}

func newCounts() *counts { return &counts{byName: map[string]int{}} }

func (c *counts) Apply(command []byte) []byte {
	name := string(command)
	clear(command) // a machine may do what it likes with it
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

func (c *counts) Snapshot(w io.Writer) error {
	for name, n := range c.byName {
		if err := json.NewEncoder(w).Encode(entry{name, strings.Repeat("x", c.pad), n}); err != nil {
			return err
		}
	}
	return nil
}

func (c *counts) Restore(r io.Reader) error {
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

type cluster = replicatest.Cluster[*counts]

// withHook returns a constructor whose i-th machine, counted from 0, has the hook.
func withHook(i int, hook func(string) []byte) func() *counts {
	made := -1
	return func() *counts {
		c := newCounts()
		if made++; made == i {
			c.hook = hook
		}
		return c
	}
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func propose(t *testing.T, r *replica.Replica, command string) string {
	t.Helper()
	result, err := r.Propose(within(t, patience), []byte(command))
	testutil.Must(t, err)
	return string(result)
}

func wantCount(t *testing.T, c *cluster, i int, name string, want int) {
	t.Helper()
	got := -1
	testutil.Must(t, c.Replicas[i].Read(within(t, patience), func() { got = c.Machines[i].byName[name] }))
	if got != want {
		t.Errorf("replica %d counts %d of %q, want %d", i, got, name, want)
	}
}

func awaitFailure(t *testing.T, r *replica.Replica) error {
	t.Helper()
	select {
	case <-r.Failed():
	case <-time.After(patience):
		t.Fatal("the replica has not failed")
	}
	return r.Err()
}

// logBuffer is a log that a test reads while a replica writes it.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), text)
}
