//go:build full

package local

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// The test plays a node that echoes at 127.0.0.1, and reaches that node through the relay at 127.0.0.2.
func TestPublishRelaysTCPAndUDP(t *testing.T) {
	port := fmt.Sprint(":", 6001+ports.Offset(t))
	nodes := []local.Node{{DNS: "127.0.0.1" + port}}
	listener, err := net.Listen("tcp", nodes[0].DNS)
	socket, udpErr := net.ListenPacket("udp", nodes[0].DNS)
	testutil.Must(t, err, udpErr, publish(t.Context(), "127.0.0.2", nodes))
	defer func() { testutil.Must(t, listener.Close(), socket.Close()) }()

	caller, err := net.Dial("tcp", "127.0.0.2"+port)
	testutil.Must(t, err)
	_, err = io.WriteString(caller, "ping")
	testutil.Must(t, err, caller.(*net.TCPConn).CloseWrite())
	node, err := listener.Accept()
	testutil.Must(t, err)
	request, err := io.ReadAll(node)
	_, writeErr := node.Write(request)
	testutil.Must(t, err, writeErr, node.Close())
	if answer, err := io.ReadAll(caller); string(answer) != "ping" || caller.Close() != nil {
		t.Errorf("TCP answer after a half-close = %q, %v; want ping", answer, err)
	}

	go func() {
		query := make([]byte, 16)
		n, from, _ := socket.ReadFrom(query)
		_, _ = socket.WriteTo(query[:n], from)
	}()
	if answer, err := exchange("127.0.0.2"+port, []byte("query")); string(answer) != "query" {
		t.Errorf("UDP answer = %q, %v; want query", answer, err)
	}

	for host, want := range map[string]string{
		"0.0.0.0": "own ports", "127.0.0.1": "own ports", "127.0.0.2": "in use", "::1": "no suitable address",
	} {
		err := publish(t.Context(), host, nodes)
		if err == nil {
			t.Fatalf("--publish %s is accepted", host)
		}
		if _, hint := cli.Describe(err); !strings.Contains(err.Error(), want) || !strings.Contains(hint, "--publish") {
			t.Errorf("--publish %s: %v (%s), want %q", host, err, hint, want)
		}
	}
}
