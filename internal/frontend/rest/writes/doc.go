// Package writes has a client service's endpoints that write: keys, transactions, the append-only log of values,
// leases, locks and elections, and the command streams of Go clients.
//
// It only parses requests and formats answers; internal/store checks and executes them.
package writes
