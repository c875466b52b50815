package salvage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/human"
)

// Sources returns a line for each source, such as a backup or a journal: what the source has, and why the plan leaves
// it out if it does.
func (p *Plan) Sources() (lines []string) {
	for i, h := range p.Holdings {
		text := "nothing"
		if h.Base > 0 {
			text = fmt.Sprintf("a state of slot %d", h.Base)
		} else if h.Archived && len(h.Votes) > 0 {
			text = fmt.Sprintf("the log from slot %d to %d", h.Votes[0].First, h.Votes[0].Last)
		} else if h.Archived {
			text = "no log to add"
		} else if len(h.Votes) > 0 {
			first := slices.MinFunc(h.Votes, func(a, b Run) int { return cmp.Compare(a.First, b.First) })
			last := slices.MaxFunc(h.Votes, func(a, b Run) int { return cmp.Compare(a.Last, b.Last) })
			text = fmt.Sprintf("votes from slot %d to %d", first.First, last.Last)
		} else if h.Chosen > 0 {
			text = fmt.Sprintf("no votes to add; it knows of slot %d", h.Chosen)
		}
		if h.Damage != "" {
			text += "; DAMAGED: " + h.Damage
		}
		if why := p.Foreign[i]; why != "" {
			text += "; LEFT OUT: it is " + why
		}
		if text = " has " + text; h.Unused != "" {
			text = " is LEFT OUT: " + h.Unused
		}
		lines = append(lines, human.Cell(h.Name)+text)
	}
	return lines
}

// Result says how the state is made: from which saved state (the base), and how many later slots.
func (p *Plan) Result() string {
	switch {
	case p.Last == 0:
		return "AN EMPTY STORE"
	case p.Base < 0:
		return fmt.Sprintf("all %s come from the journals", human.Count(p.Entries(), "slot"))
	}
	base := &p.Holdings[p.Base]
	text := fmt.Sprintf("the state is that of %s up to slot %d", human.Cell(base.Name), base.Base)
	if n := p.Entries(); n > 0 {
		subject := "journals add"
		if !slices.ContainsFunc(p.Steps, func(s Step) bool { return !p.Holdings[s.Source].Archived }) {
			subject = "the archive adds"
		}
		text += fmt.Sprintf("; %s %s, up to slot %d", subject, human.Count(n, "slot"), p.Last)
	}
	return text
}

// Warnings returns a line for each sign that the result lacks writes: a source knows of later chosen slots, journals
// have votes that cannot be used (p.Unused is the last such slot), or the result ends at a saved state that may be old.
func (p *Plan) Warnings(now time.Time) (lines []string) {
	if p.LacksChosenSlots() {
		lines = append(lines, p.Shortfall())
	}
	switch {
	case p.Unused == 0:
	case p.options.NoEntries:
		lines = append(lines, fmt.Sprintf("journals have votes up to slot %d, which only the program can apply: keep "+
			"all directories, because they are the only copy of these commands", p.Unused))
	case p.options.Only == "":
		lines = append(lines, fmt.Sprintf("no journal has slot %d, so the votes after it, up to slot %d, cannot be "+
			"used", p.Last+1, p.Unused))
	}
	if p.Base >= 0 && p.Entries() == 0 && !p.Holdings[p.Base].Live {
		age := "of unknown age"
		if saved := p.Holdings[p.Base].Saved; !saved.IsZero() {
			age = fmt.Sprintf("from %s UTC, %v ago", saved.UTC().Format(time.DateTime),
				now.Sub(saved).Round(time.Second))
		}
		lines = append(lines, fmt.Sprintf("the result ends at a saved state %s: if you have a newer backup, or the "+
			"directory of an acceptor, add it to the command", age))
	}
	return lines
}

// Shortfall returns the warning for a result that lacks slots which a source proves to be chosen.
func (p *Plan) Shortfall() string {
	h := &p.Holdings[p.Furthest]
	text := fmt.Sprintf("the result ends at slot %d, but %s shows that the cluster reached slot %d", p.Last,
		human.Cell(h.Name), p.Reached)
	if h.Base > 0 && h.Damage != "" {
		text += ", and cannot be read: " + h.Damage
	}
	return text
}
