package members

import (
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"
)

func TestDelayLineHoldsPacketsInOrder(t *testing.T) {
	const ms = time.Millisecond
	line := delayLine{delay: 5 * ms,
		addresses: []netip.Addr{netip.MustParseAddr("10.77.0.1"), netip.MustParseAddr("10.77.0.2")}}
	start := time.Unix(1, 0)
	// A minimal IPv4 header: the version is in byte 0, and the destination in bytes 16 to 19.
	data := []byte{0: 0x45, 16: 10, 77, 0, 2}
	line.add(data, start)
	data[19] = 1 // the relay reuses its buffer
	line.add(data, start.Add(ms))
	line.add(data[:19], start)
	line.add([]byte{0: 0x60, 16: 10, 77, 0, 1}, start) // IPv6
	line.add([]byte{0: 0x45, 16: 10, 77, 0, 9}, start) // not addressed to a machine
	if _, due := line.take(start.Add(5*ms - 1)); due || line.wait(start.Add(2*ms)) != 3*ms {
		t.Errorf("before the delay has passed: due %v, wait %v; want false, 3ms", due, line.wait(start.Add(2*ms)))
	}
	for i, to := range []int{1, 0} {
		p, due := line.take(start.Add(time.Duration(5+i) * ms))
		if !due || p.to != to || int(p.data[19]) != to+1 {
			t.Fatalf("packet %d: %+v, due %v", i, p, due)
		}
	}
	if p, due := line.take(start.Add(time.Hour)); due || line.wait(start) != idleWait {
		t.Errorf("a packet for no machine was queued: %+v", p)
	}
}

func TestNetworkDelaysOnlyBetweenMachines(t *testing.T) {
	const delay = 5 * time.Millisecond
	n, err := NewNetwork(t.Context(), delay)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(n.namespaces[0].Name()); err == nil {
			t.Errorf("the namespace %s still exists after Close", n.namespaces[0].Name())
		}
	}()
	address := n.Addresses(7)[1]
	var listener net.Listener
	if err := n.inNamespace(1, func() (err error) {
		listener, err = net.Listen("tcp", address)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	connect := func(conn io.Closer, err error) error {
		if err != nil {
			return err
		}
		return conn.Close()
	}
	if err := connect(n.Dial(t.Context(), address)); err != nil || n.Delay(1) != 0 {
		t.Errorf("from its own machine: %v, delayed by %v", err, n.Delay(1))
	}
	begun := time.Now()
	err = n.inNamespace(0, func() error { return connect(net.DialTimeout("tcp", address, 10*time.Second)) })
	if took := time.Since(begun); err != nil || took < 2*delay || n.Delay(0) < delay {
		t.Errorf("from another machine: %v after %v, the fastest packet in %v", err, took, n.Delay(0))
	}
}
