// Package streams serves connections on which many questions wait for their answers at
// the same time: commands of Go clients, and reads of client services. The frames are
// those of client/wire.
//
// It knows neither commands nor reads: a Handler does. Its neighbours: internal/frontend/rest/writes
// and internal/frontend/rest/reads have the handlers, internal/http/calls is the other end of both.
package streams
