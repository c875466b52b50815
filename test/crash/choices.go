package crash

import (
	"math/rand/v2"

	"paxos/internal/disk/wal/memfs"
)

// crashed cuts the power of a copy of a disk. For the i-th unsynced change, which has n possible versions, pick(i, n)
// chooses the survivor; 0 is the oldest. It returns the choices, and the number of versions for each.
func crashed(d *memfs.Disk, pick func(i, n int) int) (after *memfs.Disk, took, of []int) {
	after = d.Clone()
	after.Crash(func(n int) int {
		c := min(max(pick(len(took), n), 0), n-1)
		took, of = append(took, c), append(of, n)
		return c
	})
	return after, took, of
}

func lost(int, int) int { return 0 }
func kept(_, n int) int { return n - 1 }
func given(list []int) func(i, n int) int {
	return func(i, _ int) int {
		if i < len(list) {
			return list[i]
		}
		return 0
	}
}

// survivals enumerates the states that a crash of a disk may leave. It tries all if there are at most whole. Otherwise
// it tries some in total: no change survives, all do, each single change differs from these two, each prefix and suffix
// survives, pairs, and then random choices. No state is tried twice. It stops when try returns false.
func survivals(d *memfs.Disk, whole, some int, dice *rand.Rand, try func(after *memfs.Disk, took []int) bool) {
	all := 1
	length := 0
	for _, base := range []func(i, n int) int{lost, kept} {
		_, _, of := crashed(d, base)
		ways := 1
		for _, n := range of {
			ways = min(ways*n, whole+1)
		}
		all, length = max(all, ways), max(length, len(of))
	}
	if all <= whole {
		everything(d, try)
		return
	}
	s := &sampler{disk: d, left: some, seen: map[string]bool{}, try: try}
	s.systematic(length)
	for tries := 0; tries < 4*some && s.left > 0; tries++ {
		if tries%2 == 0 {
			s.pair(dice.IntN(length), dice.IntN(length), dice.IntN(2) == 0)
			continue
		}
		odds := []float64{.1, .5, .9}[dice.IntN(3)]
		s.one(func(_, n int) int {
			if dice.Float64() < odds {
				return n - 1
			}
			return dice.IntN(n)
		})
	}
}

// everything visits every leaf of the tree of choices. A choice may depend on earlier ones: a file whose name is lost
// has no sectors to choose for.
func everything(d *memfs.Disk, try func(*memfs.Disk, []int) bool) {
	var next []int
	for {
		after, took, of := crashed(d, given(next))
		if !try(after, took) {
			return
		}
		i := len(took) - 1
		for i >= 0 && took[i] == of[i]-1 {
			i--
		}
		if i < 0 {
			return
		}
		next = append(append([]int(nil), took[:i]...), took[i]+1)
	}
}

// sampler tries some of the choices, each once.
type sampler struct {
	disk *memfs.Disk
	left int
	seen map[string]bool
	try  func(*memfs.Disk, []int) bool
}

func (s *sampler) one(pick func(i, n int) int) {
	if s.left <= 0 {
		return
	}
	after, took, _ := crashed(s.disk, pick)
	key := make([]byte, len(took))
	for i, c := range took {
		key[i] = byte(c)
	}
	if s.seen[string(key)] {
		return
	}
	s.seen[string(key)] = true
	s.left--
	if !s.try(after, took) {
		s.left = 0
	}
}

func (s *sampler) systematic(length int) {
	s.one(lost)
	s.one(kept)
	for i := range length {
		s.pair(i, i, true)
		s.pair(i, i, false)
		s.one(func(j, n int) int { return boundary(j < i, n) })
		s.one(func(j, n int) int { return boundary(j >= i, n) })
	}
}

func boundary(survives bool, n int) int {
	if survives {
		return n - 1
	}
	return 0
}

// pair gives two changes, which may be the same, the opposite outcome of all others.
func (s *sampler) pair(a, b int, keep bool) {
	s.one(func(i, n int) int { return boundary((i == a || i == b) != keep, n) })
}
