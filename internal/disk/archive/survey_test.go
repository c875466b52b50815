package archive

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Catalog.Survey computes what an archive's files can restore. A base is a full backup, and a segment holds log
// entries. A segment whose first slot is above its last is a mark, which records an idle log. A span is a base with the
// unbroken segments after it. An anchor is a base that makes older files unneeded.
//
// withTimeline(id, era, ...) assigns files to a timeline, which is one continuous log. Files with the same era hold the
// same log. An id that ends in x is a fork: the cluster had lost writes. timeOf(n) is the time of slot n, at second n.

// testNow is after all slots of these tests.
var testNow = timeOf(1000)

// randomCatalog returns the overlapping files of two timelines of one history. Some are missing or damaged.
func randomCatalog(rng *rand.Rand) (c Catalog) {
	const slots = 60
	for _, id := range []string{"0a", "0b"} {
		for first := paxos.Slot(1); first <= slots; {
			last := first + paxos.Slot(rng.IntN(8))
			c, first = append(c, withTimeline(id, "e", segmentFile(first, last),
				baseFile(paxos.Slot(1+rng.IntN(slots))))...), last+1
		}
	}
	c = c.Where(func(f *File) bool { return rng.IntN(6) < map[bool]int{true: 1, false: 4}[f.IsBase] })
	for _, f := range c {
		if rng.IntN(10) == 0 {
			f.Damage = "random damage"
		}
	}
	return c
}

// canRestore reports whether a slot can be restored. It is the slot-by-slot definition of a span.
func canRestore(c Catalog, slot paxos.Slot) bool {
	has := func(is func(*File) bool) bool {
		return slices.ContainsFunc(c, func(f *File) bool { return f.Damage == "" && is(f) })
	}
	return has(func(f *File) bool { return f.IsBase && f.Last == slot }) ||
		has(func(f *File) bool { return !f.IsBase && f.First <= slot && slot <= f.Last }) && canRestore(c, slot-1)
}

func surveyCoversSlot(s Survey, slot paxos.Slot) bool {
	return slices.ContainsFunc(s.Spans, func(s Span) bool { return s.Has(timeOf(slot)) })
}

func TestSpansAndGapsMatchTheRestorableSlots(t *testing.T) {
	rng := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c := randomCatalog(rng)
		survey := c.Survey(testNow)
		for slot := paxos.Slot(1); slot < 70; slot++ {
			inGap := slices.ContainsFunc(survey.Gaps(), func(g Gap) bool {
				return timeOf(slot).After(g.From) && timeOf(slot).Before(g.To)
			})
			if want := canRestore(c, slot); surveyCoversSlot(survey, slot) != want || want && inGap {
				t.Fatalf("survey is wrong about slot %d: restorable %v, in a gap %v; files %q",
					slot, want, inGap, describeFiles(c))
			}
		}
	}
}

func TestUnneededKeepsEveryMomentOfThePeriod(t *testing.T) {
	rng := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c, cutoff := randomCatalog(rng), paxos.Slot(1+rng.IntN(70))
		unneeded, anchors := c.Survey(testNow).Unneeded(timeOf(cutoff))
		kept := c.Where(func(f *File) bool { return !slices.Contains(unneeded, f) })
		for slot := cutoff; slot < 70; slot++ {
			if canRestore(c, slot) != canRestore(kept, slot) {
				t.Fatalf("pruning loses slot %d with cutoff %d: files %q, kept %q", slot, cutoff,
					describeFiles(c), describeFiles(kept))
			}
		}
		if len(unneeded) > 0 && len(anchors) == 0 ||
			c.Survey(testNow).CanRestoreEnd() && !kept.Survey(testNow).CanRestoreEnd() {
			t.Fatalf("pruning loses the newest state: files %q, kept %q", describeFiles(c), describeFiles(kept))
		}
	}
}

func TestUnneededFreesOldFilesAndTimelines(t *testing.T) {
	c := append(withTimeline("0b", "", baseFile(2)), segmentFile(4, 10), baseFile(5), segmentFile(11, 20), baseFile(15),
		segmentFile(21, 30), baseFile(25))
	unneeded, anchors := c.Survey(testNow).Unneeded(timeOf(22))
	if !slices.Equal(unneeded, Catalog{c[0], c[2], c[1]}) || !slices.Equal(anchors, c[4:5]) {
		t.Errorf("unneeded: %q, anchors: %q", describeFiles(unneeded), describeFiles(anchors))
	}
}

func TestStaleMarksAreOnlyReplacedMarks(t *testing.T) {
	c := Catalog{baseFile(5), segmentFile(6, 5), segmentFile(6, 5), segmentFile(6, 5), segmentFile(21, 20)}
	c[1].Time, c[2].Time, c[3].Time = timeOf(6), timeOf(7), timeOf(8)
	if got := c.Survey(testNow).staleMarks(timeOf(100)); !slices.Equal(got, c[1:3]) {
		t.Errorf("staleMarks = %q, want the first two marks", describeFiles(got))
	}
}

func TestGapsIncludeAnEndWithoutABase(t *testing.T) {
	c := Catalog{segmentFile(3, 2), baseFile(5), segmentFile(3, 10), segmentFile(21, 30)}
	got, want := c.Survey(testNow).Gaps(), []Gap{{Period: Period{timeOf(10), timeOf(30)}}}
	if !slices.Equal(got, want) {
		t.Errorf("Gaps = %v, want %v", got, want)
	}
}

func TestTimelinesCombineOnlyWithinOneHistory(t *testing.T) {
	first := func() Catalog { return withTimeline("0a", "e", baseFile(5), segmentFile(6, 20)) }
	late := func(f *File) *File { f.Time = timeOf(100); return f } // written long after the first timeline
	for name, c := range map[string]struct {
		second Catalog
		spans  int
		isFork bool
	}{
		"the same era": {withTimeline("0b", "e", segmentFile(21, 30)), 1, false},
		"a later era": {append(withTimeline("0b", "e", segmentFile(21, 20)),
			withTimeline("0b", "f", segmentFile(21, 30))...), 1, false},
		"another era":        {withTimeline("0b", "f", late(baseFile(15)), late(segmentFile(16, 30))), 2, true},
		"rolled back, idle":  {withTimeline("0bx", "e", late(segmentFile(11, 10)), late(baseFile(10))), 2, true},
		"rolled back, ahead": {withTimeline("0bx", "f", late(baseFile(40))), 2, true},
		"no era (release 6)": {withTimeline("0b", "", late(baseFile(40))), 2, false},
	} {
		survey := append(first(), c.second...).Survey(testNow)
		isFork := slices.ContainsFunc(survey.Gaps(), func(g Gap) bool { return g.IsFork })
		if len(survey.Spans) != c.spans || isFork != c.isFork || !survey.CanRestoreEnd() {
			t.Errorf("%s: spans %+v, gaps %+v; want %d spans, fork %v",
				name, survey.Spans, survey.Gaps(), c.spans, c.isFork)
		}
	}
}

func TestBaseOfSlotOneCombinesWithAnotherTimeline(t *testing.T) {
	survey := append(withTimeline("0a", "", baseFile(1)), withTimeline("0b", "e", segmentFile(2, 9))...).Survey(testNow)
	if len(survey.Spans) != 1 || survey.Spans[0].Last != 9 {
		t.Errorf("spans = %+v, want one up to slot 9", survey.Spans)
	}
}

func TestTimesOfAWrongClockAreCorrected(t *testing.T) {
	for _, wrong := range []time.Time{timeOf(900), timeOf(9_000_000), time.Unix(-9000, 0)} {
		c := Catalog{baseFile(5), segmentFile(6, 8), segmentFile(11, 20), baseFile(20),
			segmentFile(21, 30), segmentFile(31, 40),
			segmentFile(41, 60), segmentFile(9, 10)}
		c[2].Time, c[3].Time = wrong, wrong
		survey := c.Survey(testNow)
		unneeded, _ := survey.Unneeded(timeOf(15))
		if got := survey.Spans[0].Period; got != (Period{timeOf(5), timeOf(60)}) || len(unneeded) > 0 ||
			!c[2].EffectiveTime().Equal(timeOf(30)) || c[4].IsMistimed() {
			t.Errorf("wrong time %v: period %v, unneeded %q, corrected time %v; want seconds 5 to 60, none, second 30",
				wrong, got, describeFiles(unneeded), c[2].EffectiveTime())
		}
	}
}

func TestClockFollowsTheMajority(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, c := range map[string]struct{ own, bucket, learner, want, earliest time.Duration }{
		"all agree":          {0, 0, 0, 0, 0},
		"the follower ahead": {month, 0, 0, 0, 0},
		"the bucket ahead":   {0, month, 0, 0, 0},
		"the learner behind": {0, 0, -month, 0, -month},
		"all differ":         {month, 0, -month, 0, -month},
	} {
		clock, at := clock{hostNow: func() time.Time { return time.Now().Add(c.own) }}, time.Now()
		clock.record(bucketClock, backups.ClockReading{Date: at.Add(c.bucket).Round(0), Asked: at, Arrived: at})
		clock.record(learnerClockPrefix, backups.ClockReading{Date: at.Add(c.learner).Round(0), Asked: at, Arrived: at})
		if (clock.correction()-c.want).Abs() > time.Minute ||
			(time.Until(clock.earliest())-c.earliest).Abs() > time.Minute ||
			(clock.problem() == "") != (name == "all agree") {
			t.Errorf("%s: correction %v, earliest %v, problem %q",
				name, clock.correction(), clock.earliest(), clock.problem())
		}
	}
}
