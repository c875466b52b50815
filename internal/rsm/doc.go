// Package rsm is the layer between the log and any replicated state machine. It holds what every such machine needs:
//
//   - exactly-once: a command takes effect once, however many copies of it are chosen (sessions.go, keys.go);
//   - the members of the cluster, and its version (members.go);
//   - log time, which never goes back.
//
// A learner passes chosen entries to a Machine, which passes each new command to its Application. Package kv is one
// application, and package custom runs those of library users. An application keeps the layer's State inside its own
// state, and saves it in its own snapshots.
//
// The package is pure and deterministic: equal logs give equal states, byte for byte.
package rsm
