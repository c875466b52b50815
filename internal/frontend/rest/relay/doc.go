// Package relay handles reads at a client service. Package reads answers the reads of keys and values, as queries.
// Relay reads leases, locks and elections by queries too. For changes, waits for a lock, outcomes and users, it checks
// the request and forwards it to a learner's route.
//
// It neither chooses a learner nor retries: internal/store/learners does.
package relay
