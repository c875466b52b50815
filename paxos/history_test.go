package paxos_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/paxos"
)

// historyOf returns the history of a log whose values, from slot 1 on, were created by these authors (leaders). A
// history stores one era for each run of slots with the same author.
func historyOf(authors []paxos.Number) *paxos.History {
	h := &paxos.History{Next: 1}
	for _, author := range authors {
		h.Eras = paxos.ExtendEras(h.Eras, h.Next, author)
		h.Next++
	}
	return h
}

func TestHistoriesConflictUnlessOneLogIsAPrefixOfTheOther(t *testing.T) {
	authors := rapid.SliceOfN(rapid.SampledFrom([]paxos.Number{0, 1, 3}), 0, 4)
	rapid.Check(t, func(t *rapid.T) {
		before, after := authors.Draw(t, "before"), authors.Draw(t, "after")
		a, b := slices.Concat(before, authors.Draw(t, "a"), after), slices.Concat(before, authors.Draw(t, "b"), after)
		n := min(len(a), len(b))
		x, y, want := historyOf(a), historyOf(b), !slices.Equal(a[:n], b[:n])
		if x.Conflicts(y) != want || x.HasEras() && x.For(y.Next).Conflicts(y) != want {
			t.Fatalf("authors %v and %v: want Conflicts = %v", a, b, want)
		}
	})
}

func TestHistoryIsBoundedAndRemembersAnOldConflict(t *testing.T) {
	var later []paxos.Number
	for n := range 2 * paxos.MaxEras {
		later = append(later, paxos.Number(10+n))
	}
	a, b := historyOf(append([]paxos.Number{1}, later...)), historyOf(append([]paxos.Number{3}, later...))
	if len(a.Eras) != paxos.MaxEras || !a.Conflicts(b) {
		t.Errorf("%d eras, conflict: %v", len(a.Eras), a.Conflicts(b))
	}
	if !a.Covers(historyOf([]paxos.Number{1})) {
		t.Error("a history does not cover its own prefix")
	}
}
