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

// now is after all slots of these tests.
var now = timeOf(1000)

// drawCatalog returns the overlapping files of two timelines of one history. Some are missing or damaged.
func drawCatalog(dice *rand.Rand) (c Catalog) {
	const slots = 60
	for _, id := range []string{"0a", "0b"} {
		for first := paxos.Slot(1); first <= slots; {
			last := first + paxos.Slot(dice.IntN(8))
			c, first = append(c, in(id, "e", segment(first, last), base(paxos.Slot(1+dice.IntN(slots))))...), last+1
		}
	}
	c = c.Where(func(f *File) bool { return dice.IntN(6) < map[bool]int{true: 1, false: 4}[f.IsBase] })
	for _, f := range c {
		if dice.IntN(10) == 0 {
			f.Damage = "drawn"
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

func hasMoment(s Survey, slot paxos.Slot) bool {
	return slices.ContainsFunc(s.Spans, func(s Span) bool { return s.Has(timeOf(slot)) })
}

func TestSpansAndGapsMatchTheRestorableSlots(t *testing.T) {
	dice := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c := drawCatalog(dice)
		survey := c.Survey(now)
		for slot := paxos.Slot(1); slot < 70; slot++ {
			inGap := slices.ContainsFunc(survey.Gaps(), func(g Gap) bool {
				return timeOf(slot).After(g.From) && timeOf(slot).Before(g.To)
			})
			if want := canRestore(c, slot); hasMoment(survey, slot) != want || want && inGap {
				t.Fatalf("slot %d can be restored: %v; in a gap: %v; of %q", slot, want, inGap, names(c))
			}
		}
	}
}

func TestUnneededKeepsEveryMomentOfThePeriod(t *testing.T) {
	dice := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c, cutoff := drawCatalog(dice), paxos.Slot(1+dice.IntN(70))
		unneeded, anchors := c.Survey(now).Unneeded(timeOf(cutoff))
		kept := c.Where(func(f *File) bool { return !slices.Contains(unneeded, f) })
		for slot := cutoff; slot < 70; slot++ {
			if canRestore(c, slot) != canRestore(kept, slot) {
				t.Fatalf("slot %d is lost with the cutoff %d: of %q, %q stay", slot, cutoff, names(c), names(kept))
			}
		}
		if len(unneeded) > 0 && len(anchors) == 0 || c.Survey(now).HasEnd() && !kept.Survey(now).HasEnd() {
			t.Fatalf("the newest state is lost: of %q, %q stay", names(c), names(kept))
		}
	}
}

func TestUnneededFreesOldFilesAndTimelines(t *testing.T) {
	c := append(in("0b", "", base(2)), segment(4, 10), base(5), segment(11, 20), base(15), segment(21, 30), base(25))
	unneeded, anchors := c.Survey(now).Unneeded(timeOf(22))
	if !slices.Equal(unneeded, Catalog{c[0], c[2], c[1]}) || !slices.Equal(anchors, c[4:5]) {
		t.Errorf("%q go in favour of %q", names(unneeded), names(anchors))
	}
}

func TestOnlyMarksThatALaterOneReplacesAreStale(t *testing.T) {
	c := Catalog{base(5), segment(6, 5), segment(6, 5), segment(6, 5), segment(21, 20)}
	c[1].Time, c[2].Time, c[3].Time = timeOf(6), timeOf(7), timeOf(8)
	if got := c.Survey(now).staleMarks(timeOf(100)); !slices.Equal(got, c[1:3]) {
		t.Errorf("%q", names(got))
	}
}

func TestGapsIncludeAnEndWithoutABase(t *testing.T) {
	c := Catalog{segment(3, 2), base(5), segment(3, 10), segment(21, 30)}
	if got, want := c.Survey(now).Gaps(), []Gap{{Period: Period{timeOf(10), timeOf(30)}}}; !slices.Equal(got, want) {
		t.Errorf("want %v, got %v", want, got)
	}
}

func TestTimelinesCombineOnlyWithinOneHistory(t *testing.T) {
	first := func() Catalog { return in("0a", "e", base(5), segment(6, 20)) }
	after := func(f *File) *File { f.Time = timeOf(100); return f }
	for name, c := range map[string]struct {
		second Catalog
		spans  int
		isFork bool
	}{
		"the same era":         {in("0b", "e", segment(21, 30)), 1, false},
		"a later era":          {append(in("0b", "e", segment(21, 20)), in("0b", "f", segment(21, 30))...), 1, false},
		"another era":          {in("0b", "f", after(base(15)), after(segment(16, 30))), 2, true},
		"back, and idle since": {in("0bx", "e", after(segment(11, 10)), after(base(10))), 2, true},
		"back, and far ahead":  {in("0bx", "f", after(base(40))), 2, true},
		"release 6":            {in("0b", "", after(base(40))), 2, false},
	} {
		survey := append(first(), c.second...).Survey(now)
		isFork := slices.ContainsFunc(survey.Gaps(), func(g Gap) bool { return g.IsFork })
		if len(survey.Spans) != c.spans || isFork != c.isFork || !survey.HasEnd() {
			t.Errorf("%s: %+v, with the gaps %+v", name, survey.Spans, survey.Gaps())
		}
	}
}

func TestBaseOfSlotOneCombinesWithAnotherTimeline(t *testing.T) {
	survey := append(in("0a", "", base(1)), in("0b", "e", segment(2, 9))...).Survey(now)
	if len(survey.Spans) != 1 || survey.Spans[0].Last != 9 {
		t.Errorf("%+v", survey.Spans)
	}
}

func TestTimesOfAWrongClockAreCorrected(t *testing.T) {
	for _, wrong := range []time.Time{timeOf(900), timeOf(9_000_000), time.Unix(-9000, 0)} {
		c := Catalog{base(5), segment(6, 8), segment(11, 20), base(20), segment(21, 30), segment(31, 40),
			segment(41, 60), segment(9, 10)}
		c[2].Time, c[3].Time = wrong, wrong
		survey := c.Survey(now)
		unneeded, _ := survey.Unneeded(timeOf(15))
		if got := survey.Spans[0].Period; got != (Period{timeOf(5), timeOf(60)}) || len(unneeded) > 0 ||
			!c[2].Moment().Equal(timeOf(30)) || c[4].IsMistimed() {
			t.Errorf("%v: %v, %q are unneeded, and the file counts as of %v", wrong, got, names(unneeded),
				c[2].Moment())
		}
	}
}

func TestClockFollowsTheMajority(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, c := range map[string]struct{ own, bucket, learner, want, earliest time.Duration }{
		"all right":          {0, 0, 0, 0, 0},
		"the follower ahead": {month, 0, 0, 0, 0},
		"the bucket ahead":   {0, month, 0, 0, 0},
		"the learner behind": {0, 0, -month, 0, -month},
		"all differ":         {month, 0, -month, 0, -month},
	} {
		clock, at := clock{own: func() time.Time { return time.Now().Add(c.own) }}, time.Now()
		clock.hear(bucketsClock, backups.ClockReading{Date: at.Add(c.bucket).Round(0), Asked: at, Arrived: at})
		clock.hear(learnersClock, backups.ClockReading{Date: at.Add(c.learner).Round(0), Asked: at, Arrived: at})
		if (clock.correction()-c.want).Abs() > time.Minute ||
			(time.Until(clock.earliest())-c.earliest).Abs() > time.Minute ||
			(clock.problem() == "") != (name == "all right") {
			t.Errorf("%s: %v, %v, %q", name, clock.correction(), clock.earliest(), clock.problem())
		}
	}
}
