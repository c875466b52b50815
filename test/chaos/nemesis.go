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

// nemesis injects faults into a running cluster, and repairs them. Each role has at most one fault at a time, on one
// node, so a quorum or the other of two nodes remains. The exceptions are slow disks, which may hit all acceptors, and
// power cuts. With machines, one is broken at a time.
type nemesis struct {
	c      *cluster
	dice   *rand.Rand
	broken map[paxos.RoleName]broken
	mended map[paxos.RoleName]time.Time // when the last fault of a role ended
	counts map[string]int64             // of faults, by what was done and to whom
	gap    time.Duration                // between two faults at least, and a quarter of the most
	phases int64
	failed error // the nemesis' own trouble: it cannot go on
}

// card is a planned fault: its kind and its target.
type card struct{ how, whom string }

// broken is a node with a fault, and the time of its repair.
type broken struct {
	victim *node // which is claimed until then
	until  time.Time
	mend   func() error
}

// Faults are the kinds of faults, each of which has a phase of its own.
var Faults = []string{"kill", "pause", "stop", "cut", "disk", "slow", "power"}

// MachineFaults are the kinds of faults for machines, which also lose their volumes and get old copies back.
var MachineFaults = append(slices.Clone(Faults), "loss", "rollback")

var (
	anybody = []string{"leader", "proposer", "acceptor", "learner", "client"}
	// ways lists the faults of each kind, and their possible targets.
	ways = map[string]struct{ how, whom []string }{
		"kill":  {[]string{"kill"}, anybody},
		"pause": {[]string{"pause"}, anybody},
		"stop":  {[]string{"stop"}, anybody},
		"cut":   {[]string{"cut off", "deaf", "mute"}, anybody},
		"disk":  {[]string{"failed write", "failed sync", "full disk", "short write"}, []string{"acceptor", "acceptor", "learner"}},
		"slow":  {[]string{"slow disk"}, []string{"acceptor", "learner", "acceptors"}},
		// These have phases of their own, and no cards.
		"loss":     {how: []string{lostVolume}},
		"rollback": {how: []string{oldVolume}},
		"damage":   {how: []string{flippedValue, flippedHead, lostPack}},
	}
)

func newNemesis(c *cluster, dice *rand.Rand) *nemesis {
	return &nemesis{c: c, dice: dice, broken: map[paxos.RoleName]broken{}, counts: map[string]int64{},
		mended: map[paxos.RoleName]time.Time{}, gap: 100 * time.Millisecond}
}

// deck returns one card for each fault of these kinds and each possible target. One card of each fault comes first, so
// that even a short phase has them all.
func (n *nemesis) deck(kinds []string) (deck []card) {
	type way struct {
		how  string
		whom []string
	}
	var all []way
	most := 0
	for _, kind := range kinds {
		for _, how := range ways[kind].how {
			whom := slices.Clone(ways[kind].whom)
			n.dice.Shuffle(len(whom), func(i, j int) { whom[i], whom[j] = whom[j], whom[i] })
			all, most = append(all, way{how, whom}), max(most, len(whom))
		}
	}
	for i := range most {
		n.dice.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for _, w := range all {
			if i < len(w.whom) {
				deck = append(deck, card{w.how, w.whom[i]})
			}
		}
	}
	return deck
}

// run runs the phases of all kinds in random order, at least once and until enough returns true.
func (n *nemesis) run(ctx context.Context, kinds []string, length time.Duration, enough func() bool) error {
	phases := slices.Clone(kinds)
	if len(kinds) > 2 && slices.ContainsFunc(kinds, func(kind string) bool { return len(ways[kind].whom) > 0 }) {
		phases = append(phases, "all kinds")
	}
	for first := true; first || !enough(); first = false {
		n.dice.Shuffle(len(phases), func(i, j int) { phases[i], phases[j] = phases[j], phases[i] })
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

// least is how many reads, and how many writes, must succeed in a phase: a store that answers nobody during a fault is
// correct but useless. On a slow host a phase waits for them, up to patience times its length.
const (
	least    = 20
	patience = 12
)

// lasts returns a function that reports whether a phase should go on.
func (n *nemesis) lasts(length time.Duration) func() bool {
	began, report := time.Now(), n.c.report
	reads, writes := report.reads.Load()+least, report.writes.Load()+least
	return func() bool {
		took := time.Since(began)
		return took < length || took < patience*length && (report.reads.Load() < reads || report.writes.Load() < writes)
	}
}

// phase injects faults of one kind, or of all kinds, for some seconds.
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
		err = n.strikes(ctx, kinds, length)
	default:
		err = n.strikes(ctx, []string{name}, length)
	}
	if err == nil {
		err = n.failed
	}
	reads, writes, faults = report.reads.Load()-reads, report.writes.Load()-writes, n.counts["faults"]-faults
	n.phases++
	report.Logf("phase %q: %d faults, %d reads and %d writes succeeded", name, faults, reads, writes)
	if err == nil && (reads < least || writes < least) {
		report.Errorf("too little succeeded in the phase of %q: %d reads, %d writes", name, reads, writes)
	}
	return err
}

// strikes injects the faults of cards for a while, and then repairs everything.
func (n *nemesis) strikes(ctx context.Context, kinds []string, length time.Duration) error {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	lasts, began := n.lasts(length), time.Now()
	next, limit := began, began.Add(patience*length)
	goesOn := func() bool { return lasts() || len(kinds) == 1 && n.unplayed(kinds) && time.Now().Before(limit) }
	var deck []card
	for now := next; goesOn() && n.failed == nil && ctx.Err() == nil; now = <-ticker.C {
		n.mend(now)
		if len(deck) == 0 {
			deck = n.deck(kinds)
		}
		if now.After(next) {
			deck = n.strike(ctx, deck)
			// On a slow host, nodes that are struck at a fixed rate never finish their start.
			next = now.Add(n.between(n.gap, 4*n.gap) * max(1, now.Sub(began)/length))
		}
	}
	n.mend(time.Now().Add(time.Hour))
	return context.Cause(ctx)
}

func (n *nemesis) between(least, most time.Duration) time.Duration {
	return least + time.Duration(n.dice.Int64N(int64(most-least)))
}

func (n *nemesis) mend(now time.Time) {
	for role, b := range n.broken {
		if now.After(b.until) {
			n.must(b.mend())
			b.victim.claim.Unlock()
			delete(n.broken, role)
			n.mended[role] = time.Now()
		}
	}
}

func (n *nemesis) must(err error) {
	if err != nil && n.failed == nil {
		n.failed = err
	}
}

// strike injects the first fault of the deck that is allowed now, and returns the remaining cards.
func (n *nemesis) strike(ctx context.Context, deck []card) []card {
	if n.c.machines && (len(n.broken) > 0 || !n.c.acceptorsAnswer(ctx)) {
		return deck // a machine that is still starting is broken, and a second one would leave no quorum
	}
	for i, k := range deck {
		role := roleOf(k.whom)
		if _, busy := n.broken[role]; !busy && !n.spares(role) && n.hit(ctx, k, role) {
			return append(deck[:i:i], deck[i+1:]...)
		}
	}
	return deck
}

// respite is enough for an election and for healing.
const respite = 3 * healAfter

// spares reports whether a role is left alone for now. While a member is lost, faults that follow each other without a
// gap would leave no quorum for a whole phase.
func (n *nemesis) spares(role paxos.RoleName) bool {
	return (role == paxos.AcceptorRole || role == paxos.LearnerRole) && n.c.fragile.Load() &&
		time.Since(n.mended[role]) < respite
}

// unplayed reports whether some fault of these kinds has not been injected yet.
func (n *nemesis) unplayed(kinds []string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool {
		return slices.ContainsFunc(ways[kind].how, func(how string) bool { return n.counts["fault: "+how] == 0 })
	})
}

func roleOf(whom string) paxos.RoleName {
	switch whom {
	case "leader":
		return paxos.ProposerRole
	case "acceptors":
		return paxos.AcceptorRole
	}
	return paxos.RoleName(whom)
}

// hit injects a card's fault, unless the operator is working on the target.
func (n *nemesis) hit(ctx context.Context, k card, role paxos.RoleName) bool {
	nodes := n.c.processesOf(role)
	victim := nodes[n.dice.IntN(len(nodes))]
	if k.whom == "leader" {
		leader, _ := n.c.leads(ctx)
		leads := func(p *node) bool { return local.ProcessOf(p.ID) == local.ProcessOf(leader.Node) }
		if i := slices.IndexFunc(nodes, leads); i >= 0 {
			victim = nodes[i]
		} else {
			k.whom = "proposer" // nobody leads at the moment; hit somebody
		}
	}
	if n.c.machines && k.whom != "leader" && k.whom != "acceptors" {
		k.whom = "machine"
	}
	if !victim.tryClaim() {
		return false
	}
	b := broken{victim: victim, until: time.Now().Add(n.between(200*time.Millisecond, 1200*time.Millisecond))}
	b.mend = func() error { return n.c.start(victim) }
	switch k.how {
	case "kill":
		n.must(victim.End(syscall.SIGKILL))
	case "stop":
		n.must(victim.End(syscall.SIGTERM))
	case "pause":
		n.pause(victim, &b)
	case "cut off", "deaf", "mute":
		n.cut(victim, k.how, &b)
	case "slow disk":
		n.slow(victim, k.whom, &b)
	default:
		n.spoil(victim, k.how, &b)
	}
	n.broken[role] = b
	n.count(k.how, k.whom)
	return true
}

func (n *nemesis) count(how, whom string) {
	n.counts["faults"]++
	n.counts["fault: "+how]++
	n.counts["hit: "+whom]++
}

// judge reports each fault that was never injected, on any node.
func (n *nemesis) judge(kinds []string) {
	for _, kind := range kinds {
		for _, how := range ways[kind].how {
			if n.counts["fault: "+how] == 0 {
				n.c.report.Errorf("too little happened: no fault of the kind %q", how)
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
