// Package kv is the state machine of the key-value store. It follows etcd's model: keys with revisions and versions,
// transactions, leases, and a history that can be read and watched until it is compacted. Locks, elections and the log
// of values (an append-only list for users) are stored as keys too. It is an application of package rsm, which makes
// each command take effect once.
//
// The package does not take part in consensus: package learner applies chosen entries to it, in slot order. It reads no
// clock, and uses the time in the log. It opens no files: package internal/disk/snapshot stores the output of
// View.WriteTo.
//
// The package is deterministic: equal logs give equal states, byte for byte. All state is in copy-on-write trees of
// immutable records, or in queues whose copies read only within their own bounds. So a View takes constant time to
// make, and any goroutine may read it.
//
// Begin with operations.go, which defines the commands and their results. machine.go applies commands, txn.go executes
// transactions, and store.go holds the keys and their history. flat.go maps the names of etcd and Consul to keys,
// limit.go bounds the size of the state, and quotas.go that of a prefix.
package kv
