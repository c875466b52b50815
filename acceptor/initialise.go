package acceptor

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// The first acceptor (the seed with the lowest id) coordinates initialisation (docs/design/protocol.md):
//
//  1. It asks the others for their standing, the membership state of their disks. If all are Blank (empty), it picks
//     the cluster id and changes its own standing to Forming.
//  2. It sends Form, and the others change their standing to Forming.
//  3. When all are Forming, it becomes a member and sends Enroll, which makes the others members.
//
// Each step is durable before it is announced, so initialisation resumes after a crash.
// If a blank disk finds an existing member, it waits to replace a lost disk instead: see members.go.

const (
	initRetry   = 20  // ticks between calls of sendInitRequests
	memberPoll  = 500 // ticks between checks that a member is in the right cluster
	firstPoll   = 100 // tick of the first such check
	initTimeout = 100 // ticks until a waiting Init gets a progress report

	beginTimeout = 5 * initTimeout // ticks until a Begin expires; its sender repeats it after every reply
)

// initState is not durable. After a restart the acceptor rebuilds it by asking again.
type initState struct {
	requested  bool         // an Init or Begin has arrived
	begin      *paxos.Begin // the latest request to start from an existing state; nil if the cluster starts empty
	beginTick  int          // when it arrived
	waiters    []waiter
	standings  map[paxos.NodeID]paxos.Formed // each acceptor's latest reply
	ticks      int
	conflict   string // why this disk may not vote, judging by the other acceptors' replies; or ""
	trustUntil int    // until this tick, a member assumes that its own cluster is the right one
}

type waiter struct {
	asker paxos.NodeID
	since int
}

// first returns the seed acceptor with the lowest id, so the order of the seeds does not matter.
func (a *Acceptor) first() paxos.NodeID { return slices.Min(a.cfg.Seeds.Acceptors) }

func (a *Acceptor) otherSeeds() []paxos.NodeID { return a.withoutSelf(a.cfg.Seeds.Acceptors) }

func (a *Acceptor) withoutSelf(ids []paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool { return id == a.cfg.Node })
}

// initialise handles an operator's Init or Begin. Other acceptors forward it to the first one.
// If both messages arrive, Begin wins.
func (a *Acceptor) initialise(from paxos.NodeID, m paxos.Message) {
	switch {
	case a.identity.Standing != paxos.Blank && a.identity.Standing != paxos.Forming:
		a.send(from, paxos.Initialised{Progress: paxos.InitAlready, Cluster: a.identity.Cluster})
	case a.Silenced():
		a.send(from, paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: a.Why()})
	case a.cfg.Node != a.first():
		a.init.waiters = append(a.init.waiters, waiter{from, a.init.ticks})
		a.send(a.first(), m)
	default:
		a.init.waiters = append(a.init.waiters, waiter{from, a.init.ticks})
		a.init.requested = true
		if begin, ok := m.(paxos.Begin); ok {
			a.init.begin, a.init.beginTick = &begin, a.init.ticks
			if a.lacksFloor() {
				a.formFrom(begin)
			}
		}
		a.init.standings = map[paxos.NodeID]paxos.Formed{}
		a.sendInitRequests()
		a.advanceInit()
	}
}

func (a *Acceptor) answerInit(m paxos.Initialised) {
	for _, w := range a.init.waiters {
		a.send(w.asker, m)
	}
	a.init.waiters = nil
}

// sendInitRequests sends the other acceptors the request for the current step.
func (a *Acceptor) sendInitRequests() {
	if a.known.At() > 0 {
		return // the log now determines the members
	}
	for _, id := range a.nonSeeds() {
		a.askStanding(id)
	}
	for _, id := range a.otherSeeds() {
		reply, known := a.init.standings[id]
		isFirst := a.cfg.Node == a.first()
		switch {
		case isFirst && a.identity.Standing == paxos.Member:
			if !known || reply.Standing != paxos.Member {
				a.send(id, paxos.Enroll{NewCluster: a.identity.Cluster, Stores: a.identity.Stores})
			}
		case a.lacksFloor():
		case isFirst && a.identity.Standing == paxos.Forming:
			a.send(id, a.formRequest())
		case a.identity.Standing != paxos.Member:
			a.askStanding(id)
		}
	}
}

func (a *Acceptor) askStanding(id paxos.NodeID) {
	a.send(id, paxos.Form{NewConfig: a.cfg.Seeds})
}

func (a *Acceptor) tickInit() {
	a.init.ticks++
	if a.init.begin != nil && a.init.ticks-a.init.beginTick >= beginTimeout {
		// Begin's sender has given up, so the learners may no longer hold the restored state.
		a.init.begin, a.init.requested = nil, false
	}
	if a.init.ticks%initRetry == 1 && a.mute == "" {
		a.sendInitRequests()
		a.advanceInit() // a sole acceptor gets no reply that would trigger this
	}
	if a.identity.Standing == paxos.Member && a.init.ticks%memberPoll == firstPoll {
		for _, id := range a.peers() {
			a.askStanding(id)
		}
	}
	expired := slices.ContainsFunc(a.init.waiters, func(w waiter) bool { return a.init.ticks-w.since >= initTimeout })
	if expired {
		a.answerInit(paxos.Initialised{Progress: paxos.InitForming, Cluster: a.identity.Cluster, Waiting: a.missing()})
	}
}

// missing returns the nodes for which the current step is waiting.
func (a *Acceptor) missing() []paxos.NodeID {
	if a.cfg.Node != a.first() {
		return []paxos.NodeID{a.first()}
	}
	if a.lacksFloor() {
		return []paxos.NodeID{a.cfg.Node}
	}
	return slices.DeleteFunc(slices.Concat(a.otherSeeds(), a.nonSeeds(), a.unheardLearners()),
		func(id paxos.NodeID) bool {
			reply, ok := a.init.standings[id]
			if a.identity.Standing == paxos.Forming {
				return ok && reply.Standing == paxos.Forming && reply.Current == a.identity.Cluster
			}
			return ok && reply.Standing != paxos.Mute
		})
}

// handleForm replies with this disk's standing. If the first acceptor names a cluster, a blank disk starts forming it.
func (a *Acceptor) handleForm(from paxos.NodeID, m paxos.Form) {
	fresh := a.identity.Standing == paxos.Blank && !a.Silenced() &&
		a.cfg.Seeds.IsAcceptor(a.cfg.Node)
	if !m.NewCluster.IsZero() && from == a.first() && from != a.cfg.Node && fresh &&
		m.NewConfig.Stamp() == a.cfg.Seeds.Stamp() {
		a.form(m.NewCluster)
	}
	a.sendStanding(from)
	if a.cfg.Node == a.first() && a.identity.Standing == paxos.Member && m.NewCluster.IsZero() && a.known.At() == 0 &&
		a.cfg.Seeds.IsAcceptor(from) {
		// The sender may have missed its Enroll, or lost its disk.
		a.send(from, paxos.Enroll{NewCluster: a.identity.Cluster, Stores: a.identity.Stores})
	}
}

func (a *Acceptor) form(cluster paxos.ClusterID) {
	a.become(paxos.Identity{Standing: paxos.Forming, Cluster: cluster, Node: a.cfg.Node,
		Store: a.cfg.FreshStore, Config: a.cfg.Seeds})
}

func (a *Acceptor) sendStanding(to paxos.NodeID) {
	if a.lacksFloor() {
		return // the disk is neither blank nor formed
	}
	a.send(to, paxos.Formed{Standing: a.standing(), Current: a.identity.Cluster, Store: a.identity.Store})
}

func (a *Acceptor) handleFormed(from paxos.NodeID, at paxos.Slot, m paxos.Formed) {
	if a.identity.Standing == paxos.Blank && (at > 0 || m.Standing == paxos.Member && !a.cfg.Seeds.IsAcceptor(from)) {
		a.noteCluster(m.Current)
		return
	}
	if !slices.Contains(a.peers(), from) && !slices.Contains(a.nonSeeds(), from) {
		return
	}
	if a.init.standings == nil {
		a.init.standings = map[paxos.NodeID]paxos.Formed{}
	}
	a.init.standings[from] = m
	a.advanceInit()
}

// advanceInit takes the next step once all replies for the current step have arrived.
func (a *Acceptor) advanceInit() {
	a.checkConflicts()
	if a.cfg.Node != a.first() || a.Silenced() {
		return
	}
	if a.identity.Standing == paxos.Blank && a.init.requested && len(a.missing()) == 0 {
		if a.init.begin != nil {
			a.formFrom(*a.init.begin)
		} else {
			a.form(a.cfg.FreshCluster)
		}
		a.sendInitRequests()
	}
	if a.identity.Standing == paxos.Forming && len(a.missing()) == 0 {
		a.becomeMember(a.formedDisks())
		a.sendInitRequests()
	}
}

func (a *Acceptor) becomeMember(stores []paxos.StoreOf) {
	next := a.identity
	next.Standing, next.Stores = paxos.Member, stores
	a.become(next)
	a.answerInit(paxos.Initialised{Progress: paxos.InitDone, Cluster: next.Cluster})
}

func (a *Acceptor) formedDisks() []paxos.StoreOf {
	var stores []paxos.StoreOf
	for _, id := range a.cfg.Seeds.Acceptors {
		store := a.init.standings[id].Store
		if id == a.cfg.Node {
			store = a.identity.Store
		}
		stores = append(stores, paxos.StoreOf{Acceptor: id, Store: store})
	}
	return stores
}

// checkConflicts looks in the others' standings for signs that this acceptor has lost its disk, or has the disk of
// another cluster.
func (a *Acceptor) checkConflicts() {
	if a.identity.Standing == paxos.Member {
		a.checkForeign()
	}
	if a.identity.Standing != paxos.Blank && a.identity.Standing != paxos.Forming {
		return
	}
	for _, id := range a.otherSeeds() {
		m, known := a.init.standings[id]
		blank := a.identity.Standing == paxos.Blank
		switch {
		case !known || m.Standing == paxos.Blank:
		case m.Standing == paxos.Mute:
			a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: m.Current,
				Why: fmt.Sprintf("%s may not vote (its /health says why), and a new cluster needs it", id)})
		case blank && m.Standing == paxos.Member:
			a.setConflict(fmt.Sprintf("this disk is blank, and %s is a member of cluster %s: the disk can join "+
				"once the cluster has version 2", id, m.Current))
		case blank && a.cfg.Node == a.first():
			a.setConflict(fmt.Sprintf("this disk is blank, but %s is forming cluster %s, which only this acceptor "+
				"can have created; if no other acceptor is a member, start all acceptors with new data directories, "+
				"keep the old ones, and initialise again", id, m.Current))
		case !blank && m.Current != a.identity.Cluster:
			a.setConflict(fmt.Sprintf("this disk is forming cluster %s, and %s belongs to cluster %s",
				a.identity.Cluster, id, m.Current))
		}
	}
}

// checkForeign mutes this disk while a quorum of the acceptors belong to another cluster. The exception is a recent
// survey from a node of this disk's own cluster. Such a survey shows that the other acceptors are the ones in the wrong
// cluster, so this disk keeps voting.
// The check only informs the operator: safety does not need it, because no cluster counts another's votes.
func (a *Acceptor) checkForeign() {
	if !a.known.Done() {
		return
	}
	elsewhere := map[paxos.ClusterID]int{}
	for _, id := range a.peers() {
		m, known := a.init.standings[id]
		if !known || m.Standing != paxos.Member || m.Current == a.identity.Cluster || a.init.ticks < a.init.trustUntil {
			continue
		}
		if elsewhere[m.Current]++; elsewhere[m.Current] > len(a.known.Configuration.Disks)/2 {
			a.setConflict(fmt.Sprintf("this disk is a member of cluster %s, and a quorum of the acceptors are "+
				"members of cluster %s", a.identity.Cluster, m.Current))
			return
		}
	}
	a.init.conflict = ""
}

// noteSurveyor extends trustUntil if a survey comes from a node of this member's own cluster.
func (a *Acceptor) noteSurveyor(e *paxos.Envelope) {
	if a.identity.Standing == paxos.Member && e.Cluster == a.identity.Cluster && !e.From.IsLocal() {
		if a.init.trustUntil = a.init.ticks + 2*memberPoll; a.init.conflict != "" {
			a.checkForeign()
		}
	}
}

func (a *Acceptor) setConflict(why string) {
	if a.init.conflict != "" {
		return
	}
	a.init.conflict = why
	a.emit(paxos.Event{Kind: paxos.EventStanding, Reason: paxos.NotMember})
	a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: why})
}

// handleEnroll makes a forming disk a member, if m lists it.
func (a *Acceptor) handleEnroll(from paxos.NodeID, m paxos.Enroll) {
	listed := from == a.first() && a.mute == "" && m.NewCluster == a.identity.Cluster &&
		paxos.StoreIn(m.Stores, a.cfg.Node) == a.identity.Store
	switch {
	case a.identity.Standing == paxos.Forming && listed:
		a.becomeMember(m.Stores)
	case a.identity.Standing <= paxos.Forming && a.mute == "" && from == a.first():
		a.setConflict(fmt.Sprintf("%s created cluster %s with an earlier disk of this acceptor, which was lost",
			from, m.NewCluster))
	}
	a.sendStanding(from)
}
