package archive

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"paxos/client"
	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A segment is an archive file of log entries. The segmenter builds segments from the pages of the log that a follower
// polls, and estimates when each entry was proposed. An era is a run of slots with one Value.Author. Log times are in
// milliseconds.

const secret = "a secret value"

// pageOf returns a page whose entries begin at slot first and have the given log times. now is the log time of the
// page.
func pageOf(first paxos.Slot, now paxos.LogTime, times ...paxos.LogTime) client.LogPage {
	page := client.LogPage{Cluster: testTimeline.Cluster, Now: now, IsLatest: true, Revision: 7}
	for i, logTime := range times {
		page.Entries = append(page.Entries, paxos.Entry{Slot: first + paxos.Slot(i), Ballot: paxos.Ballot{Number: 1},
			Value: paxos.Value{Time: logTime, Author: 1, Commands: []paxos.Command{{Session: 1, Sequence: 1,
				Body: []byte(secret)}}}})
	}
	page.Watermark = first + paxos.Slot(len(times))
	page.History = &paxos.History{Next: page.Watermark, Eras: paxos.ExtendEras(nil, 1, 1)}
	return page
}

// pageAtSecond returns a page that was requested and arrived at the given second.
func pageAtSecond(second paxos.Slot, page client.LogPage) timedPage {
	return timedPage{page, timeOf(second), timeOf(second)}
}

func segmenterAfterSlot4() *segmenter {
	return segmenterAt(testTimeline, pageAtSecond(0, pageOf(5, 0)))
}

// flushLastSegment closes the open segment, and returns it.
func flushLastSegment(t *segmenter) *Segment {
	t.flush()
	return t.closed[len(t.closed)-1]
}

// sampleSegment returns a segment of the slots 5 and 6, and its file's content. The entries are 8 s and 1 s old when
// they arrive at second 100.
func sampleSegment(t testing.TB, recipients ...age.Recipient) (*Segment, []byte) {
	seg := segmenterAfterSlot4()
	testutil.Must(t, seg.add(pageAtSecond(100, pageOf(5, 9000, 1000, 8000))))
	compressor, err := zstd.NewWriter(nil)
	testutil.Must(t, err)
	s := flushLastSegment(seg)
	content, err := s.encode(compressor, recipients)
	testutil.Must(t, err)
	return s, content
}

func TestSegmentIsReadAsWritten(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	testutil.Must(t, err)
	want, content := sampleSegment(t, key.Recipient())
	got, err := decodeSegment(&want.File, content)
	if testutil.Must(t, err); bytes.Contains(content, []byte(secret)) ||
		!errors.Is(got.decodeEntries(nil), backups.ErrEncrypted) {
		t.Error("the encrypted segment can be read without its key")
	}
	testutil.Must(t, got.decodeEntries([]age.Identity{key}))
	if diff := cmp.Diff([]any{want.Entries, want.Times, want.History, want.Revision},
		[]any{got.Entries, got.Times, got.History, got.Revision}); diff != "" {
		t.Error(diff)
	}
}

func TestSegmentDetectsFlipsTruncationAndRenaming(t *testing.T) {
	s, content := sampleSegment(t)
	wantDamage := func(f *File, content []byte) {
		if _, err := decodeSegment(f, content); err == nil || errors.Is(err, errNewer) {
			t.Fatalf("decodeSegment(%s, %q) = %v, want damage", f.Name(), content, err)
		}
	}
	for i := range content {
		flipped := bytes.Clone(content)
		flipped[i] ^= 1
		wantDamage(&s.File, flipped)
		wantDamage(&s.File, content[:i])
	}
	wantDamage(segmentFile(7, 8), content)
}

func FuzzSegmentBody(f *testing.F) {
	s, _ := sampleSegment(f)
	f.Add(paxos.AppendEnvelope([]byte{2, 1, 1}, paxos.Envelope{Message: paxos.Chosen{Entries: s.Entries}}))
	f.Fuzz(func(t *testing.T, body []byte) {
		got := Segment{File: s.File}
		if got.decodeBody(body) == nil && (len(got.Entries) != 2 || len(got.Times) != 2) {
			t.Errorf("decoded %d entries and %d times, want 2 of each", len(got.Entries), len(got.Times))
		}
	})
}

func TestSegmenterDatesEntriesByLogTime(t *testing.T) {
	s, _ := sampleSegment(t)
	for i, chosen := range []time.Time{timeOf(92), timeOf(99)} {
		if late := s.Times[i].Sub(chosen); late < 0 || late > 2*timeError {
			t.Errorf("the entry chosen at %v is dated %v, want the same time or slightly later", chosen, s.Times[i])
		}
	}
}

func TestSegmenterDatesEntryAfterLastEmptyPoll(t *testing.T) {
	seg := segmenterAfterSlot4()
	testutil.Must(t, seg.add(pageAtSecond(5000, pageOf(5, 0))), seg.add(pageAtSecond(5001, pageOf(5, 3_600_000, 1))))
	if got := flushLastSegment(seg).Time; got.Before(timeOf(5000)) {
		t.Errorf("segment time = %v, want none before the empty poll at second 5000", got)
	}
}

func TestSegmenterFollowsAClockThatIsSetBack(t *testing.T) {
	seg := segmenterAfterSlot4()
	testutil.Must(t, seg.add(pageAtSecond(9_000_000, pageOf(5, 1, 1))), seg.add(pageAtSecond(100, pageOf(6, 2, 2))))
	if got := flushLastSegment(seg); got.First != 6 || got.Time.After(timeOf(101)) {
		t.Errorf("last segment = %s, want one from slot 6, dated by second 101", got.Name())
	}
}

func TestSegmenterEndsASegmentWithItsEra(t *testing.T) {
	seg, page := segmenterAfterSlot4(), pageOf(5, 2, 1, 2)
	page.Entries[1].Value.Author, page.History.Eras = 3, paxos.ExtendEras(page.History.Eras, 6, 3)
	testutil.Must(t, seg.add(pageAtSecond(1, page)))
	last := flushLastSegment(seg)
	if last.First != 6 || last.Era == seg.closed[1].Era || seg.closed[1].Era != seg.closed[0].Era {
		t.Errorf("%s follows %s, want a segment with a new era from slot 6", last.Name(), seg.closed[1].Name())
	}
}

func TestProgressIgnoresFileTimesInTheFuture(t *testing.T) {
	p := progress{timeline: testTimeline, last: *segmentFile(6, 9000)}
	p.endListing(Catalog{baseFile(5), &p.last}, timeOf(100))
	p.noteReached(checkpoint{9001, timeOf(100)})
	if a := p.report("place", timeOf(700)); a.Age != 600 {
		t.Errorf("report = %+v, want an age of 600 s", a)
	}
}

func TestSegmenterRefusesAnotherLog(t *testing.T) {
	otherCluster, otherAuthor, rolledBack, lagging := pageOf(5, 0, 1), pageOf(5, 0, 1), pageOf(3, 0), pageOf(3, 0)
	otherCluster.Cluster, lagging.IsLatest = paxos.ClusterID{2}, false
	otherAuthor.History.Eras = paxos.ExtendEras(nil, 1, 3)
	for _, page := range []client.LogPage{otherCluster, otherAuthor, rolledBack} {
		if err := segmenterAfterSlot4().add(pageAtSecond(1, page)); !errors.Is(err, errForked) {
			t.Errorf("add(%+v) = %v, want errForked", page, err)
		}
	}
	seg := segmenterAfterSlot4()
	if testutil.Must(t, seg.add(pageAtSecond(1, lagging))); seg.reached != (checkpoint{}) {
		t.Errorf("a page from a lagging learner set the checkpoint %+v, want none", seg.reached)
	}
}
