package transport

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

const (
	dialTimeout = time.Second
	minBackoff  = 20 * time.Millisecond
	maxBackoff  = time.Second
	readBuffer  = 16 << 10 // small, because a machine has about 60 streams; larger frames bypass the buffer
)

// Protocol is the value of the Upgrade header in the handshake. The request's headers name the dialer's node id, its
// process (Hub.Start), the node it wants, and its acceptor configuration. The response has the first two.
const (
	Protocol     = "x-paxos/1"
	HeaderFrom   = "Paxos-From"
	HeaderStart  = "Paxos-Start"
	HeaderTo     = "Paxos-To"
	HeaderConfig = "Paxos-Config"
)

// headerPadding is a header that makes the request and the response fill a packet. So the handshake fails on a network
// that loses large packets.
const headerPadding = "Paxos-Padding"

var padding = strings.Repeat("0", jumboBytes)

// endpoints maps each role to the path at which it accepts streams.
var endpoints = map[paxos.RoleName]string{
	paxos.AcceptorRole: "/accept",
	paxos.LearnerRole:  "/learn",
	paxos.ProposerRole: "/propose",
	paxos.ClientRole:   "/notify",
}

// link keeps one outgoing stream to a peer open. It tries the peer's addresses in turn until the right node answers.
type link struct {
	hub   *Hub
	to    paxos.NodeID
	queue *sendQueue
	open  atomic.Pointer[stream] // nil while there is no stream
}

// run connects, and reconnects with backoff, until ctx ends.
func (l *link) run(ctx context.Context) {
	log := l.hub.log.WithField("peer", string(l.to))
	logged := ""
	pause := minBackoff
	for try := 0; ctx.Err() == nil; try++ {
		changed := l.hub.Changed()
		addresses := l.hub.Addresses(l.to)
		err := fmt.Errorf("no address is known")
		if len(addresses) > 0 {
			began := time.Now()
			err = l.connect(ctx, addresses[try%len(addresses)])
			if time.Since(began) > maxBackoff {
				pause = minBackoff
			}
		}
		if ctx.Err() != nil {
			return
		}
		log.Debugf("no stream: %v", err)
		if why := cmp.Or(releaseErrorText(err), strangerText(err)); why != logged && why != "" {
			logged = why
			log.Warnf("cannot open a stream: %s", why)
		}
		// Queued messages would be stale when the next stream opens. A role that still needs an answer asks again.
		l.queue.drop()
		select {
		case <-ctx.Done():
		case <-changed:
			pause = minBackoff
		case <-time.After(pause/2 + rand.N(pause)): // #nosec G404 -- jitter needs no secret
			pause = min(2*pause, maxBackoff)
		}
	}
}

// connect opens the stream and serves it until it ends.
func (l *link) connect(ctx context.Context, address string) error {
	role := l.hub.RoleOf(l.to)
	if endpoints[role] == "" {
		return fmt.Errorf("the peer's role is unknown")
	}
	s, err := l.dial(ctx, address, role)
	if err != nil {
		return err
	}
	stop, err := l.hub.closeAtNewRule(s.Connection)
	if err == nil {
		defer stop()
		err = l.upgrade(s, address, endpoints[role])
	}
	if err != nil {
		_ = s.Conn.Close()
		return fmt.Errorf("%s: %w", address, err)
	}
	l.hub.Opened.Add(1)
	l.open.Store(s)
	err = s.run(ctx)
	l.open.Store(nil)
	l.hub.streamEnded(l.to)
	return err
}

// errDuplicateIDLeads ends a stream to the wrong one of two processes with the same id: the peer is not the leader, but
// names its own id as the leader.
var errDuplicateIDLeads = errors.New("another process with this id leads")

// handle passes on a message from the peer. If another process with the peer's id leads, handle ends the stream, so
// that run tries the next address.
func (l *link) handle(e paxos.Envelope) error {
	if err := l.hub.handle(e); err != nil {
		return err
	}
	m, ok := e.Message.(paxos.Refused)
	if ok && m.Reason == paxos.NotLeading && m.Leader == l.to && len(l.hub.Addresses(l.to)) > 1 {
		return errDuplicateIDLeads
	}
	return nil
}

// dial opens the connection of a stream.
func (l *link) dial(ctx context.Context, address string, role paxos.RoleName) (*stream, error) {
	conn, err := l.hub.Dialer.Dial(ctx, address, certs.Node{Role: role, ID: l.to})
	if err != nil {
		return nil, err
	}
	s := &stream{Connection: Connection{Conn: conn, Socket: conn, Peer: l.to}, queue: l.queue, machine: l.hub.machine}
	if _, secure := conn.(*tlsnet.Conn); secure {
		s.Role = role
	}
	return s, nil
}

// writeAtOnce sends a handshake in one write, so that its padding fills a packet.
func writeAtOnce(conn io.Writer, write func(io.Writer) error) error {
	out := bufio.NewWriterSize(conn, 2*jumboBytes)
	if err := write(out); err != nil {
		return err
	}
	return out.Flush()
}

// upgrade performs the dialer's handshake. It checks which node answers, because the address may have been reassigned.
func (l *link) upgrade(s *stream, address, endpoint string) error {
	if err := s.Conn.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
		return err
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+address+endpoint, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", l.hub.Protocol)
	request.Header.Set(HeaderFrom, string(l.hub.self))
	request.Header.Set(HeaderStart, l.hub.start)
	request.Header.Set(HeaderTo, string(l.to))
	request.Header.Set(HeaderConfig, l.hub.config.String())
	request.Header.Set(headerPadding, padding[:s.paddingBytes()])
	l.hub.Dialer.SetCluster(request.Header)
	l.hub.SetVersions(request.Header)
	l.hub.setLifeHeaders(request.Header)
	s.sentVersion = versionIn(request.Header, HeaderVersion)
	if err := writeAtOnce(s.Conn, request.Write); err != nil {
		return err
	}
	in := bufio.NewReader(s.Conn)
	s.Buffered = in
	response, err := http.ReadResponse(in, request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	cluster, err := l.hub.checkCluster(address, response.Header)
	if err != nil {
		return err
	}
	s.handle = l.hub.withStrangerCheck(cluster, l.handle)
	if response.StatusCode != http.StatusSwitchingProtocols {
		// If the refusal names the peer's versions, report a mismatch of releases instead of the status.
		if response.Header.Get(HeaderReads) != "" {
			if err := l.hub.checkAnswer(l.to, response.Header); err != nil {
				return err
			}
		}
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1024))
		return fmt.Errorf("status %d: %s", response.StatusCode, text)
	}
	if from := response.Header.Get(HeaderFrom); from != string(l.to) {
		return fmt.Errorf("reached %s instead of %s", from, l.to)
	}
	if err := l.hub.checkAnswer(l.to, response.Header); err != nil {
		return err
	}
	if err := l.hub.AdoptRule(l.to, s.Role, response.Header); err != nil {
		return err
	}
	if err := l.hub.ReceiveLives(s.Role, response.Header); err != nil {
		return err
	}
	s.Start = response.Header.Get(HeaderStart)
	s.localHub, s.congestedAt = l.hub.machine.hubOf(s), &l.hub.congestedAt
	return s.Conn.SetDeadline(time.Time{})
}
