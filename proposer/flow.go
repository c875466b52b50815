package proposer

import (
	"slices"

	"paxos/paxos"
)

// lagTimeouts is how many election timeouts a proposer waits for an acceptor that is reachable but slow. Stepping down
// would not help, because another proposer would face the same slow disk. But a disk that hangs must eventually count
// as failed.
const lagTimeouts = 5

// flowControl limits what a proposer sends to the capacity of its links, and resends only messages that may be lost
// (docs/design/protocol.md, Thin links).
type flowControl struct {
	links   paxos.Links
	timeout int // Config.ElectionTicks
	delays  paxos.Delays
	refused map[paxos.NodeID]int // the tick of each acceptor's last Nack
}

func newFlowControl(cfg Config) flowControl {
	return flowControl{links: cfg.Links, timeout: cfg.ElectionTicks, delays: paxos.NewDelays(cfg.ResendTicks),
		refused: map[paxos.NodeID]int{}}
}

// room returns how many more bytes the links to a write quorum can take. Commands beyond that stay in the queue, where
// they are served fairly. A slower acceptor falls behind, and delays nobody. isSkipped selects the disks that get no
// Accept, and so count as having no room.
func (f *flowControl) room(voters *paxos.Configuration, isSkipped func(paxos.StoreOf) bool) int {
	rooms := make([]int, 0, 8)
	for _, disk := range voters.Disks {
		room := 0
		if !isSkipped(disk) {
			room = f.links.To(disk.Acceptor).Room
		}
		rooms = append(rooms, room)
	}
	slices.Sort(rooms)
	return rooms[len(rooms)-int(voters.Write)]
}

// newRequests returns, for each of the voters' disks in order, the record of an Accept that is sent now. The record is
// zero for a skipped disk.
func (f *flowControl) newRequests(voters *paxos.Configuration, isSkipped func(paxos.StoreOf) bool,
	now int) []paxos.Request {
	requests := make([]paxos.Request, len(voters.Disks))
	for i, disk := range voters.Disks {
		if !isSkipped(disk) {
			requests[i] = f.links.NewRequest(disk.Acceptor, now)
		}
	}
	return requests
}

func (f *flowControl) noteRefusal(id paxos.NodeID, now int) { f.refused[id] = now }

// awaitsAnswer reports whether an acceptor's answer is still under way, so that the request need not be resent. A Nack
// since the request counts as its answer.
func (f *flowControl) awaitsAnswer(r paxos.Request, now int) bool {
	at, refused := f.refused[r.To]
	return (!refused || at < r.Tick) && f.links.Expects(r, now)
}

// isArriving reports whether an expected answer seems to be delayed on a congested link.
func (f *flowControl) isArriving(r paxos.Request, now int) bool {
	return f.awaitsAnswer(r, now) && f.links.To(r.To).IsBusy()
}

// isSlowButReachable reports whether our messages reach an acceptor that has not answered since the given tick. It
// reports false once the acceptor has sent a Nack, or lagTimeouts election timeouts have passed.
func (f *flowControl) isSlowButReachable(id paxos.NodeID, since, now int) bool {
	return now-since < lagTimeouts*f.timeout && f.refused[id] < since && f.links.To(id).LagsWithin(f.timeout)
}
