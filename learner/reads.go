package learner

import (
	"math"
	"slices"

	"paxos/paxos"
)

// A learner serves linearizable reads without the leader (Charapko, Ailijiang, Demirbas: Linearizable Quorum Reads in
// Paxos, HotStorage 2019, section 3). It queries a quorum of acceptors for their highest accepted slot. Every write
// acknowledged before the query was accepted by a quorum. The two quorums share an acceptor, so no such write is above
// the highest slot in the replies. Two rules follow: a read uses only a query sent after the read arrived, and it waits
// until that slot is applied.
//
// Several queries may be in flight, so that a read need not wait for the reply to an earlier one. A reply to a query
// also counts for all earlier queries, because their reads had arrived before it was sent.

// maxQueries limits the queries in flight. Further reads stay queued.
const maxQueries = 32

// Times in ticks.
const (
	queryRetry  = 20  // timeout of a query to all acceptors
	quorumRetry = 2   // timeout of a query to one quorum
	quietTicks  = 5   // after this long without writes, queries go to one quorum only
	finishRetry = 8   // interval of Finish requests for a slot that blocks reads
	idleQuery   = 100 // interval of the queries that measure the state's age while nobody reads
)

// A query that serves at least minQuorumReads reads may go to just one quorum. A query for fewer reads goes to all
// acceptors, so that one acceptor's pause, such as a garbage collection, does not delay them.
const minQuorumReads = 8

// reads holds the reads that wait, and decides which queries they need. The handlers are in queries.go.
type reads struct {
	clock     int64        // the latest monotonic time that the node has told the learner
	freshAt   int64        // the state holds every write acknowledged before this time
	number    paxos.Number // of the latest query
	idleTicks int          // ticks since the latest query started

	queued         []reader // waiting for the next query
	inflight       []*query // waiting for a quorum of replies, oldest first
	answered       []query  // waiting for their slot to be applied
	lastReplyCount int      // how many disks answered the previous query, if it timed out; only for refusals

	// lastQuorum lists the disks that answered the last query. The next query may go to these disks only. The list is
	// empty unless nothing was written for quietTicks, because a busy disk may delay its reply until a sync ends.
	lastQuorum  []paxos.StoreOf
	highest     paxos.Slot // the result of the last answered query
	highestTick int        // when that result last changed
}

// reader is a waiting AskRead, which may stand for several reads.
type reader struct {
	to       paxos.NodeID // the node or local caller that asked
	deadline int          // the tick at which the read is refused
	reads    int          // how many reads it stands for
}

// query is one Highest request to the acceptors, shared by a batch of readers.
type query struct {
	number     paxos.Number
	readers    []reader
	applied    paxos.Slot // the applied watermark at the first send
	started    int64      // clock time at or before the first send
	sentTick   int        // of the latest send
	timeout    int        // ticks from sentTick to the next send
	finishTick int        // when the quorum replied, or Finish was last requested

	replies map[paxos.StoreOf]paxos.Number // the configuration number of each disk's promise
	highest paxos.Slot                     // the highest slot in the replies
}

func (q *query) countReads() (n int) {
	for _, r := range q.readers {
		n += r.reads
	}
	return n
}

func (q *query) answeredBy(disk paxos.StoreOf) bool {
	_, ok := q.replies[disk]
	return ok
}

// hasQuorum reports whether the replies cover every slot chosen before the query. A Read quorum (the size of a
// phase 1 quorum) of a configuration must answer. None of those disks may have promised a ballot of a later
// configuration. That proves that no later configuration has chosen anything.
//
// While c has not begun to choose values (c.Since is 0), the previous configuration may still do so. A Read quorum of
// the previous configuration must then answer (docs/design/membership.md, Learners).
func (q *query) hasQuorum(c *paxos.Configuration) bool {
	isLatest := func(m *paxos.Configuration) bool {
		return m.Count(func(disk paxos.StoreOf) bool {
			promised, ok := q.replies[disk]
			return ok && promised <= m.Number
		}) >= int(m.Read)
	}
	if c.Since != 0 {
		return isLatest(c)
	}
	return isLatest(c.Before) || isLatest(c) && c.Before.Count(q.answeredBy) >= int(c.Before.Read)
}

func (r *reads) waiting() int {
	n := len(r.queued)
	for _, q := range r.inflight {
		n += len(q.readers)
	}
	for _, q := range r.answered {
		n += len(q.readers)
	}
	return n
}

// admit reports whether the state is no older than m.MaxAge, and otherwise queues the read. A MaxAge of math.MaxInt64
// accepts any state; the caller only wants to know its age.
func (r *reads) admit(from paxos.NodeID, m paxos.AskRead, now int) bool {
	r.clock = max(r.clock, m.At)
	if m.MaxAge == math.MaxInt64 || m.MaxAge > 0 && r.freshAt > 0 && m.At-r.freshAt <= m.MaxAge {
		return true
	}
	r.queued = append(r.queued, reader{from, now + max(1, m.Ticks), max(1, m.Reads)})
	return false
}

// needsQuery reports whether reads are queued, or the state's age is due to be measured.
func (r *reads) needsQuery() bool {
	return len(r.queued) > 0 || len(r.inflight) == 0 && r.idleTicks >= idleQuery && r.clock != 0
}

// start begins one query for all queued reads.
func (r *reads) start(applied paxos.Slot) *query {
	r.number++
	q := &query{number: r.number, started: r.clock, readers: r.queued, applied: applied,
		replies: map[paxos.StoreOf]paxos.Number{}}
	r.inflight, r.queued, r.idleTicks = append(r.inflight, q), nil, 0
	return q
}

// prepareSend records that q is sent now, and returns the disks to ask. While nothing is written, it returns only the
// quorum that replied last, unless needsAll is set or the query serves few reads (see minQuorumReads). If that quorum
// stays silent, the query is resent to all acceptors.
func (r *reads) prepareSend(q *query, c *paxos.Configuration, needsAll bool, now int) []paxos.StoreOf {
	if n := q.countReads(); len(r.lastQuorum) == 0 || n > 0 && n < minQuorumReads || needsAll {
		q.sentTick, q.timeout = now, queryRetry
		return c.ListedDisks()
	}
	q.sentTick, q.timeout = now, quorumRetry
	return r.lastQuorum
}

// recordReply counts a disk's reply for its query, and for all earlier ones.
// m.Question is the number of that query, and m.Bound the configuration number of the disk's promise.
func (r *reads) recordReply(disk paxos.StoreOf, m *paxos.HighestIs) {
	last := slices.IndexFunc(r.inflight, func(q *query) bool { return q.number == m.Question })
	for _, q := range r.inflight[:last+1] {
		if q.number == m.Question || !q.answeredBy(disk) { // an earlier query keeps its own reply, which is not higher
			q.replies[disk] = m.Bound
			q.highest = max(q.highest, m.Slot)
		}
	}
}

// withdraw forgets a disk's replies.
func (r *reads) withdraw(disk paxos.StoreOf) {
	for _, q := range r.inflight {
		delete(q.replies, disk)
	}
}

// noteAnswered makes the reads of a query that a quorum has answered wait for its slot.
func (r *reads) noteAnswered(q *query, c *paxos.Configuration, now int) {
	// The disks of c need not have the slots up to c.At, the slot of the last change of members, and c may be newer
	// than all replies to q.
	q.highest = max(q.highest, c.At)
	r.lastQuorum = r.lastQuorum[:0]
	if q.highest != r.highest {
		r.highest, r.highestTick = q.highest, now
	}
	if now-r.highestTick >= quietTicks {
		for _, disk := range c.ListedDisks() {
			if q.answeredBy(disk) {
				r.lastQuorum = append(r.lastQuorum, disk)
			}
		}
	}
	q.finishTick = now
	r.answered = append(r.answered, *q)
	r.lastReplyCount = 0
}

func (r *reads) isOverdue(now int) bool {
	return slices.ContainsFunc(r.inflight, func(q *query) bool { return now-q.sentTick >= q.timeout })
}

// requeue moves the reads of the queries in flight back to the queue, if other reads are queued because maxQueries was
// reached. It reports whether it did. One new query can then serve all these reads.
func (r *reads) requeue() bool {
	if len(r.lastQuorum) > 0 || len(r.queued) == 0 {
		return false
	}
	var readers []reader
	for _, q := range r.inflight {
		readers = append(readers, q.readers...)
	}
	r.lastReplyCount, r.queued, r.inflight = len(r.inflight[0].replies), append(readers, r.queued...), nil
	return true
}

// needsFinish reports whether to ask the proposers to finish a slot that blocks reads. stalled is the number of ticks
// since the learner last applied a slot. It waits until the learner has stalled for finishRetry, because Finish makes
// the leader propose old slots ahead of new commands.
func (r *reads) needsFinish(stalled, now int) bool {
	for i := range r.answered {
		if q := &r.answered[i]; len(q.readers) > 0 && min(now-q.finishTick, stalled) >= finishRetry {
			q.finishTick = now
			return true
		}
	}
	return false
}

// refusal is the answer to a read that has reached its deadline.
type refusal struct {
	to paxos.NodeID
	paxos.ReadIs
}

// expire removes the reads that have reached their deadline, and returns their refusals. next is the first slot that is
// not applied. A read never falls back to an older state.
func (r *reads) expire(next paxos.Slot, now int) (refused []refusal) {
	dropExpired := func(readers []reader, why paxos.ReadIs) []reader {
		return slices.DeleteFunc(readers, func(r reader) bool {
			if now >= r.deadline {
				refused = append(refused, refusal{r.to, why})
			}
			return now >= r.deadline
		})
	}
	answering := r.lastReplyCount
	for _, q := range r.inflight {
		answering = max(answering, len(q.replies))
		q.readers = dropExpired(q.readers, paxos.ReadIs{Answering: answering})
	}
	r.queued = dropExpired(r.queued, paxos.ReadIs{Answering: answering})
	for i := range r.answered {
		q := &r.answered[i]
		q.readers = dropExpired(q.readers, paxos.ReadIs{Answering: len(q.replies), Missing: next})
	}
	// Drop queries without readers, except the latest.
	if n := len(r.answered); n > 1 {
		r.answered = slices.DeleteFunc(r.answered, func(q query) bool {
			return len(q.readers) == 0 && q.number != r.answered[n-1].number
		})
	}
	return refused
}
