// Package relay has the reads of a client service. Package reads answers those of keys and values. Changes, leases,
// queues, outcomes and users have no query: for these, relay checks the request and forwards it to a learner's route.
//
// It neither chooses a learner nor retries: internal/store/learners does.
package relay
