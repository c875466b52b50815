package learner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxos/paxos"
)

// Wanted are the members that an operator asks for.
type Wanted struct {
	Acceptors, Learners []paxos.NodeID
	// Renew are those of the acceptors that vote already, and whose waiting disks are to take over.
	Renew []paxos.NodeID
	// Read and Write are the sizes of quorums; 0 is more than half.
	Read, Write uint32
	// AtOnce allows a change that cannot do without its newcomers.
	AtOnce bool
}

// The reasons for which Plan refuses, besides those of paxos.Members.Refuses. Each is wrapped.
var (
	ErrUnsound   = errors.New("no cluster can be so")
	ErrNotInLog  = errors.New("the configuration is not in the log yet")
	ErrNoAnswer  = errors.New("too few answer")
	ErrTooSudden = errors.New("the change could not end if its newcomers were lost")
)

// Plan gives the command that makes these the members, by the answers to a survey. It refuses what would leave the
// cluster stuck: a change that is in the log cannot be given up.
func (l *Learner) Plan(w *Wanted, question paxos.Number) (paxos.Configure, error) {
	m, disks := l.own(), l.Disks(question)
	c := m.Configuration
	if c == nil {
		return paxos.Configure{}, ErrNotInLog
	}
	set, missing := resolve(w, c, disks)
	change := paxos.Configure{Base: c.At, Set: set}
	if err := cmp.Or(set.Check(), rolesDiffer(&set, c)); err != nil {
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
	for _, s := range []*paxos.Set{&set, &c.Set} { // the election that begins it asks both
		if n := s.Count(answers); n < s.Lead() {
			return change, fmt.Errorf("%w: %d of the acceptors %v, and %d are needed",
				ErrNoAnswer, n, s.Acceptors(), s.Lead())
		}
	}
	if err := l.learnersAnswer(&set, c); err != nil {
		return change, err
	}
	if !w.AtOnce && c.Complete() && !c.Outlasts(&set, answers) {
		return change, fmt.Errorf("%w: fewer than %d acceptors stay and answer", ErrTooSudden, set.Lead())
	}
	return change, nil
}

// resolve finds the disk of each acceptor: the one that is listed, or the one that waits. The error names an acceptor
// that has none; the set has a store id for it all the same, so that it can be checked.
func resolve(w *Wanted, c *paxos.Configuration, disks []Disk) (set paxos.Set, missing error) {
	var chosen []paxos.StoreOf
	for _, id := range w.Acceptors {
		disk := paxos.StoreOf{Acceptor: id, Store: paxos.StoreIn(c.Disks, id)}
		if disk.Store == 0 || slices.Contains(w.Renew, id) {
			var err error
			if disk.Store, err = waitingStore(id, c, disks); err != nil {
				disk.Store, missing = 1, cmp.Or(missing, err)
			}
		}
		chosen = append(chosen, disk)
	}
	set = paxos.NewSet(chosen, w.Learners)
	set.Read, set.Write = cmp.Or(w.Read, set.Read), cmp.Or(w.Write, set.Write)
	return set, missing
}

// mayJoin reports whether a disk waits, and knows that c does not list it. One that knows less may have been listed and
// dropped meanwhile: when it hears of that it leaves for good, though it is listed again.
func (d *Disk) mayJoin(c *paxos.Configuration) bool {
	return d.Standing == paxos.Waiting && d.At >= c.Since
}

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

// rolesDiffer refuses an id that has the other role now: for a while both configurations are listed.
func rolesDiffer(next *paxos.Set, c *paxos.Configuration) error {
	return paxos.Seeds{
		Acceptors: paxos.Union(next.Acceptors(), c.ListedAcceptors()),
		Learners:  paxos.Union(next.Learners, c.ListedLearners()),
	}.Check()
}

// learnersAnswer refuses a learner that is new and not there, and a set of which too few are there to complete it.
func (l *Learner) learnersAnswer(next *paxos.Set, c *paxos.Configuration) error {
	var silent []paxos.NodeID
	for _, id := range next.Learners {
		if id == l.cfg.Node || slices.Contains(l.peers.Learners, id) {
			continue
		}
		if silent = append(silent, id); !slices.Contains(c.Learners, id) {
			return fmt.Errorf("%w: no learner %s runs", ErrNoAnswer, id)
		}
	}
	if needed := min(2, len(next.Learners)); len(next.Learners)-len(silent) < needed {
		return fmt.Errorf("%w: %d learners must save the state, and %v are silent; start or replace them first",
			ErrNoAnswer, needed, silent)
	}
	return nil
}
