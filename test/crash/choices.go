package crash

import (
	"math/rand/v2"

	"paxos/internal/disk/wal/memfs"
)

// crashCopy cuts the power of a copy of a disk. For the i-th unsynced change, which has n possible versions, pick(i, n)
// chooses the version that survives; 0 is the oldest. It returns the choices, and the number of versions of each
// change.
func crashCopy(d *memfs.Disk, pick func(i, n int) int) (after *memfs.Disk, choices, versions []int) {
	after = d.Clone()
	after.Crash(func(n int) int {
		c := min(max(pick(len(choices), n), 0), n-1)
		choices, versions = append(choices, c), append(versions, n)
		return c
	})
	return after, choices, versions
}

// loseAll, keepAll and the result of fixedChoices are pick functions for crashCopy.
func loseAll(int, int) int { return 0 }
func keepAll(_, n int) int { return n - 1 }
func fixedChoices(list []int) func(i, n int) int {
	return func(i, _ int) int {
		if i < len(list) {
			return list[i]
		}
		return 0
	}
}

// forEachCrashState calls try for the states that a crash of a disk may leave, until try returns false. It tries all
// states if there are at most maxExhaustive. Otherwise it tries at most samples states: first the fixed patterns of
// trySystematic, and then, in turns, a random pair of changes that differ from the rest, and a random choice for every
// change. No state is tried twice.
func forEachCrashState(d *memfs.Disk, maxExhaustive, samples int, rng *rand.Rand,
	try func(after *memfs.Disk, choices []int) bool) {
	all := 1
	length := 0
	for _, base := range []func(i, n int) int{loseAll, keepAll} {
		_, _, versions := crashCopy(d, base)
		combinations := 1
		for _, n := range versions {
			combinations = min(combinations*n, maxExhaustive+1)
		}
		all, length = max(all, combinations), max(length, len(versions))
	}
	if all <= maxExhaustive {
		forAllChoices(d, try)
		return
	}
	s := &sampler{disk: d, left: samples, seen: map[string]bool{}, try: try}
	s.trySystematic(length)
	for tries := 0; tries < 4*samples && s.left > 0; tries++ {
		if tries%2 == 0 {
			s.tryPair(rng.IntN(length), rng.IntN(length), rng.IntN(2) == 0)
			continue
		}
		odds := []float64{.1, .5, .9}[rng.IntN(3)]
		s.tryOnce(func(_, n int) int {
			if rng.Float64() < odds {
				return n - 1
			}
			return rng.IntN(n)
		})
	}
}

// forAllChoices visits every leaf of the tree of choices. A choice may depend on earlier ones: a file whose name is
// lost has no sectors to choose for.
func forAllChoices(d *memfs.Disk, try func(*memfs.Disk, []int) bool) {
	var next []int
	for {
		after, choices, versions := crashCopy(d, fixedChoices(next))
		if !try(after, choices) {
			return
		}
		i := len(choices) - 1
		for i >= 0 && choices[i] == versions[i]-1 {
			i--
		}
		if i < 0 {
			return
		}
		next = append(append([]int(nil), choices[:i]...), choices[i]+1)
	}
}

// sampler tries some of the choices, each once.
type sampler struct {
	disk *memfs.Disk
	left int
	seen map[string]bool
	try  func(*memfs.Disk, []int) bool
}

func (s *sampler) tryOnce(pick func(i, n int) int) {
	if s.left <= 0 {
		return
	}
	after, choices, _ := crashCopy(s.disk, pick)
	key := make([]byte, len(choices))
	for i, c := range choices {
		key[i] = byte(c)
	}
	if s.seen[string(key)] {
		return
	}
	s.seen[string(key)] = true
	s.left--
	if !s.try(after, choices) {
		s.left = 0
	}
}

// trySystematic tries the fixed patterns for length unsynced changes: none, all, one, all but one, and each prefix and
// suffix.
func (s *sampler) trySystematic(length int) {
	s.tryOnce(loseAll)
	s.tryOnce(keepAll)
	for i := range length {
		s.tryPair(i, i, true)
		s.tryPair(i, i, false)
		s.tryOnce(func(j, n int) int { return newestOrOldest(j < i, n) })
		s.tryOnce(func(j, n int) int { return newestOrOldest(j >= i, n) })
	}
}

func newestOrOldest(survives bool, n int) int {
	if survives {
		return n - 1
	}
	return 0
}

// tryPair gives changes a and b, which may be the same, the opposite outcome of all others. keep is the outcome of the
// others.
func (s *sampler) tryPair(a, b int, keep bool) {
	s.tryOnce(func(i, n int) int { return newestOrOldest((i == a || i == b) != keep, n) })
}
