package assembly

import (
	"time"

	"paxos/acceptor"
	"paxos/internal/base/metrics"
	"paxos/internal/session"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// seconds converts ticks to seconds.
func (r *instance) seconds(ticks int) float64 {
	return (time.Duration(ticks) * r.settings.Tick).Seconds()
}

// The metrics below are read in the loop, all from one status value. Only the loop uses that value, so concurrent
// scrapes are safe.

func (r *instance) proposerMetrics(g *metrics.Group) {
	p := r.role.Proposer
	var st proposer.Status
	g.First(func() { st = p.Status() })
	g.Gauge("paxos_leader_known", leaderKnownHelp, func() float64 { return metrics.Bool(st.Leader != "") })
	g.Gauge("paxos_leading", "1 while this proposer leads.", func() float64 { return metrics.Bool(st.Leading) })
	g.Gauge("paxos_ballot_number",
		"Number of this proposer's last ballot, 0 for none.", func() float64 { return float64(st.Ballot.Number) })
	g.Gauge("paxos_slots_in_flight", "Slots that are proposed and not chosen yet.", func() float64 { return float64(st.InFlight) })
	g.Gauge("paxos_commands_waiting", "Commands that wait for a slot.", func() float64 { return float64(st.Waiting) })
	g.Gauge("paxos_chosen_watermark_slot",
		"Every slot below it is chosen, as far as this proposer knows; the leader knows best.",
		func() float64 { return float64(st.Chosen) })
	g.Gauge("paxos_next_slot",
		"The next unused slot, as of the last time this proposer led.", func() float64 { return float64(st.Next) })
	g.Gauge("paxos_acceptors_answering", "Acceptors that answer this proposer and may vote.", func() float64 { return float64(st.Answering) })
	g.Gauge("paxos_acceptors_needed", "Acceptors that a quorum needs.", func() float64 { return float64(st.Needed) })
	g.Gauge("paxos_acceptors_configured", "Acceptors that are members of the cluster.",
		func() float64 { return float64(len(st.Acceptors)) })
	g.Gauge("paxos_failures_tolerated",
		"How many more acceptors may fail: answering minus needed. The leader counts a full disk as failed. "+
			"Negative if too few answer for a write.",
		func() float64 { return float64(st.Tolerated()) })
	g.Gauge("paxos_acceptors_cloned", clonedHelp, func() float64 {
		n := 0
		for _, a := range st.Acceptors {
			if a.Cloned != "" {
				n++
			}
		}
		return float64(n)
	})
}

const outsideHelp = "1 if this node waits to be added or has left, and the cluster needs no member with its id."

const clonedHelp = "Acceptors whose messages this node refuses because their disks were rolled back or copied."

func (r *instance) acceptorMetrics(g *metrics.Group) {
	a := r.role.Acceptor
	var st acceptor.Status
	g.First(func() { st = a.Status() })
	g.Gauge("paxos_voting", "1 if this acceptor votes; if not, /health says why.", func() float64 {
		return metrics.Bool(st.Standing == paxos.Member && !a.Barred())
	})
	g.Gauge("paxos_outside", outsideHelp, func() float64 { return metrics.Bool(a.Outside()) })
	g.Gauge("paxos_promise_ballot_number", "Number of the highest ballot that it promised.", func() float64 { return float64(st.Promise.Number) })
	g.Gauge("paxos_accepted_slots", "Slots whose accepted value it holds: the log that is not truncated yet.", func() float64 { return float64(st.Accepted) })
	g.Gauge("paxos_accepted_highest_slot", "The highest slot that it accepted a value in.", func() float64 { return float64(st.Highest) })
	g.Gauge("paxos_floor_slot", "Every slot below it is chosen, and truncated here.", func() float64 { return float64(st.Floor) })
	g.Gauge("paxos_told_chosen_slot",
		"The chosen watermark that a leader last reported: a hint.", func() float64 { return float64(st.Chosen) })
	g.Gauge("paxos_leader_silence_seconds",
		"Time since it heard from a leader or a candidate, or since it started.",
		func() float64 { return r.seconds(int(st.Silent)) })
}

func (r *instance) learnerMetrics(g *metrics.Group) {
	l := r.role.Learner
	var st learner.Status
	var missing float64
	g.First(func() {
		st = l.Status()
		missing = 0
		if st.Horizon >= st.Applied {
			missing = float64(st.Horizon - st.Applied + 1)
		}
	})
	g.Gauge("paxos_applied_watermark_slot", "Every slot below it is applied.", func() float64 { return float64(st.Applied) })
	g.Gauge("paxos_heard_highest_slot", "The highest slot that it heard of.", func() float64 { return float64(st.Horizon) })
	g.Gauge("paxos_lag_slots", "Slots that it heard of and has not applied.", func() float64 { return missing })
	g.Gauge("paxos_lag_seconds",
		"Time since it last applied a slot, while it knows of unapplied slots; otherwise 0.", func() float64 {
			if missing == 0 {
				return 0
			}
			return r.seconds(st.Stalled)
		})
	g.Gauge("paxos_braked", "1 while it slows or stops writes, because its disk has not saved the earlier values.",
		func() float64 { return metrics.Bool(st.Braked) })
	g.Gauge("paxos_outside", outsideHelp, func() float64 { return metrics.Bool(l.Outside()) })
	g.Gauge("paxos_open_slots", "Slots whose votes it counts.", func() float64 { return float64(st.Open) })
	g.Gauge("paxos_behind_truncated_log",
		"1 while the slots it needs are truncated: only another learner's snapshot helps.",
		func() float64 { return metrics.Bool(st.Behind != 0) })
	g.Gauge("paxos_acceptors_cloned", clonedHelp, func() float64 { return float64(len(st.Clones)) })
	g.Gauge("paxos_quorum_reads_waiting",
		"Reads that wait for the acceptors to name a slot, or for that slot to be applied.",
		func() float64 { return float64(st.Reading) })
}

// maxReportAge is the largest age at which a learner's last report still counts. A learner reports every reportEvery.
const maxReportAge = 5 * reportEvery

func (r *instance) clientMetrics(g *metrics.Group) {
	s := r.role.Session
	var st session.Status
	var outcomes session.OutcomeCounts
	var learners []session.LearnerStatus
	g.First(func() { st, outcomes, learners = s.Status(), s.OutcomeCounts(), s.Learners() })
	g.Gauge("paxos_leader_known", leaderKnownHelp, func() float64 {
		return metrics.Bool(st.Leader != "" || r.leaderHint() != "")
	})
	g.Gauge("paxos_session_open", "1 while this client service has an open session: users' commands can be sent.",
		func() float64 { return metrics.Bool(st.Open) })
	g.Gauge("paxos_commands_pending",
		"Commands whose outcome is not known yet; bundled puts count as one.",
		func() float64 { return float64(st.Pending) })
	g.Gauge("paxos_outcomes_askable",
		"Commands whose caller has left or got the answer 504 (unknown); their outcome can still be queried.",
		func() float64 { return float64(st.Unknown) })
	g.Counters("paxos_sends_total", "Commands by outcome: applied; not_applied (503: definitely refused); unknown "+
		"(504); no_effect (a burnt or reused idempotency key, or an ended session). Each put in a bundle "+
		"counts once, as applied if the bundle was applied.", "outcome",
		func(emit metrics.Emit) {
			emit("applied", float64(outcomes.Applied))
			emit("not_applied", float64(outcomes.NotApplied))
			emit("unknown", float64(outcomes.Unknown))
			emit("no_effect", float64(outcomes.NoEffect))
		})
	g.Gauge("paxos_told_applied_slot", "The highest applied watermark that any learner reported.", func() float64 { return float64(st.Applied) })
	g.Gauges("paxos_learner_applied_slot", "The applied watermark that each learner reported last.", "learner", func(emit metrics.Emit) {
		for _, l := range learners {
			emit(string(l.Learner), float64(l.Applied))
		}
	})
	g.Gauges("paxos_learner_silence_seconds", "Time since each learner reported last.", "learner", func(emit metrics.Emit) {
		for _, l := range learners {
			emit(string(l.Learner), r.seconds(l.Silent))
		}
	})
	g.Gauge("paxos_learners_reporting", "Learners that reported within the last second.", func() float64 {
		n := 0
		for _, l := range learners {
			if time.Duration(l.Silent)*r.settings.Tick <= maxReportAge {
				n++
			}
		}
		return float64(n)
	})
}
