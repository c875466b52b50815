package salvage

import (
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// These texts are for operators, so they name revisions and times, and no slots. The revision that an entry of the log
// leads to is known only once the entry is applied, so entries are counted.

// CountEntries returns "1 log entry" or "3 log entries".
func CountEntries[N ~int | ~uint64](n N) string {
	return fmt.Sprint(n, " log ", human.Plural(int(n), "entry", "entries"))
}

// Sources returns a line for each source, such as a backup or a journal: what the source has, and why the plan leaves
// it out if it does.
func (p *Plan) Sources() (lines []string) {
	for i := range p.Holdings {
		h := &p.Holdings[i]
		text := p.describe(h)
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

// describe says what a source has. It measures a log by how far it reaches beyond the plan's base.
func (p *Plan) describe(h *Holding) string {
	var base, last paxos.Slot
	for _, run := range h.Votes {
		last = max(last, run.Last)
	}
	if p.Base >= 0 {
		base = p.Holdings[p.Base].Base
	}
	switch {
	case h.Base > 0:
		return "a state" + h.atRevision()
	case last > base && base == 0:
		return CountEntries(last)
	case last > base:
		return CountEntries(last-base) + " after the newest state"
	case last > 0 || h.Chosen > 0 || h.Archived:
		return "no log entries to add"
	}
	return "nothing"
}

// atRevision returns " at revision 8", or "" if the revision of the base is not known.
func (h *Holding) atRevision() string {
	if h.Revision == 0 {
		return ""
	}
	return fmt.Sprint(" at revision ", h.Revision)
}

// Result says how the state is made: from which saved state (the base), and how many later entries.
func (p *Plan) Result() string {
	switch {
	case p.Last == 0:
		return "AN EMPTY STORE"
	case p.Base < 0:
		return "the state is made of " + CountEntries(p.Entries()) + " from the journals"
	}
	base := &p.Holdings[p.Base]
	text := "the state is that of " + human.Cell(base.Name) + base.atRevision()
	if n := p.Entries(); n > 0 {
		subject := "journals add"
		if !slices.ContainsFunc(p.Steps, func(s Step) bool { return !p.Holdings[s.Source].Archived }) {
			subject = "the archive adds"
		}
		text += fmt.Sprintf("; %s %s", subject, CountEntries(n))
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
		lines = append(lines, fmt.Sprintf("journals have %s after this state, which only the program can apply: keep "+
			"all directories, because they are the only copy of these commands", CountEntries(p.Unused-p.Last)))
	case p.options.Only == "":
		lines = append(lines, fmt.Sprintf("the journals have a gap, so the last %s cannot be used",
			CountEntries(p.Unused-p.Last)))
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
	text := fmt.Sprintf("the result lacks later writes: %s shows that the cluster went on for %s", human.Cell(h.Name),
		CountEntries(p.Reached-p.Last))
	if h.Base == p.Reached && h.Revision != 0 {
		text += fmt.Sprint(", to revision ", h.Revision)
	}
	if h.Base > 0 && h.Damage != "" {
		text += ", and cannot be read: " + h.Damage
	}
	return text
}
