package tlsnet

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

// tlsPair returns both ends of a TLS connection.
func tlsPair(t testing.TB) (dialled, accepted *Conn) {
	t.Helper()
	a := authority.New(t)
	i := openIdentity(t, a, acceptor1, a.Node(t, acceptor1))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer func() { _ = l.Close() }()
	done := make(chan error)
	go func() {
		c, err := l.Accept()
		if err == nil {
			accepted, _, err = i.Accept(c, []byte{handshakeRecord}[:skipByte(c)], Terms{})
		}
		done <- err
	}()
	c, err := Dialer{Identity: i, Policy: NewPolicy(RequireAll)}.Dial(t.Context(), l.Addr().String(), acceptor1)
	testutil.Must(t, err, <-done)
	t.Cleanup(func() { _ = c.Close(); _ = accepted.Close() })
	return c.(*Conn), accepted
}

// skipByte reads one byte, whose value the caller knows, and returns the number of bytes read.
func skipByte(c net.Conn) int {
	n, _ := c.Read(make([]byte, 1))
	return n
}

func TestBufferedBytesAreSentWithTheNextWrite(t *testing.T) {
	from, to := tlsPair(t)
	w := DirectWriterOf(from)
	if w == nil {
		t.Fatal("there is no direct writer")
	}
	var sent bytes.Buffer
	part := make([]byte, 60<<10)
	for round, buffered := byte(0), false; !buffered; round++ {
		for i := range part {
			part[i] = round + byte(i%251)
		}
		var n int
		if n, buffered = w.WriteNow(part); n != len(part) {
			t.Fatalf("%d bytes were taken, of %d, after %d", n, len(part), sent.Len())
		}
		sent.Write(part)
	}
	if n, _ := w.WriteNow(part); n != 0 {
		t.Errorf("%d bytes were accepted while others are buffered", n)
	}
	sent.WriteString("last")
	got, size := make(chan []byte), sent.Len()
	go func() {
		b := make([]byte, size)
		_, _ = io.ReadFull(to, b)
		got <- b
	}()
	_, err := from.Write([]byte("last"))
	testutil.Must(t, err)
	if !bytes.Equal(<-got, sent.Bytes()) {
		t.Error("the received bytes differ from those sent")
	}
	if n, buffered := w.WriteNow([]byte("more")); n != 4 || buffered {
		t.Errorf("WriteNow after the flush = %d, %t; want 4, false", n, buffered)
	}
}

func TestCloseDoesNotBlock(t *testing.T) {
	from, _ := tlsPair(t)
	for w, buffered := DirectWriterOf(from), false; !buffered; {
		_, buffered = w.WriteNow(make([]byte, 60<<10))
	}
	begun := time.Now()
	testutil.Must(t, from.Close())
	if took := time.Since(begun); took > 2*time.Second {
		t.Errorf("Close took %v", took)
	}
}
