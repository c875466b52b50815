package httpio

// BinaryForm is the media type of messages in the form of package paxos.
const BinaryForm = "application/x-paxos"

// MessageBytes bounds the body of a message, in either form.
const MessageBytes = 8 << 20

// JSONBytes bounds a body that holds values as JSON, where a character takes at most six
// bytes.
func (e *Endpoint) JSONBytes() int64 { return 6*int64(e.Settings.MaxValueBytes) + MessageBytes }
