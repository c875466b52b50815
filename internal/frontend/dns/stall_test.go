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
			t.Errorf("Write = %v and the client read %q, want a timeout and a closed connection", err, rest)
		}
	})
}
