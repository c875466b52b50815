// Package reads has the handlers of REST's reads.
//
// Keys reads keys, ranges, values and watches through a query.Source, so it serves at a learner and at a client service
// alike. Server adds the routes that only a learner can answer: queries, the stream of reads, changes, leases, locks
// and elections, outcomes and users. A client service calls these routes through internal/store/learners.
package reads
