package catalog

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// job is one probe of a check, a removal of its instance, or both. A check has one job at a time.
type job struct {
	*term
	instance *Instance
	version  checkVersion
	state    *checkState
	overdue  bool // whether the instance's removal is due
	several  bool // whether the checker probes several hosts
}

// startJob starts a probe or a removal if one is due.
func (t *term) startJob(ctx context.Context, i *Instance, at int, state *checkState, several bool) {
	c, now := i.Checks[at], time.Now()
	removeAfter := max(c.RemoveAfter, t.timing.leastRemoval)
	overdue := c.RemoveAfter != 0 && i.MaintenanceReason() == "" && !state.criticalSince.IsZero() &&
		now.Sub(state.criticalSince) >= removeAfter
	if now.Before(state.nextProbe) || !c.isProbe() && !overdue || !state.busy.CompareAndSwap(false, true) {
		return
	}
	if state.nextProbe = now.Add(c.Interval - t.timing.tick/2); c.RemoveAfter != 0 && c.Interval > removeAfter {
		state.nextProbe = now.Add(removeAfter)
	}
	j := &job{t, i, checkVersion{i.key(), i.Mod, at}, state, overdue, several}
	t.jobs.Go(func() {
		defer state.busy.Store(false)
		if c.isProbe() {
			j.runProbe(ctx, c)
		} else {
			withPlace(ctx, t.all, func() { j.remove(ctx) })
		}
	})
}

// withPlace calls do while it holds one of the places, unless ctx ends first.
func withPlace(ctx context.Context, places *semaphore.Weighted, do func()) {
	if places.Acquire(ctx, 1) == nil {
		defer places.Release(1)
		do()
	}
}

func (j *job) runProbe(ctx context.Context, c Check) {
	var own outcome
	var first bool
	probe := func() {
		if own = j.probe(ctx, j.instance.origin(), c, j.state.wasSilent); ctx.Err() == nil {
			first = j.publish(ctx, own)
		}
	}
	if j.state.wasSilent {
		withPlace(ctx, j.slow, func() { withPlace(ctx, j.all, probe) })
	} else {
		withPlace(ctx, j.all, probe)
	}
	if j.state.wasSilent = own.Reach == silent; j.assists {
		return
	}
	best, confirmed := j.consult(ctx, own, first)
	if j.state.unreached.Store(best.Reach <= silent); best.Reach > silent {
		j.lastReach.Store(new(time.Now()))
	}
	withPlace(ctx, j.all, func() {
		j.record(ctx, c, best.Result)
		if best.Reported == Critical && j.overdue && confirmed {
			j.remove(ctx)
		}
	})
}

// outputPause bounds the writes of a check whose status stays while its output keeps changing.
const outputPause = 30 * time.Second

// record counts a probe, and writes its result if it is the check's first or differs from the stored one.
func (j *job) record(ctx context.Context, c Check, result Result) {
	i, was := j.instance, j.instance.Results[j.version.at]
	result.Reported = j.state.streak.count(c, result.Reported)
	hasNewOutput := result.Output != was.Output && time.Since(j.state.written) >= outputPause
	if result.Reported != "" && (result.Reported != was.Reported || was.Output == "" || hasNewOutput) {
		j.state.written = time.Now()
		put := &kv.Put{Key: resultKey(i.key(), c.ID), Value: encode(result), Lease: i.Lease}
		op := kv.Op{Put: put}
		if result.Reported == Critical {
			bonds := &kv.Delete{Span: kv.Prefix(bondsKey(i.Node.Name, c.ID))}
			op = kv.Op{Txn: &kv.Txn{Then: []kv.Op{op, {Delete: bonds}}}}
		}
		_, _ = j.write(ctx, op, modIs(i.key(), i.Mod)) // or the next probe writes
	}
}

// remove removes the instance. If the instance has probes and the checker probes several hosts, remove does nothing
// unless one of these hosts has answered lately.
func (j *job) remove(ctx context.Context) {
	i := j.instance
	if j.several && slices.ContainsFunc(i.Checks, Check.isProbe) &&
		time.Since(*j.lastReach.Load()) >= j.timing.leastRemoval {
		return
	}
	// If this fails, the removal is due again.
	if j.asUser(ctx, true, func(by store.Caller) error { return j.commit(ctx, by, i, nil, j.holds) }) == nil {
		j.Log.Warnf("removed the instance %q of %q at %s: its check %q was critical for too long", i.ID, i.Name,
			i.origin(), i.Checks[j.version.at].ID)
	}
}

// streak counts the latest probes in a row that have succeeded, or failed. As in Consul, a warning is a success.
type streak struct{ successes, failures int }

// longStreak meets every threshold.
const longStreak = math.MaxUint16

// resumeStreak returns the streak with which a checker takes over a check. As in Consul, the first probe of a new check
// sets its status at once. A check has an output from then on.
func resumeStreak(stored Result) streak {
	switch {
	case stored.Output == "":
		return streak{longStreak, longStreak}
	case stored.Status() == Critical:
		return streak{failures: longStreak}
	}
	return streak{}
}

// count adds a probe. It returns the check's status, or "" if that stays as it is.
func (s *streak) count(c Check, probed Status) Status {
	if probed != Critical {
		if *s = (streak{successes: s.successes + 1}); s.successes < c.SuccessBeforePassing {
			return ""
		}
		return probed
	}
	switch *s = (streak{failures: s.failures + 1}); {
	case s.failures >= c.FailuresBeforeCritical:
		return Critical
	case s.failures >= c.FailuresBeforeWarning && c.FailuresBeforeWarning != 0:
		return Warning
	}
	return ""
}
