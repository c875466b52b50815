package salvage

import (
	"context"
	"time"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Source is something from which a part of a lost cluster's state can be salvaged: a running node, a snapshot, a
// backup, a journal or an archive. It may have a base (a saved state), votes for later slots, or both. Functions that
// do not apply to its kind are nil.
type Source struct {
	Holding
	// Load returns the source's state. A value that the source lacks is a hole (kv.Hole). Load is called once.
	Load func(context.Context) (*Base, error)
	// Vote returns the value of a vote in Holding.Votes. Slots ascend from call to call.
	Vote func(ctx context.Context, slot paxos.Slot, ballot paxos.Ballot) (*paxos.Value, error)
	// Offer fills the holes of a state with the values that this source has. It skips damaged parts without an error.
	Offer func(context.Context, *Holes) error
	// Check verifies the state after an entry from Vote against the source's own record of that state.
	Check func(*kv.Machine) error

	base *Base // once it is loaded
}

// Base is a state that was read from a source.
type Base struct {
	State paxos.State
	// Digest is the same whenever the same file is read. Bytes is about the size of the state as a backup.
	Digest paxos.Digest
	Bytes  int64
}

// Holding describes what a source holds. It is the only input of the planner, which decides from which sources the
// state is rebuilt.
type Holding struct {
	Name    string
	Cluster paxos.ClusterID
	// Running marks a running node. Choose does not load its base, because a node serves its state only after it has
	// left its cluster.
	Running bool
	// Optional marks a source that the user did not name. If it is from another cluster or history, the plan omits it.
	Optional bool
	// Replaces lists the clusters that a recovery has replaced with this one.
	Replaces []paxos.ClusterID
	History  *paxos.History

	// Base is the last slot of its state, or 0 if it has none. Revision is that state's, or 0 if it is not known.
	Base     paxos.Slot
	Revision kv.Revision
	// Live means that the base is in the memory of a learner that has followed the log to its end. Saved is when any
	// other base was written, if that is known.
	Live  bool
	Saved time.Time
	// PackBytes is about the size of the base on a disk, if it keeps its values there and the size is known.
	PackBytes int64
	// Damage says why the base, or a part of the votes, cannot be read.
	Damage string
	// Unused says why an intact file was not read.
	Unused string

	// Store is the disk that the votes are from, if that is known.
	Store paxos.StoreID
	Votes []Run
	// Archived means that Votes are entries which a learner has applied. They have no ballot and no author.
	Archived bool
	// Chosen is the last slot that an acceptor or an archive knows to be chosen.
	Chosen paxos.Slot
}

// Run describes the votes of one ballot in consecutive slots. All their values have the same Author, the leader that
// created them.
type Run struct {
	First, Last paxos.Slot
	Ballot      paxos.Ballot
	Author      paxos.Number
}

// AddVote adds a vote to Votes.
func (h *Holding) AddVote(slot paxos.Slot, ballot paxos.Ballot, value *paxos.Value) {
	if n := len(h.Votes); n > 0 {
		if last := &h.Votes[n-1]; last.Last+1 == slot && last.Ballot == ballot && last.Author == value.Author {
			last.Last = slot
			return
		}
	}
	h.Votes = append(h.Votes, Run{slot, slot, ballot, value.Author})
}

// SetFromHeader sets Base, History and Replaces from the header of a state whose next slot is next.
func (h *Holding) SetFromHeader(next paxos.Slot, members paxos.Members, eras []paxos.Era) {
	h.Base, h.History = next-1, &paxos.History{Next: next, Eras: eras}
	if c := members.Configuration; c != nil {
		h.Replaces = c.Instead
	}
}

// setFromView is like SetFromHeader for a state of the store, which also has a revision.
func (h *Holding) setFromView(view *kv.View) {
	h.SetFromHeader(view.Applied(), view.Members(), view.Eras())
	h.Revision = view.Revision()
}

// lastChosen returns the last slot that the source proves to be chosen.
func (h *Holding) lastChosen() paxos.Slot { return max(h.Base, h.Chosen, max(h.History.End(), 1)-1) }

func (h *Holding) hasBase() bool { return h.Base > 0 && h.Damage == "" }

func (h *Holding) isBlank() bool { return h.Base == 0 && h.Chosen == 0 && len(h.Votes) == 0 }

// SourceFromBase returns the source of a state that is loaded already.
func SourceFromBase(name string, cluster paxos.ClusterID, base *Base) *Source {
	s := &Source{Holding: Holding{Name: name, Cluster: cluster, Base: base.State.Applied() - 1}, base: base}
	if view, ok := base.State.(*kv.View); ok {
		s.setFromView(view)
		s.Offer = func(_ context.Context, holes *Holes) error {
			for c := range view.Changes() {
				if err := holes.offerChange(c); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return s
}
