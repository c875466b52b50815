package archive

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

var timeline = Timeline{paxos.ClusterID{1}, "0a"}

// timeOf is the time of a slot: these tests choose one a second.
func timeOf(slot paxos.Slot) time.Time { return time.Unix(int64(slot), 0).UTC() }

func base(last paxos.Slot) File {
	return File{Timeline: timeline, IsBase: true, First: 1, Last: last, Time: timeOf(last)}
}

func segment(first, last paxos.Slot) File {
	return File{Timeline: timeline, First: first, Last: last, Time: timeOf(last)}
}

func TestParseNameTakesOnlyOurNames(t *testing.T) {
	for _, f := range []File{base(7), segment(3, 9), segment(1, 0)} {
		if got, ok := parseName(f.Name()); !ok || got != f {
			t.Errorf("%s is read as %+v, %v", f.Name(), got, ok)
		}
	}
	for _, name := range []string{base(7).Name() + ".bak", "copy of " + base(7).Name(), segment(9, 3).Name(),
		"paxos-"} {
		if _, ok := parseName(name); ok {
			t.Errorf("%s is taken", name)
		}
	}
}

// drawCatalog returns the overlapping files of two followers, of which some are missing or damaged.
func drawCatalog(dice *rand.Rand) (c Catalog) {
	const slots = 60
	for range 2 {
		for first := paxos.Slot(1); first <= slots; {
			last := first + paxos.Slot(dice.IntN(8))
			c, first = append(c, segment(first, last), base(paxos.Slot(1+dice.IntN(slots)))), last+1
		}
	}
	c = c.Where(func(f File) bool { return dice.IntN(6) < map[bool]int{true: 1, false: 4}[f.IsBase] })
	for i := range c {
		if dice.IntN(10) == 0 {
			c[i].Damage = "drawn"
		}
	}
	return c
}

// canRestore is the definition of what a span has, slot by slot.
func canRestore(c Catalog, slot paxos.Slot) bool {
	return slices.ContainsFunc(c, func(f File) bool {
		return f.Damage == "" && (f.IsBase && f.Last == slot || !f.IsBase && f.First <= slot && slot <= f.Last)
	}) && (slices.Contains(c, base(slot)) || slot > 1 && canRestore(c, slot-1))
}

func hasMoment(c Catalog, slot paxos.Slot) bool {
	return slices.ContainsFunc(c.Spans(), func(s Span) bool { return s.Has(timeOf(slot)) })
}

func TestSpansAndGapsAreWhatCanBeRestored(t *testing.T) {
	dice := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c := drawCatalog(dice)
		for slot := paxos.Slot(1); slot < 70; slot++ {
			inGap := slices.ContainsFunc(c.Gaps(), func(p Period) bool {
				return timeOf(slot).After(p.From) && timeOf(slot).Before(p.To)
			})
			if want := canRestore(c, slot); hasMoment(c, slot) != want || want && inGap {
				t.Fatalf("slot %d can be restored: %v; in a gap: %v; of %+v", slot, want, inGap, c)
			}
		}
	}
}

func TestUnneededKeepsEveryMomentOfThePeriod(t *testing.T) {
	dice := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		c, cutoff := drawCatalog(dice), paxos.Slot(1+dice.IntN(70))
		unneeded := c.Unneeded(timeOf(cutoff))
		kept := c.Where(func(f File) bool { return !slices.Contains(unneeded, f) })
		for slot := cutoff; slot < 70; slot++ {
			if canRestore(c, slot) != canRestore(kept, slot) {
				t.Fatalf("slot %d is lost with the cutoff %d: of %+v, %+v stay", slot, cutoff, c, kept)
			}
		}
		if spans := c.Spans(); len(spans) > 0 && kept.Spans()[len(kept.Spans())-1].Last != spans[len(spans)-1].Last {
			t.Fatalf("the newest state is lost: of %+v, %+v stay", c, kept)
		}
	}
}

func TestUnneededFreesOldFilesAndTimelines(t *testing.T) {
	former := base(2)
	former.ID = "0b"
	c := Catalog{former, segment(4, 10), base(5), segment(11, 20), base(15), segment(21, 30), base(25)}
	if got, want := c.Unneeded(timeOf(22)), (Catalog{former, base(5), segment(4, 10)}); !slices.Equal(got, want) {
		t.Errorf("want %+v, got %+v", want, got)
	}
}

func TestGapsIncludeAnEndWithoutABase(t *testing.T) {
	c := Catalog{segment(3, 2), base(5), segment(3, 10), segment(21, 30)}
	if got, want := c.Gaps(), []Period{{timeOf(10), timeOf(30)}}; !slices.Equal(got, want) {
		t.Errorf("want %v, got %v", want, got)
	}
}
