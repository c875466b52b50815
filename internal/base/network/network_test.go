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

// own is the address of the host that dials. first and second are the servers' addresses.
var own, first, second = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"),
	netip.MustParseAddr("127.0.0.3")

// withServers runs a test in which first and second listen. The test calls dials to dial db:80 and check which server
// it reaches. The zero address means that the dial must fail.
func withServers(t *testing.T, test func(t *testing.T, world *memnet.Net, dials func(want netip.Addr))) {
	synctest.Test(t, func(t *testing.T) {
		world := memnet.New()
		for _, ip := range []netip.Addr{first, second} {
			_, err := world.Start(ip).Listen(netip.AddrPortFrom(ip, 80))
			testutil.Must(t, err)
		}
		n := network.New(world.Start(own))
		defer n.EndLookups()
		test(t, world, func(want netip.Addr) {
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
	withServers(t, func(_ *testing.T, world *memnet.Net, dials func(netip.Addr)) {
		world.SetName("db", first)
		dials(first)
		world.SetName("db", second)
		dials(second)
		world.SetName("db")
		dials(netip.Addr{})
	})
}

func TestSlowAnswerServesLaterDialsForAMinute(t *testing.T) {
	withServers(t, func(t *testing.T, world *memnet.Net, dials func(netip.Addr)) {
		world.SetLookupDelay(5 * time.Second)
		world.SetName("db", first)
		dials(netip.Addr{})
		sleep.For(t.Context(), 5*time.Second)
		world.SetName("db", second)
		dials(first)
		sleep.For(t.Context(), 5*time.Second)
		dials(second)
		sleep.For(t.Context(), 2*time.Minute)
		dials(netip.Addr{})
	})
}

func TestDialSkipsASilentAddress(t *testing.T) {
	withServers(t, func(_ *testing.T, world *memnet.Net, dials func(netip.Addr)) {
		world.SetName("db", first, second)
		dials(first)
		world.SetLink(own, first, memnet.Link{Cut: true})
		dials(second)
		world.SetLink(own, second, memnet.Link{Cut: true})
		dials(netip.Addr{})
	})
}
