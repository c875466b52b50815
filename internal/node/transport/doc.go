// Package transport carries Paxos messages between nodes over long-lived streams. A Hub keeps one outgoing stream to
// each peer that its node contacts, and replies over incoming streams. A stream keeps order, but may lose messages.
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
//	  |     Paxos-Reads, Paxos-Version                            | seeds, certificate and versions
//	  |     [Paxos-Cluster], [Paxos-Life]                         |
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
package transport
