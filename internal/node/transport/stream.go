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

// A stream ends if nothing arrives for readTimeout, or if the peer does not accept maxWriteBytes within writeTimeout.
// So a stalled peer loses its stream and delays no other peer.
const (
	keepaliveInterval = 500 * time.Millisecond
	readTimeout       = 3 * time.Second
	writeTimeout      = 2 * time.Second
	maxWriteBytes     = 256 << 10
	maxKeptBuffer     = 1 << 20 // a larger write buffer is not reused
)

// Connection is a network connection that becomes a stream, together with the identity of its peer.
type Connection struct {
	Conn     net.Conn
	Socket   net.Conn  // the innermost connection of Conn, for non-blocking writes of small messages
	Buffered io.Reader // yields the bytes already buffered from Conn, then reads Conn
	Peer     paxos.NodeID
	Role     paxos.RoleName // the role in the peer's certificate; "" without a certificate
	Start    string         // the peer's Hub.Start, which identifies its process
}

type stream struct {
	Connection
	told   paxos.Number // the cluster version that this node sent when it dialled
	in     *bufio.Reader
	queue  *sendQueue
	handle func(paxos.Envelope) error
	offer  func(paxos.Envelope) bool // nil unless the peer is in this process
}

// run reads and writes until either fails or ctx ends. It then closes the connection and returns the cause.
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
		// Setting a deadline is costly, so renew it at most once per keepaliveInterval.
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

// write sends keepalives, and the messages that flush could not write. It combines messages into few writes.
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
			spare = taken // the queue now owns the previous spare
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

// send writes b in parts, each with its own deadline, so that a slow peer that makes progress keeps its stream.
func (s *stream) send(b []byte) error {
	for part := range slices.Chunk(b, maxWriteBytes) {
		if err := s.Conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if _, err := s.Conn.Write(part); err != nil {
			return err
		}
	}
	// Clear the deadline: once expired, it would make the queue's direct writes fail.
	return s.Conn.SetWriteDeadline(time.Time{})
}
