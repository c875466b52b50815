package learner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// A disk answers if it did so within answerReports times ReportTicks, and is forgotten after forgetReports.
const (
	answerReports = 3
	forgetReports = 60
)

// Disk is what an acceptor's disk said of itself when it was last surveyed.
type Disk struct {
	paxos.StoreOf
	Standing paxos.Standing
	Why      string
	At       paxos.Slot // of the configuration on it
}

type surveyed struct {
	Disk
	question paxos.Number
	heard    int // tick
	since    int // the tick since which it has answered with this standing
}

// Survey asks all acceptors that are listed, or that discovery shows, which disks they have. It gives the number of the
// question.
func (l *Learner) Survey() paxos.Number {
	l.members.question++
	for _, id := range l.surveyedAcceptors() {
		l.send(id, paxos.Survey{Question: l.members.question})
	}
	return l.members.question
}

func (l *Learner) surveyedAcceptors() []paxos.NodeID {
	if l.adopt.At() == 0 || l.members.left {
		return nil
	}
	return paxos.Union(l.adopt.Configuration.ListedAcceptors(), l.peers.Acceptors)
}

// Answered reports whether all acceptors have answered a survey, or a later one.
func (l *Learner) Answered(question paxos.Number) bool {
	disks := l.Disks(question)
	return !slices.ContainsFunc(l.surveyedAcceptors(), func(id paxos.NodeID) bool {
		return !slices.ContainsFunc(disks, func(d Disk) bool { return d.Acceptor == id })
	})
}

func (l *Learner) surveyed(e *paxos.Envelope, m paxos.Surveyed) {
	if l.adopt.Hear(l.cfg.Seeds, e.From, e.Cluster, m) {
		l.reconfigured()
		l.takeOwnConfiguration()
	}
	if l.adopt.At() == 0 || len(l.members.disks) >= 8*paxos.MaxMembers {
		return
	}
	disk := Disk{StoreOf: paxos.StoreOf{Acceptor: e.From, Store: m.Store}, Standing: m.Standing, Why: m.Why, At: e.At}
	if m.Standing == paxos.Member && !l.lives.Hear(e.From, m.Store, m.Life) {
		if disk.Standing, disk.Why = paxos.Mute, l.lives.Why(e.From, m.Store); disk.Why == "" {
			if old := l.members.disks[disk.StoreOf]; m.Question != l.members.question ||
				old != nil && old.question >= m.Question {
				return // a late answer of a process that has ended
			}
			disk.Why = fmt.Sprintf("it went back: start %d answers, and a later start was heard before", m.Life.Starts)
		}
	}
	since := l.tick
	if old := l.members.disks[disk.StoreOf]; old != nil && old.Standing == disk.Standing && l.answers(old) {
		since = old.since
	}
	l.members.disks[disk.StoreOf] = &surveyed{disk, m.Question, l.tick, since}
}

func (l *Learner) answers(s *surveyed) bool { return l.tick-s.heard <= answerReports*l.cfg.ReportTicks }

// Disks gives those that have lately answered a survey, or a later one, by acceptor and store id.
func (l *Learner) Disks(question paxos.Number) []Disk {
	var list []Disk
	for _, s := range l.members.disks {
		if l.answers(s) && s.question >= question {
			list = append(list, s.Disk)
		}
	}
	slices.SortFunc(list, func(a, b Disk) int {
		return cmp.Or(cmp.Compare(a.Acceptor, b.Acceptor), cmp.Compare(a.Store, b.Store))
	})
	return list
}

// heal proposes to replace the listed disks that are lost by those that wait in their places. Enough others must answer
// to make the change, and it goes through the log like any other: no minority can make it.
func (l *Learner) heal() {
	maps.DeleteFunc(l.members.disks, func(_ paxos.StoreOf, s *surveyed) bool {
		return l.tick-s.heard > max(l.cfg.HealTicks, forgetReports*l.cfg.ReportTicks)
	})
	c := l.adopt.Configuration
	if l.cfg.HealTicks == 0 || !l.listed() || c.At == 0 || !c.Complete() || c.Count(l.votes) < c.Lead() {
		return
	}
	next := c.Set
	next.Disks = slices.Clone(c.Disks)
	for _, other := range l.Disks(0) {
		i := slices.IndexFunc(c.Disks, func(d paxos.StoreOf) bool { return d.Acceptor == other.Acceptor })
		waited := l.tick - l.members.disks[other.StoreOf].since
		if i >= 0 && other.mayJoin(c) && waited >= l.cfg.HealTicks && l.lost(c.Disks[i]) {
			next.Disks[i] = other.StoreOf
		}
	}
	if !next.SameVoters(&c.Set) {
		l.Change(paxos.Configure{Base: c.At, Set: next})
	}
}

// votes reports whether a disk answers as a member.
func (l *Learner) votes(disk paxos.StoreOf) bool {
	s := l.members.disks[disk]
	return s != nil && s.Standing == paxos.Member && l.answers(s)
}

// lost reports whether a listed disk has not spoken as a member for HealTicks. Without the wait, two processes under
// one id would replace each other for ever.
func (l *Learner) lost(disk paxos.StoreOf) bool {
	switch s := l.members.disks[disk]; {
	case s == nil:
		return true // the other one has answered for that long
	case s.Standing == paxos.Mute:
		return l.tick-s.since >= l.cfg.HealTicks
	default:
		return l.tick-s.heard >= l.cfg.HealTicks && !l.answers(s)
	}
}
