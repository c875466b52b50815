// Package streams serves connections that carry many concurrent requests: the commands of Go clients, and the reads of
// client services. Package internal/wire defines the frames.
//
// It knows neither commands nor reads: a Handler does. internal/frontend/rest has the handlers, and
// internal/wire/calls is the client.
package streams
