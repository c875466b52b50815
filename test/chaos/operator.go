//go:build linux

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/audit"
	"paxos/paxos"
	"paxos/test/support/harness"
)

const (
	healAfter = time.Second // the minimum that nodes accept for --heal-after
	// idsPerRole is low, so that ids are reused, with empty directories.
	idsPerRole = 8
	// maxDisks is the number of acceptor disks after which only learners change, because the audit can track only
	// audit.MaxAcceptors disks. One step adds fewer than eight.
	maxDisks = audit.MaxAcceptors - 8
	// stepLimit bounds each wait of the operator. Faults go on meanwhile, and a change needs a moment with a quorum.
	stepLimit = 2 * time.Minute
	// minChanges is how many changes of members must be completed while faults are injected.
	minChanges = 3
)

// These are the names of counts that the run reports.
const (
	changesCompleted   = "changes completed"
	changesUnderFaults = "changes completed under faults"
	disksHealed        = "disks healed"
)

// operator changes the members of a running cluster, one step (see steps.go) after another, while the nemesis, another
// goroutine, injects faults. Between two steps the configuration is complete, and the acceptors and learners in service
// are its members.
//
// A configuration is identified by At, the slot of its last change. It is complete once the old members are no
// longer needed.
type operator struct {
	c           *cluster
	program     string
	rng         *rand.Rand
	client      *client.Client
	counts      map[string]int64
	nemesisDone atomic.Bool

	// current is the configuration that the last change made.
	current *paxos.Configuration
	// members has the node of each id that is listed, or is about to be.
	members map[paxos.NodeID]*node
	disks   int // number of acceptor disks used so far
	// oldDisks are the disks of members that were killed and then replaced, oldest first.
	oldDisks []oldDisk
}

type oldDisk struct {
	id    paxos.NodeID
	role  paxos.RoleName
	files files
}

func newOperator(c *cluster, program string, rng *rand.Rand) *operator {
	o := &operator{c: c, program: program, rng: rng, counts: map[string]int64{}, members: map[paxos.NodeID]*node{}}
	for _, n := range append(c.nodesOf(paxos.AcceptorRole), c.nodesOf(paxos.LearnerRole)...) {
		o.members[n.ID] = n
	}
	o.disks = len(c.nodesOf(paxos.AcceptorRole))
	return o
}

// run takes every step once, in random order, and repeats that until the nemesis has ended.
func (o *operator) run(ctx context.Context) (err error) {
	o.client, err = client.New([]string{o.c.nodesOf(paxos.LearnerRole)[0].url("")},
		client.WithHTTPClient(&http.Client{Transport: o.c.operator.Transport}))
	if err != nil {
		return err
	}
	defer o.client.Close()
	if err := o.await(ctx, "a learner to show the first configuration", func(m *client.Membership) bool {
		o.current = m.Configuration
		return o.current.At > 0
	}); err != nil {
		return err
	}
	for first := true; first || !o.nemesisDone.Load(); first = false {
		for _, s := range o.shuffledSteps() {
			if !first && o.nemesisDone.Load() {
				break
			}
			if o.disks >= maxDisks {
				s = learnerStep
			}
			began := time.Now()
			if err := s.run(o, ctx); err != nil {
				return fmt.Errorf("in the step %q: %w", s.name, err)
			}
			o.c.memberLost.Store(false)
			o.counts["members: "+s.name]++
			c := o.current
			o.c.report.Logf("step %q took %v: configuration %d has %v, quorums %d and %d, and %v", s.name,
				time.Since(began).Round(100*time.Millisecond), c.Number, c.Acceptors(), c.Read, c.Write, c.Learners)
		}
	}
	return nil
}

// checkCoverage reports the steps that happened too rarely.
func (o *operator) checkCoverage() {
	minimums := map[string]int64{changesUnderFaults: minChanges, disksHealed: 2}
	for _, s := range steps {
		minimums["members: "+s.name] = 1
	}
	for _, what := range slices.Sorted(maps.Keys(minimums)) {
		if n := o.counts[what]; n < minimums[what] {
			o.c.report.Errorf("too little happened: %d of %q, at least %d are needed", n, what, minimums[what])
		}
	}
}

// launch starts a node on a free host whose directory has these files.
func (o *operator) launch(id paxos.NodeID, role paxos.RoleName, content files) (*node, error) {
	free := o.c.freeHosts(role)
	return o.launchOn(free[o.rng.IntN(len(free))], id, content)
}

func (o *operator) launchOn(h *host, id paxos.NodeID, content files) (*node, error) {
	if err := h.setFiles(content); err != nil {
		return nil, err
	}
	n := o.c.newNode(id, h, o.program)
	if h.role == paxos.AcceptorRole {
		o.disks++
	}
	if err := o.c.start(n); err != nil {
		return nil, err
	}
	o.c.add(n)
	return n, nil
}

// startNewcomers starts nodes with empty directories, under ids that no member has.
func (o *operator) startNewcomers(role paxos.RoleName, count int) (ids []paxos.NodeID, err error) {
	for _, i := range o.rng.Perm(idsPerRole) {
		if id := nodeID(role, i+1); o.members[id] == nil && len(ids) < count {
			if o.members[id], err = o.launch(id, role, nil); err != nil {
				return nil, err
			}
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// kill stops a member permanently, and returns its files.
func (o *operator) kill(id paxos.NodeID) (files, error) {
	o.c.memberLost.Store(true)
	if err := o.c.retire(o.members[id]); err != nil {
		return nil, err
	}
	return o.members[id].readFiles()
}

// learnerURL returns the URL of a random learner in service, which may be a member, waiting to join, or broken.
func (o *operator) learnerURL() string {
	learners := o.c.nodesOf(paxos.LearnerRole)
	return learners[o.rng.IntN(len(learners))].url("")
}

// await polls learners until one shows the expected state.
func (o *operator) await(ctx context.Context, what string, ok func(*client.Membership) bool) error {
	var last client.Membership
	err := harness.Until(ctx, stepLimit, what, func() bool {
		requestCtx, cancel := context.WithTimeout(ctx, 700*time.Millisecond) // a survey takes 500ms at most
		defer cancel()
		m, err := client.NodeClientOf(o.client).Membership(requestCtx, o.learnerURL())
		if err != nil {
			return false
		}
		last = m
		return ok(&m)
	})
	if err != nil {
		return fmt.Errorf("%w; last seen: %+v, holders %v, disks %+v",
			err, last.Configuration, last.Holders, last.Disks)
	}
	return nil
}

// currentMembers returns a change that names the present members, with majority quorums.
func (o *operator) currentMembers() client.MemberChange {
	return client.MemberChange{Acceptors: o.current.Acceptors(), Learners: slices.Clone(o.current.Learners)}
}

// isResultOf reports whether c is later than the current configuration, and matches the requested change. The acceptors
// in change.Renew must have new disks.
func (o *operator) isResultOf(c *paxos.Configuration, change *client.MemberChange) bool {
	majority := uint32(len(change.Acceptors)/2 + 1)
	return c.At > o.current.At &&
		slices.Equal(c.Acceptors(), slices.Sorted(slices.Values(change.Acceptors))) &&
		slices.Equal(c.Learners, slices.Sorted(slices.Values(change.Learners))) &&
		c.Read == cmp.Or(change.Read, majority) && c.Write == cmp.Or(change.Write, majority) &&
		!slices.ContainsFunc(change.Renew, func(id paxos.NodeID) bool {
			return paxos.StoreIn(c.Disks, id) == paxos.StoreIn(o.current.Disks, id)
		})
}

// propose requests a change until it is in the log. Each request names the latest configuration seen, by its slot At,
// so that the request has no effect if a paused learner handles it late.
func (o *operator) propose(ctx context.Context, change client.MemberChange) error {
	var last error
	err := o.await(ctx, fmt.Sprintf("%+v to be in the log", change), func(m *client.Membership) bool {
		if m.Configuration.At < o.current.At || o.isResultOf(m.Configuration, &change) {
			return m.Configuration.At > o.current.At
		}
		requestCtx, cancel := context.WithTimeout(ctx, 1500*time.Millisecond)
		defer cancel()
		change.Base = m.Configuration.At
		var answer client.Membership
		answer, last = client.NodeClientOf(o.client).ChangeMembers(requestCtx, o.learnerURL(), change)
		switch {
		case errors.Is(last, client.ErrBadRequest) || errors.Is(last, client.ErrDenied):
			o.c.report.Errorf("%+v: %v", change, last)
		case last == nil && !o.isResultOf(answer.Configuration, &change):
			o.c.report.Errorf("%+v is acknowledged with the configuration %+v", change, answer.Configuration)
		default:
			return last == nil
		}
		return false
	})
	if err != nil {
		return errors.Join(err, last)
	}
	return nil
}

// awaitComplete waits until a change is complete on a Write quorum of its disks, and at once deletes the former
// members.
func (o *operator) awaitComplete(ctx context.Context, change client.MemberChange) error {
	var c *paxos.Configuration
	if err := o.await(ctx, fmt.Sprintf("%+v to be complete", change), func(m *client.Membership) bool {
		c = m.Configuration
		return o.isResultOf(c, &change) && mayDelete(m)
	}); err != nil {
		return err
	}
	for _, d := range c.Disks {
		old := paxos.StoreIn(o.current.Disks, d.Acceptor)
		if old != 0 && old != d.Store && !slices.Contains(change.Renew, d.Acceptor) {
			o.c.report.Errorf("the disk of %s was replaced, and nobody had harmed it", d.Acceptor)
		}
	}
	o.counts[changesCompleted] += int64(c.Number - o.current.Number)
	if !o.nemesisDone.Load() {
		o.counts[changesUnderFaults] += int64(c.Number - o.current.Number)
	}
	o.current = c
	maps.DeleteFunc(o.members, func(id paxos.NodeID, _ *node) bool {
		return !c.ListsAcceptor(id) && !c.ListsLearner(id)
	})
	var leavers errgroup.Group
	for _, n := range o.c.all() {
		if n.data != "" && o.members[n.ID] != n {
			leavers.Go(func() error { return o.c.retire(n) })
		}
	}
	return leavers.Wait()
}

// mayDelete reports whether former members may be deleted (docs/operate/members.md, Change the members).
func mayDelete(m *client.Membership) bool {
	return m.Configuration.Complete() && currentDisks(m) >= int(m.Configuration.Write)
}

// currentDisks returns how many of the configuration's disks have answered as members that know that configuration.
func currentDisks(m *client.Membership) int {
	c := m.Configuration
	return c.Count(func(disk paxos.StoreOf) bool {
		return slices.ContainsFunc(m.Disks, func(d client.SeenDisk) bool {
			return d.StoreOf == disk && d.Standing == paxos.Member && d.At >= c.At
		})
	})
}

// change proposes a change, and waits until it is complete.
func (o *operator) change(ctx context.Context, change client.MemberChange) error {
	if err := o.propose(ctx, change); err != nil {
		return err
	}
	return o.awaitComplete(ctx, change)
}

// awaitStatus waits until a node reports this status.
func (o *operator) awaitStatus(ctx context.Context, n *node, status string) error {
	var h client.Health
	if err := harness.Until(ctx, stepLimit, fmt.Sprintf("%s on %s to be %s", n.ID, n.name, status), func() bool {
		h = client.Health{}
		return o.c.get(ctx, n, "/health", &h) && h.Status == status
	}); err != nil {
		return fmt.Errorf("%w; it is %q: %s", err, h.Status, h.Why)
	}
	return nil
}
