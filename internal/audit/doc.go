// Package audit checks from outside what the nodes of one cluster write, send and apply. It checks that each slot has
// one value, that acceptors keep their promises and votes, that proposals are safe, and that answers are true. A
// violation is called an objection. Each rule has a name, which comments cite in parentheses (see objections.go).
//
// A turn is one iteration of a node's loop: the node handles its input, makes its records durable, and then sends its
// messages. In this package's exported names, "said" means sent.
//
// The package shares no code with the roles that it checks, apart from the types of package paxos. It derives
// everything from records and messages, and never asks a role. It also reads and writes traces, which are files in
// which a process records its turns. sim and test/chaos feed the judge, internal/node reports turns (node.Tap), and
// internal/ctl uses the package to check a running cluster.
package audit
