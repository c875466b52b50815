// Package mutants is mutation testing. It holds deliberate bugs, of kinds that real systems have shipped, and shows
// that the simulator or a named test finds each of them. It checks no invariant itself: packages sim and audit do.
// test/cmd/mutants runs it.
//
// A mutant is a file NAME.mutant, with a head and one or more edits:
//
//	# Bug: what is wrong
//	# Shipped: which system had such a bug
//	# Notice: what should detect it
//	@ acceptor/vote.go
//	-the old lines
//	+the new lines
//
// The old lines must occur exactly once in the file; indentation does not count. An edit has no line numbers and no
// context, so it needs a change only when its own lines change. Edits go into copies of the files, which go build
// -overlay uses in their place, so the product's files never contain a planted bug.
//
// Every mutant runs the same swarm of simulations: the seeds that the program without a bug passes. A mutant that
// survives shows that a checker is missing. If the swarm cannot see the bug, the line "# Test: ./PACKAGE TestName" in
// the head names the test that must fail.
package mutants
