package crash

import (
	"bytes"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"paxos/acceptor"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file checks what an acceptor has recovered from its disk after a crash, against the writes that acceptorDriver
// has made. The error messages call such a write a "thing", and say "kept" for written and synced.

// acceptorState is the reference model of what an acceptor must remember.
type acceptorState struct {
	identity    paxos.Identity
	promise     paxos.Ballot
	floor       paxos.Slot
	highest     paxos.Slot // the highest slot ever voted in
	votes       map[paxos.Slot]vote
	history     paxos.History
	recordCount int // number of records ever appended to the journal
}

type vote struct {
	ballot paxos.Ballot
	value  paxos.Value
}

// stateAfter returns the expected state after the first n writes.
func (a *acceptorDriver) stateAfter(n int) acceptorState {
	m := acceptorState{floor: 1, votes: map[paxos.Slot]vote{}}
	for _, w := range a.writes[:n] {
		if w.identity != nil {
			m.identity = *w.identity
		}
		for _, rec := range w.records {
			m.apply(rec)
		}
	}
	for slot := range m.votes {
		if slot < m.floor {
			delete(m.votes, slot)
		}
	}
	return m
}

func (m *acceptorState) apply(rec paxos.Record) {
	m.recordCount++
	switch rec := rec.(type) {
	case paxos.PromisedRecord:
		m.promise = rec.Ballot
	case paxos.AcceptedRecord:
		m.promise = rec.Ballot
		for _, p := range rec.Proposals {
			m.votes[p.Slot] = vote{rec.Ballot, p.Value}
			m.highest = max(m.highest, p.Slot)
		}
	case paxos.FloorRecord:
		m.promise, m.floor = rec.Promise, rec.Floor
	case paxos.HistoryRecord:
		m.history = rec.History
	}
}

// checkRecovery compares the recovered state with the expected one, and expects the recovered state from then on.
func (a *acceptorDriver) checkRecovery(disk *node.Disk, found node.Found) error {
	if found.Mute != "" {
		return violationf("a disk that only lost its power may not vote: %s", found.Mute)
	}
	n, truncated, err := a.match(found, a.acked)
	if err != nil {
		return err
	}
	a.writes, a.acked, a.truncated = a.writes[:n:n], n, truncated
	if found.Identity.Standing == paxos.Blank {
		if disk.Starts() != 0 || a.starts.reported != 0 {
			return violationf("a blank disk counts %d starts, and %d were told before", disk.Starts(),
				a.starts.reported)
		}
		a.starts.attempts = 0
	} else if err := a.starts.check(disk.Starts()); err != nil {
		return err
	}
	if err := a.checkAcceptorState(found); err != nil {
		return err
	}
	return a.checkNoStrayFiles()
}

// match compares what an acceptor has recovered with a.writes. It returns n, how many of the writes reached the disk,
// which must be at least acked. truncated is how many of the first writes have since been deleted with their journal
// segments.
func (a *acceptorDriver) match(found node.Found, acked int) (n, truncated int, err error) {
	why := error(nil)
	for n := len(a.writes); n >= acked; n-- {
		if !reflect.DeepEqual(found.Identity, a.identityAfter(n)) {
			continue
		}
		truncated, err := a.countTruncated(found.Records, n)
		if err == nil {
			return n, truncated, nil
		}
		why = err
	}
	if why == nil {
		why = violationf("the identity is %+v", found.Identity)
	}
	return 0, 0,
		violationf("%d of %d things asked for were acknowledged, and the disk holds neither these nor the next: %v",
			acked, len(a.writes), why)
}

func (a *acceptorDriver) identityAfter(n int) paxos.Identity {
	for i := n - 1; i >= 0; i-- {
		if id := a.writes[i].identity; id != nil {
			return *id
		}
	}
	return paxos.Identity{}
}

// countTruncated returns how many of the first n writes have no records in have. Records may be missing only at the
// beginning, as after a truncation.
func (a *acceptorDriver) countTruncated(have []paxos.Record, n int) (truncated int, err error) {
	left := len(have)
	truncated = n
	for truncated > 0 && left > 0 {
		records := a.writes[truncated-1].records
		if len(records) > left {
			return 0, violationf("of the records of one batch, the %d last are there and %d are not", left,
				len(records)-left)
		}
		for i, rec := range records {
			if other := have[left-len(records)+i]; !sameRecord(rec, other) {
				return 0, lazyError(func() string {
					return fmt.Sprintf("where %+v was kept, there is %+v", rec, other)
				})
			}
		}
		left -= len(records)
		truncated--
	}
	if left > 0 {
		return 0, violationf("%d records that nobody kept", left)
	}
	if truncated < min(a.truncated, n) {
		return 0, violationf("records are there again that were found truncated")
	}
	return truncated, a.checkTruncation(truncated, n)
}

// lazyError is an error that is formatted only on demand. Most are never printed, because match tries several
// candidates and discards their errors.
type lazyError func() string

func (l lazyError) Error() string { return l() }

// checkTruncation returns an error unless a truncation may delete the writes a.writes[:truncated], given that n writes
// reached the disk. The deleted writes must precede the last FloorRecord, and must not hold the last vote of a slot at
// or above that floor.
func (a *acceptorDriver) checkTruncation(truncated, n int) error {
	floor, floorIndex, lastVote := paxos.Slot(0), 0, map[paxos.Slot]int{}
	for i, w := range a.writes[:n] {
		for _, rec := range w.records {
			switch rec := rec.(type) {
			case paxos.FloorRecord:
				floor, floorIndex = rec.Floor, i
			case paxos.AcceptedRecord:
				for _, p := range rec.Proposals {
					lastVote[p.Slot] = i
				}
			}
		}
	}
	isNeeded := func(p paxos.Proposal) bool { return p.Slot >= floor && lastVote[p.Slot] < truncated }
	for i, w := range a.writes[:truncated] {
		if i < a.truncated || w.identity != nil {
			continue
		}
		if i >= floorIndex {
			return violationf("the records of thing %d are missing, and the last floor is thing %d", i, floorIndex)
		}
		for _, rec := range w.records {
			if acc, ok := rec.(paxos.AcceptedRecord); ok && slices.ContainsFunc(acc.Proposals, isNeeded) {
				return violationf("votes at or above floor %d are missing: %+v", floor, acc)
			}
		}
	}
	return nil
}

func sameRecord(x, y paxos.Record) bool {
	a, ok1 := x.(paxos.AcceptedRecord)
	b, ok2 := y.(paxos.AcceptedRecord)
	if !ok1 || !ok2 {
		return reflect.DeepEqual(x, y)
	}
	return a.Ballot == b.Ballot && a.Chosen == b.Chosen &&
		slices.EqualFunc(a.Proposals, b.Proposals, func(p, q paxos.Proposal) bool {
			return p.Slot == q.Slot && sameValue(p.Value, q.Value)
		})
}

func sameValue(a, b paxos.Value) bool {
	if a.Time != b.Time || a.Author != b.Author || a.Checksums != b.Checksums {
		return false
	}
	return slices.EqualFunc(a.Commands, b.Commands, func(c, d paxos.Command) bool {
		return c.Session == d.Session && c.Sequence == d.Sequence && c.Confirmed == d.Confirmed &&
			c.Admitted == d.Admitted &&
			c.Client == d.Client && c.Key == d.Key && bytes.Equal(c.Body, d.Body)
	})
}

// checkAcceptorState builds a real acceptor from the recovered records, and compares its state with the model.
func (a *acceptorDriver) checkAcceptorState(found node.Found) error {
	config := acceptor.Config{Node: "a1", Seeds: seeds, Starts: paxos.Number(a.starts.reported), Run: 3,
		PageBytes: 1 << 20}
	role := acceptor.Recover(config, found.Identity, found.Records)
	want, have := a.stateAfter(len(a.writes)), role.Status()
	if role.Barred() {
		return violationf("the acceptor does not vote: %s", role.WhyNotVoting())
	}
	if have.Promise != want.promise || have.Floor != want.floor || have.Accepted != len(want.votes) ||
		have.Standing != want.identity.Standing {
		return violationf("the acceptor remembers promise %v, floor %d, %d votes as %v; it should %v, %d, %d as %v",
			have.Promise, have.Floor, have.Accepted,
			have.Standing, want.promise, want.floor, len(want.votes), want.identity.Standing)
	}
	if have.Life.Position != paxos.Number(want.recordCount) {
		return violationf("the acceptor stands at record %d, and its journal was given %d", have.Life.Position,
			want.recordCount)
	}
	if want.identity.Standing != paxos.Member {
		return nil
	}
	output := role.Step(paxos.Header{Node: "l1", Cluster: a.cluster, Config: seeds.Stamp()}.Envelope("a1",
		paxos.CatchUp{First: 1}))
	voted, ok := output.Send[0].Message.(paxos.Voted)
	if !ok || voted.More || len(voted.Votes) != len(want.votes) {
		return violationf("asked for its votes, the acceptor says %+v", output.Send[0].Message)
	}
	for _, v := range voted.Votes {
		if w, ok := want.votes[v.Slot]; !ok || w.ballot != v.Ballot || !sameValue(w.value, *v.Value) {
			return violationf("the acceptor remembers a vote that is not the one it gave: slot %d, ballot %v", v.Slot,
				v.Ballot)
		}
	}
	return nil
}

// checkNoStrayFiles checks that dropped data stays dropped, and that a crash leaves no stray files.
func (a *acceptorDriver) checkNoStrayFiles() error {
	segments := filesWithSuffix(a.mem, ".wal")
	if len(segments) > 0 && segments[0] < a.oldestSegment {
		return violationf("segment %s is there again, and the journal had dropped all before %s", segments[0],
			a.oldestSegment)
	}
	if slices.ContainsFunc(a.writes[:a.truncated], func(w atomicWrite) bool { return len(w.records) > 0 }) &&
		segments[0] == "0000000000000001.wal" {
		return violationf("records are gone, and the segment they were in is still there")
	}
	if temps := filesWithSuffix(a.mem, ".tmp"); len(temps) > 0 && a.acked > 0 {
		return violationf("%v is left of a crash", temps)
	}
	return nil
}

// nextSegmentName returns the name of the segment after name. An error may name that file instead of the damaged one:
// if a segment loses its last batch, of one sector, the only sign is that the next segment begins with an unexpected
// batch.
func nextSegmentName(name string) string {
	n, err := strconv.ParseUint(strings.TrimSuffix(path.Base(name), ".wal"), 16, 64)
	if err != nil {
		return path.Base(name)
	}
	return fmt.Sprintf("%016x.wal", n+1)
}

// checkDamaged checks a damaged disk: the acceptor must recover the same state, or refuse to vote and name a file. If a
// sector of the journal's last batch looks unwritten, the disk looks exactly as after a power cut, so that batch may be
// missing.
func (a *acceptorDriver) checkDamaged(mem *memfs.Disk, dmg damage) (verdict, error) {
	disk, found, err := node.OpenDisk(mem, dataDir, "a1", a.options())
	why := found.Mute
	if err != nil {
		why = err.Error()
	} else {
		defer func() { _ = disk.Close() }()
	}
	if why != "" {
		if !dmg.missing && !slices.ContainsFunc(dmg.files, func(f string) bool {
			return strings.Contains(why, path.Base(f)) || strings.Contains(why, nextSegmentName(f))
		}) {
			return "", violationf("%v was harmed, and the reason given is: %s", dmg.files, why)
		}
		if len(found.Records) > 0 {
			return "", violationf("a disk that may not vote gives %d records", len(found.Records))
		}
		return refusedDisk, nil
	}
	acked := len(a.writes)
	if dmg.unwritten {
		acked--
	}
	n, _, err := a.match(found, acked)
	if err != nil {
		return "", err
	}
	if disk.Starts() != a.starts.reported+1 {
		return "", violationf("the start counts as %d, after %d", disk.Starts(), a.starts.reported)
	}
	verdict := sameState
	if n < len(a.writes) {
		verdict = lastBatchLost
	}
	a.writes, a.acked = a.writes[:n:n], n
	return verdict, a.checkAcceptorState(found)
}
