package httpbase

import (
	"errors"
	"net"
	"testing"
	"time"

	"paxos/internal/http/http1"
)

func TestAConnectionWithoutAPlaceIsAcceptedWhenAnotherCloses(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := LimitConnections(inner, ConnectionLimits{Most: 2})
	accepted := make(chan net.Conn, 9)
	over := make(chan error, 1)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				over <- err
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
		t.Fatal("three connections are accepted, and there are two places")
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
	if err := <-over; !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close, Accept gave %v", err)
	}
	if l.(*limitedListener).port.Count() != 2 {
		t.Errorf("two connections have %d places", l.(*limitedListener).port.Count())
	}
	if err := errors.Join(second.Close(), third.Close()); err != nil {
		t.Error(err)
	}
}

// Streams between nodes write to it without waiting.
func TestTheSocketOfAnAcceptedConnectionIsFound(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := http1.New(http1.Options{FirstTimeout: time.Minute, IdleTimeout: time.Minute, ReadTimeout: time.Minute,
		WriteTimeout: time.Minute, Route: func(*http1.Request) http1.Handler { return nil }})
	served := make(chan struct{})
	go func() { l.Serve(LimitConnections(inner, ConnectionLimits{Most: 2})); close(served) }()
	c, err := net.Dial("tcp", inner.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write([]byte("POST /notify HTTP/1.1\r\nHost: x\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := Innermost(accepted).(*net.TCPConn); !ok {
		t.Errorf("of %T the innermost connection is %T", accepted, Innermost(accepted))
	}
	if err := errors.Join(accepted.Close(), c.Close(), l.Close()); err != nil {
		t.Error(err)
	}
	<-served
}
