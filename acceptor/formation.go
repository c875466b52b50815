package acceptor

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// The seeds are the acceptors that the nodes' settings name. The first acceptor, which is the seed with the lowest id,
// coordinates initialisation (docs/design/protocol.md). An operator starts it with Init, for an empty cluster, or with
// Begin, for a cluster that is restored from a backup. The first acceptor then takes three steps:
//
//  1. It asks the others for their standing, the membership state of their disks. If all are Blank (empty), it picks
//     the cluster id and changes its own standing to Forming.
//  2. It sends Form, and the others change their standing to Forming.
//  3. When all are Forming, it becomes a member and sends Enroll, which makes the others members.
//
// Each step is durable before it is announced, so initialisation resumes after a crash. The handlers are in
// initialise.go. If a blank disk finds an existing member, it waits to replace a lost disk instead: see members.go.

const (
	initRetry   = 20  // ticks between calls of sendInitRequests
	memberPoll  = 500 // ticks between checks that a member is in the right cluster
	firstPoll   = 100 // tick of the first such check
	initTimeout = 100 // ticks until a waiting Init gets a progress report

	beginTimeout = 5 * initTimeout // ticks until a Begin expires; its sender repeats it after every reply
	// maxBegin limits the first slot and log time of a Begin. It is far above any real value, and far below overflow.
	maxBegin = 1 << 62
)

// formation decides the next step of forming a cluster, from this disk's identity and the other acceptors' standings.
// It is not durable: after a restart the acceptor rebuilds it by asking again.
type formation struct {
	node  paxos.NodeID
	seeds paxos.Seeds

	requested  bool         // an Init or Begin has arrived
	begin      *paxos.Begin // the latest Begin; nil if the cluster starts empty
	beginTick  int          // when it arrived
	waiters    []waiter
	standings  map[paxos.NodeID]paxos.Formed // each acceptor's latest reply
	conflict   string                        // why this disk may not vote, judging by those replies; or ""
	trustUntil int                           // until this tick, a member assumes that its own cluster is the right one
}

// waiter is the sender of an Init or a Begin that has no answer yet.
type waiter struct {
	sender paxos.NodeID
	since  int
}

// first returns the seed acceptor with the lowest id, so the order of the seeds does not matter.
func (f *formation) first() paxos.NodeID { return slices.Min(f.seeds.Acceptors) }

func (f *formation) isFirst() bool { return f.node == f.first() }

func (f *formation) otherSeeds() []paxos.NodeID { return without(f.seeds.Acceptors, f.node) }

func without(ids []paxos.NodeID, own paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool { return id == own })
}

// request records an Init or a Begin at the first acceptor, which then asks all others anew. If both arrive, Begin
// wins.
func (f *formation) request(m paxos.Message, now int) {
	f.requested, f.standings = true, nil
	if begin, ok := m.(paxos.Begin); ok {
		f.begin, f.beginTick = &begin, now
	}
}

// expireBegin forgets a Begin whose sender has given up, because the learners may no longer hold the restored state.
func (f *formation) expireBegin(now int) {
	if f.begin != nil && now-f.beginTick >= beginTimeout {
		f.begin, f.requested = nil, false
	}
}

// isReportDue reports whether a waiter has waited initTimeout ticks, and so should get a progress report.
func (f *formation) isReportDue(now int) bool {
	return slices.ContainsFunc(f.waiters, func(w waiter) bool { return now-w.since >= initTimeout })
}

func (f *formation) recordStanding(from paxos.NodeID, m paxos.Formed) {
	if f.standings == nil {
		f.standings = map[paxos.NodeID]paxos.Formed{}
	}
	f.standings[from] = m
}

// standingRequest returns the message that asks an acceptor for its standing.
func (f *formation) standingRequest() paxos.Message { return paxos.Form{NewConfig: f.seeds} }

// nextRequest returns the current step's message to another seed, or nil.
func (f *formation) nextRequest(to paxos.NodeID, own *paxos.Identity, log *voteLog) paxos.Message {
	switch {
	case own.Standing == paxos.Member:
		if f.isFirst() && f.standings[to].Standing != paxos.Member {
			return paxos.Enroll{NewCluster: own.Cluster, Stores: own.Stores}
		}
		return nil
	case lacksFloor(own, log):
		return nil
	case !f.isFirst() || own.Standing != paxos.Forming:
		return f.standingRequest()
	case len(own.Stores) > 0: // the cluster is being restored; see begin.go
		return paxos.Begin{NewCluster: own.Cluster, NewConfig: own.Config, First: log.floor, Time: log.time}
	}
	return paxos.Form{NewCluster: own.Cluster, NewConfig: own.Config}
}

// missing returns the nodes in ids that have not replied to the current step. It modifies ids.
func (f *formation) missing(ids []paxos.NodeID, own *paxos.Identity) []paxos.NodeID {
	return slices.DeleteFunc(ids, func(id paxos.NodeID) bool {
		reply, ok := f.standings[id]
		if own.Standing == paxos.Forming {
			return ok && reply.Standing == paxos.Forming && reply.Current == own.Cluster
		}
		return ok && reply.Standing != paxos.Mute
	})
}

// formedDisks returns the disks of all seeds. The argument own is this acceptor's disk.
func (f *formation) formedDisks(own paxos.StoreID) (disks []paxos.StoreOf) {
	for _, id := range f.seeds.Acceptors {
		store := f.standings[id].Store
		if id == f.node {
			store = own
		}
		disks = append(disks, paxos.StoreOf{Acceptor: id, Store: store})
	}
	return disks
}

// conflictWith checks the standing of the seed id against this blank or forming disk. If it shows that this disk has
// replaced a lost one, or belongs to another cluster, conflictWith returns an explanation. Otherwise it returns "".
func (f *formation) conflictWith(id paxos.NodeID, own *paxos.Identity) string {
	m, known := f.standings[id]
	switch blank := own.Standing == paxos.Blank; {
	case !known || m.Standing == paxos.Blank || m.Standing == paxos.Mute:
	case blank && m.Standing == paxos.Member:
		return fmt.Sprintf("this disk is blank, and %s is a member of cluster %s: the disk can join "+
			"once a quorum of the others runs", id, m.Current)
	case blank && f.isFirst():
		return fmt.Sprintf("this disk is blank, but %s is forming cluster %s, which only this acceptor "+
			"can have created; if no other acceptor is a member, start all acceptors with new data directories, "+
			"keep the old ones, and initialise again", id, m.Current)
	case !blank && m.Current != own.Cluster:
		return fmt.Sprintf("this disk is forming cluster %s, and %s belongs to cluster %s", own.Cluster, id, m.Current)
	}
	return ""
}

// conflictAmong returns an explanation if a quorum of c's acceptors are members of a cluster other than own, and
// otherwise "". Before trustUntil it always returns "": a recent survey from a node of this cluster shows that the
// other acceptors are the misplaced ones. The check only informs the operator. Safety does not need it, because no
// cluster counts another's votes.
func (f *formation) conflictAmong(c *paxos.Configuration, own paxos.ClusterID, now int) string {
	elsewhere := map[paxos.ClusterID]int{}
	for _, id := range without(c.Acceptors(), f.node) {
		m, known := f.standings[id]
		if !known || m.Standing != paxos.Member || m.Current == own || now < f.trustUntil {
			continue
		}
		if elsewhere[m.Current]++; elsewhere[m.Current] > len(c.Disks)/2 {
			return fmt.Sprintf("this disk is a member of cluster %s, and a quorum of the acceptors are "+
				"members of cluster %s", own, m.Current)
		}
	}
	return ""
}

// whyInvalid returns why a cluster cannot begin as m asks, or "".
func (f *formation) whyInvalid(m paxos.Begin, own *paxos.Identity) string {
	switch {
	case m.NewCluster.IsZero():
		return "a restored cluster needs an id"
	case m.NewConfig.Stamp() != f.seeds.Stamp():
		return fmt.Sprintf("the request names the acceptors %v, but the configuration says %v",
			m.NewConfig.Acceptors, f.seeds.Acceptors)
	case m.First < 2 || m.First > maxBegin || m.Time > maxBegin:
		return fmt.Sprintf("a log cannot begin at slot %d and log time %d", m.First, m.Time)
	case own.Standing == paxos.Forming && m.NewCluster != own.Cluster:
		return fmt.Sprintf("cluster %s is already being formed", own.Cluster)
	}
	return ""
}

// lacksFloor reports whether a disk is forming a restored cluster, but has not yet written its floor, the slot at which
// the restored log begins. That is the case after a crash between the two writes. The disk then waits for another Begin
// (see begin.go).
func lacksFloor(id *paxos.Identity, log *voteLog) bool {
	return id.Standing == paxos.Forming && len(id.Stores) > 0 && log.floor == 1
}
