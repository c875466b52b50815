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

// startLists are the lists of first acceptors that the acceptors were started with. Acceptors with different lists
// refuse each other, so each only sees that the others are silent.
type startLists struct {
	holders map[string][]paxos.NodeID // by list
	blank   int                       // holders that are not members of a cluster
	members int
}

// askLists asks the acceptors at these addresses. It leaves out an acceptor that is silent, or that is not in its own
// list: that one is to join later.
func askLists(ctx context.Context, p *cli.Cluster, addresses []string) startLists {
	ctx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	answers := make([]client.Health, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { answers[i], _ = p.Health(ctx, address) }) // init names those that are silent
	}
	asking.Wait()
	l := startLists{holders: map[string][]paxos.NodeID{}}
	for _, h := range answers {
		if !slices.Contains(h.Acceptors, h.Node) {
			continue
		}
		list := human.List(diagnose.Sorted(h.Acceptors))
		l.holders[list] = paxos.Union(l.holders[list], []paxos.NodeID{h.Node})
		if h.Status == "waiting" {
			l.blank++
		} else {
			l.members++
		}
	}
	return l
}

// differ reports whether different lists keep a blank acceptor out.
func (l startLists) differ() bool { return len(l.holders) > 1 && l.blank > 0 }

func (l startLists) String() string {
	var parts []string
	for _, list := range slices.Sorted(maps.Keys(l.holders)) {
		ids := diagnose.Sorted(l.holders[list])
		parts = append(parts, fmt.Sprintf("%s %s [%s]", human.List(ids), human.Plural(len(ids), "has", "have"), list))
	}
	return "the lists of acceptors differ between nodes: " + strings.Join(parts, "; ")
}

// check returns an error if the lists differ and there is no cluster yet.
func (l startLists) check() error {
	if !l.differ() || l.members > 0 {
		return nil
	}
	refusal := &exit.Error{Code: exit.Conflict, Err: errors.New(l.String()), Hint: "start all machines with the same " +
		"--machines (PAXOS_MACHINES), or all single nodes with the same --acceptors, and run paxosctl init again"}
	return refusal.Because(client.ErrConflict)
}
