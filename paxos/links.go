package paxos

import "math"

// Link is what a node's transport knows about its streams with one peer. Roles use it to tell a slow message from a
// lost one on a thin link: a link with low bandwidth (docs/design/protocol.md, Thin links). It is only a hint: safety
// does not depend on it. Times are in ticks.
type Link struct {
	// Losses changes whenever a message may have been lost, in either direction. It is 0 while there is no stream.
	Losses int64
	// Calm is the time since the link was last congested: since the last arrival, in either direction, of values that
	// had to queue for it.
	Calm int
	// Lag is the time since the transport last saw evidence that an acceptor whose answers are late still receives the
	// leader's messages. It is at least 1, or 0 if the transport reports no such evidence.
	Lag int
	// Patience is the timeout for an answer on a link that is not congested.
	Patience int
	// Room is how many more bytes of values the link can take without a growing backlog. It may be negative.
	Room int
}

// These durations are in multiples of Link.Patience.
const (
	thinDuration = 25 // how long congestion marks a link as thin
	longestWait  = 75 // the longest wait for an answer; a peer may also have ignored the request
)

// IsBusy reports whether the link is congested and delivers values.
func (l Link) IsBusy() bool { return l.Calm < l.Patience }

// LagsWithin reports whether, within the given number of ticks, the peer was seen to be slow but alive (see Lag).
func (l Link) LagsWithin(ticks int) bool { return l.Lag > 0 && l.Lag < ticks }

// IsThin reports whether the link has lately been congested.
func (l Link) IsThin() bool { return l.Calm < thinDuration*l.Patience }

// Links returns the Link to a peer. It may be nil: then every message that is overdue counts as lost.
type Links func(NodeID) Link

// To returns the link to a peer.
func (links Links) To(peer NodeID) Link {
	if links == nil {
		return Link{Room: math.MaxInt}
	}
	return links(peer)
}

// Request is a message that was sent and needs an answer. The zero value counts as lost.
type Request struct {
	To     NodeID
	Tick   int
	losses int64
}

// NewRequest records a message that is sent at the tick now.
func (links Links) NewRequest(to NodeID, now int) Request {
	return Request{to, now, links.To(to).Losses}
}

// HasKept reports whether the request or its answer must still be under way: the link has lost no message since the
// request was sent, and longestWait has not passed.
func (links Links) HasKept(r Request, now int) bool {
	if r.losses == 0 {
		return false
	}
	l := links(r.To)
	return l.Losses == r.losses && now-r.Tick < longestWait*l.Patience
}

// Expects reports whether to keep waiting for the answer to a request that the peer answers at once. The timeout counts
// from the link's last progress.
func (links Links) Expects(r Request, now int) bool {
	if !links.HasKept(r, now) {
		return false
	}
	l := links(r.To)
	return now-r.Tick < l.Patience || l.IsBusy()
}

// CarriesValues reports whether messages of this kind can be large. A stream keeps their order (but see
// Propose.IsSmall), and lets all other messages overtake them.
func (k Kind) CarriesValues() bool {
	switch k {
	case KindPropose, KindAccept, KindLearn, KindNotify, KindPromise, KindChosen, KindVoted, KindSnapshotPart:
		return true
	}
	return false
}

// SmallProposeBytes is the maximum size of the commands in a small Propose.
const SmallProposeBytes = 4 << 10

// IsSmall reports whether m may overtake its sender's other Propose messages, unless they are small too. So the renewal
// of a lease does not wait for a large value to reach the leader.
func (m Propose) IsSmall() bool {
	size := 0
	for i := 0; i < len(m.Commands) && size <= SmallProposeBytes; i++ {
		size += m.Commands[i].Size()
	}
	return size <= SmallProposeBytes
}
