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

// pair returns both ends of a TLS connection.
func pair(t testing.TB) (dialled, accepted *Conn) {
	t.Helper()
	a := authority.New(t)
	i := open(t, a, acceptor1, a.Node(t, acceptor1))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer func() { _ = l.Close() }()
	done := make(chan error)
	go func() {
		c, err := l.Accept()
		if err == nil {
			accepted, _, err = i.Accept(c, []byte{handshakeRecord}[:read(c)], Terms{})
		}
		done <- err
	}()
	c, err := Dialer{Identity: i, Policy: NewPolicy(RequireAll)}.Dial(t.Context(), l.Addr().String(), acceptor1)
	testutil.Must(t, err, <-done)
	t.Cleanup(func() { _ = c.Close(); _ = accepted.Close() })
	return c.(*Conn), accepted
}

// read reads one byte, whose value is known.
func read(c net.Conn) int {
	n, _ := c.Read(make([]byte, 1))
	return n
}

func TestBufferedBytesAreSentWithTheNextWrite(t *testing.T) {
	from, to := pair(t)
	w := DirectWriterOf(from)
	if w == nil {
		t.Fatal("there is no direct writer")
	}
	var sent bytes.Buffer
	part := make([]byte, 60<<10)
	for round, kept := byte(0), false; !kept; round++ {
		for i := range part {
			part[i] = round + byte(i%251)
		}
		var n int
		if n, kept = w.WriteNow(part); n != len(part) {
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
	if n, kept := w.WriteNow([]byte("more")); n != 4 || kept {
		t.Errorf("after that %d bytes are taken, and kept: %t", n, kept)
	}
}

func TestCloseDoesNotBlock(t *testing.T) {
	from, _ := pair(t)
	for w, kept := DirectWriterOf(from), false; !kept; {
		_, kept = w.WriteNow(make([]byte, 60<<10))
	}
	begun := time.Now()
	testutil.Must(t, from.Close())
	if took := time.Since(begun); took > 2*time.Second {
		t.Errorf("it took %v", took)
	}
}
