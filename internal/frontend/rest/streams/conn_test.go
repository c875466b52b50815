package streams

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/wire"
)

// A frame that arrives in parts gets through in both directions, even if it takes far longer than the limits. A silent
// connection ends.
func TestConnKeepsASlowPeerAndDropsASilentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer func() { _, _ = near.Close(), far.Close() }()
		c := NewConn(near, nil)
		frame := wire.AppendText(nil, wire.KindFault, string(make([]byte, 100)))
		go func() {
			for _, b := range frame {
				<-time.After(wire.SilenceLimit - wire.HeartbeatEvery)
				_, _ = far.Write([]byte{b})
			}
		}()
		kind, content, err := wire.NewFrames(c).Next()
		if kind != wire.KindFault || len(content) != 100 || err != nil {
			t.Fatalf("kind %d, %d bytes, %v", kind, len(content), err)
		}
		begun := time.Now()
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the read of a silent connection gave %v", err)
		}
		if took := time.Since(begun); took < wire.SilenceLimit-wire.HeartbeatEvery || took > wire.SilenceLimit {
			t.Errorf("the silent connection ended after %v, want about wire.SilenceLimit", took)
		}

		large := bytes.Repeat([]byte("x"), 3*partBytes)
		go func() {
			for range 3 {
				<-time.After(wire.WriteLimit - time.Second)
				_, _ = io.CopyN(io.Discard, far, partBytes)
			}
		}()
		if n, err := c.Write(large); n != len(large) || err != nil {
			t.Errorf("%d of %d bytes were written, %v", n, len(large), err)
		}
	})
}

func TestConnWriteFailsIfThePeerDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer func() { _, _ = near.Close(), far.Close() }()
		begun := time.Now()
		if _, err := NewConn(near, nil).Write([]byte("x")); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Write gave %v", err)
		}
		if took := time.Since(begun); took != wire.WriteLimit {
			t.Errorf("Write failed after %v, want wire.WriteLimit", took)
		}
	})
}
