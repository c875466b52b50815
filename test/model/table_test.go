//go:build full

package model

import (
	"sync"
	"testing"
)

func TestVisitedSetAddsAStateOnceAndKeepsItsParent(t *testing.T) {
	v := newVisited()
	parents := map[key]uint64{}
	for i := range 200_000 {
		k := key{lo: mix64(1 + uint64(i)%150_000)}
		k.hi = mix64(k.lo)
		_, known := parents[k]
		if v.add(k, uint64(i)) == known {
			t.Fatalf("add of state %d reports the opposite of known = %v", i, known)
		}
		if !known {
			parents[k] = uint64(i)
		}
	}
	for k, parent := range parents {
		if got := v.parent(k.lo); got != parent {
			t.Fatalf("parent of %v = %d, want %d", k, got, parent)
		}
	}
}

// A memo maps a step to its result. Four goroutines put and get the same entries at once.
func TestMemoReturnsWhatWasPut(t *testing.T) {
	var m memo
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for step := range uint32(5000) {
				m.put(step, step+7)
				if got, ok := m.get(step); !ok || got != step+7 {
					t.Errorf("get(%d) = %d, %v; want %d", step, got, ok, step+7)
					return
				}
			}
		})
	}
	all.Wait()
	if _, ok := m.get(5001); ok || m.used != 5000 {
		t.Errorf("the memo has %d entries, want 5000 and none for step 5001", m.used)
	}
}

func TestTableGivesEqualKeysOneNumber(t *testing.T) {
	var tab table[int]
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for i := range 3000 {
				id := tab.intern(key{uint64(i), 1}, func(to *int) { *to = i })
				if got := *tab.get(id); got != i {
					t.Errorf("got %d under the ID of %d", got, i)
				}
			}
		})
	}
	all.Wait()
	if tab.count.Load() != 3000 {
		t.Errorf("%d IDs for 3000 keys", tab.count.Load())
	}
}
