// Package reads has the handlers of REST's reads.
//
// Keys reads keys, ranges, values and watches through a query.Source, so it serves at a learner and at a client service
// alike. Server adds what only a learner can answer: queries, the stream of reads, changes, leases, queues, outcomes
// and users. internal/store/learners asks these routes for a client service.
package reads
