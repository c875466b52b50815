package learner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxos/paxos"
)

// Wanted describes the members that an operator asks for.
type Wanted struct {
	Acceptors, Learners []paxos.NodeID
	// Renew lists current acceptors whose listed disk should be replaced by their new (Waiting) disk.
	Renew []paxos.NodeID
	// Read and Write are the quorum sizes; 0 means more than half.
	Read, Write uint32
	// AtOnce allows the change in one step, even if it could not finish should its new acceptors fail. Otherwise Plan
	// returns ErrTooSudden unless the acceptors that stay are a quorum.
	AtOnce bool
}

// Plan returns or wraps these errors, and those of paxos.Members.Refuses.
var (
	ErrUnsound   = errors.New("invalid configuration")
	ErrNotInLog  = errors.New("the configuration is not in the log yet")
	ErrNoAnswer  = errors.New("too few nodes answer")
	ErrTooSudden = errors.New("the change could not finish if its new acceptors failed")
)

// Plan returns the command that changes the members to w. survey is the number of a survey, in which the learner has
// asked the acceptors about their disks; Plan uses the replies to it and to later ones. It refuses a change that could
// leave the cluster stuck, because a change in the log cannot be cancelled.
func (l *Learner) Plan(w *Wanted, survey paxos.Number) (paxos.Configure, error) {
	m, disks := l.cfg.appliedMembers(), l.Disks(survey)
	c := m.Configuration
	if c == nil {
		return paxos.Configure{}, ErrNotInLog
	}
	set, missing := pickDisks(w, c, disks)
	change := paxos.Configure{Base: c.At, Set: set}
	if err := cmp.Or(set.Check(), checkRoles(&set, c)); err != nil {
		return change, fmt.Errorf("%w: %w", ErrUnsound, err)
	}
	if missing != nil || set.Equal(&c.Set) {
		return change, missing
	}
	if err := m.Refuses(&change); err != nil {
		return change, err
	}
	answers := func(disk paxos.StoreOf) bool {
		return slices.ContainsFunc(disks, func(d Disk) bool {
			return d.StoreOf == disk && (d.Standing == paxos.Member || d.Standing == paxos.Waiting)
		})
	}
	for _, s := range []*paxos.Set{&set, &c.Set} { // an election needs the larger quorum (Lead) of both sets
		if n := s.Count(answers); n < s.Lead() {
			return change, fmt.Errorf("%w: %d of the acceptors %v, and %d are needed",
				ErrNoAnswer, n, s.Acceptors(), s.Lead())
		}
	}
	if err := checkLearners(&set, c, paxos.Union(l.peers.Learners, []paxos.NodeID{l.cfg.Node})); err != nil {
		return change, err
	}
	if !w.AtOnce && c.Complete() && !c.Outlasts(&set, answers) {
		return change, fmt.Errorf("%w: fewer than %d acceptors stay and answer", ErrTooSudden, set.Lead())
	}
	return change, nil
}

// pickDisks picks a disk for each acceptor in w. It picks the disk that c lists, unless the acceptor is new or in
// w.Renew. Such an acceptor needs a disk that is waiting to be added. If there is none, the error names the acceptor,
// and a placeholder store id stands in for the disk, so that the caller can still check the set.
func pickDisks(w *Wanted, c *paxos.Configuration, disks []Disk) (set paxos.Set, missing error) {
	var picked []paxos.StoreOf
	for _, id := range w.Acceptors {
		disk := paxos.StoreOf{Acceptor: id, Store: paxos.StoreIn(c.Disks, id)}
		if disk.Store == 0 || slices.Contains(w.Renew, id) {
			var err error
			if disk.Store, err = waitingStore(id, c, disks); err != nil {
				disk.Store, missing = 1, cmp.Or(missing, err)
			}
		}
		picked = append(picked, disk)
	}
	set = paxos.NewSet(picked, w.Learners)
	set.Read, set.Write = cmp.Or(w.Read, set.Read), cmp.Or(w.Write, set.Write)
	return set, missing
}

// mayJoin reports whether disk d is waiting to be added, and knows configuration c at least from the slot in which c
// began to choose values (Since). A disk that knows only an older configuration may have been added and removed without
// noticing. If such a disk were added again, late news of that removal would make it leave permanently.
func (d *Disk) mayJoin(c *paxos.Configuration) bool {
	return d.Standing == paxos.Waiting && d.At >= min(c.Since, c.At) // after a recovery, Since is At + 1
}

// waitingStore returns the store id of the acceptor's disk that waits to be added, or an error that says why it has
// none.
func waitingStore(id paxos.NodeID, c *paxos.Configuration, disks []Disk) (paxos.StoreID, error) {
	why := "it does not answer"
	for _, d := range disks {
		switch {
		case d.Acceptor != id:
		case d.mayJoin(c):
			return d.Store, nil
		case d.Standing == paxos.Waiting:
			why = "its disk has not heard of the last change yet"
		case d.Standing == paxos.Member:
			why = "its disk is a member"
		case d.Standing == paxos.Left:
			why = "its disk has left for good; start it with a new data directory"
		default:
			why = d.Why
		}
	}
	return 0, fmt.Errorf("%w: %s has no disk that waits to be added: %s", ErrNoAnswer, id, why)
}

// checkRoles rejects an id that switches roles, because the old and new members are listed together for a while.
func checkRoles(next *paxos.Set, c *paxos.Configuration) error {
	return paxos.Seeds{
		Acceptors: paxos.Union(next.Acceptors(), c.ListedAcceptors()),
		Learners:  paxos.Union(next.Learners, c.ListedLearners()),
	}.Check()
}

// checkLearners requires that every new learner is running, and that enough learners run to complete the change.
func checkLearners(next *paxos.Set, c *paxos.Configuration, running []paxos.NodeID) error {
	var silent []paxos.NodeID
	for _, id := range next.Learners {
		if slices.Contains(running, id) {
			continue
		}
		if silent = append(silent, id); !slices.Contains(c.Learners, id) {
			return fmt.Errorf("%w: learner %s is not running", ErrNoAnswer, id)
		}
	}
	if needed := min(2, len(next.Learners)); len(next.Learners)-len(silent) < needed {
		return fmt.Errorf("%w: %d learners must save the state, but %v are silent; start or replace them first",
			ErrNoAnswer, needed, silent)
	}
	return nil
}
