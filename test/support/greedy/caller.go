package greedy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/miekg/dns"

	"paxos/client"
	"paxos/internal/base/sleep"
)

// caller is one of the concurrent callers of a running Group. The group says which API it uses, which call it repeats,
// how fast it reads, and whether it stalls: stops reading once a response has begun.
type caller struct {
	*groupRun
	http *http.Transport
	key  string // the key that this caller puts
}

// call makes one call, and returns how many bytes it has read.
func (c caller) call(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	switch {
	case c.Call == Connect || c.API == DNS || c.API == DNSByUDP:
		return c.callSocket(ctx)
	case c.API == GoClient:
		return c.callClient(ctx)
	}
	return c.callHTTP(ctx)
}

func (t Target) address(api API) string {
	switch api {
	case Etcd, Gateway:
		return t.Etcd
	case Consul:
		return t.Consul
	case DNS, DNSByUDP:
		return t.DNS
	}
	return t.REST
}

// callClient makes one call with the Go client.
func (c caller) callClient(ctx context.Context) (bytes int64, err error) {
	switch c.Call {
	case List:
		for key, err := range c.store.GetPrefix(ctx, fillPrefix, client.PageSize(largestPage)) {
			if err != nil || c.stall(ctx) != nil {
				return bytes, err
			}
			bytes += int64(len(key.Text()))
		}
	case Watch:
		for _, err := range c.store.Watch(ctx, client.Prefix(prefix), client.WatchFrom(uint64(c.watchFrom))) {
			if err != nil || c.stall(ctx) != nil {
				return 0, err
			}
		}
	default:
		_, err = c.store.Put(ctx, c.key, c.value)
	}
	return bytes, err
}

const (
	burstQueries = 16
	burstTimeout = 5 * time.Second // a datagram may be lost
)

// callSocket holds an idle connection open, or sends a burst of DNS queries and reads the replies.
func (c caller) callSocket(ctx context.Context) (bytes int64, _ error) {
	network := "tcp"
	if c.API == DNSByUDP && c.Call != Connect {
		network = "udp"
	}
	conn, err := c.At.Dial(ctx, network, c.At.address(c.API))
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if c.Call == Connect {
		bytes, err = io.Copy(io.Discard, conn)
		return bytes, fmt.Errorf("the server has closed the connection (%v)", err)
	}
	resolver := &dns.Conn{Conn: conn, UDPSize: dns.DefaultMsgSize}
	if network == "tcp" {
		resolver.Conn = pacedConn{conn, rateLimit{ctx, c.Rate}}
	}
	for range burstQueries {
		if err := resolver.WriteMsg(new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeSRV)); err != nil {
			return 0, err
		}
	}
	for range burstQueries {
		_ = conn.SetReadDeadline(time.Now().Add(burstTimeout))
		answer, err := resolver.ReadMsg()
		if err != nil || c.stall(ctx) != nil {
			return bytes, err
		}
		if bytes += int64(answer.Len()); answer.Rcode != dns.RcodeSuccess {
			return bytes, fmt.Errorf("DNS answers %s", dns.RcodeToString[answer.Rcode])
		}
	}
	return bytes, nil
}

// rateLimit limits a transfer to rate bytes a second, unless rate is 0.
type rateLimit struct {
	ctx  context.Context
	rate int
}

// transferChunk transfers as much of b as the rate allows in a tenth of a second, and sleeps for the time that this
// should take.
func (p rateLimit) transferChunk(transfer func([]byte) (int, error), b []byte) (int, error) {
	if p.rate == 0 {
		return transfer(b)
	}
	n, err := transfer(b[:min(len(b), 1+p.rate/10)])
	if !sleep.For(p.ctx, time.Duration(n)*time.Second/time.Duration(p.rate)) {
		return n, p.ctx.Err()
	}
	return n, err
}

// pacedReader reads at a limited rate.
type pacedReader struct {
	io.Reader
	rateLimit
}

func (r pacedReader) Read(b []byte) (int, error) { return r.transferChunk(r.Reader.Read, b) }

// pacedConn reads and writes at a limited rate.
type pacedConn struct {
	net.Conn
	rateLimit
}

func (c pacedConn) Read(b []byte) (int, error) { return c.transferChunk(c.Conn.Read, b) }

func (c pacedConn) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		n, err = c.transferChunk(c.Conn.Write, b[written:])
	}
	return written, err
}

// pacedClient returns a Go client whose connections each have the group's rate.
func (g Group) pacedClient(ctx context.Context) (*client.Client, error) {
	paced := g.At
	paced.Dial = func(dialCtx context.Context, network, address string) (net.Conn, error) {
		conn, err := g.At.Dial(dialCtx, network, address)
		if err != nil {
			return nil, err
		}
		return pacedConn{conn, rateLimit{ctx, g.Rate}}, nil
	}
	return paced.client()
}
