package proposer

import "paxos/paxos"

const (
	maxDoublings   = 5       // how often the backoff range may double
	stableTimeouts = 4       // the backoff range resets after this many election timeouts with a leader
	maxBallotStep  = 1 << 32 // how far a ballot number may exceed an acceptor's promise
	recentSurveys  = 3       // how many survey intervals a reply stays valid
)

// election decides when to campaign, and with which ballot number. Safety needs only that begin never repeats a number;
// everything else ensures progress (Paxos Made Simple, section 2.4). The handlers are in elect.go.
//
// A proposer surveys the acceptors. If a quorum has heard no leader, it waits for a random backoff, surveys again, and
// campaigns if the quorum still hears no leader.
type election struct {
	timeout, interval int // Config.ElectionTicks and Config.SurveyTicks
	random            paxos.Dice

	surveyNumber      paxos.Number // numbers the latest survey
	surveyedAt        int          // the tick of the latest survey
	surveys           map[paxos.StoreOf]surveyReply
	maxNumber         paxos.Number // the highest ballot number seen
	acceptorRestarted bool         // an acceptor has started since the last stable leader, perhaps on an old disk

	followingSince   int          // the tick at which we last stopped leading
	lastAnswering    int          // how many acceptors answered then
	lostElections    int          // elections lost in a row
	stableTicks      int          // ticks since a quorum last reported no leader
	backoff          int          // ticks until the next campaign; -1 if none is due
	confirmingSurvey paxos.Number // the survey sent to confirm that the leader is missing, or 0
}

type surveyReply struct {
	paxos.Surveyed
	tick     int  // when it arrived
	isRepeat bool // the disk's previous reply had the same leader and the same chosen watermark
}

// newElection returns the state of a proposer that has just started, and has no campaign due.
func newElection(cfg Config) election {
	return election{timeout: cfg.ElectionTicks, interval: cfg.SurveyTicks, random: paxos.Dice(cfg.Seed),
		surveys: map[paxos.StoreOf]surveyReply{}, backoff: -1}
}

// isSurveyDue reports whether to survey the acceptors now: at the first tick of following, and then once per interval.
func (e *election) isSurveyDue(now int) bool {
	return (now-e.followingSince)%e.interval == 1%e.interval
}

// maySkipSurvey reports whether the survey that is due can be left out: the previous one was sent, and every disk of c
// has answered it with no news. Each disk heard the leader so recently that it could not report an election timeout
// now, so no election begins later. The replies stay recent until those to the next survey arrive.
func (e *election) maySkipSurvey(c *paxos.Configuration, now int) bool {
	return now-e.surveyedAt <= e.interval && c.Count(func(disk paxos.StoreOf) bool {
		s := e.surveys[disk]
		return s.isRepeat && s.Question == e.surveyNumber && int(s.Silent) <= e.timeout-2*e.interval
	}) == len(c.Disks)
}

func (e *election) nextSurvey(now int) paxos.Survey {
	e.surveyNumber, e.surveyedAt = e.surveyNumber+1, now
	return paxos.Survey{Question: e.surveyNumber}
}

// isCurrent reports whether m answers one of the latest three surveys, and not one from long ago or before a restart.
func (e *election) isCurrent(m *paxos.Surveyed) bool {
	return m.Question+2 >= e.surveyNumber && m.Question <= e.surveyNumber
}

// recordSurvey records the reply of a disk that may vote. A disk that has a history, but has heard no leader since its
// start, belongs to an acceptor that has restarted.
func (e *election) recordSurvey(disk paxos.StoreOf, m *paxos.Surveyed, now int) {
	e.noteBallot(m.Promise)
	e.acceptorRestarted = e.acceptorRestarted || m.Led.IsZero() && m.History != nil
	before, ok := e.surveys[disk]
	e.surveys[disk] = surveyReply{*m, now, ok && before.Led == m.Led && before.Chosen == m.Chosen}
}

func (e *election) noteBallot(b paxos.Ballot) { e.maxNumber = max(e.maxNumber, b.Number) }

func (e *election) forgetSurveys() { clear(e.surveys) }

// recentSurvey returns a disk's last survey reply, and whether it is recent enough to count.
func (e *election) recentSurvey(disk paxos.StoreOf, now int) (surveyReply, bool) {
	s, ok := e.surveys[disk]
	return s, ok && now-s.tick <= recentSurveys*e.interval
}

// justBeganFollowing reports whether we began to follow so recently that survey replies may still be missing.
func (e *election) justBeganFollowing(now int) bool {
	return now-e.followingSince <= recentSurveys*e.interval
}

// liveBallot returns the highest ballot whose leader an acceptor has heard lately, or zero.
func (e *election) liveBallot(now int) (best paxos.Ballot) {
	for disk := range e.surveys {
		if s, ok := e.recentSurvey(disk, now); ok && int(s.Silent) < e.timeout && best.Less(s.Led) {
			best = s.Led
		}
	}
	return best
}

// isLeaderMissing reports whether a quorum of c has heard no leader for an election timeout. It counts only replies to
// the survey with the number since, or to later ones. Only what the acceptors hear matters, so a proposer that merely
// cannot reach the leader does not depose the leader. A disk that has promised a ballot of a later configuration does
// not count, because it would refuse our ballot. c.Lead is the larger of the quorums of phases 1 and 2.
func (e *election) isLeaderMissing(c *paxos.Configuration, since paxos.Number, now int) bool {
	return c.Count(func(disk paxos.StoreOf) bool {
		s, ok := e.recentSurvey(disk, now)
		return ok && s.Question >= since && int(s.Silent) >= e.timeout && s.Promise.Config <= c.Number
	}) >= c.Lead()
}

// tickWithLeader counts a tick at which no election is due.
func (e *election) tickWithLeader() {
	e.cancel()
	if e.stableTicks++; e.stableTicks >= stableTimeouts*e.timeout {
		e.lostElections, e.acceptorRestarted = 0, false // any duel is long over
	}
}

// drawBackoff begins the wait before a campaign, and returns its length in ticks. It reports false if the wait has
// already begun.
//
// The range doubles with each lost election. It is shorter if a quorum finds the leader's port closed. Some backoff
// must remain, because all proposers learn of a closed port at once and would duel.
func (e *election) drawBackoff(c *paxos.Configuration, now int) (ticks int, isNew bool) {
	if e.stableTicks = 0; e.backoff >= 0 {
		return 0, false
	}
	base := max(1, e.timeout/2)
	if c.Count(func(disk paxos.StoreOf) bool {
		s, ok := e.recentSurvey(disk, now)
		return ok && s.Silent == paxos.NobodyListens
	}) >= c.Lead() {
		base = max(2, e.timeout/8)
	}
	e.backoff = e.random.Below(base << min(e.lostElections, maxDoublings))
	return e.backoff, true
}

// tickBackoff counts the backoff down, and reports whether to send the survey that confirms the leader's absence now.
func (e *election) tickBackoff() bool {
	if e.backoff > 0 {
		e.backoff--
		return false
	}
	if e.confirmingSurvey != 0 {
		return false
	}
	e.confirmingSurvey = e.surveyNumber + 1
	return true
}

// isConfirmed reports whether the leader is still missing after the backoff. Another proposer may have won meanwhile.
func (e *election) isConfirmed(c *paxos.Configuration, now int) bool {
	return e.confirmingSurvey != 0 && e.isLeaderMissing(c, e.confirmingSurvey, now)
}

// cancel ends the wait before a campaign.
func (e *election) cancel() { e.backoff, e.confirmingSurvey = -1, 0 }

// acceptHandover reports whether to campaign for the stopping leader of ballot b. If we have seen a higher ballot, the
// request is stale, and a campaign would only disturb the new leader. A ballot whose number is more than one above the
// highest that we have seen is refused too.
func (e *election) acceptHandover(b paxos.Ballot) bool {
	if b.Number < e.maxNumber || b.Number-e.maxNumber >= 2 {
		return false
	}
	e.noteBallot(b)
	return true
}

// begin begins a campaign, and returns its ballot number. That is above all that we have seen, but at most
// maxBallotStep above the lowest surveyed promise, because an acceptor refuses a larger jump. It always exceeds last,
// the number of our previous ballot, so no ballot is used twice.
func (e *election) begin(last paxos.Number, now int) paxos.Number {
	next := e.maxNumber + 1
	for disk := range e.surveys {
		if s, ok := e.recentSurvey(disk, now); ok {
			next = min(next, s.Promise.Number+maxBallotStep)
		}
	}
	e.cancel()
	e.maxNumber = max(next, last+1)
	return e.maxNumber
}

// win ends a campaign that succeeded, and reports whether an acceptor had restarted before it. The new leader then
// proposes a no-op, which exposes old copies of disks at once (see prepare.go).
func (e *election) win() (afterRestart bool) {
	afterRestart, e.lostElections, e.acceptorRestarted = e.acceptorRestarted, 0, false
	return afterRestart
}

// lose ends a campaign that failed.
func (e *election) lose() {
	e.cancel()
	e.lostElections++
}

// resumeFollowing resets the election after we have stopped leading. answering is how many acceptors answered at that
// time.
func (e *election) resumeFollowing(answering, now int) {
	e.cancel()
	e.forgetSurveys()
	e.lastAnswering, e.followingSince = answering, now
}
