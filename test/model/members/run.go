package members

import (
	"fmt"
	"io"
)

// These are the numbers of random walks in each space that is too large to search.
const (
	shortWalks = 2_000
	longWalks  = 20_000
)

// Run visits all state spaces (models with bounds), or only the small ones, and prints what it finds. It reports
// whether all went as expected: no violation with the correct rules, and a violation for every planted bug and every
// known limit of the rules.
func Run(out io.Writer, short bool) bool {
	walks := longWalks
	if short {
		walks = shortWalks
	}
	ok := true
	var states, steps, found int64
	for _, s := range correctSpaces(walks) {
		if s.long && short {
			continue
		}
		r := s.run()
		sum, unit := &states, "states"
		if s.randomWalk {
			sum, unit = &steps, "random steps"
		}
		*sum += int64(r.states)
		fmt.Fprintf(out, "%-44s %10d %s\n", s.name, r.states, unit)
		if r.violation != "" {
			ok = false
			fmt.Fprintf(out, "VIOLATION: %v", r)
		}
	}
	for _, s := range knownLimits() {
		r := s.run()
		ok = ok && r.violation != ""
		fmt.Fprintf(out, "known limit, %s: %v", s.name, r)
	}
	planted := plantedSpaces()
	for _, s := range planted {
		if r := s.run(); r.violation == "" {
			ok = false
			fmt.Fprintf(out, "planted %s: NOT FOUND\n", s.name)
		} else {
			found++
			fmt.Fprintf(out, "planted %s: found in %d steps\n", s.name, len(r.trace))
		}
	}
	fmt.Fprintf(out, "in all: %d states, %d random steps, %d of %d planted bugs found\n",
		states, steps, found, len(planted))
	return ok
}

// String returns the violation, and the steps that lead to it.
func (r result) String() string {
	if r.violation == "" {
		return "no violation\n"
	}
	text := r.violation + "\n"
	for i, line := range r.trace {
		text += fmt.Sprintf("%4d. %s\n", i+1, line)
	}
	return text
}
