package learner

// A command may need a value that is damaged on this learner's disk (see paxos.ErrMissingValue). The learner then tries
// the slot again until the node has repaired the value. The other learners may have dropped it since, so the learner
// also asks them for a later state.

// maxMissingTicks is the number of ticks after which such a wait counts as a fault. It is also the longest pause
// between two attempts.
const maxMissingTicks = 100

// valueWait tracks a slot that waits for a damaged value. A nil *valueWait means that no slot waits.
type valueWait struct {
	began, retryAt int // ticks
}

// postpone starts or continues a wait. It postpones the next attempt by as long as the wait has lasted.
func (w *valueWait) postpone(now int) *valueWait {
	if w == nil {
		w = &valueWait{began: now}
	}
	w.retryAt = now + min(1+now-w.began, maxMissingTicks)
	return w
}

func (w *valueWait) isPaused(now int) bool { return w != nil && now < w.retryAt }

func (l *Learner) tickDamagedValue() {
	if l.damagedValue == nil || l.damagedValue.isPaused(l.tick) {
		return
	}
	if l.advance(); l.LacksValue() {
		l.startDownload()
	}
}

// LacksValue reports whether the learner has waited for a damaged value for maxMissingTicks. It applies nothing more
// without that value.
func (l *Learner) LacksValue() bool {
	return l.damagedValue != nil && l.tick-l.damagedValue.began >= maxMissingTicks
}
