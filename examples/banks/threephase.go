package main

import (
	"fmt"
	"io"
	"slices"
)

// participant is a bank in three-phase commit. Between the vote and the commit, the coordinator sends it a precommit,
// which means that all banks have voted yes. The coordinator commits only after all live banks have the precommit.
type participant struct {
	*bank
	hasPrecommit bool
}

// terminate ends a transfer without its coordinator, among the banks that reach each other. They assume that a silent
// bank has crashed. If none has the precommit, then no bank can have committed, so they abort.
func terminate(transfer string, group ...participant) {
	decision := abort
	if slices.ContainsFunc(group, func(p participant) bool { return p.hasPrecommit }) {
		decision = commit
	}
	for _, p := range group {
		p.finish(transfer, decision)
	}
}

// runThreePhase stops the coordinator after its first precommit, once on a working network and once in a partition.
func runThreePhase(w io.Writer) {
	prepare := func() (north, south participant) {
		north, south = participant{newBank("north", 100), true}, participant{newBank("south", 0), false}
		north.prepare("rent", -30)
		south.prepare("rent", 30)
		return north, south
	}
	_, _ = fmt.Fprintln(w, "the coordinator dies after its precommit to north")
	north, south := prepare()
	terminate("rent", north, south)
	_, _ = fmt.Fprintf(w, "if the banks can talk: %v, %v\n", north, south)

	north, south = prepare()
	terminate("rent", north)
	terminate("rent", south)
	_, _ = fmt.Fprintf(w, "in a partition: %v, %v\n", north, south)
}
