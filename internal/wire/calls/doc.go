// Package calls sends requests over streams: many are in flight on one connection, written together and answered in any
// order. The frames are those of internal/wire. A caller that gets no answer learns whether its request may have been
// sent.
//
// It knows neither commands nor reads. Package client uses it to send commands to client services, and
// internal/store/learners to read keys from learners. internal/frontend/rest/streams is the server for both.
package calls
