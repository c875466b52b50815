package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

var senderIP, receiverIP = netip.MustParseAddr("127.64.0.1"), netip.MustParseAddr("127.64.0.2")

// pacedPair is two hubs, a and b, with a stream between them over a simulated network. The stream is paced: it holds
// values back while the peer has too many unread bytes, and lets other messages overtake them.
type pacedPair struct {
	net            *memnet.Net
	a, b           *Hub
	values, others chan paxos.Message // what b has received
}

func withPacedPair(t *testing.T, link memnet.Link, test func(*testing.T, *pacedPair)) {
	// The stream's periodic probes are timed from the real start of the process. Here the seed decides their phase.
	phase := time.Duration(rand.New(rand.NewPCG(testutil.Seed(t), 0)).Int64N(int64(probeInterval)))
	synctest.Test(t, func(t *testing.T) {
		p := &pacedPair{net: memnet.New(), a: newHub(t, newFakeResolver()), b: newHub(t, newFakeResolver()),
			values: make(chan paxos.Message, maxQueued), others: make(chan paxos.Message, maxQueued)}
		p.net.SetLink(senderIP, receiverIP, link)
		l, err := network.New(p.net.Start(receiverIP)).Listen(t.Context(), receiverIP.String()+":1")
		testutil.Must(t, err)
		near, err := network.New(p.net.Start(senderIP)).Dial(t.Context(), l.Addr().String(), time.Second)
		testutil.Must(t, err)
		far, err := l.Accept()
		testutil.Must(t, err)
		sleep.For(t.Context(), tuning.UntilNext(probeInterval)+phase)
		p.serve(t.Context(), p.a, near, "b")
		p.serve(t.Context(), p.b, far, "a")
		sleep.For(t.Context(), time.Second)
		test(t, p)
	})
}

func (p *pacedPair) serve(ctx context.Context, h *Hub, conn net.Conn, peer paxos.NodeID) {
	s := &stream{Connection: Connection{Conn: conn, Socket: conn, Buffered: conn, Peer: peer},
		queue: newSendQueue(&h.Lost), congestedAt: &h.congestedAt}
	s.handle = func(e paxos.Envelope) error {
		if e.Message.Kind().CarriesValues() {
			p.values <- e.Message
		} else {
			p.others <- e.Message
		}
		return nil
	}
	h.inbound[peer] = []*stream{s}
	h.running.Go(func() { _ = s.run(ctx); h.removeInbound(s) })
}

func (p *pacedPair) send(m paxos.Message) {
	p.a.Send([]paxos.Envelope{{From: "a", To: "b", Message: m}})
}

// links returns each side's view of the other, in ticks of a millisecond.
func (p *pacedPair) links() paxos.Links {
	hubs := map[paxos.NodeID]*Hub{"b": p.a, "a": p.b}
	return func(peer paxos.NodeID) paxos.Link { return hubs[peer].Link(peer, time.Millisecond) }
}

// newRequests returns a pending request in each direction. Links.Expects reports whether the answer to such a request
// may still come, and Links.HasKept whether the stream has lost no message since the request.
func (p *pacedPair) newRequests() []paxos.Request {
	return []paxos.Request{p.links().NewRequest("a", 0), p.links().NewRequest("b", 0)}
}

func TestHeartbeatsOvertakeValuesOnAFullLink(t *testing.T) {
	for _, link := range []memnet.Link{{Bandwidth: 2e6}, {Bandwidth: 5e6, Delay: 100 * time.Millisecond},
		{Bandwidth: 10e6, Delay: 10 * time.Millisecond}} {
		t.Run(fmt.Sprint(link), func(t *testing.T) {
			withPacedPair(t, link, func(t *testing.T, p *pacedPair) {
				const seconds = 10
				began, longest := time.Now(), time.Duration(0)
				requests := p.newRequests()
				for range seconds {
					p.send(paxos.SnapshotPart{Bytes: make([]byte, link.Bandwidth/8)})
					synctest.Wait()
				}
				for len(p.values) < seconds {
					sent := time.Now()
					for _, r := range requests {
						if age := int(sent.Sub(began).Milliseconds()); !p.links().Expects(r, age) {
							t.Fatalf("after %d ms the values count as lost: %+v", age, p.links().To(r.To))
						}
					}
					p.send(paxos.Heartbeat{})
					<-p.others
					synctest.Wait() // or the next heartbeat races with the values that a receipt releases
					longest = max(longest, time.Since(sent)-link.Delay)
				}
				if took := time.Since(began); took > seconds*1150*time.Millisecond || longest > 250*time.Millisecond {
					t.Errorf("%d s of values took %v, and a heartbeat waited %v", seconds, took, longest)
				}
			})
		})
	}
}

func TestWindowFollowsARouteThatBecomesLonger(t *testing.T) {
	withPacedPair(t, memnet.Link{}, func(t *testing.T, p *pacedPair) {
		p.net.SetLink(senderIP, receiverIP, memnet.Link{Delay: 200 * time.Millisecond})
		began := time.Now()
		p.send(paxos.SnapshotPart{Bytes: make([]byte, 8<<20)})
		if <-p.values; time.Since(began) > 10*time.Second {
			t.Errorf("8 MiB took %v", time.Since(began))
		}
	})
}

func TestValuesOfAllSizesArriveWholeAndInOrder(t *testing.T) {
	withPacedPair(t, memnet.Link{Bandwidth: 100e6}, func(t *testing.T, p *pacedPair) {
		source := rand.NewChaCha8([32]byte{})
		rng := rand.New(source)
		var sent [][]byte
		for range 200 {
			b := make([]byte, rng.IntN(1<<rng.IntN(20)))
			_, _ = source.Read(b)
			sent = append(sent, b)
			p.send(paxos.SnapshotPart{Bytes: b})
			sleep.For(t.Context(), time.Duration(rng.IntN(1<<rng.IntN(29))))
		}
		for i, want := range sent {
			if got := (<-p.values).(paxos.SnapshotPart).Bytes; !bytes.Equal(got, want) {
				t.Fatalf("message %d has %d bytes that differ from the %d sent", i, len(got), len(want))
			}
		}
	})
}

func TestBothSidesKnowOfALoss(t *testing.T) {
	for name, lose := range map[string]func(*pacedPair){
		"Hub.Cut": func(p *pacedPair) { p.a.Cut([]paxos.NodeID{"b"}); p.send(paxos.Heartbeat{}) },
		"a full queue": func(p *pacedPair) {
			for part := make([]byte, 1<<20); p.a.Lost.Load() == 0; {
				p.send(paxos.SnapshotPart{Bytes: part})
			}
		},
		"full packets vanish": func(p *pacedPair) { p.net.SetLink(senderIP, receiverIP, memnet.Link{DropsFrom: 1400}) },
	} {
		withPacedPair(t, memnet.Link{Bandwidth: 5e6}, func(t *testing.T, p *pacedPair) {
			const wait = probeInterval + readTimeout + time.Second
			requests := p.newRequests()
			for _, kept := range []bool{true, false} {
				sleep.For(t.Context(), wait)
				for _, r := range requests {
					if p.links().HasKept(r, int(wait.Milliseconds())) != kept {
						t.Errorf("%s: HasKept of %+v is not %v", name, r, kept)
					}
				}
				lose(p)
			}
		})
	}
}

func TestMalformedFramesEndAPacedStream(t *testing.T) {
	begin, receipt := appendHeader(nil, beginFrame, 2), appendHeader(nil, receiptFrame, 0)
	for name, frames := range map[string][]byte{
		"a part alone":         appendPartFrame(nil, []byte("a")),
		"two messages at once": slices.Concat(begin, begin),
		"a part too long":      slices.Concat(begin, appendPartFrame(nil, []byte("abc"))),
		"a wrong checksum":     slices.Concat(begin, appendPartFrame(nil, []byte("ab"))),
		"a message too large":  appendHeader(nil, beginFrame, MaxFrameBytes+1),
		"a mark with a length": appendHeader(nil, markFrame, 1),
		"an unknown kind":      appendHeader(nil, lagFrame+1, 0),
		"an extra receipt":     slices.Concat(receipt, receipt),
		"too many marks":       bytes.Repeat(appendHeader(nil, markFrame, 0), 5*maxQueued),
	} {
		q := newSendQueue(new(atomic.Uint64))
		q.startPacing()
		in := frameReader{from: bytes.NewReader(frames), onControl: q.handleControlFrame}
		var err error
		for err == nil {
			_, err = in.next()
		}
		if !errors.Is(err, errFrame) {
			t.Errorf("%s: error = %v, want errFrame", name, err)
		}
	}
}
