package proposer

import (
	"slices"

	"paxos/paxos"
)

// trust decides whether a disk's messages count. Paxos assumes that disks never forget, but a disk may be a clone: one
// that was rolled back or copied. And after old copies of all disks were restored, one acceptor may hold a different
// log than the others. Counting its watermark, floor and votes would mix the two logs (docs/design/protocol.md,
// Histories). A disk is in dispute if its history conflicts with another disk's, and no quorum supports it.
type trust struct {
	// lives detects clones, by comparing the counts of starts and records (paxos.Life) in each disk's messages.
	lives     paxos.Lives
	histories paxos.Histories
	disputed  []paxos.StoreOf // the disks whose histories are in dispute
}

// checkDisk reports whether a member's message counts, and if not, whether its disk is a clone. A message does not
// count if its disk is in dispute or a clone, or if it predates the acceptor's latest known start.
func (t *trust) checkDisk(disk paxos.StoreOf, life paxos.Life) (counts, isClone bool) {
	if slices.Contains(t.disputed, disk) {
		return false, false
	}
	counts = t.lives.Hear(disk.Acceptor, disk.Store, life)
	return counts, !counts && t.lives.Why(disk.Acceptor, disk.Store) != ""
}

// recordHistory records the history of a member's disk, and reports whether that puts any further disk in dispute.
func (t *trust) recordHistory(disk paxos.StoreOf, h *paxos.History, c *paxos.Configuration) (isNewDispute bool) {
	before := t.disputed
	t.histories[disk], t.disputed = h, nil
	for _, disk := range c.ListedDisks() {
		if t.histories.Dispute(c, t.histories[disk]) {
			t.disputed = append(t.disputed, disk)
			isNewDispute = isNewDispute || !slices.Contains(before, disk)
		}
	}
	return isNewDispute
}

// disputes reports whether a disk of the acceptor is in dispute.
func (t *trust) disputes(id paxos.NodeID) bool {
	return slices.ContainsFunc(t.disputed, func(disk paxos.StoreOf) bool { return disk.Acceptor == id })
}

// evidence returns why a disk will never count again, or "". Either the disk is a clone, or its history conflicts with
// the histories of a quorum.
func (t *trust) evidence(disk paxos.StoreOf, c *paxos.Configuration) string {
	why := t.lives.Why(disk.Acceptor, disk.Store)
	if why == "" && t.disputes(disk.Acceptor) && t.histories.Refute(c, t.histories[disk]) {
		return paxos.OtherHistory
	}
	return why
}

// messageCounts reports whether a message from disk may count toward a quorum.
func (p *Proposer) messageCounts(disk paxos.StoreOf, life paxos.Life) bool {
	if !p.adoption.IsVoter(disk.Acceptor, disk.Store) {
		return false
	}
	counts, isClone := p.trust.checkDisk(disk, life)
	if isClone {
		p.emit(paxos.Event{Kind: paxos.EventRejected, Peer: disk.Acceptor, Reason: paxos.Cloned})
	}
	return counts
}

// noteHistory records a disk's history, which identifies its log. If that puts a disk in dispute, the proposer forgets
// what that disk may have told it: it gives up its ballot, and resets its chosen watermark and its surveys.
func (p *Proposer) noteHistory(disk paxos.StoreOf, h *paxos.History) {
	if !p.adoption.IsVoter(disk.Acceptor, disk.Store) || !p.trust.recordHistory(disk, h, p.adoption.Configuration) {
		return
	}
	if p.phase != Following {
		p.stepDown(paxos.Cloned)
	}
	p.proposals.Chosen = 1
	p.election.forgetSurveys()
}
