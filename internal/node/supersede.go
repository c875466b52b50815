package node

import "paxos/paxos"

// dropSuperseded removes from a batch each request for a page of the log that its sender has replaced by a later one.
// To the protocol that is a lost message.
//
// A page may take longer to read than its asker waits before asking again. If each copy were answered, each turn would
// be longer than the one before, and a learner that is far behind would stop all acceptors.
func dropSuperseded(batch []Item) []Item {
	var last map[pageRequest]int
	for i := range batch {
		if request, is := pageRequestOf(&batch[i]); is {
			if last == nil {
				last = map[pageRequest]int{}
			}
			last[request] = i
		}
	}
	if last == nil {
		return batch
	}
	kept := batch[:0]
	for i := range batch {
		if request, is := pageRequestOf(&batch[i]); !is || last[request] == i {
			kept = append(kept, batch[i])
		}
	}
	clear(batch[len(kept):])
	return kept
}

// pageRequest is what two requests have in common if one replaces the other.
type pageRequest struct {
	from    paxos.NodeID
	prepare paxos.Prepare // zero for a CatchUp
}

// pageRequestOf gives the request that an item is. A question of Ask has a sender of its own, so nothing replaces it.
func pageRequestOf(item *Item) (_ pageRequest, is bool) {
	switch m := item.Envelope.Message.(type) {
	case paxos.CatchUp: // a learner takes only the answer to its last one
		return pageRequest{from: item.Envelope.From}, true
	case paxos.Prepare: // a proposer may ask two disks of one acceptor for different pages
		return pageRequest{item.Envelope.From, m}, true
	}
	return pageRequest{}, false
}
