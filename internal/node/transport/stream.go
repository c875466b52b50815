package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"paxos/internal/base/tuning"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// A stream ends if nothing comes for readTimeout, or if the peer does not take maxWriteBytes within writeTimeout. So a
// peer that is stuck loses its stream, and delays no other.
const (
	keepaliveInterval = 500 * time.Millisecond
	readTimeout       = 3 * time.Second
	writeTimeout      = 2 * time.Second
	maxWriteBytes     = 256 << 10
	maxKeptBuffer     = 1 << 20 // a larger write buffer is left to the collector
)

// Connection is a connection that becomes a stream.
type Connection struct {
	Conn     net.Conn
	Socket   net.Conn  // the innermost connection of Conn: small messages are written to it without waiting
	Buffered io.Reader // Conn, and before it what was read of it already
	Peer     paxos.NodeID
	Role     paxos.RoleName // of the peer, as its certificate says; "" without one
	Start    string         // which process of that id it is
}

// stream is one open stream.
type stream struct {
	Connection
	told   paxos.Number // the cluster's version, as this side said when it opened the stream
	in     *bufio.Reader
	queue  *sendQueue
	handle func(paxos.Envelope) error
	offer  func(paxos.Envelope) bool // nil unless the peer is in this process
}

// run reads and writes until one of them fails or ctx ends; it closes the connection. The error says what ended it.
func (s *stream) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = s.Conn.Close() })
	defer stop()
	s.queue.attach(tlsnet.DirectWriterOf(s.Socket))
	defer s.queue.detach()
	wrote := make(chan error, 1)
	go func() {
		wrote <- s.write(ctx)
		cancel()
	}()
	err := s.read()
	cancel()
	return errors.Join(err, <-wrote)
}

func (s *stream) read() error {
	var deadline time.Time
	for {
		// Setting a deadline costs time, so it is not done for every message.
		if now := time.Now(); deadline.Sub(now) < readTimeout-keepaliveInterval {
			deadline = now.Add(readTimeout)
			if err := s.Conn.SetReadDeadline(deadline); err != nil {
				return err
			}
		}
		message, err := readFrame(s.in)
		if err != nil {
			return err
		}
		if message == nil {
			continue
		}
		e, err := paxos.DecodeEnvelope(message)
		if err != nil {
			return fmt.Errorf("from %s: %w", s.Peer, err)
		}
		if e.From != s.Peer {
			return fmt.Errorf("the stream of %s carries a message from %q", s.Peer, string(e.From))
		}
		if kind := e.Message.Kind(); s.Role != "" && !Sends(s.Role, kind) {
			return fmt.Errorf("%s is a %s by its certificate and may not send %s", s.Peer, s.Role, kind)
		}
		if err := s.handle(e); err != nil {
			return err
		}
	}
}

// write sends what the queue could not write at once, in few writes, and keepalives.
func (s *stream) write(ctx context.Context) error {
	keepalive := time.NewTimer(tuning.UntilNext(keepaliveInterval))
	defer keepalive.Stop()
	var buf []byte
	var spare []queuedMessage
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-keepalive.C:
			keepalive.Reset(tuning.UntilNext(keepaliveInterval))
			s.queue.addKeepalive()
		case <-s.queue.wake:
		}
		for {
			rest, taken := s.queue.take(spare)
			spare = taken // the queue has the list before it
			if len(rest)+len(taken) == 0 {
				break
			}
			var err error
			if buf, err = writeFrames(buf, rest, taken, s.send); err != nil {
				return err
			}
			clear(taken)
			if cap(buf) > maxKeptBuffer {
				buf = nil
			}
		}
	}
}

// send writes b in parts, each with its own deadline: a peer that is slow and takes some is not stuck.
func (s *stream) send(b []byte) error {
	for part := range slices.Chunk(b, maxWriteBytes) {
		if err := s.Conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if _, err := s.Conn.Write(part); err != nil {
			return err
		}
	}
	// An expired deadline would fail the queue's writer.
	return s.Conn.SetWriteDeadline(time.Time{})
}
