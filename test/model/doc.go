// Package model is a model checker. It visits every state that a small cluster can reach: two proposers, three
// acceptors and a learner, on a network that may do anything with messages. The nodes run the product's real roles. The
// search is breadth first, so the first violation that it finds has a shortest trace.
//
// A state consists of each node's state, all messages sent so far, and the acceptors' records. A sent message is never
// removed: it may arrive at any later time, any number of times, in any order, or never. So loss, duplication, delay
// and reordering need no steps of their own (this is the usual abstraction of asynchronous networks, as in Lamport's
// specification of Paxos in TLA+).
//
// Time is not part of a state. An election timeout is one step, a campaign, which may happen at any moment: real ticks
// and real survey replies drive the proposer to its Prepare (steps.go). dump.go lists the fields that the comparison of
// roles ignores, with reasons. A step handles one message. The real loop handles several together, which equals the
// same steps without a crash between them.
//
// Roles are deterministic, so the result of each input is computed once and cached (space.go). Acceptors are
// interchangeable, so only one of the states that differ only in their names is visited (symmetry.go).
//
// A second, simpler search lets the set of acceptors change (change.go).
//
// It is not the simulator: it has no disk, no loop and no clock. Its bounds are small, but within them it is
// exhaustive. Related packages: sim runs many long random scenarios, audit checks real nodes, and test/cmd/model runs
// this search.
package model
