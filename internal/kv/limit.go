package kv

import (
	"cmp"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// All learners have the same state, so they would all run out of memory at the same slot. Refusing commands before they
// are proposed cannot prevent that: many commands are in flight, and a command of a few bytes can copy a large list. So
// each learner states its limit in the log, and the state machine itself refuses what would exceed the lowest limit.

// Limit says how large a state a learner can hold. Only learners propose it. It needs the cluster version
// paxos.LimitVersion.
type Limit struct {
	Learner paxos.NodeID
	Bytes   int // of Sizes.ChargedBytes; 0 withdraws the learner's limit
	// Compacts lets the state machine compact history to stay within the lowest limit. It needs
	// paxos.CompactionVersion.
	Compacts bool
	// DiskBytes bounds the state's size on disk; 0 is no bound. It needs a state whose values are on disk.
	DiskBytes int
}

// Exceeded reports whether a state is full, given the bytes that count towards the limit, and whether it was full
// before.
func (l Limit) Exceeded(charged int, wasFull bool) bool {
	threshold := l.Bytes
	if wasFull {
		threshold -= threshold / 100 * (100 - ResumePercent)
	}
	return l.Bytes > 0 && charged > threshold
}

func (l Limit) append(b []byte) []byte {
	return codec.PutUint(codec.PutBytes(b, string(l.Learner)), l.Bytes)
}

func readLimit(r *codec.Reader) Limit {
	return Limit{Learner: paxos.NodeID(r.String("learner")), Bytes: r.Int("limit")}
}

const (
	// ResumePercent is the share of its limit below which a full state accepts writes again.
	ResumePercent = 95
	// overshoot is how far one transaction may take the state beyond its limit, in bytes.
	overshoot = 2 * MaxValue
	// recentHistory is how many bytes of history are never compacted to make room for a write. They may exceed the
	// limit until the learners' regular maintenance compacts them. A burst of writes is applied before anyone can read
	// its events, so without this margin it would cancel all watches, whatever keys they watch.
	recentHistory = 8 << 20
	// announceBytes is the size of the state from which learners announce their limits. Until then the log has only the
	// users' commands, which keeps it easy to follow.
	announceBytes = 64 << 10
)

// learnerLimits holds the learners' limits.
type learnerLimits struct {
	limits []Limit // the lowest first; Views share the list, so it is never altered
	full   bool    // the state exceeded the lowest limit, and has not fallen to ResumePercent of it since
}

func lowestFirst(a, b Limit) int {
	return cmp.Or(cmp.Compare(a.Bytes, b.Bytes), cmp.Compare(a.Learner, b.Learner))
}

// Limit returns the lowest of the learners' limits, or the zero value if there is none.
func (q *learnerLimits) Limit() Limit {
	if len(q.limits) == 0 {
		return Limit{}
	}
	return q.limits[0]
}

// Full reports whether the state machine refuses commands that store something.
func (q *learnerLimits) Full() bool { return q.full }

func (q *learnerLimits) limitOf(learner paxos.NodeID) Limit {
	for _, l := range q.limits {
		if l.Learner == learner {
			return l
		}
	}
	return Limit{Learner: learner}
}

// compacts reports whether history is compacted to make room for writes. If one learner asks for that, all learners
// compact.
func (q *learnerLimits) compacts() bool {
	return slices.ContainsFunc(q.limits, func(l Limit) bool { return l.Compacts })
}

func (q *learnerLimits) dropLimits(drop func(Limit) bool) {
	q.limits = slices.DeleteFunc(slices.Clone(q.limits), drop)
}

func (v *View) dropLimitsOfFormerMembers() {
	v.dropLimits(func(l Limit) bool { return !v.mayLimit(l.Learner) })
}

// mayLimit reports whether a learner's Limit would take effect.
func (v *View) mayLimit(learner paxos.NodeID) bool {
	c := v.Members().Configuration
	return v.Version() >= paxos.LimitVersion && c != nil && c.ListsLearner(learner)
}

// Announce returns the command by which a learner states its limit. It returns nil if the log already has that limit,
// or if the limit would have no effect. The first limit also waits until the values are on disk, or the state has
// announceBytes or half of the limit.
func (m *Machine) Announce(own Limit) []byte {
	own.Compacts = own.Compacts && own.Bytes > 0 && m.Version() >= paxos.CompactionVersion
	if !m.onDisk || own.Bytes == 0 {
		own.DiskBytes = 0
	}
	needed := m.onDisk || len(m.limits) > 0 || m.Sizes().StateBytes >= min(announceBytes, own.Bytes/2)
	if !needed || !m.mayLimit(own.Learner) || m.limitOf(own.Learner) == own {
		return nil
	}
	return Encode(own)
}

// setLimit applies a Limit. A Limit with a session is ignored, because it does not come from a learner.
func (m *Machine) setLimit(at paxos.Outcome, l Limit) {
	unsupported := l.Compacts && m.Version() < paxos.CompactionVersion || l.DiskBytes > 0 && !m.onDisk
	if at.Session != 0 || !m.mayLimit(l.Learner) || unsupported {
		return
	}
	m.dropLimits(func(old Limit) bool { return old.Learner == l.Learner })
	if l.Bytes > 0 {
		m.limits = append(m.limits, l)
		slices.SortFunc(m.limits, lowestFirst)
	}
}

// lacksRoom reports whether an encoded result says that the state or a quota has no room for the command now.
func lacksRoom(encoded []byte) bool {
	if !HasFailure(encoded) {
		return false
	}
	result, err := DecodeResult(encoded)
	return err == nil && slices.Contains([]string{FailFull, FailQuota, FailSlowed}, result.Failure.Code)
}

// storesData reports whether a command that is not a transaction makes the state larger.
func storesData(command any) bool {
	switch command.(type) {
	case appendValue, Grant, Acquire, Proclaim, AddUser, AddRole, GrantPermission:
		return true
	}
	return false
}

// The flags that follow the limits in a snapshot.
const (
	fullFlag     = 1
	compactsFlag = 2 // Limit.Compacts of each limit follows
)

// appendLimits appends the end of a snapshot's header, which is empty unless there are limits.
func (v *View) appendLimits(b []byte) []byte {
	if len(v.limits) == 0 {
		return b
	}
	for _, l := range v.limits {
		if b = l.append(b); v.onDisk {
			b = codec.PutUint(b, l.DiskBytes)
		}
	}
	if b = codec.PutBool(b, v.full); v.compacts() {
		b[len(b)-1] |= compactsFlag
		for _, l := range v.limits {
			b = codec.PutBool(b, l.Compacts)
		}
	}
	return b
}

// readLimits is the inverse of appendLimits, for n limits.
func (v *View) readLimits(r *codec.Reader, n int) {
	if n == 0 {
		return
	}
	for ; n > 0 && !r.Failed(); n-- {
		l := readLimit(r)
		if v.onDisk {
			l.DiskBytes = r.Int("limit on the disk")
		}
		if l.Bytes == 0 || !v.mayLimit(l.Learner) || v.limitOf(l.Learner).Bytes != 0 {
			r.Fail("a limit that no learner can have stated")
		}
		v.limits = append(v.limits, l)
	}
	if !slices.IsSortedFunc(v.limits, lowestFirst) {
		r.Fail("limits are not in order")
	}
	flags := r.Enum(fullFlag|compactsFlag, "flags of the limits")
	if v.full = flags&fullFlag != 0; flags&compactsFlag == 0 {
		return
	}
	for i := range v.limits {
		v.limits[i].Compacts = r.Bool("compacts")
	}
	if !v.compacts() || v.Version() < paxos.CompactionVersion {
		r.Fail("a limit that no learner can have stated")
	}
}
