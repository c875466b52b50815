package httpio

// BinaryForm is the media type of messages in the form of package paxos.
const BinaryForm = "application/x-paxos"

// MessageBytes bounds the body of a message, in either form.
const MessageBytes = 8 << 20

// FastBytes is the largest body that is worth reading on the fast path: of larger values HTTP is not
// what costs.
const FastBytes = 128 << 10
