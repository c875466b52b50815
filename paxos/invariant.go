package paxos

// BrokenInvariant, followed by a node's id, begins the last message of a node that has seen a state which Paxos rules
// out. paxosctl looks for it in the reason why a learner has stopped.
const BrokenInvariant = "broken invariant at"

// OtherHistory begins the details of a BrokenInvariant if a learner's state comes from a different log than the
// acceptors hold. It is also the Clone.Why of an acceptor with such a log.
const OtherHistory = "its history is not the quorum's"
