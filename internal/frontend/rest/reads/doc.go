// Package reads has the endpoints of a learner's state: keys, ranges, values, watches,
// leases, queues, outcomes, the log and the snapshot, and the streams on which client
// services read many keys.
//
// It puts into HTTP what store.Reader reads. Its neighbour: internal/store/learners asks
// these endpoints for the users of a client service.
package reads
