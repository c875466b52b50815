package sim

import (
	"slices"

	"paxos/acceptor"
	"paxos/internal/audit"
	"paxos/internal/disk/wal/memfs"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// An acceptor forgets promises and votes if its disk is replaced by an old image. The protocol does not survive that,
// so it happens only at the end of some worlds (simulated runs). The check is that all nodes that heard the acceptor
// before now refuse its messages (docs/design/protocol.md, Clones). World.object records a violation (an objection).
//
// Nodes detect an old disk by the paxos.Life in the acceptor's messages. Starts counts the acceptor's starts, Position
// counts its records, and Began is the Position at which its current process started.

// diskImage is an earlier copy of a disk.
type diskImage struct {
	host *host
	disk *memfs.Disk
}

// saveDiskImage copies, in some worlds, the disk of one acceptor of the core (the hosts that are repaired first).
func (w *World) saveDiskImage() {
	for _, h := range w.hosts[:w.scenario.Acceptors] {
		if w.scenario.Members == nil && h.core && w.formed && len(h.processes) > 0 && !h.diskLost &&
			w.rng.IntN(16) == 0 {
			w.image = &diskImage{h, h.disk.Clone()}
			return
		}
	}
}

// rollBackDisk ends a world by replacing a disk with its saved image, and checks that the other nodes notice. Only the
// witnesses must notice: the processes that know their cluster, and have run long enough to have heard the acceptor.
func (w *World) rollBackDisk() {
	if w.image == nil || len(w.image.host.processes) == 0 {
		return
	}
	h := w.image.host
	w.runUntil(w.now+5*second, nil) // let all nodes hear the acceptor once more
	if len(h.processes) == 0 || len(w.objections) > 0 {
		return
	}
	before := acceptorLife(h)
	w.kill(h)
	w.image.disk.Kill()
	h.disk, h.diskLost = w.image.disk, true
	var witnesses []*process
	for _, p := range w.processes {
		if !p.ended && w.now-p.startedAt > 4*second && !p.role.Header().Cluster.IsZero() {
			witnesses = append(witnesses, p)
		}
	}
	w.traceEvent(h.id, "THE OLD DISK IS PUT BACK", "", nil)
	w.ignoreObjection = causedByOldDisk(h.id)
	w.startProcess(h)
	if len(h.processes) == 0 || acceptorLife(h).Began >= before.Position {
		return // the disk has not changed
	}
	if now := acceptorLife(h); now.Starts < before.Starts && now.Position <= before.Began {
		// The acceptor's messages look like late messages of an ended process. They do not count, and its next record
		// reveals the old disk.
		return
	}
	w.counts.DisksRolledBack++
	w.runUntil(w.now+10*second, nil)
	for _, p := range witnesses {
		if !p.ended && len(w.objections) == 0 && !p.distrusts(h.id) {
			w.object("clone", p.host.id, 0, "the disk of %s was rolled back, but this node still trusts it", h.id)
		}
	}
}

// causedByOldDisk returns a filter for the objections that a rolled-back disk must cause: those about its acceptor's
// messages and votes, and those about a leader that relies on a forgotten promise.
func causedByOldDisk(id paxos.NodeID) func(audit.Objection) bool {
	return func(o audit.Objection) bool { return o.Node == id || o.Checker == audit.SafeProposal }
}

func acceptorLife(h *host) paxos.Life { return h.processes[0].role.(*acceptor.Acceptor).Status().Life }

// distrusts reports whether a process no longer counts an acceptor's messages. Client services count no acceptor.
func (p *process) distrusts(id paxos.NodeID) bool {
	if p.proposer != nil {
		return slices.ContainsFunc(p.proposer.Status().Acceptors, func(a proposer.Seen) bool { return a.Node == id && a.Cloned != "" })
	}
	if l, ok := p.role.(*learner.Learner); ok {
		return slices.ContainsFunc(l.Status().Clones, func(c paxos.Clone) bool { return c.Node == id })
	}
	return true
}
