package learner

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"paxos/paxos"
)

// A chore is a command that a learner proposes because time has passed, for example to expire a lease or an idle
// session. A chore names the state that the learner saw, and does nothing if that state has changed. Duplicates are
// therefore harmless, and a chore needs no session (docs/design/protocol.md, Time in the log).

const (
	choreRetry   = 30 // ticks until the same chore may be proposed again
	choreStagger = 50 // ticks that a learner waits longer than the previous learner in the configuration
)

// chores estimates the log time, and keeps a chore from being proposed too often.
type chores struct {
	tickMillis uint64 // Config.TickMillis

	time  paxos.LogTime // the latest log time
	since int           // the tick at which it was first seen

	proposed map[paxos.Sequence]int // the tick at which each recent chore was proposed
}

func (c *chores) noteTime(time paxos.LogTime, now int) {
	if time != c.time || c.since == 0 {
		c.time, c.since = time, now
	}
}

// timeAt estimates the log time at a tick: the last timestamp plus the time since then. The leader counts time in the
// same way, so it will stamp a chore with at least the estimated time.
func (c *chores) timeAt(tick int) paxos.LogTime {
	return c.time + paxos.LogTime(uint64(max(0, tick-c.since))*c.tickMillis)
}

// forgetOld forgets the chores that were proposed at least choreRetry ticks ago, so that they may be proposed again.
func (c *chores) forgetOld(now int) {
	maps.DeleteFunc(c.proposed, func(_ paxos.Sequence, at int) bool { return now-at >= choreRetry })
}

// admit reports whether a chore may be proposed now, and if so records the tick.
func (c *chores) admit(chore paxos.Sequence, now int) bool {
	if _, recent := c.proposed[chore]; recent {
		return false
	}
	if c.proposed == nil {
		c.proposed = map[paxos.Sequence]int{}
	}
	c.proposed[chore] = now
	return true
}

// newChore derives the sequence number from the body, so that the leader can drop another learner's duplicate. All
// slots below admitted must be chosen already (see paxos.Command).
func newChore(body []byte, admitted paxos.Slot) paxos.Command {
	digest := sha256.Sum256(body)
	sequence := paxos.Sequence(binary.BigEndian.Uint64(digest[:8]) | 1) // never 0
	return paxos.Command{Sequence: sequence, Admitted: admitted, Body: body}
}

// tickChores proposes the chores that are due at the estimated log time. Each learner sets its estimate back by
// choreStagger for each learner before it in the configuration, so that usually only the first proposes a chore. A
// learner that needs a snapshot proposes none: they were done long ago, and their slots would only make other learners
// replace the snapshot that it is fetching.
func (l *Learner) tickChores() {
	l.chores.noteTime(l.machine.Time(), l.tick)
	if l.cfg.Chores == nil || l.tick%max(1, l.cfg.ChoreTicks) != 0 || !l.hasJoined() || l.AwaitsRoom() ||
		l.Behind() != 0 {
		return
	}
	lag := choreStagger * max(0, slices.Index(l.known.Configuration.Learners, l.cfg.Node))
	l.chores.forgetOld(l.tick)
	l.proposeChores(append(l.cfg.Chores(l.chores.timeAt(l.tick-lag)), l.firstConfiguration()...)...)
}

// proposeChores proposes each body as a chore, unless it was proposed lately.
func (l *Learner) proposeChores(bodies ...[]byte) {
	var commands []paxos.Command
	for _, body := range bodies {
		if chore := newChore(body, l.next); l.chores.admit(chore.Sequence, l.tick) {
			commands = append(commands, chore)
		}
	}
	if len(commands) > 0 {
		l.propose(commands...)
	}
}

// propose sends commands to all proposers, because the last known leader may be dead. All but the leader refuse.
func (l *Learner) propose(commands ...paxos.Command) {
	l.sendAll(l.peers.Proposers, paxos.Propose{Commands: commands})
}

// LogTime estimates the timestamp, in milliseconds, that the leader would assign now.
// Without a leader the real log time stops, but the estimate keeps advancing.
func (l *Learner) LogTime() paxos.LogTime {
	if now := l.machine.Time(); now != l.chores.time { // no tick has followed the last slot yet
		return now
	}
	return l.chores.timeAt(l.tick)
}
