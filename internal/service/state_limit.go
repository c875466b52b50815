package service

import (
	"fmt"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"paxos/kv"
	"paxos/paxos"
)

// statePercent is the share of its limit below which a full state takes writes again.
const statePercent = 95

// stateLimit bounds a learner's state. All learners have the same state, so they would all run out of memory at the
// same slot. On machines that would end the acceptors too.
type stateLimit struct {
	bytes int64        // 0 for no limit
	size  atomic.Int64 // as judge last saw it
	full  atomic.Bool
}

func (l *stateLimit) isFull() bool { return l.full.Load() }

// history returns how many bytes of history to keep: those wanted, but at most half of the limit. Otherwise writes to a
// single key could fill the state for good. Wanting 0 keeps all.
func (l *stateLimit) history(wanted int) int {
	if l.bytes == 0 {
		return wanted
	}
	return min(wanted, int(l.bytes/2))
}

// judge reports whether the state is full. It must be called in the loop.
func (l *stateLimit) judge(machine *kv.Machine, log *logrus.Entry) bool {
	size, was, most := int64(machine.Sizes().StateBytes), l.isFull(), l.bytes
	if was {
		most -= most / 100 * (100 - statePercent)
	}
	full := l.bytes > 0 && size > most && machine.Version() >= paxos.MachinesVersion
	l.size.Store(size)
	if l.full.Store(full); full && !was {
		log.Warnf("the state is full: %s", l.why())
	} else if !full && was {
		log.Warn("the state has room again")
	}
	return full
}

// why names the cause of a full state, and the way out.
func (l *stateLimit) why() string {
	return fmt.Sprintf("the state has %d bytes, and --state-limit-bytes allows %d: delete keys and compact until it "+
		"is below %d %% of that, or give the learners more memory", l.size.Load(), l.bytes, statePercent)
}
