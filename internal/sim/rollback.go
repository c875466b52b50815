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

// Putting back an old image of a disk makes its acceptor forget. The protocol does not survive that, so it happens only
// at the end of some worlds. It checks that all nodes that heard the acceptor before now refuse its messages
// (docs/design/protocol.md, Clones).

// image is an earlier copy of a disk.
type image struct {
	of   *host
	disk *memfs.Disk
}

// keepImage keeps, in some worlds, a disk of the core as it is now.
func (w *World) keepImage() {
	for _, h := range w.hosts[:w.scenario.Acceptors] {
		if w.scenario.Members == nil && h.core && w.formed && len(h.processes) > 0 && !h.lost && w.dice.IntN(16) == 0 {
			w.image = &image{h, h.disk.Clone()}
			return
		}
	}
}

// putBack ends a world by putting the old disk back.
func (w *World) putBack() {
	if w.image == nil || len(w.image.of.processes) == 0 {
		return
	}
	h := w.image.of
	w.pass(w.now+5*second, nil) // all hear it once more
	if len(h.processes) == 0 || len(w.objects) > 0 {
		return
	}
	before := life(h)
	w.kill(h)
	w.image.disk.Kill()
	h.disk, h.lost = w.image.disk, true
	var knew []*process
	for _, p := range w.processes {
		if !p.ended && w.now-p.born > 4*second && !p.role.Header().Cluster.IsZero() {
			knew = append(knew, p)
		}
	}
	w.tell(h.id, "THE OLD DISK IS PUT BACK", "", nil)
	w.forgives = ofTheDisk(h.id)
	w.begin(h)
	if len(h.processes) == 0 || life(h).Began >= before.Position {
		return // the disk has not changed
	}
	if now := life(h); now.Starts < before.Starts && now.Position <= before.Began {
		// Its messages look like late ones of an ended process. They do not count, and its next record reveals the old
		// disk.
		return
	}
	w.counts.PutBack++
	w.pass(w.now+10*second, nil)
	for _, p := range knew {
		if !p.ended && len(w.objects) == 0 && !p.refuses(h.id) {
			w.object("clone", p.host.id, 0, "the disk of %s was put back as it was, and its word still counts here", h.id)
		}
	}
}

// ofTheDisk returns a filter for the objections that such a disk must cause: to its acceptor's messages and votes, and
// to a leader that relies on a forgotten promise.
func ofTheDisk(id paxos.NodeID) func(audit.Objection) bool {
	return func(o audit.Objection) bool { return o.Node == id || o.Checker == audit.SafeProposal }
}

func life(h *host) paxos.Life { return h.processes[0].role.(*acceptor.Acceptor).Status().Life }

// refuses reports whether a process no longer counts an acceptor's messages. Client services count no acceptor.
func (p *process) refuses(id paxos.NodeID) bool {
	if p.proposer != nil {
		return slices.ContainsFunc(p.proposer.Status().Acceptors, func(a proposer.Seen) bool { return a.Node == id && a.Cloned != "" })
	}
	if l, ok := p.role.(*learner.Learner); ok {
		return slices.ContainsFunc(l.Status().Clones, func(c paxos.Clone) bool { return c.Node == id })
	}
	return true
}
