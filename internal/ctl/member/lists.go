package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// acceptorLists collects the lists of initial acceptors that the acceptors were started with. Acceptors with different
// lists refuse each other, so each of them can only report that the others are silent.
type acceptorLists struct {
	byList      map[string][]paxos.NodeID // for each list, the acceptors that have it
	blankCount  int                       // acceptors that are not members of a cluster yet
	memberCount int
}

// fetchAcceptorLists asks the acceptors at these addresses for their lists. It skips an acceptor that is silent, or
// that is not in its own list and so will join later.
func fetchAcceptorLists(ctx context.Context, p *cli.Cluster, addresses []string) acceptorLists {
	ctx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	answers := make([]client.Health, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() { answers[i], _ = p.Nodes.Health(ctx, address) }) // init reports silent acceptors
	}
	wg.Wait()
	l := acceptorLists{byList: map[string][]paxos.NodeID{}}
	for _, h := range answers {
		if !slices.Contains(h.Acceptors, h.Node) {
			continue
		}
		list := human.List(diagnose.Sorted(h.Acceptors))
		l.byList[list] = paxos.Union(l.byList[list], []paxos.NodeID{h.Node})
		if h.Status == "waiting" {
			l.blankCount++
		} else {
			l.memberCount++
		}
	}
	return l
}

// differ reports whether the lists differ while some acceptor is still blank.
func (l acceptorLists) differ() bool { return len(l.byList) > 1 && l.blankCount > 0 }

func (l acceptorLists) String() string {
	var parts []string
	for _, list := range slices.Sorted(maps.Keys(l.byList)) {
		ids := diagnose.Sorted(l.byList[list])
		parts = append(parts, fmt.Sprintf("%s %s [%s]", human.List(ids), human.Plural(len(ids), "has", "have"), list))
	}
	return "the lists of acceptors differ between nodes: " + strings.Join(parts, "; ")
}

// check returns an error if the lists differ and there is no cluster yet.
func (l acceptorLists) check() error {
	if !l.differ() || l.memberCount > 0 {
		return nil
	}
	refusal := &exit.Error{Code: exit.Conflict, Err: errors.New(l.String()), Hint: "start all machines with the same " +
		"--machines (PAXOS_MACHINES), or all single nodes with the same --acceptors, and run paxosctl init again"}
	return refusal.Because(client.ErrConflict)
}
