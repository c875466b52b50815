// Package dns answers DNS queries about registered services, with Consul's names. docs/guides/services.md lists them.
//
// It is not a resolver, and does not identify callers. It reads only the local copy of the catalog that
// internal/store/catalog keeps, so it needs no quorum.
package dns

import (
	"context"
	"log"
	"net"
	"sync"
	"time"

	"github.com/miekg/dns"

	"paxos/internal/base/budget"
	"paxos/internal/store/catalog"
)

// maxUDPBytes bounds the size that a query may ask for with EDNS.
const maxUDPBytes = 8192

// Server is the DNS front end of one client service.
type Server struct {
	Catalog *catalog.Registry
	Log     *log.Logger
	Memory  *budget.Account // nil for no limit
}

// Serve answers on both sockets until ctx ends, and closes them.
func (s *Server) Serve(ctx context.Context, tcp net.Listener, udp net.PacketConn) {
	var running sync.WaitGroup
	defer running.Wait()
	tcp = timedListener{tcp}
	for _, server := range []*dns.Server{{Listener: tcp}, {PacketConn: udp, UDPSize: dns.DefaultMsgSize}} {
		server.Handler = s
		server.NotifyStartedFunc = func() {
			context.AfterFunc(ctx, func() { _ = server.Shutdown() }) // it fails only if the server has ended
		}
		running.Go(func() {
			if err := server.ActivateAndServe(); err != nil {
				s.Log.Printf("DNS has stopped: %v", err)
			}
		})
	}
}

// timedListener returns connections that are closed if the client does not read. The DNS library would otherwise wait
// forever, and keep the answer in memory.
type timedListener struct{ net.Listener }

func (l timedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return timedConn{c}, nil
}

type timedConn struct{ net.Conn }

func (c timedConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(budget.StallLimit)) // if this fails, so does the write
	n, err := c.Conn.Write(b)
	if err != nil {
		_ = c.Close()
	}
	return n, err
}

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	r := &reply{Msg: new(dns.Msg).SetReply(query), maxBytes: dns.MinMsgSize}
	edns := query.IsEdns0()
	if edns != nil {
		r.SetEdns0(maxUDPBytes, false)
		r.maxBytes = min(max(int(edns.UDPSize()), dns.MinMsgSize), maxUDPBytes)
	}
	_, tcp := w.LocalAddr().(*net.TCPAddr)
	if tcp {
		r.maxBytes = dns.MaxMsgSize
	}
	memory := budget.Hold{Account: s.Memory, Caller: w.RemoteAddr().String(), Urgent: true}
	defer memory.Release()
	switch {
	case s.Catalog.Settings.TLS.NeedsCertificate(): // the cluster now requires certificates, which DNS lacks
		r.Rcode = dns.RcodeRefused
	case !memory.Try(budget.CallBytes + int64(r.maxBytes)): // a resolver tries again, or asks another server
		r.Rcode = dns.RcodeServerFailure
	case edns != nil && edns.Version() != 0:
		r.Rcode = dns.RcodeBadVers
	case query.Opcode != dns.OpcodeQuery:
		r.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1:
		r.Rcode = dns.RcodeFormatError
	default:
		r.answer(s.Catalog, query.Question[0])
	}
	r.truncateToFit(tcp)
	_ = w.WriteMsg(r.Msg) // fails only if the client is gone
}
