// Package store implements the operations of the key-value store, independently of HTTP. Store writes at a client
// service, and Reader reads from a learner's state. Both check their input, wait until the caller's timeout, and fail
// with a *serve.Error whose code says whether the operation may have had an effect.
//
// A front end, such as internal/frontend/rest, parses a request, calls this package, and writes the answer. A check, a
// limit or a retry that two front ends need belongs here. The package runs on the loop of internal/node, which drives
// the node's role; storetest replaces that role with a state machine.
package store
