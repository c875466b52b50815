// Package store is what a node does for users, in Go and without HTTP: Store
// writes for them at a client service, and Reader reads for them from a learner's
// state. Both check what they are given, wait as long as the caller says, and fail
// with an *Error, which says what is certain.
//
// Front ends (internal/frontend/rest is one) read a request, call this package, and write
// the answer. A check, a limit or a retry that two of them need belongs here.
// Underneath is the loop of internal/node, with the role of the node in it; storetest
// puts a state machine there instead, for tests.
package store
