// Package writes has the endpoints that write at a client service: keys, transactions, values of
// the log, leases, locks and elections, and the streams of commands of Go clients.
//
// It reads requests and writes answers; internal/store checks and does what they ask. Its
// neighbour: internal/frontend/rest/relay answers reads.
package writes
