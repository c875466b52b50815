package sim

import (
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A simulated cluster is created as in the product: its log begins at paxos.FirstVersion, and its learners raise the
// version step by step in the first slots, up to the initial version. That is paxos.Reads, the newest version that this
// program can read. In a scenario with an upgrade, the initial version is previousVersion, and the version is raised
// once more at Scenario.UpgradeAt. A World is one simulated run, and World.object records a violation.

// previousVersion is the version from which a world upgrades.
const previousVersion = paxos.Reads - 1

// initialVersion returns the version to which a new cluster is raised at once.
func (s *Scenario) initialVersion() paxos.Number {
	if s.UpgradeAt > 0 {
		return previousVersion
	}
	return paxos.Reads
}

// targetVersion returns the newest version that all nodes understand now.
func (w *World) targetVersion() paxos.Number {
	if w.now < w.scenario.UpgradeAt {
		return previousVersion
	}
	return paxos.Reads
}

// version returns the version of the chosen log. Simulated nodes learn it without delay.
func (w *World) version() paxos.Number {
	w.members() // applies the chosen log
	return w.membership.reference.Version()
}

// nextRaise returns the command by which a learner raises the version now, or nil.
func (w *World) nextRaise(p *process) *rsm.Raise {
	if target := w.targetVersion(); p.machine.Version() < target {
		return &rsm.Raise{Version: target}
	}
	return nil
}

// checkEncodings checks that no value is proposed in an encoding that is newer than the cluster's version.
func (w *World) checkEncodings(p *process, m paxos.Message) {
	accept, _ := m.(paxos.Accept)
	for i := range accept.Proposals {
		w.checkEncodingAt(w.version(), p, &accept.Proposals[i])
	}
}

// checkEncodingAt checks that a proposal's value needs no version above v.
func (w *World) checkEncodingAt(v paxos.Number, p *process, proposal *paxos.Proposal) {
	needed := paxos.FirstVersion
	if proposal.Value.Checksums {
		needed = paxos.ChecksumsVersion
	} else if proposal.Value.Author != 0 {
		needed = paxos.HistoryVersion
	}
	if v < needed {
		w.object("form", p.host.id, proposal.Slot, "its value needs version %d, and the cluster has %d", needed, v)
	}
}
