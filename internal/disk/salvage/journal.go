package salvage

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"paxos/internal/base/human"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// journal is a Source with the readable votes in the journal files (segments) of one acceptor's disk.
type journal struct {
	Source
	batches []batch // sorted by first slot, once all segments are read
	// damaged counts the parts of the segments that cannot be read.
	damaged int

	next   int     // the index of the first batch that vote has not opened
	opened []batch // the opened batches that may still have a wanted vote
}

// batch locates one write of the journal, and has the range of slots of its votes.
type batch struct {
	segment     *wal.DamagedSegment
	offset      int64
	first, last paxos.Slot
	records     []paxos.AcceptedRecord // nil until they are needed
}

// readJournals returns a source for each disk that the segments belong to. A binding is the pair of cluster id and disk
// id that a file carries. One directory may hold the files of several disks: a journal that was set aside has another
// disk id than the current one.
func readJournals(ctx context.Context, segments []*file, bindings []wal.Binding) (sources []*Source, _ error) {
	journals := map[wal.Binding]*journal{}
	for _, f := range segments {
		bindings = append(bindings, wal.BindingIn(f))
	}
	for _, f := range segments {
		part, segment := readSegment(f.File, f.size, bindings)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		} else if segment.Binding == (wal.Binding{}) && segment.Damaged == 0 {
			continue // it was never used
		}
		j := journals[segment.Binding]
		if j == nil {
			j = &journal{}
			j.Holding = Holding{Name: f.pattern(), Cluster: segment.Binding.Cluster, Store: segment.Binding.Store,
				Optional: f.isAside}
			j.Vote, j.Offer = j.vote, j.offer
			journals[segment.Binding], sources = j, append(sources, &j.Source)
		}
		j.batches, j.Votes = append(j.batches, part.batches...), append(j.Votes, part.Votes...)
		j.noteChosen(part.Chosen+1, part.History)
		if j.damaged += segment.Damaged; j.damaged > 0 {
			j.Damage = human.Count(j.damaged, "place") + " cannot be read"
		}
	}
	for _, j := range journals {
		slices.SortStableFunc(j.batches, func(a, b batch) int { return cmp.Compare(a.first, b.first) })
	}
	return sources, nil
}

// readSegment indexes the votes of one segment, and skips its damaged parts.
func readSegment(f *os.File, size int64, bindings []wal.Binding) (*journal, *wal.DamagedSegment) {
	j := &journal{}
	segment := wal.ReadDamagedSegment(f, size, bindings, func(offset int64, kind byte, payload []byte) {
		switch record, _ := paxos.DecodeRecord(paxos.RecordKind(kind), payload); record := record.(type) {
		case paxos.AcceptedRecord:
			j.noteVotes(offset, record)
		case paxos.FloorRecord:
			j.noteChosen(record.Floor, record.History)
		case paxos.HistoryRecord:
			j.noteChosen(record.History.Next, &record.History)
		}
	})
	for i := range j.batches {
		j.batches[i].segment = segment
	}
	return j, segment
}

func (j *journal) noteVotes(offset int64, record paxos.AcceptedRecord) {
	j.noteChosen(record.Chosen, nil)
	for _, p := range record.Proposals {
		if len(j.batches) == 0 || j.batches[len(j.batches)-1].offset != offset {
			j.batches = append(j.batches, batch{offset: offset, first: p.Slot})
		}
		b := &j.batches[len(j.batches)-1]
		b.first, b.last = min(b.first, p.Slot), max(b.last, p.Slot)
		j.AddVote(p.Slot, record.Ballot, &p.Value)
	}
}

// noteChosen records that the slots below next are chosen. history may be nil.
func (j *journal) noteChosen(next paxos.Slot, history *paxos.History) {
	if j.Chosen = max(j.Chosen, max(next, 1)-1); history.End() > j.History.End() {
		j.History = history
	}
}

func (b *batch) read() (records []paxos.AcceptedRecord) {
	b.segment.Batch(b.offset, func(kind byte, payload []byte) {
		record, _ := paxos.DecodeRecord(paxos.RecordKind(kind), slices.Clone(payload))
		if accepted, ok := record.(paxos.AcceptedRecord); ok {
			records = append(records, accepted)
		}
	})
	return records
}

// vote returns the value of the journal's vote for a slot under a ballot. It implements Source.Vote, whose slots ascend
// from call to call, so it keeps in memory only the batches that may hold this slot or a later one.
func (j *journal) vote(_ context.Context, slot paxos.Slot, ballot paxos.Ballot) (*paxos.Value, error) {
	for ; j.next < len(j.batches) && j.batches[j.next].first <= slot; j.next++ {
		j.opened = append(j.opened, j.batches[j.next])
	}
	j.opened = slices.DeleteFunc(j.opened, func(b batch) bool { return b.last < slot })
	for i := range j.opened {
		b := &j.opened[i]
		if b.records == nil {
			b.records = b.read()
		}
		for _, record := range b.records {
			at := slices.IndexFunc(record.Proposals, func(p paxos.Proposal) bool { return p.Slot == slot })
			if at >= 0 && record.Ballot == ballot {
				return &record.Proposals[at].Value, nil
			}
		}
	}
	return nil, fmt.Errorf("%s no longer has its vote for slot %d", j.Name, slot)
}

// offer implements Source.Offer: it fills holes, the values that the salvaged state lacks, from the votes' commands.
func (j *journal) offer(ctx context.Context, holes *Holes) error {
	for _, b := range j.batches {
		if holes.AreFilled() || ctx.Err() != nil {
			break
		}
		for _, record := range b.read() {
			for _, p := range record.Proposals {
				if err := holes.OfferVote(p.Slot, &p.Value); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
