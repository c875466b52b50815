// Package transport carries Paxos messages between nodes over long-lived streams. A Hub keeps one outgoing stream to
// each peer that its node contacts, and replies over incoming streams. A stream may lose messages. It keeps the order
// of those with values, and lets the others overtake them.
//
// The package serves no HTTP: internal/node/routes checks a request for a stream and passes the connection to
// Hub.Accept. A stream checks a message's sender and kind; internal/node, which sends through the Hub, checks the rest.
// internal/node/assembly supplies the Resolver that locates nodes.
//
// # Handshake
//
// A stream begins as an HTTP/1.1 Upgrade, over TLS if the node has a certificate. The path depends on the listener's
// role. Headers in brackets are optional. Any status other than 101, or a failed check, closes the connection.
//
//	dialer                                                     listener
//	  |-- POST /accept, /learn, /propose or /notify ------------->|
//	  |     Connection: Upgrade, Upgrade: x-paxos/1               |
//	  |     Paxos-From, Paxos-Start, Paxos-To, Paxos-Config       | checks cluster, protocol, node ids,
//	  |     Paxos-Reads, Paxos-Version, Paxos-Padding             | seeds, certificate and versions
//	  |     [Paxos-Cluster], [Paxos-Life], [Paxos-Other-Lives]    |
//	  |<- 101 Switching Protocols --------------------------------|
//	  |     the same headers, without Paxos-To and Paxos-Config   |
//	  | checks cluster, Paxos-From and versions                   |
//	  |<================ frames, in both directions =============>|
//
// # Frames
//
// Both numbers are big-endian. The length is at most MaxFrameBytes. A frame of eight zero bytes is a keepalive.
//
//	0                4                            8                       8+length
//	+----------------+----------------------------+-----------------------+
//	| length, uint32 | CRC-32C of message, uint32 | message               |
//	+----------------+----------------------------+-----------------------+
//
// The message is an envelope as paxos.AppendEnvelope encodes it: a head for each receiver, then the body.
//
// Streams are paced (pace.go, window.go, lag.go). The top four bits of the length are a frameKind, and a large message
// travels in parts:
//
//	sender     begin  part  mark  Heartbeat  part  mark  ... the window is full ...  part  mark
//	receiver                      receipt                receipt
//
// # Headers
//
//   - Paxos-From is the sender and Paxos-To the receiver. Any other node answers 421.
//   - Paxos-Config is the envelope's config, such as 0/aad810bf77eff520. Until the log has a configuration, a receiver
//     with another config answers 409.
//   - Paxos-Reads is the highest cluster version that the sender can read, 1 by default. If that is below the cluster's
//     version or paxos.OldestVersion, the answer is 409 with Paxos-Version.
//   - Paxos-Start is random for each process, so two processes under one id each get their own answers.
//
// # Limits
//
// A frame has at most 32 MiB, and a keepalive is sent every 0.5 s. A stream ends after 2 s of silence, when a write
// takes 2 s, or at a frame that is malformed, names another sender than Paxos-From, or is not for the receiver's role.
// A stream within one process has no keepalives, and may be silent.
//
// Nodes reopen a lost stream within a second. A message is dropped if it is too large, is of another cluster, or does
// not fit into the queue for its peer (8192 messages, or budget.Shares.Link).
package transport
