package api

// These are the headers of the store's answers and requests.
//
// The answer to a read describes the state that it read: the store's revision (HeaderRevision), the read's consistency,
// the learner that answered, and how many milliseconds the state may be out of date (HeaderAge). If that is unknown, it
// has HeaderNotCaughtUp instead. HeaderCreate, HeaderMod, HeaderVersion and HeaderLease describe the key that was read.
//
// HeaderToken carries a session token. A read with the consistency "session" that sends the token of an earlier answer
// sees a state that is at least as new. HeaderFence, in the form LOCK:TOKEN, makes a write take effect only while that
// lock is held with that token.
const (
	HeaderRevision    = "Paxos-Revision"
	HeaderCreate      = "Paxos-Create-Revision"
	HeaderMod         = "Paxos-Mod-Revision"
	HeaderVersion     = "Paxos-Version"
	HeaderLease       = "Paxos-Lease"
	HeaderConsistency = "Paxos-Consistency"
	HeaderAge         = "Paxos-Age-Ms"
	HeaderNotCaughtUp = "Paxos-Not-Caught-Up"
	HeaderLearner     = "Paxos-Learner"
	HeaderToken       = "Paxos-Session-Token" // #nosec G101 -- the name of a header
	HeaderFence       = "If-Fence"
	// HeaderCompacted accompanies a 410 and holds the oldest revision that is kept.
	HeaderCompacted = "Paxos-Compacted"
)

// HeaderAuthorization is an alternative to the Authorization header, and takes precedence. Use it
// behind a proxy that consumes Authorization, such as the Kubernetes API server.
const HeaderAuthorization = "Paxos-Authorization"
