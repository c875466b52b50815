// Package trial judges messages that a person sends by hand (docs/design/protocol.md, Messages by hand).
//
// An acceptor trusts a proposer to keep the rules of Paxos. It cannot trust a person, so this package checks the
// proposer's rules for that person. One acceptor cannot do that alone, because it may have missed a slot. The check
// needs a report (Testimony) of the promise and the votes from each acceptor of a quorum. Package acceptor produces
// these reports, and exports the names of this package.
package trial

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

const (
	// HandIDs is the limit below which ids are reserved for messages sent by hand. It applies to Ballot.Start, which
	// identifies one run of a proposer, and to session ids. Nodes draw their ids from 64 random bits.
	HandIDs = 1 << 32
	// maxSlotGap is how far a slot may exceed the end of the log. Reads wait until a leader has filled the gap.
	maxSlotGap = 1 << 10
)

// Trial judges one Accept from a person. The caller asks the voters Question, and calls Judge with the testimony that
// it has so far. If Judge allows the Accept, the caller asks again with Question.Reserve set, and calls JudgeReserved.
// Only if that allows it too may an acceptor see the Accept. A permission stays valid, however late that happens.
type Trial struct {
	Question Question
	accept   paxos.Accept
	voters   *paxos.Configuration
}

// New returns the trial of m, whose ballot belongs to the configuration voters.
func New(m paxos.Accept, voters *paxos.Configuration) *Trial {
	t := &Trial{Question: Question{Ballot: m.Ballot}, accept: m, voters: voters}
	for _, p := range m.Proposals {
		t.Question.Slots = append(t.Question.Slots, SlotDigest{p.Slot, p.Value.Digest()})
	}
	return t
}

// Judge returns a *Violation unless the testimony proves that a proposer could have sent the Accept.
//
// The proof has three parts:
//   - No node uses the ballot: its start is below 2^32.
//   - The value rule holds for some quorum that has promised the ballot. That quorum casts no more votes under lower
//     ballots, so the verdict stays true.
//   - The ballot proposes nothing else in the slot. Most disks must reserve the slot for this value, so at most one of
//     two concurrent values passes. Reservations are in memory, so after a restart an acceptor reserves only under
//     ballots above the promise that it had.
func (t *Trial) Judge(reports []Testimony) error {
	reports = t.filterVoters(reports)
	digests := map[paxos.Slot]paxos.Digest{}
	for i, p := range t.Question.Slots {
		if other, twice := digests[p.Slot]; twice && other != p.Digest {
			return Violationf(RuleOneValue, "the message has two values for slot %d", p.Slot)
		}
		digests[p.Slot] = p.Digest
		if t.accept.Proposals[i].Value.Checksums {
			return Violationf(RuleChecksums, "the value for slot %d has checksums", p.Slot)
		}
		if t.isDuplicate(i, reports) {
			continue
		}
		if err := t.judgeBallot(reports); err != nil {
			return err
		}
		if err := t.judgeProposal(i, reports); err != nil {
			return err
		}
	}
	if end := logEnd(reports); t.accept.Chosen > end {
		return Violationf(RuleWatermark, "slot %d is not chosen, but the chosen watermark is %d", end, t.accept.Chosen)
	}
	return nil
}

// JudgeReserved returns a *Violation unless a quorum has reserved the slots for the Accept's values. Any two such
// quorums share an acceptor, so no other value passes under this ballot, at any acceptor or time.
func (t *Trial) JudgeReserved(reports []Testimony) error {
	reports = t.filterVoters(reports)
	if count(reports, func(w Testimony) bool { return w.Reserved }) >= t.majority() {
		return nil
	}
	for i, p := range t.Question.Slots {
		if !t.isDuplicate(i, reports) {
			return Violationf(RuleOneValue, "ballot %v may have proposed another value for slot %d: fewer than %d "+
				"acceptors can rule that out; one that has restarted since its promise cannot",
				t.accept.Ballot, p.Slot, t.majority())
		}
	}
	return nil
}

// majority is the size of a quorum for reservations. Two phase 1 quorums may be too small to intersect.
func (t *Trial) majority() int { return len(t.voters.Disks)/2 + 1 }

// filterVoters drops the testimony of disks that have no vote under the ballot, and counts each disk once.
func (t *Trial) filterVoters(reports []Testimony) (voters []Testimony) {
	for _, disk := range t.voters.Disks {
		i := slices.IndexFunc(reports, func(w Testimony) bool {
			return w.Disk == disk && len(w.Votes) == len(t.Question.Slots)
		})
		if i >= 0 {
			voters = append(voters, reports[i])
		}
	}
	return voters
}

// isDuplicate reports whether an acceptor has accepted proposal i already. The network may duplicate any message.
func (t *Trial) isDuplicate(i int, reports []Testimony) bool {
	same := Cast{t.accept.Ballot, t.Question.Slots[i].Digest}
	return slices.ContainsFunc(reports, func(w Testimony) bool { return w.Votes[i] == same })
}

// judgeBallot checks that the ballot is the person's own, and has finished phase 1. At least one acceptor must still
// hold exactly this promise. Any other that has since promised a higher ballot counts too, because it also refuses all
// lower ones.
func (t *Trial) judgeBallot(reports []Testimony) error {
	b, needed := t.accept.Ballot, max(int(t.voters.Read), t.majority())
	if b.Start >= HandIDs {
		return Violationf(RuleOwnBallot, "ballot %v with start %v may belong to a node", b, b.Start)
	}
	promised := count(reports, func(w Testimony) bool { return w.Promise == b })
	if promised == 0 || count(reports, func(w Testimony) bool { return !w.Promise.Less(b) }) < needed {
		return Violationf(RulePrepare, "ballot %v needs the promises of %d acceptors, and has %d; %d of %d answer",
			b, needed, promised, len(reports), len(t.voters.Disks))
	}
	return nil
}

// judgeProposal checks proposal i. P2c allows its value if there is a quorum of promises in which either no acceptor
// has voted, or the vote with the highest ballot is for that value. Any quorum will do, as it would for a proposer.
func (t *Trial) judgeProposal(i int, reports []Testimony) error {
	b, slot, digest := t.accept.Ballot, t.Question.Slots[i].Slot, t.Question.Slots[i].Digest
	if !t.voters.BegunBy(slot) {
		return Violationf(RuleSlot, "slot %d precedes configuration %d", slot, t.voters.Number)
	}
	var adopted paxos.Ballot // the highest ballot below b under which the value was accepted
	for _, w := range reports {
		switch vote := w.Votes[i]; {
		case slot < w.Floor:
			return Violationf(RuleSlot, "slot %d is chosen, and %s has truncated it", slot, w.Disk.Acceptor)
		case vote.Ballot == b:
			return Violationf(RuleOneValue, "%s has accepted another value for slot %d under ballot %v",
				w.Disk.Acceptor, slot, b)
		case vote.Digest == digest && vote.Ballot.Less(b) && adopted.Less(vote.Ballot):
			adopted = vote.Ballot
		}
	}
	// Count the acceptors that have promised b and have no vote above adopted. Among those that have promised b but
	// have such a vote, objector is the one with the highest; the error names it.
	agreeing, objector := 0, Testimony{}
	for _, w := range reports {
		switch {
		case w.Promise.Less(b):
		case !adopted.Less(w.Votes[i].Ballot):
			agreeing++
		case objector.Votes == nil || objector.Votes[i].Ballot.Less(w.Votes[i].Ballot):
			objector = w
		}
	}
	switch {
	case agreeing < int(t.voters.Read) && b.Less(objector.Votes[i].Ballot):
		return Violationf(RulePrepare, "ballot %v has overtaken ballot %v in slot %d at %s",
			objector.Votes[i].Ballot, b, slot, objector.Disk.Acceptor)
	case agreeing < int(t.voters.Read):
		return Violationf(RuleValue, "%s has accepted another value for slot %d under ballot %v",
			objector.Disk.Acceptor, slot, objector.Votes[i].Ballot)
	case adopted.IsZero():
		return t.judgeNewValue(t.accept.Proposals[i], reports)
	}
	return nil
}

// judgeNewValue checks a proposal whose value is the person's own choice. The value must not set what only a node may
// set: a later log time, an author (the mark of the leader that appended it), or a node's session.
func (t *Trial) judgeNewValue(p paxos.Proposal, reports []Testimony) error {
	if end := logEnd(reports); p.Slot > end+maxSlotGap {
		return Violationf(RuleSlot, "slot %d is more than %d above the first unused slot, %d", p.Slot, maxSlotGap, end)
	}
	now := t.voters.Time
	for _, w := range reports {
		now = max(now, w.Time)
	}
	if p.Value.Time > now {
		return Violationf(RuleTime, "the value for slot %d has time %d, and the log time is %d",
			p.Slot, p.Value.Time, now)
	}
	if p.Value.Author != 0 {
		return Violationf(RuleOwnSession, "the new value for slot %d has an author, which only a leader may set",
			p.Slot)
	}
	for _, c := range p.Value.Commands {
		switch {
		case c.Session == 0:
			return Violationf(RuleOwnSession, "slot %d has a command without a session, which only a learner may "+
				"propose first", p.Slot)
		case c.Session >= HandIDs:
			return Violationf(RuleOwnSession, "session %v in slot %d may belong to a client service", c.Session, p.Slot)
		}
	}
	return nil
}

// CheckVotes returns a *Violation unless w confirms all votes. w must answer QuestionOf(votes). An acceptor remembers
// only its last vote in a slot, so a later vote for the same value confirms an earlier one.
func CheckVotes(votes []paxos.Vote, w Testimony) error {
	for i, v := range votes {
		if i >= len(w.Votes) || v.Ballot.IsZero() || w.Votes[i].Ballot.Less(v.Ballot) ||
			w.Votes[i].Digest != v.Digest ||
			v.Value != nil && v.Value.Digest() != v.Digest {
			return Violationf(RuleVote, "%s does not confirm the vote for slot %d under ballot %v",
				cmp.Or(string(w.Disk.Acceptor), "the acceptor"), v.Slot, v.Ballot)
		}
	}
	return nil
}

// logEnd returns the first slot above all slots that the reporting acceptors have used.
func logEnd(reports []Testimony) paxos.Slot {
	end := paxos.Slot(1)
	for _, w := range reports {
		end = max(end, w.Highest+1, w.Floor)
	}
	return end
}

func count(reports []Testimony, match func(Testimony) bool) (n int) {
	for _, w := range reports {
		if match(w) {
			n++
		}
	}
	return n
}
