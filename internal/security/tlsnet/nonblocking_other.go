//go:build !unix

package tlsnet

import "net"

// nonBlockingWriter is never created on this platform, so all writes use Write.
type nonBlockingWriter struct{}

func newNonBlockingWriter(net.Conn) *nonBlockingWriter { return nil }

func (*nonBlockingWriter) write([]byte) int { return 0 }

// WriteNow implements DirectWriter.
func (*nonBlockingWriter) WriteNow([]byte) (int, bool) { return 0, false }

// SegmentBytes returns 0: the size of a packet is unknown here.
func SegmentBytes(net.Conn) int { return 0 }
