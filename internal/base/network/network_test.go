package network_test

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

// clientIP is the address of the host that dials. server1 and server2 are the servers' addresses.
var clientIP, server1, server2 = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"),
	netip.MustParseAddr("127.0.0.3")

// withServers runs a test on an in-memory network in which server1 and server2 listen. checkDial dials db:80 and checks
// which server it reaches. The zero address means that the dial must fail.
func withServers(t *testing.T, test func(t *testing.T, memNet *memnet.Net, checkDial func(want netip.Addr))) {
	synctest.Test(t, func(t *testing.T) {
		memNet := memnet.New()
		for _, ip := range []netip.Addr{server1, server2} {
			_, err := memNet.Start(ip).Listen(netip.AddrPortFrom(ip, 80))
			testutil.Must(t, err)
		}
		n := network.New(memNet.Start(clientIP))
		defer n.EndLookups()
		test(t, memNet, func(want netip.Addr) {
			t.Helper()
			var got netip.Addr
			conn, err := n.Dial(t.Context(), "db:80", time.Second)
			if err == nil {
				got = netip.MustParseAddrPort(conn.RemoteAddr().String()).Addr()
			}
			if got != want {
				t.Errorf("the dial reaches %v (%v), want %v", got, err, want)
			}
		})
	})
}

func TestDialFollowsAQuickResolverAtOnce(t *testing.T) {
	withServers(t, func(_ *testing.T, memNet *memnet.Net, checkDial func(netip.Addr)) {
		memNet.SetName("db", server1)
		checkDial(server1)
		memNet.SetName("db", server2)
		checkDial(server2)
		memNet.SetName("db")
		checkDial(netip.Addr{})
	})
}

// A lookup takes 5 s here, and a dial waits only 1 s. So each dial uses the result of the previous lookup, if that is
// less than a minute old.
func TestSlowAnswerServesLaterDialsForAMinute(t *testing.T) {
	withServers(t, func(t *testing.T, memNet *memnet.Net, checkDial func(netip.Addr)) {
		memNet.SetLookupDelay(5 * time.Second)
		memNet.SetName("db", server1)
		checkDial(netip.Addr{})
		sleep.For(t.Context(), 5*time.Second)
		memNet.SetName("db", server2)
		checkDial(server1)
		sleep.For(t.Context(), 5*time.Second)
		checkDial(server2)
		sleep.For(t.Context(), 2*time.Minute)
		checkDial(netip.Addr{})
	})
}

func TestDialSkipsASilentAddress(t *testing.T) {
	withServers(t, func(_ *testing.T, memNet *memnet.Net, checkDial func(netip.Addr)) {
		memNet.SetName("db", server1, server2)
		checkDial(server1)
		memNet.SetLink(clientIP, server1, memnet.Link{Cut: true})
		checkDial(server2)
		memNet.SetLink(clientIP, server2, memnet.Link{Cut: true})
		checkDial(netip.Addr{})
	})
}
