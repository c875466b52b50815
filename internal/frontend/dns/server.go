// Package dns answers DNS queries about registered services, with Consul's names. docs/guides/services.md lists them.
//
// It is not a resolver, and identifies no caller. It reads only the copy that internal/store/catalog keeps, so it needs
// no quorum.
package dns

import (
	"context"
	"log"
	"net"
	"sync"

	"github.com/miekg/dns"

	"paxos/internal/store/catalog"
)

// mostUDPBytes bounds the size that a query may ask for with EDNS.
const mostUDPBytes = 8192

// Server is the DNS front end of one client service.
type Server struct {
	Catalog *catalog.Registry
	Log     *log.Logger
}

// Serve answers on both sockets until ctx ends, and closes them.
func (s *Server) Serve(ctx context.Context, tcp net.Listener, udp net.PacketConn) {
	var running sync.WaitGroup
	defer running.Wait()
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

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	r := &reply{Msg: new(dns.Msg).SetReply(query), size: dns.MinMsgSize}
	edns := query.IsEdns0()
	if edns != nil {
		r.SetEdns0(mostUDPBytes, false)
		r.size = min(max(int(edns.UDPSize()), dns.MinMsgSize), mostUDPBytes)
	}
	if _, tcp := w.LocalAddr().(*net.TCPAddr); tcp {
		r.size = dns.MaxMsgSize
	}
	switch {
	case edns != nil && edns.Version() != 0:
		r.Rcode = dns.RcodeBadVers
	case query.Opcode != dns.OpcodeQuery:
		r.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1:
		r.Rcode = dns.RcodeFormatError
	default:
		r.answer(s.Catalog, query.Question[0])
	}
	r.Truncate(r.size)
	_ = w.WriteMsg(r.Msg) // or the caller is gone
}
