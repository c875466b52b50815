package learner

import "paxos/paxos"

// following helps a learner that receives too few votes, because a link is broken, and so gets every slot from another
// learner. Waiting for PullTicks each time would delay all its reads. So the learner follows the learner that last
// helped it, and asks that source as soon as it hears of a new slot. It stops when it counts a quorum of votes itself.
type following struct {
	duration int // how many ticks to keep asking for one slot (Config.FollowTicks); 0 turns following off

	source paxos.NodeID // the learner that is followed; "" while the votes suffice
	slot   paxos.Slot   // the slot that was last requested
	tick   int          // when it was last requested
	until  int          // the last tick at which to request it
}

func (f *following) isActive() bool { return f.source != "" && f.duration != 0 }

// admit reports whether to ask the source for a slot now. The source may answer without the slot, because it has not
// applied it yet. So the request may be repeated once per tick, for f.duration ticks.
func (f *following) admit(slot paxos.Slot, now int) bool {
	if f.slot != slot {
		f.slot, f.until = slot, now+f.duration
	} else if f.tick == now || now > f.until {
		return false
	}
	f.tick = now
	return true
}

// follow asks the source for the next slot, if that slot exists and is not on its way.
func (l *Learner) follow() {
	f := &l.following
	if !f.isActive() || l.highestSeen < l.next || l.catchUp.pulls[f.source].first == l.next {
		return
	}
	if !l.awaitsPage() && !l.isFetching() && f.admit(l.next, l.tick) {
		l.requestPage(f.source)
	}
}
