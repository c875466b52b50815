package paxos

// BrokenInvariant, followed by a node's id, begins the last log message of a node that stops because it has seen a
// state which Paxos rules out. paxosctl looks for this text in the reason why a learner has stopped.
const BrokenInvariant = "broken invariant at"

// OtherHistory begins the details of a BrokenInvariant if a learner's state comes from a different log than the
// acceptors hold. It is also the reason (Clone.Why) for which an acceptor with such a log is ignored.
const OtherHistory = "its history is not the quorum's"
