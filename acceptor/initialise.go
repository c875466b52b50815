package acceptor

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// Initialisation (docs/protocol.md): the first acceptor of the configuration alone
// draws the cluster id. It asks where all others stand; if all are blank it
// writes "forming"; when all have formed it becomes a member and enrolls the
// others. Each step is durable before it is told, so that a crash half-way
// resumes. A blank disk beside a member is a lost disk: see members.go.

// Ticks between two askings, how long an Init may wait for its answer, and after how long
// without a Begin the last one is forgotten: who still wants it asks after each answer.
const (
	askEvery       = 20
	askAsMember    = 500
	firstAskMember = 100
	initPatience   = 100
	beginPatience  = 5 * initPatience
)

// initialisation is the volatile part: it is rebuilt by asking again.
type initialisation struct {
	asked   bool         // somebody asked for initialisation in this start
	from    *paxos.Begin // and for one from this state, nil if for an empty one
	begun   int          // tick of the last Begin
	waiting []waiter
	stands  map[paxos.NodeID]paxos.Formed // what the others said last
	ticks   int
	lost    string // why a blank disk may not be initialised
	// ownUntil is the tick until which a member takes its own cluster to be the one that runs.
	ownUntil int
}

type waiter struct {
	asker paxos.NodeID
	since int
}

// first is the acceptor that draws the cluster id: the first in the order of
// ids, so that two configurations that list the same acceptors agree on it.
func (a *Acceptor) first() paxos.NodeID { return slices.Min(a.cfg.Seeds.Acceptors) }

func (a *Acceptor) others() []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(a.cfg.Seeds.Acceptors),
		func(id paxos.NodeID) bool { return id == a.cfg.Node })
}

// initialise takes an Init or a Begin from a person, or from the acceptor that was
// asked. If both are asked for, the cluster begins from the state.
func (a *Acceptor) initialise(from paxos.NodeID, m paxos.Message) {
	switch {
	case a.identity.Standing != paxos.Blank && a.identity.Standing != paxos.Forming:
		a.send(from, paxos.Initialised{Progress: paxos.InitAlready, Cluster: a.identity.Cluster})
	case a.Silenced():
		a.send(from, paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: a.Why()})
	case a.cfg.Node != a.first():
		a.init.waiting = append(a.init.waiting, waiter{from, a.init.ticks})
		a.send(a.first(), m)
	default:
		a.init.waiting = append(a.init.waiting, waiter{from, a.init.ticks})
		a.init.asked = true
		if begin, ok := m.(paxos.Begin); ok {
			a.init.from, a.init.begun = &begin, a.init.ticks
			if a.lacksFloor() {
				a.formFrom(begin)
			}
		}
		a.init.stands = map[paxos.NodeID]paxos.Formed{}
		a.ask()
		a.advance()
	}
}

// initialised passes the first acceptor's answer on to those who asked here.
func (a *Acceptor) initialised(m paxos.Initialised) { a.answerInit(m) }

func (a *Acceptor) answerInit(m paxos.Initialised) {
	for _, w := range a.init.waiting {
		a.send(w.asker, m)
	}
	a.init.waiting = nil
}

// ask asks the others where they stand or, once the cluster id is drawn, asks
// them to form or enrolls them.
func (a *Acceptor) ask() {
	if a.known.At() > 0 {
		return // the log has taken over
	}
	for _, id := range a.bystanders() {
		a.whereDoYouStand(id)
	}
	for _, id := range a.others() {
		stand, known := a.init.stands[id]
		leads := a.cfg.Node == a.first()
		switch {
		case leads && a.identity.Standing == paxos.Member:
			if !known || stand.Standing != paxos.Member {
				a.send(id, paxos.Enroll{NewCluster: a.identity.Cluster, Stores: a.identity.Stores})
			}
		case a.lacksFloor():
		case leads && a.identity.Standing == paxos.Forming:
			a.send(id, a.takePart())
		case a.identity.Standing != paxos.Member:
			a.whereDoYouStand(id)
		}
	}
}

func (a *Acceptor) whereDoYouStand(id paxos.NodeID) {
	a.send(id, paxos.Form{NewConfig: a.cfg.Seeds})
}

func (a *Acceptor) tickInitialisation() {
	a.init.ticks++
	if a.init.from != nil && a.init.ticks-a.init.begun >= beginPatience {
		// Nobody sees to it any more that learners hold the state.
		a.init.from, a.init.asked = nil, false
	}
	if a.init.ticks%askEvery == 1 && a.mute == "" {
		a.ask()
		a.advance() // which nobody's word brings about where this is the only acceptor
	}
	if a.identity.Standing == paxos.Member && a.init.ticks%askAsMember == firstAskMember {
		// A member asks now and then too: its disk may be another cluster's.
		for _, id := range a.fellows() {
			a.whereDoYouStand(id)
		}
	}
	expired := slices.ContainsFunc(a.init.waiting, func(w waiter) bool { return a.init.ticks-w.since >= initPatience })
	if expired {
		a.answerInit(paxos.Initialised{Progress: paxos.InitForming, Cluster: a.identity.Cluster, Waiting: a.missing()})
	}
}

// missing lists the acceptors that did not do yet what is asked of them.
func (a *Acceptor) missing() []paxos.NodeID {
	if a.cfg.Node != a.first() {
		return []paxos.NodeID{a.first()}
	}
	if a.lacksFloor() {
		return []paxos.NodeID{a.cfg.Node}
	}
	return slices.DeleteFunc(slices.Concat(a.others(), a.bystanders(), a.unheardLearners()),
		func(id paxos.NodeID) bool {
			stand, ok := a.init.stands[id]
			if a.identity.Standing == paxos.Forming {
				return ok && stand.Standing == paxos.Forming && stand.Current == a.identity.Cluster
			}
			return ok && stand.Standing != paxos.Mute
		})
}

// form answers where this acceptor stands; a blank one that the first acceptor
// asks for a new cluster becomes forming.
func (a *Acceptor) form(from paxos.NodeID, m paxos.Form) {
	fresh := a.identity.Standing == paxos.Blank && !a.Silenced() &&
		a.cfg.Seeds.IsAcceptor(a.cfg.Node)
	if !m.NewCluster.IsZero() && from == a.first() && from != a.cfg.Node && fresh &&
		m.NewConfig.Stamp() == a.cfg.Seeds.Stamp() {
		a.become(paxos.Identity{Standing: paxos.Forming, Cluster: m.NewCluster, Node: a.cfg.Node,
			Store: a.cfg.FreshStore, Config: a.cfg.Seeds})
	}
	a.sendStand(from)
	if a.cfg.Node == a.first() && a.identity.Standing == paxos.Member && m.NewCluster.IsZero() && a.known.At() == 0 &&
		a.cfg.Seeds.IsAcceptor(from) {
		// It asks because it is not a member: its Enroll was lost, or its disk.
		a.send(from, paxos.Enroll{NewCluster: a.identity.Cluster, Stores: a.identity.Stores})
	}
}

// sendStand says nothing while a floor is missing: this acceptor has not formed,
// and is not blank.
func (a *Acceptor) sendStand(to paxos.NodeID) {
	if a.lacksFloor() {
		return
	}
	a.send(to, paxos.Formed{Standing: a.standing(), Current: a.identity.Cluster, Store: a.identity.Store})
}

// formed takes what another acceptor says of itself.
func (a *Acceptor) formed(from paxos.NodeID, at paxos.Slot, m paxos.Formed) {
	if a.identity.Standing == paxos.Blank && (at > 0 || m.Standing == paxos.Member && !a.cfg.Seeds.IsAcceptor(from)) {
		a.hearOfCluster(m.Current)
		return
	}
	if !slices.Contains(a.fellows(), from) && !slices.Contains(a.bystanders(), from) {
		return
	}
	if a.init.stands == nil {
		a.init.stands = map[paxos.NodeID]paxos.Formed{}
	}
	a.init.stands[from] = m
	a.advance()
}

// advance takes the next step of the initialisation, if all it needs is known.
func (a *Acceptor) advance() {
	a.checkLost()
	if a.cfg.Node != a.first() || a.Silenced() {
		return
	}
	if a.identity.Standing == paxos.Blank && a.init.asked && len(a.missing()) == 0 {
		if a.init.from != nil {
			a.formFrom(*a.init.from)
		} else {
			a.become(paxos.Identity{Standing: paxos.Forming, Cluster: a.cfg.FreshCluster, Node: a.cfg.Node,
				Store: a.cfg.FreshStore, Config: a.cfg.Seeds})
		}
		a.ask()
	}
	if a.identity.Standing == paxos.Forming && len(a.missing()) == 0 {
		next := a.identity
		next.Standing, next.Stores = paxos.Member, a.stores()
		a.become(next)
		a.answerInit(paxos.Initialised{Progress: paxos.InitDone, Cluster: next.Cluster})
		a.ask()
	}
}

// stores lists the disks that have formed, this one's included.
func (a *Acceptor) stores() []paxos.StoreOf {
	var stores []paxos.StoreOf
	for _, id := range a.cfg.Seeds.Acceptors {
		store := a.init.stands[id].Store
		if id == a.cfg.Node {
			store = a.identity.Store
		}
		stores = append(stores, paxos.StoreOf{Acceptor: id, Store: store})
	}
	return stores
}

// checkLost compares this disk with what the others say of theirs. A blank
// disk beside a forming or member one, at the acceptor that alone may draw the
// cluster id, was lost; so was a blank or forming one that the members do not
// know.
func (a *Acceptor) checkLost() {
	if a.identity.Standing == paxos.Member {
		a.checkStranger()
	}
	if a.identity.Standing != paxos.Blank && a.identity.Standing != paxos.Forming {
		return
	}
	for _, id := range a.others() {
		m, known := a.init.stands[id]
		blank := a.identity.Standing == paxos.Blank
		switch {
		case !known || m.Standing == paxos.Blank:
		case m.Standing == paxos.Mute:
			a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: m.Current,
				Why: fmt.Sprintf("%s may not vote (its /health says why), and no cluster is made without it", id)})
		case blank && m.Standing == paxos.Member:
			a.loses(fmt.Sprintf("this disk is blank, and %s is a member of cluster %s: it is taken in as a new one "+
				"when that has version 2", id, m.Current))
		case blank && a.cfg.Node == a.first():
			a.loses(fmt.Sprintf("this disk is blank, and %s is forming cluster %s, which only this acceptor can have "+
				"drawn; if no other acceptor is a member, start all acceptors with new data directories, keep the "+
				"present ones, and initialise again", id, m.Current))
		case !blank && m.Current != a.identity.Cluster:
			a.loses(fmt.Sprintf("this disk is forming cluster %s, and %s belongs to cluster %s", a.identity.Cluster, id, m.Current))
		}
	}
}

// checkStranger mutes a member whose disk belongs to another cluster than a quorum of the acceptors beside it, unless a
// node of its own cluster has surveyed it lately: then the others are the strangers. The verdict only informs the
// operator, because no cluster counts another's votes. So it ends when its reason does.
func (a *Acceptor) checkStranger() {
	if !a.known.Done() {
		return
	}
	elsewhere := map[paxos.ClusterID]int{}
	for _, id := range a.fellows() {
		m, known := a.init.stands[id]
		if !known || m.Standing != paxos.Member || m.Current == a.identity.Cluster || a.init.ticks < a.init.ownUntil {
			continue
		}
		if elsewhere[m.Current]++; elsewhere[m.Current] > len(a.known.Configuration.Disks)/2 {
			a.loses(fmt.Sprintf("this disk is a member of cluster %s, and a quorum of the acceptors are members of "+
				"cluster %s", a.identity.Cluster, m.Current))
			return
		}
	}
	a.init.lost = ""
}

// surveyedBy notes which cluster the node belongs to that surveys this acceptor.
func (a *Acceptor) surveyedBy(e *paxos.Envelope) {
	if a.identity.Standing == paxos.Member && e.Cluster == a.identity.Cluster && !e.From.IsLocal() {
		if a.init.ownUntil = a.init.ticks + 2*askAsMember; a.init.lost != "" {
			a.checkStranger()
		}
	}
}

func (a *Acceptor) loses(why string) {
	if a.init.lost != "" {
		return
	}
	a.init.lost = why
	a.event(paxos.Event{Kind: paxos.EventStanding, Reason: paxos.NotMember})
	a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: why})
}

// enroll makes a forming acceptor a member, if the cluster knows this disk.
func (a *Acceptor) enroll(from paxos.NodeID, m paxos.Enroll) {
	known := from == a.first() && a.mute == "" && m.NewCluster == a.identity.Cluster &&
		paxos.StoreIn(m.Stores, a.cfg.Node) == a.identity.Store
	switch {
	case a.identity.Standing == paxos.Forming && known:
		next := a.identity
		next.Standing, next.Stores = paxos.Member, m.Stores
		a.become(next)
		a.answerInit(paxos.Initialised{Progress: paxos.InitDone, Cluster: next.Cluster})
	case a.identity.Standing <= paxos.Forming && a.mute == "" && from == a.first():
		a.loses(fmt.Sprintf("%s has made cluster %s with another disk of this acceptor, which was lost",
			from, m.NewCluster))
	}
	a.sendStand(from)
}
