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

// job is one probe of a health check, a removal of its instance, or both. A check has one job at a time. The checker is
// the client service that runs the health checks. It removes an instance whose check has been critical for
// Check.RemoveAfter.
type job struct {
	*checkerTerm
	instance  *Instance
	version   checkVersion
	state     *checkState
	overdue   bool // whether the instance's removal is due
	manyHosts bool // whether the checker probes several hosts
}

// startJob starts a job for the check with the index at in i.Checks, if a probe or a removal is due and the check has
// no job yet. An instance in maintenance is never removed.
func (t *checkerTerm) startJob(ctx context.Context, i *Instance, at int, state *checkState, manyHosts bool) {
	c, now := i.Checks[at], time.Now()
	removeAfter := max(c.RemoveAfter, t.timing.minRemoveAfter)
	overdue := c.RemoveAfter != 0 && i.MaintenanceReason() == "" && !state.criticalSince.IsZero() &&
		now.Sub(state.criticalSince) >= removeAfter
	if now.Before(state.nextProbe) || !c.isProbe() && !overdue || !state.busy.CompareAndSwap(false, true) {
		return
	}
	if state.nextProbe = now.Add(c.Interval - t.timing.tick/2); c.RemoveAfter != 0 && c.Interval > removeAfter {
		state.nextProbe = now.Add(removeAfter)
	}
	j := &job{t, i, checkVersion{i.key(), i.Mod, at}, state, overdue, manyHosts}
	t.jobs.Go(func() {
		defer state.busy.Store(false)
		if c.isProbe() {
			j.runProbe(ctx, c)
		} else {
			withSemaphore(ctx, t.allJobs, func() { j.remove(ctx) })
		}
	})
}

// withSemaphore calls do while it holds one unit of sem, unless ctx ends first.
func withSemaphore(ctx context.Context, sem *semaphore.Weighted, do func()) {
	if sem.Acquire(ctx, 1) == nil {
		defer sem.Release(1)
		do()
	}
}

// runProbe probes the check. If the host does not answer, other client services, the assistants, probe it too, and each
// publishes its outcome (see finding). The checker, unlike an assistant, then records the best of these outcomes, and
// removes the instance if that is due.
func (j *job) runProbe(ctx context.Context, c Check) {
	var own outcome
	var justPublished bool
	probe := func() {
		if own = j.probe(ctx, j.instance.origin(), c, j.state.wasSilent); ctx.Err() == nil {
			justPublished = j.publish(ctx, own)
		}
	}
	if j.state.wasSilent {
		withSemaphore(ctx, j.slowJobs, func() { withSemaphore(ctx, j.allJobs, probe) })
	} else {
		withSemaphore(ctx, j.allJobs, probe)
	}
	if j.state.wasSilent = own.Reach == silent; j.isAssistant {
		return
	}
	best, confirmed := j.bestOutcome(ctx, own, justPublished)
	if j.state.unreached.Store(best.Reach <= silent); best.Reach > silent {
		j.lastAnswerAt.Store(new(time.Now()))
	}
	withSemaphore(ctx, j.allJobs, func() {
		j.record(ctx, c, best.Result)
		if best.Reported == Critical && j.overdue && confirmed {
			j.remove(ctx)
		}
	})
}

// outputPause is the minimum time between writes of a check whose output changes while its status stays the same.
const outputPause = 30 * time.Second

// record counts a probe, and writes its result if it is the check's first or differs from the stored one.
func (j *job) record(ctx context.Context, c Check, result Result) {
	i, stored := j.instance, j.instance.Results[j.version.index]
	result.Reported = j.state.streak.count(c, result.Reported)
	hasNewOutput := result.Output != stored.Output && time.Since(j.state.writtenAt) >= outputPause
	if result.Reported != "" && (result.Reported != stored.Reported || stored.Output == "" || hasNewOutput) {
		j.state.writtenAt = time.Now()
		put := &kv.Put{Key: resultKey(i.key(), c.ID), Value: encode(result), Lease: i.Lease}
		op := kv.Op{Put: put}
		if result.Reported == Critical {
			// Deleting the check's markers ends the leases that depend on it (see Dependent).
			markers := &kv.Delete{Span: kv.Prefix(markersKey(i.Node.Name, c.ID))}
			op = kv.Op{Txn: &kv.Txn{Then: []kv.Op{op, {Delete: markers}}}}
		}
		_, _ = j.write(ctx, op, modIs(i.key(), i.Mod)) // if this fails, the next probe writes the result
	}
}

// remove removes the instance. If the instance has probes and the checker probes several hosts, remove does nothing
// unless one of these hosts has answered lately. Otherwise the checker is probably cut off itself.
func (j *job) remove(ctx context.Context) {
	i := j.instance
	if j.manyHosts && slices.ContainsFunc(i.Checks, Check.isProbe) &&
		time.Since(*j.lastAnswerAt.Load()) >= j.timing.minRemoveAfter {
		return
	}
	// If this fails, a later job tries again.
	if j.asCatalogUser(ctx, true, func(by store.Caller) error {
		return j.commit(ctx, by, i, nil, j.keyUnchanged)
	}) == nil {
		j.Log.Warnf("removed the instance %q of %q at %s: its check %q was critical for too long", i.ID, i.Name,
			i.origin(), i.Checks[j.version.index].ID)
	}
}

// streak counts the latest probes in a row that have succeeded, or failed. As in Consul, a warning is a success.
type streak struct{ successes, failures int }

// longStreak meets every threshold.
const longStreak = math.MaxUint16

// resumeStreak returns the streak with which a checker takes over a check. As in Consul, the first probe of a new check
// sets its status at once. A check without an output has never been probed.
func resumeStreak(stored Result) streak {
	switch {
	case stored.Output == "":
		return streak{longStreak, longStreak}
	case stored.Status() == Critical:
		return streak{failures: longStreak}
	}
	return streak{}
}

// count adds a probe to the streak. It returns the check's new status, or "" if the status does not change.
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
