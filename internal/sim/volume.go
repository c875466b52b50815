package sim

import (
	"slices"

	"paxos/paxos"
)

// rollBackVolume ends a simulated run by replacing both disks of one machine with old copies, at the worst moment. A
// minority is cut off and misses some writes. Then the machine forgets these writes, and hears only that minority.
// Together they would be a quorum. The users keep calling, and must see nothing wrong.
//
// The minority has heard from the newer disk before the cut, and keeps running. Without that, the protocol guarantees
// nothing.
func (w *World) rollBackVolume() {
	if !w.scenario.OldVolume || !w.allHealed || !w.allMachinesVote() {
		return
	}
	order := shuffled(w.rng, w.machines)
	m, minority, others := order[0], order[1:1+len(order)/2], order[1+len(order)/2:]
	journal, snapshots, old := m.acceptor.disk.Clone(), m.learner.disk.Clone(), acceptorLife(m.acceptor)
	w.addUser(&user{onlyMachine: others[0]})
	restarts := oneOf(w.rng, 0, 0, 1, 2)
	for range restarts {
		w.kill(m.acceptor)
		w.startLater(m.acceptor, 1)
		w.runUntil(w.now+second/2, nil)
	}
	if w.runUntil(w.now+second, nil); !w.allMachinesVote() || acceptorLife(m.acceptor).Position == old.Position {
		return
	}
	w.runUntil(w.now+2*second, nil) // let all nodes hear from the newer disk
	w.partition(minority)
	w.addUser(&user{onlyMachine: m})
	if w.runUntil(w.now+3*second, nil); !w.allMachinesVote() {
		return
	}
	w.traceEvent(m.acceptor.id, "THE OLD VOLUME IS PUT BACK", "", nil)
	w.counts.OldVolumes++
	w.kill(m.acceptor)
	m.acceptor.disk, m.learner.disk, m.acceptor.diskLost, w.ignoreObjection = journal, snapshots, true,
		causedByOldDisk(m.acceptor.id)
	w.kill(m.acceptor) // closes the files of the copies
	w.startLater(m.acceptor, 1)
	othersRestart := w.rng.IntN(2) == 0
	if othersRestart {
		w.rejoinThroughRestarted(m, others)
	}
	w.partition(minority, others)
	w.runUntil(w.now+tick+w.rng.Int64N(second), nil) // the nodes of m hear only each other
	w.addUser(&user{onlyMachine: m, reader: true})
	w.addUser(&user{onlyMachine: m})
	w.runUntil(w.now+tick, nil)
	w.partition(others)
	w.runUntil(w.now+4*second, nil)
	if othersRestart {
		return // the restarted machines cannot detect the old volume
	}
	w.partition()
	w.runUntil(w.now+3*second, nil)
	if restarts < 2 { // after more restarts, the old disk's messages look like late ones, and are just ignored
		w.checkDistrustedByAll(m.acceptor.id)
	}
}

// rejoinThroughRestarted restarts the other machines, so that they remember nothing, and waits until the learner of m
// has found its cluster through them. That learner then trusts the old disk until it hears from the minority.
func (w *World) rejoinThroughRestarted(m *machine, others []*machine) {
	for _, other := range others {
		w.kill(other.acceptor)
		w.startLater(other.acceptor, 1)
	}
	w.runUntil(w.now+second, func() bool {
		return len(m.learner.processes) > 0 && m.learner.processes[0].learner.Known().Done()
	})
}

// addUser adds the user u, whose calls begin now.
func (w *World) addUser(u *user) {
	u.w, u.number = w, len(w.users)
	w.users = append(w.users, u)
	w.events.schedule(w.now, userActs, int32(u.number))
}

// allMachinesVote reports whether the cluster is undisturbed: no checker has found a violation, no change of members is
// under way, no disk is lost or about to fail, every node runs, and every acceptor's disk is a voter.
func (w *World) allMachinesVote() bool {
	c := w.members().Configuration
	return len(w.objections) == 0 && c != nil && c.Complete() && !slices.Contains(w.diskArmed, true) &&
		!slices.ContainsFunc(w.hosts, func(h *host) bool {
			return len(h.processes) == 0 || h.processes[0].stopping || h.diskLost ||
				h.role == paxos.AcceptorRole && !(h.wasMember && c.Has(h.identity.Disk()))
		})
}

// partition cuts each of the sides off from all other machines, and repairs all other links.
func (w *World) partition(sides ...[]*machine) {
	side := func(h *host) int {
		return slices.IndexFunc(sides, func(s []*machine) bool { return slices.Contains(s, h.machine) })
	}
	for _, from := range w.hosts {
		w.tracef(from.id, "is on side %d of a partition", side(from)+1)
		for _, to := range w.hosts {
			l := &w.links[from.number][to.number]
			if *l = (link{}); side(from) != side(to) {
				l.cuts = 1
			}
		}
	}
}

// checkDistrustedByAll checks that every proposer and learner treats an acceptor's disk as a clone. If one does not,
// World.object records a violation.
func (w *World) checkDistrustedByAll(id paxos.NodeID) {
	for _, p := range w.processes {
		if !p.ended && len(w.objections) == 0 && !p.distrusts(id) {
			w.object("clone", p.host.id, 0, "the old volume of %s was put back, and its votes still count here", id)
		}
	}
}
