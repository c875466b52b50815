package gossip

import (
	"bytes"
	"errors"
	"net"
	"time"
)

// memberlist's events do not tell suspect from alive, or left from dead: memberlist never updates Node.State in Members
// or in events (hashicorp/memberlist issue 266). The exact states appear only in the state exchange of a join, which
// the merge delegate sees.
//
// So this node performs a join with itself, over an in-memory connection that echoes what is written to it. NotifyMerge
// reads the echoed states and rejects the merge. Merging them would make this node confirm suspicions that it has only
// heard from others.

// No process can be named echoName, because process names contain a slash. echoHost is in the
// address block reserved for documentation, and is never dialled.
const (
	echoName   = "echo"
	echoHost   = "192.0.2.1:1"
	echoTarget = echoName + "/" + echoHost
)

var errEcho = errors.New("echoed state is not merged")

// echoConn reads back what is written to it. It is not safe for concurrent use.
type echoConn struct {
	buf  bytes.Buffer
	skip int // how many leading bytes not to echo
}

func newEchoConn(label string) *echoConn {
	if label == "" {
		return &echoConn{}
	}
	return &echoConn{skip: 2 + len(label)} // a request begins with the label, but a response does not
}

func (m *echoConn) Write(b []byte) (int, error) {
	skip := min(m.skip, len(b))
	m.skip -= skip
	m.buf.Write(b[skip:])
	return len(b), nil
}

func (m *echoConn) Read(b []byte) (int, error)       { return m.buf.Read(b) }
func (m *echoConn) Close() error                     { return nil }
func (m *echoConn) LocalAddr() net.Addr              { return echoAddr{} }
func (m *echoConn) RemoteAddr() net.Addr             { return echoAddr{} }
func (m *echoConn) SetDeadline(time.Time) error      { return nil }
func (m *echoConn) SetReadDeadline(time.Time) error  { return nil }
func (m *echoConn) SetWriteDeadline(time.Time) error { return nil }

type echoAddr struct{}

func (echoAddr) Network() string { return "memory" }
func (echoAddr) String() string  { return echoHost }
