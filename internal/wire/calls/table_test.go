package calls

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestTableFindsEachEntryByID(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all table
		var open []uint64 // in the order of their ids; the first one is never answered
		maxOpen, last := rapid.IntRange(2, 300).Draw(t, "max open"), uint64(0)
		for range rapid.IntRange(1, 2000).Draw(t, "requests") {
			id := all.add(entry{units: int64(last)})
			if id <= last {
				t.Fatalf("id %d after %d", id, last)
			}
			if open, last = append(open, id), id; len(open) > maxOpen {
				i := 1 + int(id)%(len(open)-1)
				all.remove(all.get(open[i]))
				open = slices.Delete(open, i, i+1)
			}
		}
		for id := range last + 200 {
			x := all.get(id)
			if _, isOpen := slices.BinarySearch(open, id); isOpen != (x != nil) || isOpen && x.id != id {
				t.Fatalf("get(%d) = %+v, want found: %v", id, x, isOpen)
			}
		}
		if all.count != len(open) {
			t.Fatalf("%d requests are open, but the table counts %d", len(open), all.count)
		}
	})
}
