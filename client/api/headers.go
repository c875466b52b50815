package api

// Headers of the store's answers and requests.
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
