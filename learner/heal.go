package learner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// Ages of a disk's last reply, in multiples of ReportTicks.
const (
	recentReports = 3  // the disk still counts as answering
	forgetReports = 60 // the disk may be forgotten
)

// Disk is an acceptor's disk, as described by its latest reply to a survey.
type Disk struct {
	paxos.StoreOf
	Standing paxos.Standing
	Why      string     // why the disk does not vote, or ""
	At       paxos.Slot // the slot in which the configuration on the disk last changed
	Life     paxos.Life // the disk's count of its starts and records
}

// diskReport is a disk's latest reply to a survey. A survey asks all acceptors to describe their disks.
type diskReport struct {
	Disk
	surveyNumber paxos.Number
	repliedAt    int // the tick of the latest reply
	since        int // the tick since which the disk has replied with this standing
}

// healer knows the acceptors' disks from surveys, and decides when a new disk replaces a lost one.
//
// Learners survey all disks every second. The lost disk must have been silent for --heal-after, and the new one waiting
// for as long, so that a second process with the same id cannot displace a live disk.
type healer struct {
	interval, healTicks int // Config.ReportTicks and Config.HealTicks

	surveyNumber paxos.Number // of the latest survey
	disks        map[paxos.StoreOf]*diskReport
}

func newHealer(interval, healTicks int) healer {
	return healer{interval: interval, healTicks: healTicks, disks: map[paxos.StoreOf]*diskReport{}}
}

// recordReply records a disk's reply to a survey. It asks lives whether a member's disk was rolled back or copied.
func (h *healer) recordReply(e *paxos.Envelope, m *paxos.Surveyed, lives *paxos.Lives, now int) {
	if len(h.disks) >= 8*paxos.MaxMembers { // bounds the memory
		return
	}
	disk := Disk{StoreOf: paxos.StoreOf{Acceptor: e.From, Store: m.Store}, Standing: m.Standing, Why: m.Why, At: e.At,
		Life: m.Life}
	old := h.disks[disk.StoreOf]
	// lives rejects the reply of a known clone, and a reply with an older start count than it has seen. Such a disk
	// counts as mute, unless the reply is merely late.
	if m.Standing == paxos.Member && !lives.Hear(e.From, m.Store, m.Life) {
		if disk.Standing, disk.Why = paxos.Mute, lives.Why(e.From, m.Store); disk.Why == "" {
			if m.Question != h.surveyNumber || old != nil && old.surveyNumber >= m.Question {
				return // a late reply from a process that has ended
			}
			disk.Why = fmt.Sprintf("it went back to an older state: its start count fell to %d", m.Life.Starts)
		}
	}
	since := now
	if old != nil && old.Standing == disk.Standing && h.isRecent(old, now) {
		since = old.since
	}
	h.disks[disk.StoreOf] = &diskReport{disk, m.Question, now, since}
}

func (h *healer) isRecent(r *diskReport, now int) bool {
	return now-r.repliedAt <= recentReports*h.interval
}

// list returns the disks that recently answered the survey with this number or a later one, in sorted order.
func (h *healer) list(survey paxos.Number, now int) (list []Disk) {
	for _, r := range h.disks {
		if h.isRecent(r, now) && r.surveyNumber >= survey {
			list = append(list, r.Disk)
		}
	}
	slices.SortFunc(list, func(a, b Disk) int {
		return cmp.Or(cmp.Compare(a.Acceptor, b.Acceptor), cmp.Compare(a.Store, b.Store))
	})
	return list
}

func (h *healer) forgetOld(now int) {
	maps.DeleteFunc(h.disks, func(_ paxos.StoreOf, r *diskReport) bool {
		return now-r.repliedAt > max(h.healTicks, forgetReports*h.interval)
	})
}

// replaceLostDisks returns c's members with each lost disk replaced by a new (Waiting) disk of the same acceptor. It
// reports whether it has replaced any disk. The configuration must be in the log, no change of members may be under
// way, and the larger of its two quorums must answer.
func (h *healer) replaceLostDisks(c *paxos.Configuration, now int) (next paxos.Set, ok bool) {
	isVoting := func(disk paxos.StoreOf) bool {
		r := h.disks[disk]
		return r != nil && r.Standing == paxos.Member && h.isRecent(r, now)
	}
	if h.healTicks == 0 || c.At == 0 || !c.Complete() || c.Count(isVoting) < c.Lead() {
		return next, false
	}
	next = c.Set
	next.Disks = slices.Clone(c.Disks)
	for _, other := range h.list(0, now) {
		i := slices.IndexFunc(c.Disks, func(d paxos.StoreOf) bool { return d.Acceptor == other.Acceptor })
		waited := now - h.disks[other.StoreOf].since
		if i >= 0 && other.mayJoin(c) && waited >= h.healTicks && h.isLost(c.Disks[i], now) {
			next.Disks[i] = other.StoreOf
		}
	}
	return next, !next.SameVoters(&c.Set)
}

// isLost reports whether a member's disk has, for HealTicks, either not replied or replied that it may not vote (Mute).
// Without that delay, two processes with the same node id would replace each other forever.
func (h *healer) isLost(disk paxos.StoreOf, now int) bool {
	switch r := h.disks[disk]; {
	case r == nil:
		return true // the disk has not replied in all the time that its replacement has waited
	case r.Standing == paxos.Mute:
		return now-r.since >= h.healTicks
	default:
		return now-r.repliedAt >= h.healTicks && !h.isRecent(r, now)
	}
}

// Survey asks all acceptors, members or not, to describe their disks. It returns the survey's number.
func (l *Learner) Survey() paxos.Number {
	l.healer.surveyNumber++
	l.sendAll(l.surveyTargets(), paxos.Survey{Question: l.healer.surveyNumber})
	return l.healer.surveyNumber
}

func (l *Learner) surveyTargets() []paxos.NodeID {
	if l.known.At() == 0 || l.members.left {
		return nil
	}
	return paxos.Union(l.known.Configuration.ListedAcceptors(), l.peers.Acceptors)
}

// Answered reports whether every acceptor has answered the given survey or a later one.
func (l *Learner) Answered(survey paxos.Number) bool {
	disks := l.Disks(survey)
	return !slices.ContainsFunc(l.surveyTargets(), func(id paxos.NodeID) bool {
		return !slices.ContainsFunc(disks, func(d Disk) bool { return d.Acceptor == id })
	})
}

// Disks returns the disks that recently answered the given survey or a later one, sorted by acceptor and store id.
func (l *Learner) Disks(survey paxos.Number) []Disk { return l.healer.list(survey, l.tick) }

func (l *Learner) handleSurveyed(e *paxos.Envelope, m paxos.Surveyed) {
	if l.known.Hear(l.cfg.Seeds, e.From, e.Cluster, m) {
		l.noteNewConfiguration()
		l.adoptApplied()
	}
	if l.known.At() > 0 {
		l.healer.recordReply(e, &m, &l.lives, l.tick)
	}
}

// heal proposes to replace lost disks. The change goes through the log like any other, so a minority cannot make it.
func (l *Learner) heal() {
	if l.healer.forgetOld(l.tick); !l.isMember() {
		return
	}
	c := l.known.Configuration
	if next, ok := l.healer.replaceLostDisks(c, l.tick); ok {
		l.Change(paxos.Configure{Base: c.At, Set: next})
	}
}
