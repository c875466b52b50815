package httpio

// BinaryForm is the media type of messages in the form of package paxos.
const BinaryForm = "application/x-paxos"

// MessageBytes bounds the body of a message, in either form.
const MessageBytes = 8 << 20
