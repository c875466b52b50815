package acceptor_test

import (
	"errors"
	"fmt"

	"paxos/acceptor"
	"paxos/paxos"
)

// network is a set of acceptors, their disks and the messages between them.
// A message is sent only after its sender's records are on disk.
type network struct {
	seeds       paxos.Seeds
	nodes       map[paxos.NodeID]*acceptor.Acceptor
	disks       map[paxos.NodeID]*disk
	muteReasons map[paxos.NodeID]string
	queue       []paxos.Envelope
	starts      int // counts the starts, and is the source of new cluster and disk ids

	initReplies []paxos.Initialised // the replies to Init
	// voters holds every disk that has become a member.
	voters    map[paxos.NodeID]paxos.StoreID
	clusterID paxos.ClusterID
	// writes counts records. The power fails at record number crashAt.
	writes          int
	crashAt         int
	crashAfterWrite bool // crash after the write, before the send
	crashMidTurn    bool // crash after only the turn's earlier records are written
	failures        []error
}

func newNetwork(ids ...paxos.NodeID) *network {
	w := &network{
		seeds: paxos.Seeds{Acceptors: ids}, nodes: map[paxos.NodeID]*acceptor.Acceptor{},
		disks:       map[paxos.NodeID]*disk{},
		muteReasons: map[paxos.NodeID]string{}, voters: map[paxos.NodeID]paxos.StoreID{}, crashAt: -1,
	}
	for _, id := range ids {
		w.disks[id] = &disk{}
		w.start(id)
	}
	return w
}

// start starts or restarts an acceptor from its disk.
func (w *network) start(id paxos.NodeID) {
	w.starts++
	cfg := acceptor.Config{Node: id, Seeds: w.seeds, FreshCluster: paxos.ClusterID{byte(w.starts), 7},
		FreshStore: paxos.StoreID(w.starts), PageBytes: 1000, Mute: w.muteReasons[id]}
	a, err := w.disks[id].start(cfg)
	if err != nil {
		w.failures = append(w.failures, err)
	}
	w.nodes[id] = a
}

// loseDisk gives an acceptor an empty disk.
func (w *network) loseDisk(id paxos.NodeID) {
	w.disks[id] = &disk{}
	w.start(id)
}

// applyEffects writes an acceptor's records, and queues its messages. At record number crashAt it restarts the acceptor
// instead, and sends nothing.
func (w *network) applyEffects(id paxos.NodeID, out paxos.Effects) {
	for i := range out.Persist {
		w.writes++
		if w.writes == w.crashAt {
			if w.crashMidTurn {
				w.disks[id].write(out.Persist[:i])
			}
			if w.crashAfterWrite {
				w.disks[id].write(out.Persist)
			}
			w.start(id)
			return
		}
	}
	w.disks[id].write(out.Persist)
	if got := w.disks[id].identity; got.Standing == paxos.Member {
		w.checkMember(id, got)
	}
	for _, e := range out.Send {
		if err := w.disks[id].checkDurable(e); err != nil {
			w.failures = append(w.failures, err)
		}
		if m, ok := e.Message.(paxos.Initialised); ok && w.disks[e.To] == nil {
			w.initReplies = append(w.initReplies, m)
			continue
		}
		w.queue = append(w.queue, e)
	}
}

// checkMember checks the invariants of initialisation for a member's disk.
func (w *network) checkMember(id paxos.NodeID, got paxos.Identity) {
	if w.clusterID.IsZero() {
		w.clusterID = got.Cluster
	}
	if got.Cluster != w.clusterID {
		w.failures = append(w.failures,
			fmt.Errorf("%s is a member of %v, others are of %v", id, got.Cluster, w.clusterID))
	}
	if before, ok := w.voters[id]; ok && before != got.Store {
		w.failures = append(w.failures, fmt.Errorf("%s votes with disk %v, and voted with %v", id, got.Store, before))
	}
	w.voters[id] = got.Store
	for _, s := range got.Stores {
		if voter, ok := w.voters[s.Acceptor]; ok && voter != s.Store {
			w.failures = append(w.failures, fmt.Errorf("%s thinks that %s votes with disk %v, not %v", id, s.Acceptor, s.Store, voter))
		}
	}
}

func (w *network) deliver(e paxos.Envelope) {
	a := w.nodes[e.To]
	if a == nil || a.Header().Check(e) != nil {
		return
	}
	w.applyEffects(e.To, a.Step(e))
}

// deliverAll delivers messages in order until none are left.
func (w *network) deliverAll() {
	for n := 0; len(w.queue) > 0; n++ {
		if n > 5000 {
			w.failures = append(w.failures, errors.New("the message queue never empties"))
			return
		}
		e := w.queue[0]
		w.queue = w.queue[1:]
		w.deliver(e)
	}
}

// runTicks advances time without losing messages.
func (w *network) runTicks(ticks int) {
	for range ticks {
		for _, id := range w.seeds.Acceptors {
			w.applyEffects(id, w.nodes[id].Tick())
		}
		w.deliverAll()
	}
}

// sendInit sends an operator's Init to an acceptor.
func (w *network) sendInit(id paxos.NodeID) { w.sendAsOperator(id, paxos.Init{}) }

func (w *network) sendAsOperator(id paxos.NodeID, m paxos.Message) {
	w.deliver(paxos.Envelope{From: "person", To: id, Config: w.seeds.Stamp(), Message: m})
}

func (w *network) standings() (list []paxos.Standing) {
	for _, id := range w.seeds.Acceptors {
		list = append(list, w.nodes[id].Status().Standing)
	}
	return list
}

// checkFormed returns an error unless all acceptors are members of one cluster with the same disks.
func (w *network) checkFormed() error {
	for _, id := range w.seeds.Acceptors {
		got := w.disks[id].identity
		if got.Standing != paxos.Member || w.nodes[id].WhyNotVoting() != "" {
			return fmt.Errorf("%s is %v: %s", id, got.Standing, w.nodes[id].WhyNotVoting())
		}
		for _, other := range w.seeds.Acceptors {
			if paxos.StoreIn(got.Stores, other) != w.disks[other].identity.Store {
				return fmt.Errorf("%s does not know the disk of %s", id, other)
			}
		}
	}
	return errors.Join(w.failures...)
}
