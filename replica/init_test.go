//go:build full

package replica_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/replica"
	"paxos/test/support/testutil"
)

func snapshotOf(t *testing.T, c diskContents) *bytes.Reader {
	var b bytes.Buffer
	_, err := c.WriteTo(&b)
	testutil.Must(t, err)
	return bytes.NewReader(b.Bytes())
}

func termOf(t *testing.T, r *replica.Replica) (term uint64) {
	testutil.Must(t, r.Lead(timeoutCtx(t, testTimeout), func(ctx context.Context) { term = replica.Term(ctx) }))
	return term
}

func TestInitFromAndRestoreBeginWithData(t *testing.T) {
	t.Parallel()
	o := withReplicas(3)
	o.Stopped, o.TLS = true, true
	runOnDisk(t, o, func(t *testing.T, c diskCluster) {
		ctx := timeoutCtx(t, 5*time.Minute)
		data := snapshotOf(t, diskContents{Index: 1, Counts: map[string]int{"a": 1000}})
		c.Hosts[0].Start()
		c.Hosts[1].Start()
		wantErrorText(t, c.replica(1).InitFrom(timeoutCtx(t, 7*time.Second), data), "no answer from m3-learner")
		c.Hosts[2].Start()
		c.Sleep(time.Second)
		c.Hosts[0].SetDiskDelay(time.Second) // it has installed the state, and formed no cluster
		if err := c.replica(1).InitFrom(timeoutCtx(t, time.Second), data); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a call that ends early: %v", err)
		}
		c.Hosts[0].SetDiskDelay(0)
		c.Hosts[1].Kill()
		c.Hosts[1].Start()
		testutil.Must(t, c.replica(1).InitFrom(ctx, data), c.replica(1).InitFrom(ctx, data))
		wantErrorText(t, c.replica(0).InitFrom(ctx, snapshotOf(t, diskContents{})), "already has the state")
		if got := proposeOnce(t, c.replica(2), "key", "a"); got != "1001" {
			t.Errorf("the count is %s", got)
		}
		var backup bytes.Buffer
		testutil.Must(t, c.replica(0).Backup(ctx, &backup))
		lastTerm := termOf(t, c.replica(0))

		for _, h := range c.Hosts {
			h.Stop()
			h.Wipe()
		}
		clear(c.disks)
		c.Start()
		wantErrorText(t, c.replica(2).Restore(ctx, bytes.NewReader(backup.Bytes()[:backup.Len()-1])), "the backup")
		testutil.Must(t, c.replica(2).Restore(ctx, bytes.NewReader(backup.Bytes())))
		c.Hosts[2].Kill() // another replica has the state
		proposeOnce(t, c.replica(0), "key", "a")
		c.wantCount(t, 0, "a", 1001)
		c.wantCount(t, 1, "a", 1001)
		if term := termOf(t, c.replica(0)); term <= lastTerm || lastTerm == 0 {
			t.Errorf("term %d follows term %d", term, lastTerm)
		}
	})
}

func TestReaderServesButDoesNotVote(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		ctx, reader, isReader := timeoutCtx(t, time.Minute), c.AddHost("r1", ""), true
		reader.Flags = []string{"--machines="}
		reader.Configure = func(config *replica.Config) { config.Join, config.Reader = c.Hosts[1].HostName(), isReader }
		reader.Start()
		wantErrorText(t, reader.Replica().Init(ctx), "only a replica in Config.Members")
		testutil.Must(t, c.replica(0).AddMember(ctx, "r1"))
		propose(t, reader.Replica(), "a")
		wantCount(t, c, 3, "a", 1)
		testutil.Must(t, reader.Replica().Check(ctx), reader.Ready())
		if wantMembers(t, c.replica(0), "m1 m2 m3"); !slices.Equal(statusOf(t, c.replica(0)).Readers, []string{"r1"}) {
			t.Errorf("the status is %+v", statusOf(t, c.replica(0)))
		}
		if got := c.Paxosctl("explain"); got.Code != 0 {
			t.Error(got)
		}
		reader.Stop()
		c.Hosts[2].Stop()
		propose(t, c.replica(0), "a")

		isReader = false
		c.Hosts[2].Start()
		reader.Start()
		testutil.Must(t, c.replica(0).AddMember(ctx, "r1"))
		wantMembers(t, c.replica(0), "m1 m2 m3 r1")
		reader.Stop()
		isReader = true
		reader.Start()
		wantErrorText(t, reader.Wait(), "belongs to a replica that may vote")
	})
}

func TestLeadTaskHasALeaderForEachName(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3, "--snapshot-slots=8"), newCounter, func(t *testing.T, c cluster[*counter]) {
		contexts := make(chan context.Context, 10)
		for i, task := range []string{"mail", "index", "index"} {
			r := c.replica(i / 2)
			go func() {
				_ = r.LeadTask(context.Background(), task, func(ctx context.Context) { contexts <- ctx; <-ctx.Done() })
			}()
			c.Sleep(time.Second)
		}
		if c.Sleep(10 * time.Second); len(contexts) != 2 {
			t.Fatalf("%d calls lead", len(contexts))
		}
		mail, index := <-contexts, <-contexts
		for _, ctx := range []context.Context{mail, index} {
			_, err := c.replica(2).Propose(ctx, []byte("a"))
			testutil.Must(t, err)
		}
		c.Hosts[0].Stop()
		if next := <-contexts; replica.Term(mail) != 1 || replica.Term(index) != 2 || replica.Term(next) != 3 {
			t.Errorf("the terms are %d, %d and %d", replica.Term(mail), replica.Term(index), replica.Term(next))
		}
		if _, err := c.replica(2).Propose(context.WithoutCancel(index), nil); !errors.Is(err, replica.ErrNotLeading) {
			t.Errorf("a command of the old leader, at another replica: %v", err)
		}
		if err := c.replica(1).LeadTask(t.Context(), strings.Repeat("x", 256), nil); !errors.Is(err,
			replica.ErrTooLarge) {
			t.Errorf("a long name: %v", err)
		}
		_ = c.replica(1).LeadTask(timeoutCtx(t, time.Second), "index", nil)
		wantAdvice(t, c.Hosts[1].Log(), "own name with LeadTask")
	})
}
