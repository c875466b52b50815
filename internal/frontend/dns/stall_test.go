package dns

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
)

func TestClientThatDoesNotReadIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, caller := net.Pipe()
		_, err := timedConn{server}.Write([]byte("answer"))
		if rest, _ := io.ReadAll(caller); err == nil || len(rest) > 0 {
			t.Errorf("the write returned %v, and the caller got %q", err, rest)
		}
	})
}
