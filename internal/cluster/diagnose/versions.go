package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/paxos"
)

type versionNodes struct {
	version string
	nodes   []paxos.NodeID
}

func (e *Explanation) versions() (list []versionNodes) {
	for _, nodes := range [][]Node{e.Proposers, e.Acceptors, e.Learners, e.Clients} {
		for _, x := range nodes {
			if x.Health == nil {
				continue
			}
			version := cmp.Or(x.Health.Version, "unknown")
			at := slices.IndexFunc(list, func(v versionNodes) bool { return v.version == version })
			if at < 0 {
				at, list = len(list), append(list, versionNodes{version: version})
			}
			list[at].nodes = append(list[at].nodes, x.ID)
		}
	}
	return list
}

func (e *Explanation) versionRows(row func(...any)) {
	list := e.versions()
	for _, v := range list {
		nodes := human.List(v.nodes)
		if len(list) == 1 {
			nodes = "all nodes that answer"
		}
		row("version: " + v.version + ", of " + nodes)
	}
}

// findUnanswered lists the client services whose writes get no answer while versions differ, unless one gets answers.
// It ignores writes sent before the current election.
func (e *Explanation) findUnanswered(ctx context.Context, p *client.Client) {
	leader := e.leader()
	if leader == nil || len(e.versions()) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	newest := func(x Node, kind string) (at string) {
		log, _ := p.Events(ctx, x.Address, client.Events{Limit: 1, Kinds: []string{kind}})
		for _, event := range log.Events {
			at = event.Time
		}
		return at
	}
	elected := newest(*leader, "elected")
	for _, x := range e.Clients {
		if !x.ready() {
			continue
		}
		// An error counts as no answer.
		last, _ := p.OutcomeOf(ctx, x.role.Session, x.role.Last-paxos.Sequence(x.role.Pending))
		if x.role.Unknown == 0 || last.Slot > 0 || newest(x, "propose") < elected {
			e.unanswered = nil
			return
		}
		e.unanswered = append(e.unanswered, fmt.Sprintf("%d at %s", x.role.Unknown, x.ID))
	}
}
