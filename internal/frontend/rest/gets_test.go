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
	"paxos/internal/frontend/rest/reads"
	"paxos/internal/wire"
	"paxos/test/support/testutil"
)

// describeGet returns what a caller sees of a Get's error.
func describeGet(err error) string {
	return fmt.Sprint(err, errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrBadRequest))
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
		"large": strings.Repeat("x", reads.StreamedValueBytes+1)} {
		_, err := requests.Put(t.Context(), key, value)
		testutil.Must(t, err)
		keys = append(keys, key)
	}
	_, err = streamed.Get(t.Context(), "text") // a session begins here
	testutil.Must(t, err)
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
	const declined = 2 // the long key and the large value
	if got, want := w.client.streamedQueries(t)-before, (len(keys)-declined)*len(consistencies); got != want {
		t.Errorf("the stream answered %d reads, want %d", got, want)
	}
}

func TestGetOnAStreamNeedsAQuorumUnlessItIsStale(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	_, streamed := newHTTPAndStreamClients(t, w.client)
	w.acceptor.stop()
	c := openRawStream(t, w.client)
	c.write(t, wire.AppendRead(nil, wire.Read{ID: 1, Timeout: 2 * time.Second}, "opens/a/stream"))
	if kind, content := c.next(t); kind != wire.KindRefused || !strings.Contains(string(content), "no-quorum") {
		t.Errorf("a linearizable read: kind %d, %q", kind, content)
	}
	if _, err := streamed.Get(t.Context(), "opens/a/stream", client.Stale); err != nil {
		t.Errorf("a stale read: %v", err)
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
	for range 2 { // the second one opens the stream
		_, err := program.Put(ctx, "k", secretText)
		testutil.Must(t, err)
	}
	for _, step := range []struct {
		key  string
		want error
	}{{"k", nil}, {"k2", client.ErrNotFound}, {"other", client.ErrDenied}} {
		if _, err := program.Get(ctx, step.key); !errors.Is(err, step.want) {
			t.Errorf("%s: %v, want %v", step.key, err, step.want)
		}
	}
	if open := g.client.openStreams(); open != 1 {
		t.Errorf("%d streams are open", open)
	}
	wantAudit(t, file, g.client, "writer GET /kv k ok 3", "writer GET /kv k2 failed 3",
		"writer GET /kv other denied 0")
}
