package paxos

// Delays computes retransmission timeouts. Needless resends slow down a busy cluster, which causes
// more resends. So the timeout grows with each resend, and when replies are slow.
type Delays struct {
	base      int // the minimum timeout in ticks
	replyTime int // a decaying maximum of recent reply times
}

// NewDelays returns a Delays whose minimum timeout is base ticks.
func NewDelays(base int) Delays { return Delays{base: base} }

// A timeout is a backoff plus the recent reply time. maxDelayFactor caps each of the two, in multiples of base, so
// that lost messages are resent soon after an overload ends.
const maxDelayFactor = 3

// Note records a reply time: the number of ticks from the first send of a message to its reply.
func (d *Delays) Note(ticks int) {
	d.replyTime = max(min(ticks, maxDelayFactor*d.base), d.replyTime-(d.replyTime+7)/8)
}

// Wait returns the timeout in ticks for a message that was sent the given number of times.
func (d *Delays) Wait(sends int) int {
	return d.base*min(1<<min(max(sends-1, 0), 8), maxDelayFactor) + d.replyTime
}
