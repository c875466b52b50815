package client_test

import (
	"bufio"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/client"
	"paxos/internal/base/raced"
	"paxos/internal/wire"
)

// newInstantClient returns a Client of a service that answers all waiting commands in one write and
// allocates nothing, so that only the Client is measured.
func newInstantClient(tb testing.TB) *client.Client {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go answerAtOnce(conn)
		}
	}()
	c, err := client.New([]string{l.Addr().String()})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(c.Close)
	c.StreamAtOnce()
	return c
}

// answerAtOnce upgrades an HTTP connection to a stream of binary frames, and reports every put as applied.
func answerAtOnce(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	in := bufio.NewReader(conn)
	for line := "."; line != "\r\n"; line, _ = in.ReadString('\n') {
		if line == "" {
			return
		}
	}
	_, _ = conn.Write([]byte("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + wire.Protocol + "\r\nPaxos-From: client1\r\nPaxos-Window: 2048\r\n\r\n"))
	result, frames := putResult(2, "k"), wire.NewFrames(in)
	var out []byte
	for {
		kind, content, err := frames.Next()
		if err != nil {
			return
		}
		if kind == wire.KindWrite {
			w, _ := wire.DecodeWrite(content)
			out = wire.AppendApplied(out, wire.Applied{ID: w.ID, Slot: 7, Result: result})
		}
		if frames.NeedsRead() {
			_, _ = conn.Write(out)
			out = out[:0]
		}
	}
}

// A put allocates its idempotency key with the outcome path, its session token, and the returned key.
func TestAPutOverAStreamAllocatesLittle(t *testing.T) {
	c := newInstantClient(t)
	ctx := t.Context()
	got := testing.AllocsPerRun(1000, func() {
		if _, err := c.Put(ctx, "k", "v"); err != nil {
			t.Fatal(err)
		}
	})
	limit := 3.0
	if raced.On { // with the race detector, sync.Pool drops items at random
		limit = 8
	}
	if got > limit {
		t.Errorf("a put makes %v allocations, want at most %v", got, limit)
	}
}

func BenchmarkPutOverAStream(b *testing.B) {
	value := string(make([]byte, 256))
	for name, callers := range map[string]int{"callers=1": 1, "callers=512": 512} {
		b.Run(name, func(b *testing.B) {
			c := newInstantClient(b)
			var left atomic.Int64
			left.Store(int64(b.N))
			b.ReportAllocs()
			b.ResetTimer()
			var running sync.WaitGroup
			for range callers {
				running.Go(func() {
					for left.Add(-1) >= 0 {
						if _, err := c.Put(b.Context(), "k", value); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			running.Wait()
		})
	}
}
