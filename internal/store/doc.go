// Package store implements the operations of the key-value store, independently of any API. A front end, such as
// internal/frontend/rest, parses a request, calls a Store, and writes the answer. A check, a limit or a retry that two
// front ends need belongs here. Operations fail with a *serve.Error, whose code says whether they may have had an
// effect.
//
// A Store writes (store.go), sends queries to learners (query.go, ask.go), watches (watch.go, feed.go) and logs callers
// in (logins.go). At a learner, a Reader answers queries and logins from the state (reader.go).
//
// The package does not choose a learner: internal/store/learners does. It runs on the loop of internal/node, which
// drives the node's role; storetest replaces that role with a state machine.
package store
