//go:build !linux || race

package http1

import "net"

// socket exists on Linux only, and not with the race detector; see there.
type socket struct{}

func newSocket(net.Conn) *socket { return nil }

func (*socket) readEach(func() []byte, func(int, error) bool) error { panic("no socket") }

func (*socket) write([]byte) int { panic("no socket") }

func (*socket) shutdown() { panic("no socket") }

func (*socket) setLayer(Layer) { panic("no socket") }
