// Package rest serves a node's HTTP with gin: the routes (routes.go lists them by role), the endpoints that all roles
// have (health, logs, metrics, gossip), and the endpoints of protocol messages. A message arrives as JSON from a
// person, in binary form from a program, or over a stream from a node; the loop checks all three in the same way.
//
// It decides nothing about Paxos. Its packages, each above the next: writes (a client service's side), relay (its
// reads, passed on) and reads (a learner's side), streams, httpio (parameters in, answers out), ginmode. Their
// work for users is done in internal/store, and streams between nodes are in internal/node/transport. Package
// internal/http/http1 answers the most frequent requests before gin sees them, and internal/service assembles a node.
package rest
