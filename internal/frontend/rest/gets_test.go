//go:build full

package rest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"paxos/client"
	"paxos/internal/wire"
	"paxos/test/support/testutil"
)

// describeGet returns what a caller sees of a Get's error.
func describeGet(err error) string {
	return fmt.Sprint(err, errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrBadRequest))
}

// openReadStream reads a key until the node has answered a read on a stream.
func openReadStream(t *testing.T, c *client.Client, n *testNode, key string) {
	t.Helper()
	before := n.streamedQueries(t)
	testutil.Until(t, "a read on the stream", func() bool {
		_, err := c.Get(t.Context(), key)
		testutil.Must(t, err)
		return n.streamedQueries(t) > before
	})
}

func TestGetOnAStreamEqualsGetByRequest(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	requests, streamed := newHTTPAndStreamClients(t, w.client)
	lease, err := requests.Grant(t.Context(), time.Hour)
	testutil.Must(t, err)
	_, err = requests.Put(t.Context(), "leased", "v", client.WithLease(lease.ID))
	testutil.Must(t, err)
	sent, err := requests.Send(t.Context(), "a value of the log")
	testutil.Must(t, err)
	keys := []string{"leased", "missing", fmt.Sprintf("values/%020d/%010d", sent.Slot, sent.Position),
		strings.Repeat("k", 5000)}
	for key, value := range map[string]string{"text": "olá", "empty": "", "\xff//..": "\x00\xff",
		"large": strings.Repeat("x", streamedValueBytes+1)} {
		_, err := requests.Put(t.Context(), key, value)
		testutil.Must(t, err)
		keys = append(keys, key)
	}
	openReadStream(t, streamed, w.client, "text") // a session begins here
	before := w.client.streamedQueries(t)
	consistencies := []client.Consistency{client.Linearizable, client.Session, client.Stale}
	var callers sync.WaitGroup // reads that come together share a query
	for _, key := range keys {
		for _, consistency := range consistencies {
			callers.Go(func() {
				got, err := streamed.Get(t.Context(), key, consistency)
				want, wantErr := requests.Get(t.Context(), key, consistency)
				diff := cmp.Diff(want, got, cmpopts.IgnoreFields(client.Freshness{}, "Age"))
				if diff != "" || describeGet(err) != describeGet(wantErr) || (got.Age == nil) != (want.Age == nil) {
					t.Errorf("%.40q, %v: %v, want %v\n%.500s", key, consistency, err, wantErr, diff)
				}
			})
		}
	}
	callers.Wait()
	const declined = 1 // the long key
	if got, want := w.client.streamedQueries(t)-before, (len(keys)-declined)*len(consistencies); got != want {
		t.Errorf("the stream answered %d reads, want %d", got, want)
	}
}

func TestGetOnAStreamNeedsAQuorumUnlessItIsStale(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	_, streamed := newHTTPAndStreamClients(t, w.client)
	openReadStream(t, streamed, w.client, "opens/a/stream")
	w.acceptor.stop()
	c := openRawStream(t, w.client)
	c.write(t, wire.AppendRead(nil, wire.Read{ID: 1, Timeout: 2 * time.Second}, "opens/a/stream"))
	// The reason is no-quorum, or no-learner if a busy host delays the learner's refusal.
	if kind, content := c.next(t); kind != wire.KindRefused || !strings.Contains(string(content), `"status":503`) {
		t.Errorf("a linearizable read: kind %d, %q", kind, content)
	}
	if _, err := streamed.Get(t.Context(), "opens/a/stream", client.Stale); err != nil {
		t.Errorf("a stale read: %v", err)
	}
}

func TestStaleGetDoesNotWaitBehindBlockedWrites(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	_, streamed := newHTTPAndStreamClients(t, w.client)
	openReadStream(t, streamed, w.client, "opens/a/stream")
	w.acceptor.stop()
	writing, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for range 40 { // more bytes than the store accepts without a quorum
		writers.Go(func() { _, _ = streamed.Put(writing, "large", strings.Repeat("x", 500<<10)) })
	}
	testutil.Until(t, "writes wait", func() bool { _, open := w.client.server.streams.Count(); return open > 0 })
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if _, err := streamed.Get(ctx, "opens/a/stream", client.Stale); err != nil || w.client.openStreams() != 2 {
		t.Errorf("a stale read: %v, with %d streams, want 2", err, w.client.openStreams())
	}
}

func TestGetsOfAnEndedStreamFreeTheirBudget(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", strings.Repeat("x", 100<<10))
	memory := w.client.server.Budget.Memory
	_, free := memory.Room()
	c := openRawStream(t, w.client)
	for id := range uint64(500) { // nobody reads the answers
		c.write(t, wire.AppendRead(nil, wire.Read{ID: id}, "k"))
	}
	testutil.Until(t, "answers wait", func() bool { _, now := memory.Room(); return now < free })
	testutil.Must(t, c.conn.Close())
	testutil.Until(t, "they are freed", func() bool { _, now := memory.Room(); return now == free })
}

func TestGetOnAStreamIsCheckedAndAudited(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit")
	g := newAuthCluster(t, "--audit-log", file)
	g.mustRequest(t, "PUT /auth/roles/writer/permissions", `{"key":"k","prefix":true,"access":"readwrite"}`)
	program, err := client.New([]string{g.client.url}, client.WithTLS(g.authority.Client()),
		client.WithUser("writer", password))
	testutil.Must(t, err)
	defer program.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for _, key := range []string{"k0", "k"} {
		_, err := program.Put(ctx, key, secretText)
		testutil.Must(t, err)
	}
	openReadStream(t, program, g.client, "k0")
	before := g.client.streamedQueries(t)
	for _, step := range []struct {
		key  string
		want error
	}{{"k", nil}, {"k2", client.ErrNotFound}, {"other", client.ErrDenied}} {
		if _, err := program.Get(ctx, step.key); !errors.Is(err, step.want) {
			t.Errorf("%s: %v, want %v", step.key, err, step.want)
		}
	}
	if got := g.client.streamedQueries(t) - before; got != 3 {
		t.Errorf("the stream answered %d reads, want 3", got)
	}
	wantAudit(t, file, g.client, "writer GET /kv k ok 3", "writer GET /kv k2 failed 3",
		"writer GET /kv other denied 0")
}
