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

func tailAfterSlot4() *tail { return tailAt(testTimeline, pageAtSecond(0, pageOf(5, 0))) }

// flushLastSegment closes the open segment, and returns it.
func flushLastSegment(t *tail) *Segment {
	t.flush()
	return t.closed[len(t.closed)-1]
}

// sampleSegment returns a segment of the slots 5 and 6, and its file's content. The entries are 8 s and 1 s old when
// they arrive at second 100.
func sampleSegment(t testing.TB, recipients ...age.Recipient) (*Segment, []byte) {
	tail := tailAfterSlot4()
	testutil.Must(t, tail.add(pageAtSecond(100, pageOf(5, 9000, 1000, 8000))))
	compressor, err := zstd.NewWriter(nil)
	testutil.Must(t, err)
	s := flushLastSegment(tail)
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
		t.Error("it can be read without its key")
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
			t.Fatalf("%s with %q: %v", f.Name(), content, err)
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
			t.Errorf("%d entries and %d times", len(got.Entries), len(got.Times))
		}
	})
}

func TestTailDatesEntriesByTheLogsTime(t *testing.T) {
	s, _ := sampleSegment(t)
	for i, chosen := range []time.Time{timeOf(92), timeOf(99)} {
		if late := s.Times[i].Sub(chosen); late < 0 || late > 2*timeError {
			t.Errorf("the entry of %v has the time %v", chosen, s.Times[i])
		}
	}
}

func TestTailDatesEntryAfterLastEmptyPoll(t *testing.T) {
	tail := tailAfterSlot4()
	testutil.Must(t, tail.add(pageAtSecond(5000, pageOf(5, 0))), tail.add(pageAtSecond(5001, pageOf(5, 3_600_000, 1))))
	if got := flushLastSegment(tail).Time; got.Before(timeOf(5000)) {
		t.Errorf("its time is %v", got)
	}
}

func TestTailFollowsAClockThatIsSetBack(t *testing.T) {
	tail := tailAfterSlot4()
	testutil.Must(t, tail.add(pageAtSecond(9_000_000, pageOf(5, 1, 1))), tail.add(pageAtSecond(100, pageOf(6, 2, 2))))
	if got := flushLastSegment(tail); got.First != 6 || got.Time.After(timeOf(101)) {
		t.Errorf("the last segment is %s", got.Name())
	}
}

func TestTailEndsASegmentWithItsEra(t *testing.T) {
	tail, page := tailAfterSlot4(), pageOf(5, 2, 1, 2)
	page.Entries[1].Value.Author, page.History.Eras = 3, paxos.ExtendEras(page.History.Eras, 6, 3)
	testutil.Must(t, tail.add(pageAtSecond(1, page)))
	last := flushLastSegment(tail)
	if last.First != 6 || last.Era == tail.closed[1].Era || tail.closed[1].Era != tail.closed[0].Era {
		t.Errorf("%s follows %s", last.Name(), tail.closed[1].Name())
	}
}

func TestProgressIgnoresFileTimesInTheFuture(t *testing.T) {
	p := progress{timeline: testTimeline, last: *segmentFile(6, 9000)}
	p.endListing(Catalog{baseFile(5), &p.last}, timeOf(100))
	p.noteReached(checkpoint{9001, timeOf(100)})
	if a := p.report("place", timeOf(700)); a.Age != 600 {
		t.Errorf("%+v", a)
	}
}

func TestTailRefusesAnotherLog(t *testing.T) {
	otherCluster, otherAuthor, rolledBack, lagging := pageOf(5, 0, 1), pageOf(5, 0, 1), pageOf(3, 0), pageOf(3, 0)
	otherCluster.Cluster, lagging.IsLatest = paxos.ClusterID{2}, false
	otherAuthor.History.Eras = paxos.ExtendEras(nil, 1, 3)
	for _, page := range []client.LogPage{otherCluster, otherAuthor, rolledBack} {
		if err := tailAfterSlot4().add(pageAtSecond(1, page)); !errors.Is(err, errForked) {
			t.Errorf("%+v: %v", page, err)
		}
	}
	tail := tailAfterSlot4()
	if testutil.Must(t, tail.add(pageAtSecond(1, lagging))); tail.reached != (checkpoint{}) {
		t.Errorf("a learner that lags confirms %+v", tail.reached)
	}
}
