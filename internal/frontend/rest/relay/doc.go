// Package relay has the read endpoints of a client service. It checks a request, sends it to a learner through
// internal/store/learners, and passes the answer on unchanged. Watches come from the feed of internal/store/flat.
//
// It neither chooses a learner nor retries. internal/frontend/rest/reads answers at the learner.
package relay
