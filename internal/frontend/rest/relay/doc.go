// Package relay handles reads at a client service. Package reads answers the reads of keys and values, as queries.
// Changes, leases, locks and elections, outcomes and users cannot be read by a query: for these, relay checks the
// request and forwards it to a learner's route.
//
// It neither chooses a learner nor retries: internal/store/learners does.
package relay
