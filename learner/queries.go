package learner

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// These handlers send the queries of reads.go, and allow or refuse the reads. A query asks the acceptors for their
// highest accepted slots. A read is allowed once the highest slot in a quorum's replies is applied, that is, below
// l.next.
//
// Queries also check that the learner and the acceptors have the same log, which may be false after old copies of disks
// were put back. They compare histories. An era is a run of slots whose values come from one leader, and a history is
// the list of a log's eras, which identifies that log. The learner's history is "vouched for" once a quorum of
// acceptors has stored it. No read is allowed before that.

// HasWaitingReads reports whether a read waits. Its timeout is counted in ticks, which must then come on time.
func (l *Learner) HasWaitingReads() bool { return l.reads.waiting() > 0 }

// handleAskRead allows a read at once if the state is as fresh as the read demands. Otherwise the read is queued for
// the next query.
func (l *Learner) handleAskRead(from paxos.NodeID, m paxos.AskRead) {
	if l.reads.admit(from, m, l.tick) {
		l.send(from, paxos.ReadIs{Ready: true, Since: l.reads.freshAt})
	}
}

// startQuery sends one query for all queued reads. It also sends a query without reads if the history is not vouched
// for yet.
func (l *Learner) startQuery() {
	r := &l.reads
	if len(r.inflight) >= maxQueries || !l.isMember() {
		return
	}
	if !r.needsQuery() && !l.needsHistoryQuery() {
		return
	}
	if len(r.queued) > 0 {
		l.emit(paxos.Event{Kind: paxos.EventRead, Count: len(r.queued)})
	}
	l.sendQuery(r.start(l.next))
}

// needsHistoryQuery reports whether a query must ask the acceptors to store the learner's history. A query that is in
// flight does that already, unless a new era has begun since it was sent.
func (l *Learner) needsHistoryQuery() bool {
	return (len(l.reads.inflight) == 0 || l.vouching.hasNewEra(l.history())) && !l.isVouched()
}

// sendQuery asks the acceptors for their highest slots.
func (l *Learner) sendQuery(q *query) {
	own, isVouched := l.history(), l.isVouched()
	l.vouching.noteQuery(own)
	for _, disk := range l.reads.prepareSend(q, l.known.Configuration, !isVouched, l.tick) {
		// A disk that has answered is asked again only while the history is not vouched for, or while the replies lack
		// a slot that this learner has applied.
		if !q.answeredBy(disk) || !isVouched || l.isAheadOfReplies(q) {
			m := l.vouching.newHighest(disk, own, isVouched)
			// The reply repeats this number, and so is matched to its query.
			m.Question = q.number
			l.send(disk.Acceptor, m)
		}
	}
}

// handleHighestIs handles an acceptor's reply to a query. The reply counts for reads only if it comes from a valid
// voter (a member's disk that is not a clone), and that disk's history is not in dispute.
func (l *Learner) handleHighestIs(from paxos.NodeID, m paxos.HighestIs) {
	disk, isValidVoter := paxos.StoreOf{Acceptor: from, Store: m.Store}, l.checkVoter(from, m.Store, m.Life)
	l.noteHistory(disk, &m, isValidVoter)
	if !isValidVoter || l.historyConflictsWith(disk) || !l.trustsHistory(m.History) {
		return
	}
	r, c := &l.reads, l.known.Configuration
	r.recordReply(disk, &m)
	r.inflight = slices.DeleteFunc(r.inflight, func(q *query) bool {
		if len(q.replies) == 0 || !q.hasQuorum(c) {
			return false
		}
		// The learner has applied slots that these disks lack. Wait for the other disks. If all lack the slots, the
		// acceptors have lost writes, and the learner must stop.
		if l.isAheadOfReplies(q) {
			if c.Count(q.answeredBy) == len(c.Disks) {
				l.failHistory(fmt.Sprintf("the log of all acceptors ends at slot %d", q.highest))
			}
			return false
		}
		r.noteAnswered(q, c, l.tick)
		// Note that this slot exists, so that the learner fetches it even if its votes never arrive.
		l.highestSeen = max(l.highestSeen, q.highest)
		return true
	})
	l.releaseReads()
}

// releaseReads allows the reads whose slot is applied, if the history is vouched for.
func (l *Learner) releaseReads() {
	r := &l.reads
	r.answered = slices.DeleteFunc(r.answered, func(q query) bool {
		if q.highest >= l.next || !l.isVouched() {
			return false
		}
		for disk := range q.replies {
			// The learner has applied more slots since this disk replied, and their histories now conflict. The reply
			// is void, so the reads need a new query.
			if l.historyConflictsWith(disk) {
				r.queued = append(r.queued, q.readers...)
				return true
			}
		}
		r.freshAt = max(r.freshAt, q.started)
		for _, reader := range q.readers {
			l.send(reader.to, paxos.ReadIs{Ready: true, Since: q.started})
		}
		return true
	})
}

// tickReads resends the query, asks the proposers to finish slots that block reads, and refuses reads at their
// deadline.
func (l *Learner) tickReads() {
	r := &l.reads
	if r.idleTicks++; r.isOverdue(l.tick) {
		l.resendQuery()
	}
	if r.needsFinish(l.catchUp.stalledTicks, l.tick) {
		l.requestFinish()
	}
	for _, refused := range r.expire(l.next, l.tick) {
		// The refusal names the size of the quorum. Until the cluster is known, that is a majority of the initial
		// acceptors.
		if refused.Needed = l.cfg.Seeds.Quorum(); l.hasJoined() {
			refused.Needed = int(l.known.Configuration.Read)
		}
		l.send(refused.to, refused.ReadIs)
	}
}

// resendQuery sends the newest query again, to all acceptors. The replies serve all queries.
func (l *Learner) resendQuery() {
	r := &l.reads
	if r.requeue() {
		l.startQuery()
		return
	}
	r.lastQuorum = r.lastQuorum[:0]
	newest := r.inflight[len(r.inflight)-1]
	l.sendQuery(newest)
	for _, q := range r.inflight {
		q.sentTick, q.timeout = newest.sentTick, newest.timeout
	}
}
