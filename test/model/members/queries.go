package members

import "fmt"

const maxQueries = 4

// queryModel is a learner with several read queries in flight, in one configuration. A query asks each acceptor (disk)
// for the highest slot that it has accepted. A reply counts for its own query and for all earlier ones. Queries and
// replies may be lost, late, repeated or out of order.
//
// It shows that a read uses only replies that were made after the read arrived. The model of reads during a change of
// members (reads.go) relies on that.
type queryModel struct {
	quorums
	slots, queries int8
	bug            bug
}

type queryState struct {
	highest [maxDisks]int8 // the highest slot that each disk has accepted
	sent    int8           // how many queries were sent
	queries [maxQueries]query
}

type query struct {
	mustSee int8           // the highest slot that was chosen when its last read arrived
	replied set            // the disks that have sent a reply
	replies [maxDisks]int8 // the slots in these replies
	// counted are the disks whose reply the learner has received and counted for this query.
	counted set
	highest int8 // the query's reads wait for this slot
}

func (m *queryModel) start() queryState { return queryState{} }

// chosen returns the highest chosen slot.
func (m *queryModel) chosen(s *queryState) int8 {
	for slot := m.slots; ; slot-- {
		var voters set
		for d := range m.disks.members() {
			if s.highest[d] >= slot {
				voters |= singleton(d)
			}
		}
		if m.canWrite(voters) {
			return slot
		}
	}
}

func (m *queryModel) steps(s queryState, next stepFunc[queryState]) {
	if after := s; s.sent < m.queries {
		after.queries[s.sent].mustSee = m.chosen(&s)
		after.sent++
		next(optional, after, "a read arrives, and query %d is sent", s.sent)
	}
	if after := s; m.bug == readJoinsQuery && s.sent > 0 && !m.canRead(s.queries[s.sent-1].counted) {
		after.queries[s.sent-1].mustSee = m.chosen(&s)
		next(optional, after, "a read arrives, and joins query %d", s.sent-1)
	}
	for d := range m.disks.members() {
		if after := s; s.highest[d] < m.slots {
			after.highest[d]++
			next(optional, after, "%v accepts slot %d", singleton(d), after.highest[d])
		}
		for i := range s.sent {
			after := s
			after.queries[i].replied |= singleton(d)
			after.queries[i].replies[d] = s.highest[d]
			next(guaranteed, after, "%v replies to query %d with slot %d", singleton(d), i, s.highest[d])
			if s.queries[i].replied.has(d) {
				next(guaranteed, m.count(s, i, d), "the reply of %v to query %d arrives", singleton(d), i)
			}
		}
	}
}

// count returns the state after the learner has received the reply of disk d to the query with the given number. The
// reply counts for that query, and for each earlier one that lacks a reply of d. A query that has its quorum no longer
// changes.
func (m *queryModel) count(s queryState, number int8, d int) queryState {
	for i := range s.sent {
		q := &s.queries[i]
		if m.canRead(q.counted) || i > number && m.bug != earlierReplyCounts || i != number && q.counted.has(d) {
			continue
		}
		q.counted |= singleton(d)
		if i == number || m.bug != laterSlotIgnored {
			q.highest = max(q.highest, s.queries[number].replies[d])
		}
	}
	return s
}

func (m *queryModel) violation(s queryState) string {
	for i, q := range s.queries {
		if m.canRead(q.counted) && q.highest < q.mustSee {
			return fmt.Sprintf("a read of query %d at %v misses slot %d", i, q.counted, q.mustSee)
		}
	}
	return ""
}
