// Package transcripts runs scripted conversations between nodes. A transcript is a text file with commands, and one
// line for each message that follows from them. README.md, beside this file, says how to read and write one.
//
// Unlike the simulator, it leaves nothing to chance. It drives proposer, acceptor, learner, kv and session in the same
// order as a real node's loop (internal/node): check the header, step, flush, persist, send. An audit.Judge checks the
// invariants after every step.
package transcripts
