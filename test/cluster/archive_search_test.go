//go:build full

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// archivedRun tests a cluster with random commands and faults while a follower archives it. It records the cluster's
// state after each step.
type archivedRun struct {
	*driver
	rng      *rand.Rand
	location string
	states   []*kv.View
	leases   []kv.LeaseID
	stop     func() testcluster.Result
	added    int
}

func TestArchiveRestoresRandomRevisions(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+testutil.Size[uint64](1, 4); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			o := tenNodes("--values="+[]string{"memory", "disk"}[seed/2%2], "--snapshot-bytes=16384")
			o.Machines = 3 * int(seed%2)
			runWithDriver(t, o, func(_ *testing.T, c *driver) {
				r := &archivedRun{driver: c, rng: rand.New(rand.NewPCG(seed, 77)), location: c.t.TempDir()}
				r.runFaults(testutil.Size(4, 24))
				r.checkRestores(testutil.Size(6, 100))
			})
		})
	}
}

func (r *archivedRun) runFaults(faults int) {
	r.stop = r.startBackupFollower(r.location + " --every 2s")
	r.awaitArchive(archiveDelay)
	r.recordState()
	kinds, offset := []func(){r.killLeader, r.killFollower, r.replaceLearner, r.restartAll}, r.rng.IntN(4)
	for i := range faults {
		for range 10 {
			r.sendRandomCommand()
			r.recordState()
		}
		kinds[(i+offset)%len(kinds)]()
		r.recordState()
	}
	r.awaitArchive(3 * archiveDelay)
	r.stop()
}

func stateAt(h *testcluster.Host) (*kv.View, error) {
	answer := h.Do(paxos.LearnerRole, "GET /snapshot?latest", "")
	if err := answer.Err(); err != nil {
		return nil, err
	}
	return kv.Read(bytes.NewReader([]byte(answer.Body)))
}

func (r *archivedRun) recordState() {
	r.cluster.Await("the state", func() error {
		state, err := stateAt(r.cluster.With(paxos.LearnerRole)[0])
		if err == nil {
			r.states = append(r.states, state)
		}
		return err
	})
}

func (r *archivedRun) randomKey() string { return fmt.Sprintf("%d/%d", r.rng.IntN(3), r.rng.IntN(8)) }

// sendRandomCommand sends one command. The cluster may refuse it.
func (r *archivedRun) sendRandomCommand() {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	c, name := r.cluster.Client(), fmt.Sprint("n", r.rng.IntN(2))
	defer c.Close()
	var err error
	switch kind := r.rng.IntN(14); kind {
	case 0:
		_, err = c.DeletePrefix(ctx, r.randomKey()[:2])
	case 1:
		_, err = c.Txn(ctx, client.Txn{If: []client.Condition{client.Missing(r.randomKey())},
			Then: []client.Operation{client.ThenPut(r.randomKey(), "then"), client.ThenPut("txn", name)}})
	case 2:
		_, err = c.Increment(ctx, "counter", 1)
	case 3:
		_, err = c.Send(ctx, name)
	case 4:
		err = r.cluster.With(paxos.ClientRole)[0].Consul("PUT /v1/kv/"+r.randomKey()+"?flags=7", name).Err()
	case 5, 6:
		err = r.putWithLease(ctx, c, []time.Duration{time.Hour, 5 * time.Second}[kind-5])
	case 7:
		if len(r.leases) > 0 {
			_, err = c.Revoke(ctx, r.leases[r.rng.IntN(len(r.leases))])
		}
	case 8:
		_, _ = c.AddRole(ctx, name)
		_, _ = c.AddUser(ctx, name, "")
		_, err = c.GrantRole(ctx, name, name)
	case 9:
		_, err = c.DeleteUser(ctx, name)
	case 10:
		_, err = c.Compact(ctx, uint64(r.states[len(r.states)-1].Revision()))
	default:
		r.putConcurrently(ctx, c)
	}
	if errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable) {
		r.t.Fatal(err)
	}
}

// putWithLease puts a key with a new lease. If the lease is short, it waits until the lease has expired.
func (r *archivedRun) putWithLease(ctx context.Context, c *client.Client, ttl time.Duration) error {
	lease, err := c.Grant(ctx, ttl)
	if r.recordState(); err != nil {
		return err
	}
	r.leases = append(r.leases, lease.ID)
	_, err = c.Put(ctx, r.randomKey(), "leased", client.WithLease(lease.ID))
	if r.recordState(); ttl < time.Minute {
		r.cluster.Sleep(ttl + time.Second)
	}
	return err
}

// putConcurrently makes several revisions in one slot, and in one bundle.
func (r *archivedRun) putConcurrently(ctx context.Context, c *client.Client) {
	var putting sync.WaitGroup
	for i := range 12 {
		key := r.randomKey()
		putting.Go(func() {
			if _, err := c.Put(ctx, key, strings.Repeat("v", 40*i)); err != nil {
				r.t.Error(err)
			}
		})
	}
	putting.Wait()
}

func (r *archivedRun) killLeader() {
	leader := r.cluster.Leader()
	leader.Kill()
	r.cluster.Sleep(3 * time.Second)
	leader.Start()
	r.cluster.AwaitReady()
}

// killFollower damages the newest segment, as a kill before its upload or its read-back would.
func (r *archivedRun) killFollower() {
	if len(r.segmentsIn(r.location)) == 0 { // this is the first fault of the run
		r.awaitArchive(archiveDelay)
	}
	r.stop()
	segments := r.segmentsIn(r.location)
	newest := segments[len(segments)-1]
	r.damageSegment(r.location, newest, r.rng.IntN(2) == 0)
	for _, f := range r.filesIn(r.location) {
		if f.IsMark() && f.Last >= newest.Last { // a follower writes a mark only after that read-back
			r.damageSegment(r.location, f, true)
		}
	}
	r.sendRandomCommand()
	r.stop = r.startBackupFollower(r.location + " --every 2s")
	r.awaitArchive(archiveDelay)
}

// replaceLearner never replaces the first learner, because new hosts join through it.
func (r *archivedRun) replaceLearner() {
	r.added++
	old, name := paxos.NodeID(r.cluster.With(paxos.LearnerRole)[1].Name), paxos.NodeID(fmt.Sprint("m", 3+r.added))
	if roleInName(old) != "" {
		name = paxos.NodeID(fmt.Sprint("learner", 2+r.added))
	}
	r.add(name)
	r.awaitCtl(fmt.Sprintf("member replace %s=%s", old, name), exit.OK, "")
	r.remove(old)
	r.cluster.AwaitReady()
}

func (r *archivedRun) restartAll() {
	for _, h := range r.cluster.Hosts {
		h.Stop()
		h.Start()
		r.cluster.AwaitReady()
		r.cluster.Sleep(time.Second)
	}
}

// storeContents is the part of a state that the test compares.
type storeContents struct {
	Keys   []kv.KeyValue
	Leases []kv.LeaseID
	Users  []string
}

// contentsOf takes the keys from one state, at a revision, and the leases and users from another state.
func (r *archivedRun) contentsOf(keys *kv.View, revision kv.Revision, rest *kv.View) storeContents {
	found, failure := keys.Range(kv.Range{Span: kv.Prefix(""), Revision: revision})
	if failure != nil {
		r.t.Fatalf("revision %d: %+v", revision, failure)
	}
	c := storeContents{Keys: found.KVs, Leases: rest.Leases(), Users: rest.Users().Roles()}
	for _, name := range rest.Users().Names() {
		roles, _ := rest.Users().RolesOf(name)
		c.Users = append(c.Users, fmt.Sprint(name, roles))
	}
	return c
}

func (r *archivedRun) checkRestores(restores int) {
	if a := r.showArchive(r.location); slices.ContainsFunc(a.Periods, isGap) {
		r.t.Fatalf("the archive has a gap: %+v", a)
	}
	first, last := r.states[0].Revision(), r.states[len(r.states)-1].Revision()
	for range restores {
		revision := first + kv.Revision(r.rng.IntN(int(last-first)+1))
		firstAtOrAfter := slices.IndexFunc(r.states, func(s *kv.View) bool { return s.Revision() >= revision })
		lastAtOrBefore := 0
		for i, s := range r.states {
			if s.Revision() <= revision {
				lastAtOrBefore = i
			}
		}
		h, _ := restoreOntoNewMachine(r.t, r.cluster, r.location, "--allow-older", fmt.Sprint("--revision=", revision))
		restored, err := stateAt(h)
		r.must(err)
		h.Kill()
		if diff := cmp.Diff(r.contentsOf(r.states[firstAtOrAfter], revision, r.states[lastAtOrBefore]),
			r.contentsOf(restored, 0, restored)); diff != "" {
			r.t.Fatalf("revision %d (-cluster +restored):\n%s", revision, diff)
		}
	}
	r.t.Logf("%d revisions from %d to %d are restored as they were", restores, first, last)
}

// beginArchive adds an archive to a disaster scenario (disasters_test.go). It starts a follower; end stops the
// follower, and removes or damages some of its segments.
func (d *disaster) beginArchive() (end func()) {
	location := d.t.TempDir()
	stop := d.startBackupFollower(location + " --every 1s")
	d.awaitArchive(archiveDelay)
	return func() {
		stop()
		d.sources, d.archived = append(d.sources, location), map[paxos.Slot]bool{}
		for _, f := range d.segmentsIn(location) {
			if d.rng.IntN(4) == 0 {
				d.damageSegment(location, f, d.rng.IntN(2) == 0)
				continue
			}
			for slot := f.First; slot <= f.Last; slot++ {
				d.archived[slot] = true
			}
		}
	}
}

// isArchived reports whether the archive has all slots from a base up to a later slot.
func (d *disaster) isArchived(slot, base paxos.Slot) bool {
	for next := base + 1; next <= slot; next++ {
		if !d.archived[next] {
			return false
		}
	}
	return slot > base
}
