package acceptor

import (
	"fmt"
	"slices"

	"paxos/internal/base/dense"
	"paxos/paxos"
)

// pageSlots limits the entries in a page, because the acceptor cannot vote while it reads entries from the journal.
const pageSlots = 512

// cachedSlots limits the values in memory. A small value takes several times its size there.
const cachedSlots = 2 * pageSlots

// Shelf reads accepted values back from the acceptor's journal. Once a value is synced, Value must return it
// unchanged until its slot is truncated.
type Shelf interface {
	// Value returns the value accepted in slot under ballot.
	Value(slot paxos.Slot, ballot paxos.Ballot) (paxos.Value, error)
}

// voteLog implements Votes. It keeps the newest values in memory, and reads older ones from the journal, because only
// lagging nodes ask for them.
type voteLog struct {
	cfg logConfig

	votes   dense.Map[paxos.Slot, storedVote]
	slots   []paxos.Slot  // the keys of votes, sorted
	bytes   int           // of all values
	highest paxos.Slot    // the highest accepted slot
	floor   paxos.Slot    // all slots below it are chosen and truncated
	chosen  paxos.Slot    // all slots below it are chosen; a hint, which a restart may lose
	time    paxos.LogTime // the latest log time of any accepted value

	cachedBytes int        // of the values in memory
	cached      []cacheKey // in the order of eviction; empty without a journal
	failure     error      // the first failure to read a value from the journal
}

// logConfig holds the settings of a voteLog. pageBytes limits the values in one page, the votes that one message
// carries. keepBytes limits the values in memory. If journal is nil, all values stay in memory.
type logConfig struct {
	journal              Shelf
	pageBytes, keepBytes int
}

// storedVote is the last vote in a slot.
type storedVote struct {
	ballot paxos.Ballot
	digest paxos.Digest
	author paxos.Number // identifies the leader that first proposed the value; see history.go
	size   int          // of the value, in bytes
	value  *paxos.Value // nil once evicted
}

type cacheKey struct {
	slot   paxos.Slot
	ballot paxos.Ballot
}

func newVoteLog(cfg logConfig) voteLog {
	return voteLog{cfg: cfg, floor: 1}
}

// Last implements Votes.
func (l *voteLog) Last(slot paxos.Slot) paxos.Vote {
	v, _ := l.votes.Get(slot)
	return paxos.Vote{Slot: slot, Ballot: v.ballot, Digest: v.digest}
}

// Put implements Votes.
func (l *voteLog) Put(vote paxos.Vote) {
	old, had := l.votes.Get(vote.Slot)
	if !had {
		i, _ := slices.BinarySearch(l.slots, vote.Slot)
		l.slots = slices.Insert(l.slots, i, vote.Slot)
	}
	l.uncache(&old)
	value := *vote.Value // the pointer would keep all values of its message in memory
	v := storedVote{ballot: vote.Ballot, digest: vote.Digest, author: value.Author, size: value.Size(), value: &value}
	l.votes.Set(vote.Slot, v)
	if l.cachedBytes += v.size; l.cfg.journal != nil {
		l.cached = append(l.cached, cacheKey{vote.Slot, v.ballot})
	}
	l.bytes += v.size - old.size
	l.highest = max(l.highest, vote.Slot)
	l.time = max(l.time, value.Time)
}

// From implements Votes. It returns one page of the votes from the slot first on, the slot at which the next page
// begins, and whether more votes follow. A page is limited by pageBytes and pageSlots, but its first entry always fits.
func (l *voteLog) From(first paxos.Slot) (entries []paxos.Entry, next paxos.Slot, more bool) {
	i, _ := slices.BinarySearch(l.slots, first)
	next = max(first, l.floor)
	size := 0
	for _, slot := range l.slots[i:] {
		v, _ := l.votes.Get(slot)
		if size += v.size; (size > l.cfg.pageBytes && len(entries) > 0) || len(entries) == pageSlots {
			return entries, next, true
		}
		entries = append(entries, paxos.Entry{Slot: slot, Ballot: v.ballot, Value: l.load(slot, &v)})
		if next = slot + 1; l.failure != nil {
			break // the node stops without sending the page
		}
	}
	return entries, next, false
}

// page returns a page of votes for a learner. Without values, it does not read the journal.
func (l *voteLog) page(first paxos.Slot, withValues bool) paxos.Voted {
	m := paxos.Voted{First: first, Next: max(first, l.floor), Floor: l.floor}
	if withValues {
		var entries []paxos.Entry
		entries, m.Next, m.More = l.From(first)
		m.Votes = make([]paxos.Vote, len(entries))
		for i := range entries {
			m.Votes[i] = l.Last(entries[i].Slot)
			m.Votes[i].Value = &entries[i].Value
		}
		return m
	}
	i, _ := slices.BinarySearch(l.slots, first)
	end := min(i+pageSlots, len(l.slots))
	m.More, m.Votes = end < len(l.slots), make([]paxos.Vote, 0, end-i)
	for _, slot := range l.slots[i:end] {
		m.Votes, m.Next = append(m.Votes, l.Last(slot)), slot+1
	}
	return m
}

// peek returns the vote in a slot. It reports false if there is no vote, or if the value is no longer in memory and is
// too large to read quickly from the journal.
func (l *voteLog) peek(slot paxos.Slot) (paxos.Entry, bool) {
	const quickBytes = 32 << 10
	v, voted := l.votes.Get(slot)
	if !voted || v.value == nil && v.size > quickBytes {
		return paxos.Entry{}, false
	}
	return paxos.Entry{Slot: slot, Ballot: v.ballot, Value: l.load(slot, &v)}, true
}

// raiseChosen adopts a leader's chosen watermark (all slots below it are chosen), but not beyond the end of this log. A
// new leader starts at the highest watermark in its quorum, so too high a watermark would make it skip slots.
func (l *voteLog) raiseChosen(chosen paxos.Slot) {
	l.chosen = max(l.chosen, min(chosen, max(l.highest+1, l.floor)))
}

// truncate drops the votes in all slots below floor.
func (l *voteLog) truncate(floor paxos.Slot, time paxos.LogTime) {
	n, _ := slices.BinarySearch(l.slots, floor)
	for _, slot := range l.slots[:n] {
		v, _ := l.votes.Get(slot)
		l.uncache(&v)
		l.bytes -= v.size
	}
	l.votes.DeleteBelow(floor)
	l.slots = slices.Clone(l.slots[n:])
	l.floor = max(l.floor, floor)
	l.time = max(l.time, time)
}

// uncache drops a value from memory.
func (l *voteLog) uncache(v *storedVote) {
	if v.value != nil {
		l.cachedBytes, v.value = l.cachedBytes-v.size, nil
	}
}

// evict drops the oldest values from memory until the rest fit in keepBytes and cachedSlots. Call it only after Restore
// or at the end of a turn. Every evicted value is then on disk before the next message can ask for it.
func (l *voteLog) evict() {
	for ; len(l.cached) > 0; l.cached = l.cached[1:] {
		key := l.cached[0]
		v, has := l.votes.Get(key.slot)
		if !has || v.ballot != key.ballot {
			continue // truncated or superseded
		}
		if l.cachedBytes <= l.cfg.keepBytes && len(l.cached) <= cachedSlots {
			return
		}
		l.uncache(&v)
		l.votes.Set(key.slot, v)
	}
}

// load returns an accepted value from memory or from the journal. A value that is missing from the journal, or
// differs, is fatal: the acceptor voted for it.
func (l *voteLog) load(slot paxos.Slot, v *storedVote) paxos.Value {
	if v.value != nil {
		return *v.value
	}
	value, err := l.cfg.journal.Value(slot, v.ballot)
	if err == nil && value.Digest() != v.digest {
		err = fmt.Errorf("its digest is %v, want %v", value.Digest(), v.digest)
	}
	if err != nil && l.failure == nil {
		l.failure = fmt.Errorf("cannot read the value it accepted in slot %d: %w", slot, err)
	}
	return value
}
