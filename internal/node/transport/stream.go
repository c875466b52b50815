package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/base/tuning"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// A stream ends if nothing arrives for readTimeout, or if the peer does not accept maxWriteBytes within writeTimeout.
// So a stalled peer loses its stream and delays no other peer. A node that can receive but not send notices the fault
// only when its peers end their streams, so readTimeout adds to the time until its health reports show a cut. A stream
// within one process cannot be cut, so it has no keepalives and no readTimeout.
const (
	keepaliveInterval = 500 * time.Millisecond
	readTimeout       = 2 * time.Second
	writeTimeout      = 2 * time.Second
	maxWriteBytes     = 256 << 10
	maxKeptBuffer     = 1 << 20 // a larger write buffer is not reused
)

// Some broken links pass small packets and lose full-sized packets. A stream therefore sends a full packet of padding
// in its handshake, and once per probeInterval. Such a link then fails like a cut link, even while no values are sent.
// packetBytes fills an Ethernet packet, and jumboBytes a jumbo packet.
const (
	packetBytes   = 188 * frameHeader
	jumboBytes    = 1152 * frameHeader
	probeInterval = 6 * keepaliveInterval
)

// paddingBytes returns how many bytes fill a packet. Only a loopback has packets above jumboBytes, and it loses none.
func (c *Connection) paddingBytes() int {
	if n := tlsnet.SegmentBytes(c.Socket); n > packetBytes && n <= jumboBytes {
		return jumboBytes
	}
	return packetBytes
}

// Connection is a network connection that becomes a stream, together with the identity of its peer.
type Connection struct {
	Conn     net.Conn
	Socket   net.Conn  // the innermost connection of Conn, for non-blocking writes of small messages
	Buffered io.Reader // yields the bytes already buffered from Conn, then reads Conn
	Peer     paxos.NodeID
	Role     paxos.RoleName // the role in the peer's certificate; "" without a certificate
	Start    string         // the peer's Hub.Start, which identifies its process
}

// stream is one open connection to a peer, after its handshake. It carries messages, and control frames, which have
// only a header and serve flow control.
type stream struct {
	Connection
	sentVersion     paxos.Number // the cluster version that this node sent when it dialled
	queue           *sendQueue
	handle          func(paxos.Envelope) error
	localHub        *Hub          // the peer's hub; nil unless the peer is in this process
	congestedAt     *atomic.Int64 // the hub's time of last congestion, in Unix nanoseconds
	gotControlFrame atomic.Bool   // the peer sends its first one as soon as its handshake ends

	machine     *Machine     // this node's; may be nil
	highestSlot paxos.Slot   // the highest slot sent in an Accept (see abridge); guarded by Hub.sending
	lostAt      atomic.Int64 // when the peer last reported a dropped message, in Unix seconds
}

// run reads and writes until either fails or ctx ends. It then closes the connection and returns the cause.
func (s *stream) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = s.Conn.Close() })
	defer stop()
	s.queue.startPacing()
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

// progressReader fails when no byte has arrived for readTimeout. A whole frame may take longer on a slow link.
type progressReader struct {
	from     io.Reader
	conn     net.Conn
	deadline time.Time
}

func (r *progressReader) Read(b []byte) (int, error) {
	// Setting a deadline is costly, so move it only in coarse steps. Go may wake even for a deadline that has moved.
	const granularity = readTimeout / 20
	if now := time.Now(); r.deadline.Sub(now) < readTimeout-2*granularity {
		r.deadline = now.Add(readTimeout - granularity + tuning.UntilNext(granularity))
		if err := r.conn.SetReadDeadline(r.deadline); err != nil {
			return 0, err
		}
	}
	return r.from.Read(b)
}

// read passes each incoming message to s.handle, until the stream fails or the peer sends an invalid message.
func (s *stream) read() error {
	in := frameReader{from: s.Buffered, onControl: s.handleControlFrame}
	if s.localHub == nil {
		in.from = bufio.NewReaderSize(&progressReader{from: s.Buffered, conn: s.Conn}, readBuffer)
	}
	for {
		message, err := in.next()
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
		kind := e.Message.Kind()
		if s.Role != "" && !RoleSends(s.Role, kind) {
			return fmt.Errorf("%s is a %s by its certificate and may not send %s", s.Peer, s.Role, kind)
		}
		isFromLeader := kind == paxos.KindHeartbeat || kind == paxos.KindPrepare
		if isFromLeader && s.localHub == nil && in.bodies == nil {
			// From now on, tell the leader when its messages keep arriving while this node is slow to answer.
			in.bodies = lagReader{in.from, s.queue}
		}
		// The sender of an abridged Accept has left out the bodies of commands that came from this machine
		// (abridge.go). If the machine no longer has one of them, the message counts as lost.
		if in.kind == abridgedFrame && !s.machine.restore(e.Message) {
			s.queue.recordLoss()
			s.queue.flush()
		} else if err := s.handle(e); err != nil {
			return err
		}
	}
}

// handleControlFrame records when the peer reports congestion or a dropped message, and passes the frame to the queue.
func (s *stream) handleControlFrame(kind frameKind) error {
	if s.gotControlFrame.Store(true); kind == congestedMarkFrame {
		s.congestedAt.Store(time.Now().UnixNano())
	} else if kind == lossFrame {
		s.lostAt.Store(time.Now().Unix())
	}
	return s.queue.handleControlFrame(kind)
}

// write sends keepalives, and the messages that flush could not write. It combines messages into few writes.
func (s *stream) write(ctx context.Context) error {
	keepalive := time.NewTimer(tuning.UntilNext(keepaliveInterval))
	defer keepalive.Stop()
	if s.localHub != nil {
		keepalive.Stop()
	}
	probed := tuning.Periods(probeInterval)
	var buf []byte
	var spare []queuedMessage
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-keepalive.C:
			keepalive.Reset(tuning.UntilNext(keepaliveInterval))
			s.queue.addKeepalive()
			if period := tuning.Periods(probeInterval); period != probed {
				probed = period
				s.queue.probe(s.paddingBytes())
			}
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
