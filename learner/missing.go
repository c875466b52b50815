package learner

// A command may need a value that is damaged on this learner's disk (see paxos.ErrMissingValue). The learner then tries
// the slot again until the node has repaired the value. The other learners may have dropped it since, so the learner
// also asks them for a later state.

// missingPatience is the ticks after which such a wait is a fault, and the longest pause between two tries.
const missingPatience = 100

// valueWait is the wait of one slot for a value.
type valueWait struct {
	began, retryAt int // ticks
}

// pause postpones the next try by as long as the wait has lasted.
func (w *valueWait) pause(tick int) { w.retryAt = tick + min(1+tick-w.began, missingPatience) }

func (l *Learner) awaitValue() {
	if l.missing == nil {
		l.missing = &valueWait{began: l.tick}
	}
	l.missing.pause(l.tick)
}

func (l *Learner) tickMissing() {
	if l.missing == nil || l.tick < l.missing.retryAt {
		return
	}
	if l.advance(); l.LacksValue() {
		l.startFetch()
	}
}

// LacksValue reports whether the learner has waited long for a damaged value, without which it applies nothing more.
func (l *Learner) LacksValue() bool {
	return l.missing != nil && l.tick-l.missing.began >= missingPatience
}
