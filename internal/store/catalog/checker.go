package catalog

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/sleep"
	"paxos/internal/store"
	"paxos/internal/store/flat"
	"paxos/kv"
	"paxos/paxos"
)

// mostProbes is how many probes and removals run at once.
const mostProbes = 256

// timing has the checker's durations, which tests shorten.
type timing struct {
	tick         time.Duration // between two looks at the copy
	lease        time.Duration // of the checker's key
	leastRemoval time.Duration // of Check.RemoveAfter
	yield        time.Duration // how long a checker that reaches nobody leaves the key to others
}

var realTiming = timing{250 * time.Millisecond, 10 * time.Second, time.Minute, time.Minute}

var errCutOff = errors.New("it reaches none of the hosts that it probes")

// runChecker competes for the checker's key while there is something to check. So an unused catalog writes nothing.
func (r *Registry) runChecker(ctx context.Context) {
	for pause := r.timing.tick; sleep.For(ctx, pause); {
		var holder kv.KeyValue
		var needed bool
		r.Look(func(t *Table) { holder, needed = t.checker, len(t.checked) > 0 })
		// This client service may have held the key before a restart or an outage.
		if pause = emptyPause; !needed || holder.Lease != 0 && holder.Value != string(r.Settings.ID) {
			continue
		}
		if err := r.serveTerm(ctx, holder); errors.Is(err, errCutOff) {
			pause = r.timing.yield
			r.Warnf("%s leaves the health checks to other client services for %v: %v", r.Settings.ID, pause, err)
		} else if flat.CodeOf(err) == kv.FailDenied {
			pause = r.timing.yield
			r.Warnf("health checks are off: %v; --catalog-user must be allowed to write %s", err, Prefix)
		}
	}
}

// term is one period in which this client service is the checker. Nothing that it has seen counts in the next one.
type term struct {
	*Registry
	holds  kv.Compare // while this term has the key
	checks map[checkVersion]*checkState
	jobs   errgroup.Group
}

// checkVersion names a check of one version of a definition.
type checkVersion struct {
	key string
	mod kv.Revision
	at  int
}

type checkState struct {
	host      string // that a probe connects to; "" for a TTL check
	nextProbe time.Time
	// criticalSince is when the checker first saw the check critical, after the revision lastWell. It is zero otherwise.
	criticalSince time.Time
	lastWell      kv.Revision

	busy, probed, reached atomic.Bool // shared with the check's job
}

// serveTerm takes the key from its holder, and checks until the key may be lost or is not needed.
func (r *Registry) serveTerm(ctx context.Context, holder kv.KeyValue) error {
	t, lease, granted := &term{Registry: r}, flat.NewLeaseID(), time.Now()
	if _, err := r.submit(ctx, kv.Grant{ID: lease, TTL: paxos.LogTime(r.timing.lease.Milliseconds())}); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = r.submit(ctx, kv.Revoke{ID: lease}) // if this fails, the lease expires
	}()
	put := kv.Op{Put: &kv.Put{Key: checkerKey, Value: string(r.Settings.ID), Lease: lease}}
	unchanged := []kv.Compare{modIs(checkerKey, holder.Mod)}
	taken, err := r.submit(ctx, kv.Flat{Txn: kv.Txn{If: unchanged, Then: []kv.Op{put}}})
	if err != nil || !taken.Succeeded {
		return err
	}
	t.holds = modIs(checkerKey, taken.Revision)
	t.jobs.SetLimit(mostProbes)
	group, held := errgroup.WithContext(ctx)
	group.Go(func() error { return t.keepLease(held, lease, granted) })
	group.Go(func() error { return t.run(held) })
	return errors.Join(group.Wait(), t.jobs.Wait())
}

func (r *Registry) submit(ctx context.Context, command any) (result kv.Result, _ error) {
	err := r.asUser(ctx, true, func(by store.Caller) (err error) {
		result, err = r.Store.Do(ctx, by, command)
		return err
	})
	return result, err
}

// keepLease fails as soon as the lease may have ended. That includes an outage, during which it does not end: reports
// could not arrive then, so that time must not count towards a removal.
func (t *term) keepLease(ctx context.Context, lease kv.LeaseID, renewed time.Time) (err error) {
	for err == nil && sleep.For(ctx, t.timing.lease/4) {
		attempt, cancel := context.WithDeadline(ctx, renewed.Add(t.timing.lease))
		renewed = time.Now()
		err = t.asUser(attempt, false, func(by store.Caller) error { return t.renew(attempt, by, lease) })
		cancel()
	}
	return err
}

// errTermOver ends a term in which nothing went wrong.
var errTermOver = errors.New("the term is over")

func (t *term) run(ctx context.Context) error {
	for {
		var instances map[string]*Instance
		t.Look(func(table *Table) {
			if uint64(table.checker.Mod) <= t.holds.Number {
				instances = maps.Clone(table.checked)
			}
		})
		if len(instances) == 0 {
			return errTermOver
		}
		t.observe(instances)
		doubted, cutOff := t.judgeReach()
		if cutOff {
			return errCutOff
		}
		for version, state := range t.checks {
			t.startJob(ctx, instances[version.key], version.at, state, doubted)
		}
		if !sleep.For(ctx, t.timing.tick) {
			return errTermOver
		}
	}
}

// observe keeps a state for each check of the instances, and for no other.
func (t *term) observe(instances map[string]*Instance) {
	now, checks := time.Now(), make(map[checkVersion]*checkState, len(t.checks))
	for key, i := range instances {
		for at, result := range i.Results {
			version := checkVersion{key, i.Mod, at}
			state := t.checks[version]
			if state == nil {
				state = &checkState{}
				state.host, _, _ = i.Checks[at].target()
			}
			if result.Status() != Critical {
				state.criticalSince = time.Time{}
			} else if state.criticalSince.IsZero() || state.lastWell != result.lastWell {
				state.criticalSince, state.lastWell = now, result.lastWell
			}
			checks[version] = state
		}
	}
	t.checks = checks
}

// judgeReach reports whether the checker probes several hosts and has reached none, and whether it has also tried all.
// Then the fault is more likely its own than that of all hosts.
func (t *term) judgeReach() (doubted, cutOff bool) {
	hosts, triedAll := map[string]bool{}, true
	for _, state := range t.checks {
		if state.reached.Load() {
			return false, false
		} else if state.host != "" {
			hosts[state.host], triedAll = true, triedAll && state.probed.Load()
		}
	}
	return len(hosts) > 1, len(hosts) > 1 && triedAll
}

// startJob starts a removal or a probe if one is due. If its write fails, it is due again.
func (t *term) startJob(ctx context.Context, i *Instance, at int, state *checkState, doubted bool) {
	c, now := i.Checks[at], time.Now()
	overdue := c.RemoveAfter != 0 && !state.criticalSince.IsZero() && i.Maintenance == "" &&
		now.Sub(state.criticalSince) >= max(c.RemoveAfter, t.timing.leastRemoval) &&
		!(doubted && slices.ContainsFunc(i.Checks, Check.isProbe))
	due := c.isProbe() && now.After(state.nextProbe)
	if !overdue && !due || ctx.Err() != nil || !state.busy.CompareAndSwap(false, true) {
		return
	}
	state.nextProbe = now.Add(c.Interval - t.timing.tick/2)
	t.jobs.Go(func() error {
		defer state.busy.Store(false)
		// A probed instance is removed only right after a failed probe, because its interval may be the longer time.
		if c.isProbe() && t.probeAndRecord(ctx, i, at, state) != Critical || !overdue {
			return nil
		}
		_ = t.asUser(ctx, true, func(by store.Caller) error { return t.commit(ctx, by, i, nil, t.holds) })
		return nil
	})
}

// probeAndRecord writes the result of a probe if its status is new, and returns that status.
func (t *term) probeAndRecord(ctx context.Context, i *Instance, at int, state *checkState) Status {
	result, reached := t.probe(ctx, i.Checks[at])
	state.reached.Store(reached)
	state.probed.Store(true)
	if ctx.Err() == nil && result.Reported != i.Results[at].Reported {
		put := kv.Op{Put: &kv.Put{Key: resultKey(i.key(), i.Checks[at].ID), Value: encode(result), Lease: i.Lease}}
		unchanged := []kv.Compare{t.holds, modIs(i.key(), i.Mod)}
		_, _ = t.submit(ctx, kv.Flat{Txn: kv.Txn{If: unchanged, Then: []kv.Op{put}}}) // or the next probe writes
	}
	return result.Reported
}
