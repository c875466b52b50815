package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// maxProbes is how many probes and removals run at once. Probes of hosts that did not answer last time may use at most
// half of this limit, so that their timeouts delay no other probe.
const maxProbes = 256

// timing has the checker's durations, which tests shorten.
type timing struct {
	tick           time.Duration // the pause between two looks at the local copy of the catalog
	lease          time.Duration // the time to live of a term's lease, and so of the checker's key
	minRemoveAfter time.Duration // the minimum of Check.RemoveAfter
}

var realTiming = timing{250 * time.Millisecond, 10 * time.Second, time.Minute}

var errCutOff = errors.New("the checker reaches none of the hosts that it probes, so it removes no probed instance")

// runChecker tries to become the checker, the one client service that runs the health checks, by taking checkerKey. It
// does so only while there is something to check, so that an unused catalog writes nothing. While another client
// service holds the key, this one is an assistant: it repeats the probes to which that checker gets no answer. The
// checker and its assistants each publish the outcome of such a probe as a key, called a finding.
func (r *Registry) runChecker(ctx context.Context) {
	for pause := r.timing.tick; sleep.For(ctx, pause); {
		var holder kv.KeyValue
		var needed, needsAssistants bool
		r.WithTable(func(t *Table) {
			holder, needed, needsAssistants = t.checker, len(t.needChecker) > 0, t.needsAssistants()
		})
		var err error
		switch pause = emptyPause; {
		case !needed:
		case holder.Lease == 0 || holder.Value == string(r.Settings.ID): // no holder, or this node's earlier term
			err = r.newTerm(holder.Mod).serve(ctx)
		case needsAssistants:
			t := r.newTerm(holder.Mod)
			t.isAssistant = true
			err = t.serve(ctx)
		default:
			pause = r.timing.tick
		}
		if serve.CodeOf(err) == kv.FailDenied {
			pause = refusedPause
			r.setProblem(&r.checkerProblem, fmt.Errorf("%w: %w", errNoUser, err))
		} else {
			r.setProblem(&r.checkerProblem, nil)
		}
	}
}

// checkerTerm is one period in which this client service is the checker, or an assistant of one checker. No state
// carries over to the next term.
type checkerTerm struct {
	*Registry
	isAssistant  bool
	lease        kv.LeaseID
	keyUnchanged kv.Compare // holds while the checker still has its key
	checks       map[checkVersion]*checkState
	jobs         sync.WaitGroup
	// A job is one probe or removal. Every job acquires allJobs. If its host did not answer last time, it acquires
	// slowJobs too.
	allJobs, slowJobs *semaphore.Weighted
	lastAnswerAt      atomic.Pointer[time.Time] // when a probe last got an answer
	// sweeping is set while this term's outdated findings are being deleted.
	sweeping atomic.Bool
}

// checkVersion identifies a check by its definition's key and revision, and its index in Definition.Checks.
type checkVersion struct {
	key   string
	mod   kv.Revision
	index int
}

// checkState is what a term remembers about one check.
type checkState struct {
	host      string // the host that a probe connects to; "" for a TTL check
	nextProbe time.Time
	// criticalSince is when the checker first saw the check critical after the revision lastHealthy. It is zero if the
	// check is not critical.
	criticalSince time.Time
	lastHealthy   kv.Revision

	busy      atomic.Bool // while the check has a job
	unreached atomic.Bool // neither the checker nor its assistants reach the host

	// Only the check's job uses these.
	wasSilent bool // the host did not answer the last probe
	streak    streak
	writtenAt time.Time // when a result was last written
}

// newTerm returns a new term that has not begun. checkerKeyMod is the revision at which checkerKey was last seen to
// change. The term's writes succeed only while the key stays unchanged.
func (r *Registry) newTerm(checkerKeyMod kv.Revision) *checkerTerm {
	t := &checkerTerm{Registry: r, lease: store.NewLeaseID(), keyUnchanged: modIs(checkerKey, checkerKeyMod),
		allJobs: semaphore.NewWeighted(maxProbes), slowJobs: semaphore.NewWeighted(maxProbes / 2)}
	t.lastAnswerAt.Store(&time.Time{})
	return t
}

// serve runs the term. Unless it is an assistant's term, serve first takes the checker's key. It then runs checks until
// the key or the lease may be lost, or nothing is left to check.
func (t *checkerTerm) serve(ctx context.Context) error {
	granted, grant := time.Now(), kv.Grant{ID: t.lease, TTL: paxos.LogTime(t.timing.lease.Milliseconds())}
	if _, err := t.submit(ctx, grant); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = t.submit(ctx, kv.Revoke{ID: t.lease}) // if this fails, the lease expires
	}()
	if !t.isAssistant {
		result, err := t.write(ctx, kv.Op{Put: &kv.Put{Key: checkerKey, Value: string(t.Settings.ID), Lease: t.lease}})
		if err != nil || !result.Succeeded {
			return err
		}
		t.keyUnchanged = modIs(checkerKey, result.Revision)
		t.Log.Infof("%s is the checker of services", t.Settings.ID)
	}
	defer t.jobs.Wait()
	group, termCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return t.keepLease(termCtx, t.lease, granted) })
	group.Go(func() error { return t.run(termCtx) })
	return group.Wait()
}

// write applies an operation if the checker's key is unchanged, and the conditions hold.
func (t *checkerTerm) write(ctx context.Context, op kv.Op, conditions ...kv.Compare) (kv.Result, error) {
	return t.submit(ctx, kv.Flat{Txn: kv.Txn{If: append(conditions, t.keyUnchanged), Then: []kv.Op{op}}})
}

func (r *Registry) submit(ctx context.Context, command any) (result kv.Result, _ error) {
	err := r.asCatalogUser(ctx, true, func(by store.Caller) (err error) {
		result, err = r.Store.DoWithRetries(ctx, by, command)
		return err
	})
	return result, err
}

// keepLease renews the term's lease, and fails as soon as the lease may have ended. It also fails in an outage,
// although leases do not end then: reports cannot arrive during an outage, so that time must not count towards a
// removal.
func (t *checkerTerm) keepLease(ctx context.Context, lease kv.LeaseID, renewed time.Time) (err error) {
	for err == nil && sleep.For(ctx, t.timing.lease/4) {
		attempt, cancel := context.WithDeadline(ctx, renewed.Add(t.timing.lease))
		renewed = time.Now()
		err = t.asCatalogUser(attempt, false, func(by store.Caller) error { return t.renew(attempt, by, lease) })
		cancel()
	}
	return err
}

// errTermOver ends a term in which nothing went wrong.
var errTermOver = errors.New("the term is over")

// run starts the jobs that are due, once per tick. It returns errTermOver when the term has no more work, or ctx ends.
func (t *checkerTerm) run(ctx context.Context) error {
	for {
		var work map[checkVersion]*Instance
		t.WithTable(func(table *Table) { work = t.findWork(table) })
		if len(work) == 0 {
			return errTermOver
		}
		t.updateStates(work)
		t.startSweep(ctx)
		manyHosts, cutOff := t.checkReachability()
		if cutOff {
			t.setProblem(&t.checkerProblem, errCutOff)
		} else {
			t.setProblem(&t.checkerProblem, nil)
		}
		for version, state := range t.checks {
			if cutOff && state.host != "" {
				// Otherwise the first host to answer again would get all others removed.
				state.criticalSince = time.Time{}
			}
			t.startJob(ctx, work[version], version.index, state, manyHosts)
		}
		if !sleep.For(ctx, t.timing.tick) {
			return errTermOver
		}
	}
}

// findWork returns the checks of this term, each with its instance. It returns none if checkerKey has changed since the
// term began, which ends the term.
func (t *checkerTerm) findWork(table *Table) map[checkVersion]*Instance {
	if uint64(table.checker.Mod) > t.keyUnchanged.Number {
		return nil
	}
	work := make(map[checkVersion]*Instance, len(t.checks))
	if t.isAssistant {
		for version := range table.findings {
			if i := table.instanceToAssist(version); i != nil {
				work[version] = i
			}
		}
		return work
	}
	for key, i := range table.needChecker {
		for at := range i.Checks {
			work[checkVersion{key, i.Mod, at}] = i
		}
	}
	return work
}

// updateStates keeps a checkState for each check in work, and drops all other states.
func (t *checkerTerm) updateStates(work map[checkVersion]*Instance) {
	now, checks := time.Now(), make(map[checkVersion]*checkState, len(work))
	for version, i := range work {
		state, result := t.checks[version], i.Results[version.index]
		if state == nil {
			state = &checkState{host: i.probedHost(i.Checks[version.index]), streak: resumeStreak(result)}
		}
		if result.Status() != Critical {
			state.criticalSince = time.Time{}
		} else if state.criticalSince.IsZero() || state.lastHealthy != result.lastHealthy {
			state.criticalSince, state.lastHealthy = now, result.lastHealthy
		}
		checks[version] = state
	}
	t.checks = checks
}

// checkReachability reports whether the checker probes several hosts, and whether the last probes have reached none of
// them. In that case the checker is probably cut off itself.
func (t *checkerTerm) checkReachability() (manyHosts, cutOff bool) {
	first, cutOff := "", true
	for _, state := range t.checks {
		if state.host != "" {
			first = cmp.Or(first, state.host)
			manyHosts, cutOff = manyHosts || state.host != first, cutOff && state.unreached.Load()
		}
	}
	return manyHosts, manyHosts && cutOff
}
