package members

import (
	"iter"
	"math/bits"
)

// A set holds up to eight disks, learners or nodes. They are named a to h.
type set uint8

// setOf returns the set of the names, such as "abc".
func setOf(names string) set {
	var s set
	for _, name := range names {
		s |= singleton(int(name - 'a'))
	}
	return s
}

func singleton(i int) set    { return 1 << i }
func (s set) has(i int) bool { return s&singleton(i) != 0 }
func (s set) size() int      { return bits.OnesCount8(uint8(s)) }

func (s set) members() iter.Seq[int] {
	return func(yield func(int) bool) {
		for rest := s; rest != 0 && yield(bits.TrailingZeros8(uint8(rest))); {
			rest &= rest - 1
		}
	}
}

// subsets yields every subset, s first and the empty one last.
func (s set) subsets() iter.Seq[set] {
	return func(yield func(set) bool) {
		for sub := s; yield(sub) && sub != 0; {
			sub = (sub - 1) & s
		}
	}
}

func (s set) String() string {
	names := ""
	for i := range s.members() {
		names += string(rune('a' + i))
	}
	return "{" + names + "}"
}

// quorums are the disks (acceptors) of a configuration, with the quorum sizes of phase 1 (read) and phase 2 (write).
type quorums struct {
	disks       set
	read, write int
}

// majorities returns the named disks with quorums of more than half.
func majorities(names string) quorums { return withSizes(names, len(names)/2+1, len(names)/2+1) }

func withSizes(names string, read, write int) quorums { return quorums{setOf(names), read, write} }

func (q quorums) canRead(s set) bool  { return (s & q.disks).size() >= q.read }
func (q quorums) canWrite(s set) bool { return (s & q.disks).size() >= q.write }

// canLead reports whether s is a quorum for both phases.
func (q quorums) canLead(s set) bool { return q.canRead(s) && q.canWrite(s) }
