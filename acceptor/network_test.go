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
	config paxos.Seeds
	nodes  map[paxos.NodeID]*acceptor.Acceptor
	disks  map[paxos.NodeID]*disk
	mute   map[paxos.NodeID]string
	mail   []paxos.Envelope
	starts int // source of fresh ids

	answers []paxos.Initialised // the replies to Init
	// voters holds every disk that has become a member.
	voters map[paxos.NodeID]paxos.StoreID
	member paxos.ClusterID
	// writes counts records. The power fails at record number crashAt.
	writes   int
	crashAt  int
	halfWay  bool // crash after the write, before the send
	between  bool // crash after only the turn's earlier records are written
	failures []error
}

func newNetwork(ids ...paxos.NodeID) *network {
	w := &network{
		config: paxos.Seeds{Acceptors: ids}, nodes: map[paxos.NodeID]*acceptor.Acceptor{},
		disks: map[paxos.NodeID]*disk{},
		mute:  map[paxos.NodeID]string{}, voters: map[paxos.NodeID]paxos.StoreID{}, crashAt: -1,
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
	cfg := acceptor.Config{Node: id, Seeds: w.config, FreshCluster: paxos.ClusterID{byte(w.starts), 7},
		FreshStore: paxos.StoreID(w.starts), PageBytes: 1000, Mute: w.mute[id]}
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

func (w *network) take(id paxos.NodeID, out paxos.Effects) {
	for i := range out.Persist {
		w.writes++
		if w.writes == w.crashAt {
			if w.between {
				w.disks[id].write(out.Persist[:i])
			}
			if w.halfWay {
				w.disks[id].write(out.Persist)
			}
			w.start(id)
			return
		}
	}
	w.disks[id].write(out.Persist)
	if got := w.disks[id].identity; got.Standing == paxos.Member {
		w.joined(id, got)
	}
	for _, e := range out.Send {
		if err := w.disks[id].covers(e); err != nil {
			w.failures = append(w.failures, err)
		}
		if m, ok := e.Message.(paxos.Initialised); ok && w.disks[e.To] == nil {
			w.answers = append(w.answers, m)
			continue
		}
		w.mail = append(w.mail, e)
	}
}

// joined checks the invariants of initialisation for a member's disk.
func (w *network) joined(id paxos.NodeID, got paxos.Identity) {
	if w.member.IsZero() {
		w.member = got.Cluster
	}
	if got.Cluster != w.member {
		w.failures = append(w.failures, fmt.Errorf("%s is a member of %v, others are of %v", id, got.Cluster, w.member))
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
	w.take(e.To, a.Step(e))
}

// settle delivers messages in order until none are left.
func (w *network) settle() {
	for n := 0; len(w.mail) > 0; n++ {
		if n > 5000 {
			w.failures = append(w.failures, errors.New("the mail never ends"))
			return
		}
		e := w.mail[0]
		w.mail = w.mail[1:]
		w.deliver(e)
	}
}

// pass advances time without losing messages.
func (w *network) pass(ticks int) {
	for range ticks {
		for _, id := range w.config.Acceptors {
			w.take(id, w.nodes[id].Tick())
		}
		w.settle()
	}
}

// ask sends an operator's Init to an acceptor.
func (w *network) ask(id paxos.NodeID) { w.askFor(id, paxos.Init{}) }

func (w *network) askFor(id paxos.NodeID, m paxos.Message) {
	w.deliver(paxos.Envelope{From: "person", To: id, Config: w.config.Stamp(), Message: m})
}

func (w *network) standings() (list []paxos.Standing) {
	for _, id := range w.config.Acceptors {
		list = append(list, w.nodes[id].Status().Standing)
	}
	return list
}

// complete returns an error unless all acceptors are members of one cluster with the same disks.
func (w *network) complete() error {
	for _, id := range w.config.Acceptors {
		got := w.disks[id].identity
		if got.Standing != paxos.Member || w.nodes[id].WhyNotVoting() != "" {
			return fmt.Errorf("%s is %v: %s", id, got.Standing, w.nodes[id].WhyNotVoting())
		}
		for _, other := range w.config.Acceptors {
			if paxos.StoreIn(got.Stores, other) != w.disks[other].identity.Store {
				return fmt.Errorf("%s does not know the disk of %s", id, other)
			}
		}
	}
	return errors.Join(w.failures...)
}
