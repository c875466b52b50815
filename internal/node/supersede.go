package node

import "paxos/paxos"

// dropSuperseded removes from batch each request for a page of the log that its sender has replaced with a later
// request. To the protocol, a dropped request is a lost message.
//
// Reading a page may take longer than the sender waits before it asks again. If every copy were answered, each turn
// would take longer than the previous turn, and a learner that is far behind would stall all acceptors.
func dropSuperseded(batch []Item) []Item {
	var last map[pageRequest]int
	for i := range batch {
		if request, ok := pageRequestOf(&batch[i]); ok {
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
		if request, ok := pageRequestOf(&batch[i]); !ok || last[request] == i {
			kept = append(kept, batch[i])
		}
	}
	clear(batch[len(kept):])
	return kept
}

// pageRequest is the key of a request for a page. A request replaces earlier requests with the same key.
type pageRequest struct {
	from    paxos.NodeID
	prepare paxos.Prepare // zero for a CatchUp
	digests bool          // the CatchUp asks for votes without their values
}

// pageRequestOf returns item's key if item requests a page. A local question has a unique sender and is never replaced.
func pageRequestOf(item *Item) (_ pageRequest, ok bool) {
	switch m := item.Envelope.Message.(type) {
	case paxos.CatchUp: // a learner uses only the answer to its latest CatchUp with values, or without
		return pageRequest{from: item.Envelope.From, digests: m.Digests}, true
	case paxos.Prepare: // a proposer may ask two disks of one acceptor for different pages
		return pageRequest{from: item.Envelope.From, prepare: m}, true
	}
	return pageRequest{}, false
}
