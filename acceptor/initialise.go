package acceptor

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// These handlers form a cluster, in the steps that formation.go describes. The first acceptor, which has the lowest id,
// coordinates them. An operator sends Init for an empty cluster, or Begin for one that is restored from a backup. The
// first acceptor sends Form, which asks for a disk's standing and may name the new cluster; the reply is Formed. When
// all disks are forming, it sends Enroll, which makes them members.
//
// The seeds are the acceptors that the settings name, and the non-seeds are other acceptors that a blank disk has
// discovered. A disk is barred if it must not vote. It "lacks its floor" if it has begun to form a restored cluster,
// but has not yet written the first slot of its log (see begin.go).

// initialise handles an operator's Init or Begin. Other acceptors forward it to the first one.
func (a *Acceptor) initialise(from paxos.NodeID, m paxos.Message) {
	f := &a.formation
	switch {
	case a.identity.Standing != paxos.Blank && a.identity.Standing != paxos.Forming:
		a.send(from, paxos.Initialised{Progress: paxos.InitAlready, Cluster: a.identity.Cluster})
	case a.Barred():
		a.send(from, paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: a.WhyNotVoting()})
	case !f.isFirst():
		f.waiters = append(f.waiters, waiter{from, a.tick})
		a.send(f.first(), m)
	default:
		f.waiters = append(f.waiters, waiter{from, a.tick})
		f.request(m, a.tick)
		if begin, ok := m.(paxos.Begin); ok && lacksFloor(&a.identity, &a.log) {
			a.formFrom(begin)
		}
		a.sendInitRequests()
		a.advanceInit()
	}
}

// answerInit sends m to all senders of an Init or Begin that are still waiting.
func (a *Acceptor) answerInit(m paxos.Initialised) {
	for _, w := range a.formation.waiters {
		a.send(w.sender, m)
	}
	a.formation.waiters = nil
}

// sendInitRequests sends the other acceptors the request for the current step.
func (a *Acceptor) sendInitRequests() {
	if a.known.At() > 0 {
		return // the log now determines the members
	}
	for _, id := range a.nonSeeds() {
		a.send(id, a.formation.standingRequest())
	}
	for _, id := range a.formation.otherSeeds() {
		if m := a.formation.nextRequest(id, &a.identity, &a.log); m != nil {
			a.send(id, m)
		}
	}
}

// tickInit repeats the current step's requests, lets a member check that it is in the right cluster, and reports
// progress.
func (a *Acceptor) tickInit() {
	a.formation.expireBegin(a.tick)
	if a.tick%initRetry == 1 && a.muteReason == "" {
		a.sendInitRequests()
		a.advanceInit() // a sole acceptor gets no reply that would trigger this
	}
	if a.identity.Standing == paxos.Member && a.tick%memberPoll == firstPoll {
		for _, id := range a.peers() {
			a.send(id, a.formation.standingRequest())
		}
	}
	if a.formation.isReportDue(a.tick) {
		a.answerInit(paxos.Initialised{Progress: paxos.InitForming, Cluster: a.identity.Cluster, Waiting: a.missing()})
	}
}

// missing returns the nodes for which the current step is waiting.
func (a *Acceptor) missing() []paxos.NodeID {
	f := &a.formation
	if !f.isFirst() || lacksFloor(&a.identity, &a.log) {
		return []paxos.NodeID{f.first()}
	}
	nodes := f.otherSeeds()
	if a.identity.Standing == paxos.Blank {
		nodes = slices.Concat(nodes, a.nonSeeds(), a.search.unheardLearners(a.tick))
	}
	return f.missing(nodes, &a.identity)
}

// handleForm replies with this disk's standing. If the first acceptor names a cluster, a blank disk starts forming it,
// provided that both acceptors were started with the same seeds.
func (a *Acceptor) handleForm(from paxos.NodeID, m paxos.Form) {
	f := &a.formation
	fresh := a.identity.Standing == paxos.Blank && !a.Barred() && a.cfg.Seeds.IsAcceptor(a.cfg.Node)
	if !m.NewCluster.IsZero() && from == f.first() && !f.isFirst() && fresh && m.NewConfig.Stamp() == a.stamp {
		a.setIdentity(a.newIdentity(paxos.Forming, m.NewCluster))
	}
	a.sendStanding(from)
	if f.isFirst() && a.identity.Standing == paxos.Member && m.NewCluster.IsZero() && a.known.At() == 0 &&
		a.cfg.Seeds.IsAcceptor(from) {
		// The sender may have missed its Enroll, or lost its disk.
		a.send(from, paxos.Enroll{NewCluster: a.identity.Cluster, Stores: a.identity.Stores})
	}
}

func (a *Acceptor) sendStanding(to paxos.NodeID) {
	if lacksFloor(&a.identity, &a.log) {
		return // the disk is neither blank nor formed
	}
	a.send(to, paxos.Formed{Standing: a.standing(), Current: a.identity.Cluster, Store: a.identity.Store})
}

// handleFormed records another acceptor's standing. The argument at is the slot of the sender's configuration. If it is
// above 0, the sender's cluster already has a log. From that, or from a member that is not a seed, a blank disk learns
// that a cluster exists, and then refuses to form a second one.
func (a *Acceptor) handleFormed(from paxos.NodeID, at paxos.Slot, m paxos.Formed) {
	if a.identity.Standing == paxos.Blank && (at > 0 || m.Standing == paxos.Member && !a.cfg.Seeds.IsAcceptor(from)) {
		a.noteCluster(m.Current)
	} else if slices.Contains(a.peers(), from) || slices.Contains(a.nonSeeds(), from) {
		a.formation.recordStanding(from, m)
		a.advanceInit()
	}
}

// advanceInit lets the first acceptor take the next step once all replies for the current step have arrived: from blank
// to forming, and from forming to member. Every acceptor first checks the replies for conflicts.
func (a *Acceptor) advanceInit() {
	f := &a.formation
	if a.checkConflicts(); !f.isFirst() || a.Barred() {
		return
	}
	if a.identity.Standing == paxos.Blank && f.requested && len(a.missing()) == 0 {
		if f.begin != nil {
			a.formFrom(*f.begin)
		} else {
			a.setIdentity(a.newIdentity(paxos.Forming, a.cfg.FreshCluster))
		}
		a.sendInitRequests()
	}
	if a.identity.Standing == paxos.Forming && len(a.missing()) == 0 {
		a.becomeMember(f.formedDisks(a.identity.Store))
		a.sendInitRequests()
	}
}

func (a *Acceptor) becomeMember(stores []paxos.StoreOf) {
	next := a.identity
	next.Standing, next.Stores = paxos.Member, stores
	a.setIdentity(next)
	a.answerInit(paxos.Initialised{Progress: paxos.InitDone, Cluster: next.Cluster})
}

// checkConflicts looks in the others' standings for signs that this acceptor has lost its disk, or has the disk of
// another cluster.
func (a *Acceptor) checkConflicts() {
	f := &a.formation
	switch own := &a.identity; {
	case own.Standing == paxos.Member && a.known.Done():
		if why := f.conflictAmong(a.known.Configuration, own.Cluster, a.tick); why != "" {
			a.setConflict(why)
		} else {
			f.conflict = ""
		}
	case own.Standing == paxos.Blank || own.Standing == paxos.Forming:
		for _, id := range f.otherSeeds() {
			if m := f.standings[id]; m.Standing == paxos.Mute {
				a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: m.Current,
					Why: fmt.Sprintf("%s may not vote (its /health says why), and a new cluster needs it", id)})
			} else if why := f.conflictWith(id, own); why != "" {
				a.setConflict(why)
			}
		}
	}
}

// noteSurveySender handles the evidence in a survey from another node of this disk's cluster: the disk is not
// misplaced. For a while the member then ignores acceptors that report another cluster.
func (a *Acceptor) noteSurveySender(e *paxos.Envelope) {
	if a.identity.Standing == paxos.Member && e.Cluster == a.identity.Cluster && !e.From.IsLocal() {
		if a.formation.trustUntil = a.tick + 2*memberPoll; a.formation.conflict != "" {
			a.checkConflicts()
		}
	}
}

// setConflict bars the disk from voting, and refuses any waiting Init. Only the first reason is kept.
func (a *Acceptor) setConflict(why string) {
	if a.formation.conflict != "" {
		return
	}
	a.formation.conflict = why
	a.emit(paxos.Event{Kind: paxos.EventStanding, Reason: paxos.NotMember})
	a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: why})
}

// handleEnroll makes a forming disk a member, if m lists it. If the disk is blank, or m does not list it, the cluster
// was created with an earlier disk of this acceptor, and this disk is barred.
func (a *Acceptor) handleEnroll(from paxos.NodeID, m paxos.Enroll) {
	listed := m.NewCluster == a.identity.Cluster && paxos.StoreIn(m.Stores, a.cfg.Node) == a.identity.Store
	switch {
	case from != a.formation.first() || a.muteReason != "":
	case a.identity.Standing == paxos.Forming && listed:
		a.becomeMember(m.Stores)
	case a.identity.Standing <= paxos.Forming:
		a.setConflict(fmt.Sprintf("%s created cluster %s with an earlier disk of this acceptor, which was lost",
			from, m.NewCluster))
	}
	a.sendStanding(from)
}
