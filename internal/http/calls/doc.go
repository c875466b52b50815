// Package calls asks questions over streams: many are in flight on one connection, written
// together and answered in any order. The frames are those of internal/wire. Whoever gets no answer
// learns whether the question may have left.
//
// It knows neither commands nor reads. Package client asks client services to apply commands with
// it, internal/store/learners asks learners for keys; internal/frontend/rest/streams is the other end of both.
package calls
