// Package routes serves the HTTP of any node with gin: the protocol's messages, the handshake of streams between nodes,
// health, logs, metrics, members and snapshots. routes.go lists them by role. A message arrives as JSON from a person,
// in binary form from a program, or over a stream from a node; the loop checks all three in the same way.
//
// It decides nothing about Paxos, and does not know the state machine. A Frontend adds the routes for that machine's
// users, as internal/frontend/rest does for the store.
package routes
