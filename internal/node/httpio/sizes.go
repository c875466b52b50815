package httpio

// BinaryForm is the media type of messages in the binary encoding of package paxos.
const BinaryForm = "application/x-paxos"

// MessageBytes bounds the body of a message, whether in JSON or binary.
const MessageBytes = 8 << 20
