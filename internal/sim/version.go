package sim

import (
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A cluster is born as in the product: its log begins at paxos.FirstVersion, and its learners propose all raises in the
// first slots. A cluster with an upgrade is born at previousVersion, and is raised once more at Scenario.UpgradeAt.

// previousVersion is the version from which a world plays the upgrade.
const previousVersion = paxos.Reads - 1

// birthVersion returns the version at which the cluster is born.
func (s *Scenario) birthVersion() paxos.Number {
	if s.UpgradeAt > 0 {
		return previousVersion
	}
	return paxos.Reads
}

// targetVersion returns the newest version that all nodes read now.
func (w *World) targetVersion() paxos.Number {
	if w.now < w.scenario.UpgradeAt {
		return previousVersion
	}
	return paxos.Reads
}

// version returns the version of the chosen log. Nodes hear of it at once.
func (w *World) version() paxos.Number {
	w.members() // applies what is chosen
	return w.changes.truth.Version()
}

// sessionVersion returns the version that sessions are told. A session holds data back below paxos.OldestVersion, but
// the release that made a cluster served it at the version of its birth.
func (w *World) sessionVersion() paxos.Number {
	v := w.version()
	if v >= w.scenario.birthVersion() {
		return max(v, paxos.OldestVersion)
	}
	return v
}

// raise returns the command by which a learner raises the version now, or nil.
func (w *World) raise(p *process) *rsm.Raise {
	if target := w.targetVersion(); p.machine.Version() < target {
		return &rsm.Raise{Version: target}
	}
	return nil
}

// checkForm demands that no value is proposed in a form that is newer than the cluster's version.
func (w *World) checkForm(p *process, m paxos.Message) {
	accept, _ := m.(paxos.Accept)
	for i := range accept.Proposals {
		w.checkFormAt(w.version(), p, &accept.Proposals[i])
	}
}

func (w *World) checkFormAt(v paxos.Number, p *process, proposal *paxos.Proposal) {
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
