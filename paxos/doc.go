// Package paxos defines the types of the protocol: ballots, slots, commands, quorums, messages and
// records, with their binary and JSON encodings.
//
// Read paxos.go first: it has the ballots and the messages of the paper. The other files belong to extensions.
//
// It does not run the protocol: packages proposer, acceptor and learner do. Package kv is the
// replicated state machine, and internal/node connects a role to its disk and its peers.
//
// The package uses no clock, socket, file, goroutine, logger or random source. Its vocabulary
// follows "Paxos Made Simple" (Lamport, 2001) and "Paxos Made Moderately Complex" (van Renesse and
// Altinbuken, 2015).
package paxos
