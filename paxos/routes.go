package paxos

import (
	"cmp"
	"slices"

	"paxos/internal/base/codec"
)

// Locate asks a proposer for its route to the leader.
type Locate struct{}

// Route answers Locate. It is only a hint about where to send commands.
type Route struct {
	// Leader is the leader that the sender reaches, or "" if it reaches none.
	Leader NodeID `json:"leader"`
	// Hops is how many proposers forward a command on the way to the leader, including the sender. It is 0 if the
	// sender leads.
	Hops uint32 `json:"hops"`
	// Chosen is the leader's chosen watermark. Full is set if the leader admits only commands that free space.
	Chosen Slot `json:"chosen"`
	Full   bool `json:"full"`
	// Answering is how many acceptors answer the sender, and Needed is the quorum size.
	Answering uint32 `json:"answering"`
	Needed    uint32 `json:"needed"`
}

func (Locate) Kind() Kind { return KindLocate }
func (Route) Kind() Kind  { return KindRoute }

func (Locate) append(b []byte) []byte { return b }

func (m Route) append(b []byte) []byte {
	b = putSlot(codec.PutUint(putNode(b, m.Leader), m.Hops), m.Chosen)
	return codec.PutUint(codec.PutUint(codec.PutBool(b, m.Full), m.Answering), m.Needed)
}

func readRoute(r *reader) Message {
	return Route{r.node("leader"), r.Uint32("hops"), readSlot(r), r.Bool("full"), r.Uint32("answering"),
		r.Uint32("needed")}
}

// MaxHops is the length of the longest route, which is enough for five machines in a chain. Proposers that have lost
// the leader may offer each other routes in a circle. Such a route grows with every probe, and ends at this limit.
const MaxHops = 3

// These durations are in multiples of the interval between two probes.
const (
	routeProbes    = 4   // how long a reply stays valid
	proposerProbes = 300 // how long a silent proposer is still asked, although gossip does not list it
)

// Routes finds the shortest route to the leader, for a client service or a proposer (docs/design/protocol.md, Broken
// links). It is a distance-vector protocol with one destination. A route is learned only from the reply to a question,
// so each of its links works both ways.
//
// Call Tick on every tick, and send Locate to the proposers that it returns. Pass the replies to Hear.
//
// A node asks the leader twice per election timeout. If the leader is silent, the node asks all proposers, and takes
// the shortest route after two election timeouts. It keeps asking the leader, and so returns to the direct link when
// that heals.
type Routes struct {
	interval  int
	tick      int
	probeTick int          // the tick of the latest probe
	replies   []RouteReply // the latest of each proposer, sorted by From
	best      RouteReply
}

// RouteReply is a proposer's Route, and the tick at which it arrived.
type RouteReply struct {
	Route
	From NodeID
	Tick int
}

// NewRoutes returns a Routes that probes with Locate every interval ticks, or never if interval is 0.
func NewRoutes(interval int) Routes { return Routes{interval: interval} }

// Best returns the reply that offers the shortest route, or the zero value if no recent reply offers one.
func (r *Routes) Best() RouteReply { return r.best }

// Replies returns the latest reply of each proposer. Do not keep or modify the slice.
func (r *Routes) Replies() []RouteReply { return r.replies }

// HasAnswered reports whether a proposer has answered a recent probe.
func (r *Routes) HasAnswered(id NodeID) bool {
	return slices.ContainsFunc(r.replies, func(e RouteReply) bool { return e.From == id && r.isRecent(e) })
}

// Tick advances time, and returns the proposers to ask now. While the leader answers, only the leader is asked.
// Otherwise all are: those that gossip has found, and those that have answered before, because a broken link can make
// gossip drop a live node.
func (r *Routes) Tick(found []NodeID) []NodeID {
	r.tick++
	if r.best.From != "" && !r.isRecent(r.best) {
		r.choose()
	}
	if r.interval == 0 || r.tick%r.interval != 0 {
		return nil
	}
	previous := r.probeTick
	r.probeTick = r.tick
	if r.best.From != "" && r.best.Hops == 0 && r.best.Tick >= previous {
		return []NodeID{r.best.From}
	}
	r.replies = slices.DeleteFunc(r.replies, func(e RouteReply) bool {
		return r.tick-e.Tick > proposerProbes*r.interval
	})
	known := make([]NodeID, len(r.replies))
	for i, e := range r.replies {
		known[i] = e.From
	}
	return Union(found, known)
}

// Hear records a proposer's reply.
func (r *Routes) Hear(from NodeID, m Route) {
	if r.interval == 0 || from == "" || from.IsLocal() {
		return
	}
	i, known := slices.BinarySearchFunc(r.replies, from, func(e RouteReply, id NodeID) int {
		return cmp.Compare(e.From, id)
	})
	switch reply := (RouteReply{m, from, r.tick}); {
	case known:
		r.replies[i] = reply
	case len(r.replies) < maxTracked:
		r.replies = slices.Insert(r.replies, i, reply)
	}
	r.choose()
}

// Confirm records other evidence than a Route that a proposer leads and is reachable. Under load, a Locate may wait
// behind many commands, and the direct route must not expire meanwhile.
func (r *Routes) Confirm(leader NodeID) {
	switch {
	case r.best.From != leader || r.best.Hops > 0:
		r.Hear(leader, Route{Leader: leader})
	case r.best.Tick < r.tick:
		r.Hear(leader, r.best.Route)
	}
}

func (r *Routes) isRecent(e RouteReply) bool { return r.tick-e.Tick < routeProbes*r.interval }

// choose finds the best route: the recent one with the fewest hops. Of two proposers that both claim to lead, it takes
// the one that answered last. Of two equally long routes through other proposers, it keeps the one in use. After a
// switch, a command that is sent again could overtake an earlier attempt, which the leader would then drop.
func (r *Routes) choose() {
	var best RouteReply
	for _, e := range r.replies {
		switch {
		case e.Leader == "" || e.Hops > MaxHops || !r.isRecent(e):
		case best.From == "" || e.Hops < best.Hops:
			best = e
		case e.Hops > best.Hops:
		case e.Hops == 0 && e.Tick > best.Tick, e.Hops > 0 && e.From == r.best.From:
			best = e
		}
	}
	r.best = best
}
