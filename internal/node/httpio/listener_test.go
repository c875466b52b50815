package httpio

import (
	"errors"
	"net"
	"testing"
	"time"
)

func TestConnectionToAFullListenerIsAcceptedWhenAnotherCloses(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := LimitConnections(inner, ConnectionLimits{MaxOpen: 2})
	accepted := make(chan net.Conn, 9)
	acceptErr := make(chan error, 1)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				acceptErr <- err
				return
			}
			accepted <- c
		}
	}()
	for range 3 {
		c, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
	}
	first, second := <-accepted, <-accepted
	select {
	case <-accepted:
		t.Fatal("three connections are accepted, but the limit is two")
	case <-time.After(50 * time.Millisecond):
	}
	if err := first.Close(); err != nil {
		t.Error(err)
	}
	_ = first.Close() // must not free a second place
	third := <-accepted
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if err := <-acceptErr; !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close, Accept gave %v", err)
	}
	if l.(*limitedListener).port.Count() != 2 {
		t.Errorf("two connections are counted as %d", l.(*limitedListener).port.Count())
	}
	if err := errors.Join(second.Close(), third.Close()); err != nil {
		t.Error(err)
	}
}
