// Package wire encodes two streams on which a call costs less than an HTTP request: commands, from a program to a
// client service, and reads, from a client service to a learner. This comment specifies both, also for clients in other
// languages.
//
// The package handles neither connections nor the meaning of a command: internal/wire/calls sends calls over both
// streams, internal/frontend/rest/streams serves them, and package kv decodes commands. The streams of protocol
// messages are in internal/node/transport.
//
// # Frames
//
// A frame is a length in four bytes, big-endian, followed by a body of up to 8 MiB. The body's first byte is the kind.
// Length 0 is a heartbeat. Numbers are unsigned varints (seven bits a byte, lowest first) in their shortest form.
// Below, "bytes" is a length followed by that many bytes, and "rest" is the remainder of the frame.
//
// Both sides send a heartbeat every 500 ms. A stream ends after 3 s of silence, when 256 KiB are not read within 10 s,
// or at a malformed frame. A program that closes its sending side still gets its remaining answers.
//
// # The stream of commands
//
// POST /send with "Upgrade: x-paxos-commands/1" opens it. For a write, the program sends kind 1, and the service the
// others.
// Each line below gives a kind, its name, and its fields in order, separated by "|". A field is a number unless stated
// otherwise. A type follows a comma: "key, bytes" is one field.
//
//	1 write   = id | timeout in µs | idempotency key, bytes, empty for none | rest: the command
//	2 applied = id | slot | position | session, 8 bytes big-endian | sequence | rest: the result
//	3 refused = id | rest: a problem in JSON, as over REST
//	4 leaving = rest: a reason
//	5 fault   = rest: why the service ends the stream
//
// "Applied" says where in the log the command took effect: in which slot, and at which position in that slot. Session
// and sequence are the client service's id for the command. "Leaving" means that the service is about to stop.
//
// These rules apply:
//   - The program chooses ids, unique among its commands in flight. Answers come in any order.
//   - A timeout is 1 ms to 60 s, or 0 for the service's own.
//   - At most about 32 MiB are in flight, and as many commands as the response header Paxos-Window says. Beyond that
//     the service stops reading.
//   - After "leaving", open a stream elsewhere, and close this one when all its commands are answered.
//   - An unanswered command has an unknown outcome if any part of its frame was sent. Resend it under its idempotency
//     key. The problem "stopping" means that the command was not admitted.
//   - Unconditional puts may share a command of the log.
//
// A command begins with two bytes, here in hexadecimal. After 01 01 comes a value that is only appended to the log, and
// sets no key. After 01 06 comes a transaction. To compact, to use leases and locks, or to cancel a command, send an
// ordinary HTTP request. The same holds for deleting a range without a lower bound, which needs the word "all". A fence
// requires that a lock is still held with the given token.
//
//	transaction = list of fences | list of conditions | list of operations (then) | list of operations (else)
//	list        = count | that many elements
//	fence       = lock, bytes | token
//	condition   = key, bytes | end, bytes | target | relation | value, bytes, for target 3, else number
//	operation   = 01 put: key, bytes | value, bytes | lease, 8 bytes | keep value | keep lease | prev
//	            | 02 delete: key, bytes | end, bytes | prev
//	            | 03 range: key, bytes | end, bytes | limit | revision | keys only | count only
//	            | 04 increment: key, bytes | by, zigzag
//	            | 05 append: key, bytes | item as JSON, bytes | the list's size limit, 1 to --max-value-bytes
//	            | 06 transaction
//	result      = 01 | flags: 02 if the conditions held | revision | list of responses
//	response    = list of keys | count | more | is a transaction; if so: conditions held | list of responses
//	key         = key, bytes | value, bytes | create revision | mod revision | version | lease, 8 bytes
//
// Targets, relations and truth values are one byte each. The targets are version 0, create revision 1, mod revision 2,
// value 3, lease 4. The relations are = 0, != 1, > 2, < 3. An empty end means one key; the end 00 means all keys from
// key on. This frame puts k = v, with id 1:
//
//	00 00 00 1a   01   01 00 00   01 06   00 00   01  01 01 6b 01 76 00 00 00 00 00 00 00 00 00 00 00   00
//
// If the answer that opens the stream has the header Paxos-Reads, the program may also send kind 6 (see below), with
// the mode 0, 1 or 2, and with a timeout as for a write. The service answers with kind 9; with kind 3, also for a
// missing key; or with kind 7 and status 0, and the program then repeats the read as an ordinary HTTP request.
//
//	9 found = id | revision | the first slot not applied | age in ms plus 1, or 0 if unknown | the learner's id, bytes
//	        | create revision | mod revision | version | lease, 8 bytes | rest: the value
//
// # The stream of reads
//
// GET /kv with "Upgrade: x-paxos-reads/1" opens it. The learner sends kind 7, and the client service the others:
//
//	6 read    = id | timeout in µs, 1 ms to 60 s | mode, 1 byte | the session's last slot, or 0 | rest: the key
//	7 answer  = id | status | header lines, bytes, each with its line end | rest: the body
//	8 read as = the user's token, bytes | the fields of a read
//
// The mode is the read's consistency: 0 for linearizable, 1 for session or 2 for stale. A client service adds 64
// (Read.Binary). The answer's body has the binary form of internal/store/query_codec.go, or is a problem in JSON.
//
// The status is that of HTTP. Status 0 tells the client service to repeat the read as an ordinary HTTP request: either
// the value exceeds 128 KiB, or this learner has not applied the session's last slot. At most Paxos-Window reads (4096)
// are in flight. A stopping learner ends the stream at once.
package wire
