// Package transport carries Paxos messages between nodes over long-lived streams. A Hub keeps one outgoing stream to
// each peer that its node speaks to, and answers over incoming ones. Messages may be lost; a stream keeps their order.
//
// It has no HTTP endpoint and checks no message. internal/frontend/rest has the endpoints at which an HTTP Upgrade opens a
// stream, and hands the connection to Hub.Accept. internal/node sends through the Hub and checks what comes in.
// internal/service tells it, by a Resolver, where nodes are.
//
// A stream is a sequence of frames both ways. Numbers are big-endian:
//
//	+----------------+----------------------------+-----------------------+
//	| length, uint32 | CRC-32C of message, uint32 | message, length bytes |
//	+----------------+----------------------------+-----------------------+
//
// paxos.AppendEnvelope makes the message. A frame of eight zero bytes is a keepalive.
package transport
