package httpio

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/support/testutil"
)

// failingListener returns its errors in turn.
type failingListener struct {
	net.Listener
	errs []error
}

func (l *failingListener) Accept() (net.Conn, error) {
	err := l.errs[0]
	l.errs = l.errs[1:]
	return nil, err
}

func (*failingListener) Close() error { return nil }

func TestAcceptEachRetriesOnlyAfterTemporaryErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, reported := &failingListener{errs: []error{syscall.EMFILE, syscall.EMFILE, syscall.EBADF}}, 0
		err := AcceptEach(t.Context(), l, func(error) { reported++ }, nil)
		if !errors.Is(err, syscall.EBADF) || reported != 3 {
			t.Errorf("AcceptEach returned %v after reporting %d errors, want EBADF after 3", err, reported)
		}
	})
}

func TestOpenClosesASilentConnection(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{time.Hour: time.Minute, time.Second: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			server, caller := net.Pipe()
			begun := time.Now()
			_, err := Opener{FirstBytes: 1, Timeout: time.Minute}.Open(ctx, server)
			if _, end := caller.Read(make([]byte, 1)); err == nil || !errors.Is(end, io.EOF) ||
				time.Since(begun) != want {
				t.Errorf("Open returns %v after %v, want %v; the caller reads %v", err, time.Since(begun), want, end)
			}
		})
	}
}

// Streams between nodes need the underlying socket, to write without waiting.
func TestOpenKeepsTheFirstBytesAndTheSocket(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	l := LimitConnections(inner, ConnectionLimits{MaxOpen: 2})
	defer l.Close()
	caller, err := net.Dial("tcp", inner.Addr().String())
	testutil.Must(t, err)
	_, err = io.WriteString(caller, "GET /")
	testutil.Must(t, err, caller.Close())
	raw, err := l.Accept()
	testutil.Must(t, err)
	c, err := Opener{FirstBytes: 3, Timeout: time.Minute}.Open(t.Context(), raw)
	testutil.Must(t, err)
	defer c.Close()
	if all, err := io.ReadAll(c); err != nil || string(all) != "GET /" {
		t.Errorf("read %q, %v", all, err)
	}
	if _, ok := Innermost(c).(*net.TCPConn); !ok {
		t.Errorf("the innermost connection is %T", Innermost(c))
	}
}
