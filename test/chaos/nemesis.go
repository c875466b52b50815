//go:build linux

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// nemesis is the fault injector, named as in Jepsen. It injects faults into a running cluster, and repairs them. A
// phase is a period with one kind of fault.
//
// Each role has at most one fault at a time, on one node, so a quorum of acceptors and one node of each other role
// remain. The exceptions are slow disks, which may hit all acceptors, and power cuts. With machines, only one machine
// has a fault at a time.
type nemesis struct {
	c          *cluster
	rng        *rand.Rand
	active     map[paxos.RoleName]activeFault
	repairedAt map[paxos.RoleName]time.Time // when the last fault of a role ended
	counts     map[string]int64             // counts of faults, by variant and by target
	gap        time.Duration                // the time between two faults is 1 to 4 times this
	phases     int64
	err        error // the first error of the nemesis itself, which ends the run
}

// plannedFault is a variant of a fault, such as "short write", and its target, such as "leader".
type plannedFault struct{ variant, target string }

// activeFault is a fault that was injected and is not yet repaired.
type activeFault struct {
	victim *node // its claim mutex is held until the repair
	until  time.Time
	repair func() error
}

// Faults are the kinds of faults, each of which has a phase of its own.
var Faults = []string{"kill", "pause", "stop", "cut", "disk", "slow", "power"}

// MachineFaults are the kinds of faults for machines, which also lose their volumes and get old copies back.
var MachineFaults = append(slices.Clone(Faults), "loss", "rollback")

var (
	anyTarget = []string{"leader", "proposer", "acceptor", "learner", "client"}
	// faultVariants lists the variants of each kind of fault, and their possible targets. A "deaf" node cannot receive,
	// and a "mute" node cannot send.
	faultVariants = map[string]struct{ variants, targets []string }{
		"kill":  {[]string{"kill"}, anyTarget},
		"pause": {[]string{"pause"}, anyTarget},
		"stop":  {[]string{"stop"}, anyTarget},
		"cut":   {[]string{"cut off", "deaf", "mute"}, anyTarget},
		"disk":  {[]string{"failed write", "failed sync", "full disk", "short write"}, []string{"acceptor", "acceptor", "learner"}},
		"slow":  {[]string{"slow disk"}, []string{"acceptor", "learner", "acceptors"}},
		// These kinds have their own phase functions, and planFaults omits them.
		"loss":     {variants: []string{lostVolume}},
		"rollback": {variants: []string{oldVolume}},
		"damage":   {variants: []string{flippedValue, flippedPackHead, lostPack}},
	}
)

func newNemesis(c *cluster, rng *rand.Rand) *nemesis {
	return &nemesis{c: c, rng: rng, active: map[paxos.RoleName]activeFault{}, counts: map[string]int64{},
		repairedAt: map[paxos.RoleName]time.Time{}, gap: 100 * time.Millisecond}
}

// planFaults returns every combination of a variant of these kinds and a target, shuffled. Each variant appears once
// before any appears again, so that even a short phase has all variants.
func (n *nemesis) planFaults(kinds []string) (plan []plannedFault) {
	type variantTargets struct {
		variant string
		target  []string
	}
	var all []variantTargets
	maxTargets := 0
	for _, kind := range kinds {
		for _, variant := range faultVariants[kind].variants {
			target := slices.Clone(faultVariants[kind].targets)
			n.rng.Shuffle(len(target), func(i, j int) { target[i], target[j] = target[j], target[i] })
			all, maxTargets = append(all, variantTargets{variant, target}), max(maxTargets, len(target))
		}
	}
	for i := range maxTargets {
		n.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for _, w := range all {
			if i < len(w.target) {
				plan = append(plan, plannedFault{w.variant, w.target[i]})
			}
		}
	}
	return plan
}

// run runs a phase for each kind of fault, and with more than two kinds one phase that mixes them, in random order. It
// runs each phase at least once, and repeats them until enough returns true.
func (n *nemesis) run(ctx context.Context, kinds []string, length time.Duration, enough func() bool) error {
	phases := slices.Clone(kinds)
	if len(kinds) > 2 && slices.ContainsFunc(kinds,
		func(kind string) bool { return len(faultVariants[kind].targets) > 0 }) {
		phases = append(phases, "all kinds")
	}
	for first := true; first || !enough(); first = false {
		n.rng.Shuffle(len(phases), func(i, j int) { phases[i], phases[j] = phases[j], phases[i] })
		for _, p := range phases {
			if !first && enough() {
				return nil
			}
			if err := n.phase(ctx, p, kinds, length); err != nil {
				return fmt.Errorf("in the phase of %q: %w", p, err)
			}
		}
	}
	return nil
}

// minSuccesses is how many reads, and how many writes, must succeed in a phase: a store that answers no request during
// a fault is correct but useless. On a slow host a phase waits for them, up to maxPhaseFactor times its length.
const (
	minSuccesses   = 20
	maxPhaseFactor = 12
)

// phaseCondition returns a function that reports whether a phase should go on.
func (n *nemesis) phaseCondition(length time.Duration) func() bool {
	began, report := time.Now(), n.c.report
	reads, writes := report.reads.Load()+minSuccesses, report.writes.Load()+minSuccesses
	return func() bool {
		took := time.Since(began)
		return took < length || took < maxPhaseFactor*length &&
			(report.reads.Load() < reads || report.writes.Load() < writes)
	}
}

// phase injects faults of one kind, or of all kinds, for about length. The kinds "address", "directory", "list" and
// "signal" are an operator's mistakes (see mistakes.go). phase reports an error if too few reads or writes succeeded
// meanwhile.
func (n *nemesis) phase(ctx context.Context, name string, kinds []string, length time.Duration) error {
	if err := n.moveValues(ctx, name); err != nil {
		return err
	}
	report := n.c.report
	reads, writes, faults := report.reads.Load(), report.writes.Load(), n.counts["faults"]
	var err error
	switch name {
	case "power":
		err = n.powerPhase(ctx, length)
	case "loss":
		err = n.lossPhase(ctx)
	case "rollback":
		err = n.rollbackPhase(ctx)
	case "damage":
		err = n.damagePhase(ctx)
	case "address", "directory", "list", "signal":
		err = n.mistakePhase(ctx, name, length)
	case "all kinds":
		err = n.injectFaults(ctx, kinds, length)
	default:
		err = n.injectFaults(ctx, []string{name}, length)
	}
	if err == nil {
		err = n.err
	}
	reads, writes, faults = report.reads.Load()-reads, report.writes.Load()-writes, n.counts["faults"]-faults
	n.phases++
	report.Logf("phase %q: %d faults, %d reads and %d writes succeeded", name, faults, reads, writes)
	if err == nil && (reads < minSuccesses || writes < minSuccesses) {
		report.Errorf("too little succeeded in the phase of %q: %d reads, %d writes", name, reads, writes)
	}
	return err
}

// injectFaults injects faults of these kinds for a while, and then repairs them all. With a single kind, it goes on
// until each variant has been injected once, within the limit of maxPhaseFactor.
func (n *nemesis) injectFaults(ctx context.Context, kinds []string, length time.Duration) error {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	keepGoing, began := n.phaseCondition(length), time.Now()
	next, limit := began, began.Add(maxPhaseFactor*length)
	goesOn := func() bool {
		return keepGoing() || len(kinds) == 1 && n.hasUninjected(kinds) && time.Now().Before(limit)
	}
	var plan []plannedFault
	for now := next; goesOn() && n.err == nil && ctx.Err() == nil; now = <-ticker.C {
		n.repairDue(now)
		if len(plan) == 0 {
			plan = n.planFaults(kinds)
		}
		if now.After(next) {
			plan = n.injectNext(ctx, plan)
			// Lengthen the gaps if the phase overruns. On a slow host, nodes that are hit at a fixed rate never finish
			// starting.
			next = now.Add(n.randomDuration(n.gap, 4*n.gap) * max(1, now.Sub(began)/length))
		}
	}
	n.repairDue(time.Now().Add(time.Hour))
	return context.Cause(ctx)
}

func (n *nemesis) randomDuration(low, high time.Duration) time.Duration {
	return low + time.Duration(n.rng.Int64N(int64(high-low)))
}

// repairDue repairs the faults that end before now.
func (n *nemesis) repairDue(now time.Time) {
	for role, b := range n.active {
		if now.After(b.until) {
			n.recordError(b.repair())
			b.victim.claim.Unlock()
			delete(n.active, role)
			n.repairedAt[role] = time.Now()
		}
	}
}

func (n *nemesis) recordError(err error) {
	if err != nil && n.err == nil {
		n.err = err
	}
}

// injectNext injects the first fault of the plan that is allowed now, and returns the rest of the plan.
func (n *nemesis) injectNext(ctx context.Context, plan []plannedFault) []plannedFault {
	if n.c.machines && (len(n.active) > 0 || !n.c.acceptorsAnswer(ctx)) {
		return plan // a machine is faulty or still starting, so another fault would leave no quorum
	}
	for i, k := range plan {
		role := roleOf(k.target)
		if _, busy := n.active[role]; !busy && !n.isRecovering(role) && n.inject(ctx, k, role) {
			return append(plan[:i:i], plan[i+1:]...)
		}
	}
	return plan
}

// recoveryTime is enough for an election and for healing.
const recoveryTime = 3 * healAfter

// isRecovering reports whether a role must get no fault now. While a member is lost, faults without a gap between them
// would leave no quorum for a whole phase.
func (n *nemesis) isRecovering(role paxos.RoleName) bool {
	return (role == paxos.AcceptorRole || role == paxos.LearnerRole) && n.c.memberLost.Load() &&
		time.Since(n.repairedAt[role]) < recoveryTime
}

// hasUninjected reports whether some fault of these kinds has not been injected yet.
func (n *nemesis) hasUninjected(kinds []string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool {
		return slices.ContainsFunc(faultVariants[kind].variants,
			func(variant string) bool { return n.counts["fault: "+variant] == 0 })
	})
}

func roleOf(target string) paxos.RoleName {
	switch target {
	case "leader":
		return paxos.ProposerRole
	case "acceptors":
		return paxos.AcceptorRole
	}
	return paxos.RoleName(target)
}

// inject injects a planned fault. It returns false if the simulated operator, who changes the members, is working on
// the target.
func (n *nemesis) inject(ctx context.Context, planned plannedFault, role paxos.RoleName) bool {
	nodes := n.c.processesOf(role)
	victim := nodes[n.rng.IntN(len(nodes))]
	if planned.target == "leader" {
		leader, _ := n.c.findLeader(ctx)
		leads := func(p *node) bool { return local.ProcessOf(p.ID) == local.ProcessOf(leader.Node) }
		if i := slices.IndexFunc(nodes, leads); i >= 0 {
			victim = nodes[i]
		} else {
			planned.target = "proposer" // there is no leader now, so any proposer is hit
		}
	}
	if n.c.machines && planned.target != "leader" && planned.target != "acceptors" {
		planned.target = "machine"
	}
	if !victim.tryClaim() {
		return false
	}
	fault := activeFault{victim: victim, until: time.Now().Add(n.randomDuration(200*time.Millisecond,
		1200*time.Millisecond))}
	fault.repair = func() error { return n.c.start(victim) }
	switch planned.variant {
	case "kill":
		n.recordError(victim.End(syscall.SIGKILL))
	case "stop":
		n.recordError(victim.End(syscall.SIGTERM))
	case "pause":
		n.pause(victim, &fault)
	case "cut off", "deaf", "mute":
		n.cut(victim, planned.variant, &fault)
	case "slow disk":
		n.slowDisks(victim, planned.target, &fault)
	default:
		n.failDisk(victim, planned.variant, &fault)
	}
	n.active[role] = fault
	n.count(planned.variant, planned.target)
	return true
}

func (n *nemesis) count(variant, target string) {
	n.counts["faults"]++
	n.counts["fault: "+variant]++
	n.counts["hit: "+target]++
}

// checkCoverage reports each required fault or event that never happened.
func (n *nemesis) checkCoverage(kinds []string) {
	for _, kind := range kinds {
		for _, variant := range faultVariants[kind].variants {
			if n.counts["fault: "+variant] == 0 {
				n.c.report.Errorf("too little happened: no fault of the kind %q", variant)
			}
		}
	}
	if n.c.packs && !n.c.onDisk.Load() {
		n.c.report.Errorf("too little happened: the values did not move to disk")
	}
	if slices.Contains(kinds, "address") && n.counts[backupsChecked] == 0 {
		n.c.report.Errorf("too little happened: no %s", backupsChecked)
	}
	if !slices.Contains(kinds, "power") {
		return
	}
	for _, what := range []string{"fault: power failure", "unsynced changes lost", "unsynced changes kept"} {
		if n.counts[what] == 0 {
			n.c.report.Errorf("too little happened: no %s", what)
		}
	}
}
