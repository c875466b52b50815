package salvage

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/paxos"
)

// A source is a running node, a snapshot, a backup, a journal or an archive. A Holding describes what one source holds:
// a base, which is a saved state, or votes, or both. A plan picks one base, and for each later slot the source whose
// vote is applied to it.

// Options limits a plan.
type Options struct {
	// Only names the one source whose base may be taken. No entries are added to it.
	Only string
	// NoEntries adds no entries to the base. It is for a custom state machine, whose commands paxosctl cannot apply.
	NoEntries bool
	// Cluster, if not zero, is the only cluster whose sources count.
	Cluster paxos.ClusterID
}

// Plan says how to make the newest state from some sources.
type Plan struct {
	// Holdings describes what each source holds. The other fields refer to a source by its index here.
	Holdings []Holding
	// Foreign says, for each source of another cluster or history, why its base and entries are not used.
	Foreign map[int]string
	Cluster paxos.ClusterID
	// Base is the source of the base, or -1 if there is none and the steps begin with the first slot.
	Base  int
	Steps []Step
	// Last is the last slot of the result. Reached is the highest slot that any source proves to be chosen, and
	// Furthest is that source.
	Last, Reached paxos.Slot
	Furthest      int
	// Unused is the last slot with a vote, if that lies beyond Last.
	Unused paxos.Slot

	options Options
}

// Step takes the votes for a run of consecutive slots from one source.
type Step struct {
	Source int
	Run
}

// ConflictError reports two sources that the user named, and of which at most one can be right.
type ConflictError struct{ First, Second, Why string }

func (e *ConflictError) Error() string {
	return fmt.Sprintf("%s and %s are of different clusters or histories: the second is %s", e.First, e.Second, e.Why)
}

// NewPlan takes the newest intact base, and in each later slot the vote with the highest ballot. That is the chosen
// value whenever one of the votes that chose it is among the sources. The error is a *ConflictError.
func NewPlan(holdings []Holding, o Options) (*Plan, error) {
	p := &Plan{Holdings: holdings, Foreign: map[int]string{}, Base: -1, options: o}
	selected, err := p.selectSources()
	if err != nil {
		return nil, err
	}
	for _, i := range selected {
		h := &holdings[i]
		if h.hasBase() && h.Base > p.Last && (o.Only == "" || h.Name == o.Only) {
			p.Base, p.Last = i, h.Base
		}
		reached := h.lastChosen()
		if o.NoEntries {
			reached = h.Base
		}
		if reached > p.Reached && o.Only == "" {
			p.Furthest, p.Reached = i, reached
		}
	}
	p.addEntries(selected)
	return p, nil
}

// selectSources returns the sources that belong to one cluster and one history, the most trusted first. It records the
// others in Foreign.
func (p *Plan) selectSources() (selected []int, _ error) {
	var order []int
	for i := range p.Holdings {
		if h := &p.Holdings[i]; !h.isBlank() {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int {
		x, y := &p.Holdings[a], &p.Holdings[b]
		return cmp.Or(cmp.Compare(p.trustRank(x), p.trustRank(y)), cmp.Compare(y.Base, x.Base),
			cmp.Compare(y.lastChosen(), x.lastChosen()))
	})
	for _, i := range order {
		h := &p.Holdings[i]
		conflicting, why := p.contradiction(selected, h)
		switch wanted := p.options.Cluster; {
		case !wanted.IsZero() && !h.Cluster.IsZero() && h.Cluster != wanted:
			p.Foreign[i] = "of cluster " + h.Cluster.String()
		case why == "":
			selected, p.Cluster = append(selected, i), cmp.Or(p.Cluster, h.Cluster)
		case h.Optional || p.options.Only != "" || p.isReplaced(h.Cluster):
			p.Foreign[i] = why
		default:
			return nil, &ConflictError{p.Holdings[conflicting].Name, h.Name, why}
		}
	}
	return selected, nil
}

// trustRank orders the sources by trust, lowest first. The most trusted source decides which cluster and history count.
// A source is optional if the user did not name it.
func (p *Plan) trustRank(h *Holding) int {
	switch {
	case h.Name == p.options.Only:
		return 0
	case p.isReplaced(h.Cluster):
		return 4
	case !h.Optional:
		return 1
	case h.Running:
		return 2
	}
	return 3
}

// isReplaced reports whether a recovery has replaced the cluster, and the state of its successor can be read.
func (p *Plan) isReplaced(cluster paxos.ClusterID) bool {
	return cluster != p.options.Cluster && slices.ContainsFunc(p.Holdings, func(h Holding) bool {
		return h.hasBase() && slices.Contains(h.Replaces, cluster)
	})
}

// contradiction returns the first of the selected sources that h contradicts, and how. why is "" if there is none.
func (p *Plan) contradiction(selected []int, h *Holding) (conflicting int, why string) {
	for _, i := range selected {
		switch other := &p.Holdings[i]; {
		case h.Cluster != other.Cluster && !h.Cluster.IsZero() && !other.Cluster.IsZero():
			return i, "of cluster " + h.Cluster.String()
		case h.History.Conflicts(other.History):
			return i, "of another history"
		}
	}
	return 0, ""
}

// addEntries adds steps for the slots after the base, up to the first slot for which no source has a vote. pending has
// the runs of votes that begin after the current slot, and active those that include it.
func (p *Plan) addEntries(selected []int) {
	var pending, active []Step
	var histories []*paxos.History
	for _, i := range selected {
		histories = append(histories, p.Holdings[i].History)
		for _, run := range p.Holdings[i].Votes {
			pending, p.Unused = append(pending, Step{i, run}), max(p.Unused, run.Last)
		}
	}
	slices.SortStableFunc(pending, func(a, b Step) int { return cmp.Compare(a.First, b.First) })
	for p.options.Only == "" && !p.options.NoEntries {
		slot := p.Last + 1
		for len(pending) > 0 && pending[0].First <= slot {
			active, pending = append(active, pending[0]), pending[1:]
		}
		active = slices.DeleteFunc(active, func(s Step) bool { return s.Last < slot })
		best, found := p.highestVote(active, slot, histories)
		if !found {
			break
		}
		if n := len(p.Steps); n == 0 || p.Steps[n-1].Source != best.Source || p.Steps[n-1].Ballot != best.Ballot {
			p.Steps = append(p.Steps, Step{best.Source, Run{First: slot, Ballot: best.Ballot}})
		}
		p.Steps[len(p.Steps)-1].Last, p.Last = slot, slot
	}
	if p.Unused <= p.Last {
		p.Unused = 0
	}
}

// highestVote returns the vote with the highest ballot. A history records, for each chosen slot, which leader created
// its value (the author). A vote for a value of a different author was not chosen, and is skipped. An entry from an
// archive always wins, because it is known to be chosen.
func (p *Plan) highestVote(votes []Step, slot paxos.Slot, histories []*paxos.History) (best Step, found bool) {
	for _, vote := range votes {
		if p.Holdings[vote.Source].Archived {
			return vote, true
		}
		refutes := func(h *paxos.History) bool {
			era, known := h.At(slot)
			return known && era.Author != 0 && era.Author != vote.Author
		}
		if (!found || best.Ballot.Less(vote.Ballot)) && !slices.ContainsFunc(histories, refutes) {
			best, found = vote, true
		}
	}
	return best, found
}

// Entries returns how many slots the plan adds to its base.
func (p *Plan) Entries() int {
	if len(p.Steps) == 0 {
		return 0
	}
	return int(p.Last - p.Steps[0].First + 1)
}

// LacksChosenSlots reports whether a source proves that the result lacks chosen slots.
func (p *Plan) LacksChosenSlots() bool { return p.Last < p.Reached }
