package audit

import "paxos/paxos"

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A judge that is
// not Live reads the traces of the processes one after another, so it may see an effect before its cause.

// claimKind is the source of a claim that all slots below some slot are chosen.
type claimKind int

const (
	leaderClaim        claimKind = iota // Accept, Heartbeat, and the acceptor's record of them
	hintClaim                           // an acceptor's hint to later leaders
	learnerClaim                        // Notify, Chosen, Kept: applied, so chosen
	floorClaim                          // an acceptor's floor
	installClaim                        // a state that a learner has installed
	configurationClaim                  // a configuration's At
)

// claimCheckers has, for each kind of claim, the name under which a false claim is reported. A checker is one rule of
// the audit, and objections.go lists their names.
var claimCheckers = [...]string{leaderClaim: Watermark, hintClaim: Watermark, learnerClaim: Watermark,
	floorClaim: BelowFloor, installClaim: AppliedChosen,
	configurationClaim: Configuration}

var claimPhrases = [...]string{
	leaderClaim:        "claims as a leader, or on a leader's behalf,",
	hintClaim:          "hints",
	learnerClaim:       "claims as a learner",
	floorClaim:         "implies by its floor",
	installClaim:       "installs a state that implies",
	configurationClaim: "implies by a configuration",
}

// claim is the highest claim of one kind: a process has stated or implied that all slots before below are chosen.
type claim struct {
	below paxos.Slot
	by    *process
}

// checkClaim checks that all slots before below are chosen (watermark, below-floor, applied-chosen). Unless the judge
// is Live, it defers the check until the end.
func (j *Judge) checkClaim(p *process, kind claimKind, below paxos.Slot) {
	if below <= j.chosenBelow {
		return
	}
	if j.options.Live {
		j.reportFalseClaim(p, kind, below, j.chosenBelow)
		return
	}
	if c := j.claims[kind]; c.below < below {
		j.claims[kind] = claim{below, p}
	}
}

func (j *Judge) reportFalseClaim(p *process, kind claimKind, below, at paxos.Slot) {
	j.addObjection(claimCheckers[kind], p, at, "%s that every slot below %d is chosen, but slot %d is not",
		claimPhrases[kind], below, at)
}

// runDeferredChecks runs the deferred checks, which need all traces.
func (j *Judge) runDeferredChecks() {
	for kind := range claimKind(len(claimCheckers)) {
		c := j.claims[kind]
		if c.below <= j.chosenBelow {
			continue
		}
		if at := j.firstNotChosen(c.below); at < c.below {
			j.reportFalseClaim(c.by, kind, c.below, at)
		} else {
			// The slots were not all seen to be chosen, but votes that no trace shows may have chosen them. So do not
			// object, and only record from which slot on the claims could not be checked.
			j.notJudged.Watermark = j.chosenBelow
		}
	}
	for _, later := range j.deferredAcks {
		j.judgeAck(later.by, later.placed)
	}
	for i := range j.deferredOutcomes {
		j.judgeNotifiedOutcome(j.deferredOutcomes[i].by, &j.deferredOutcomes[i].outcome)
	}
	j.judgeEarlyEntries()
}
