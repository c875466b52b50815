package learner

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// unsentOutcomes holds the outcomes that the next Flush sends, by client service.
type unsentOutcomes map[paxos.NodeID][]paxos.Outcome

// add queues the outcomes of a slot. The commands of one client service are usually adjacent.
func (u unsentOutcomes) add(commands []paxos.Command, outcomes []paxos.Outcome) {
	for from := 0; from < len(commands); {
		client, to := commands[from].Client, from+1
		for to < len(commands) && commands[to].Client == client {
			to++
		}
		if client != "" {
			u[client] = append(u[client], outcomes[from:to]...)
		}
		from = to
	}
}

// notify sends the outcomes to the client services, in messages of up to PageBytes. It waits until a quorum of
// acceptors has vouched that the applied slots belong to their log (see vouching).
func (l *Learner) notify() {
	if len(l.outcomes) == 0 || !l.isVouched() {
		return
	}
	for _, client := range slices.Sorted(maps.Keys(l.outcomes)) {
		for outcomes := l.outcomes[client]; len(outcomes) > 0; {
			n, size := 0, 0
			for n < len(outcomes) && (n == 0 || size+len(outcomes[n].Result) <= l.cfg.PageBytes) {
				size += len(outcomes[n].Result)
				n++
			}
			l.send(client, paxos.Notify{Applied: l.next, Outcomes: outcomes[:n:n]})
			l.emit(paxos.Event{Kind: paxos.EventNotify, Peer: client, Slot: outcomes[0].Slot, Count: n})
			outcomes = outcomes[n:]
		}
	}
	clear(l.outcomes)
}
