//go:build release

package integration

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// A TLS record may hold several pipelined requests, or only part of one. All must be answered in order.
func TestPipelinedRequestsOverTLS(t *testing.T) {
	t.Parallel()
	c := startClusterAsGiven(t, local.Options{TLS: true, Args: []string{"--request-timeout", "30s"}})
	c.must(c.WaitServing(harness.Context(t), nil))
	service := c.NodesWithRole(paxos.ClientRole)[0]
	conn, err := dialTLS(service, c.operatorTLS())
	c.must(err)
	defer func() { _ = conn.Close() }()
	var requests []byte
	var wanted []string
	addRequest := func(line, body, want string) {
		requests = fmt.Appendf(requests, "%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", line,
			service.Address, len(body), body)
		wanted = append(wanted, want)
	}
	for i, size := range []int{1, 1, 1, 4000, 1, 16 << 10, 50_000, 1, 1 << 20, 1, 1} {
		value := strings.Repeat(string(rune('A'+i)), size)
		addRequest("PUT /kv/key", value, `"revision"`)
		addRequest("GET /kv/key", "", value)
		if i == 6 {
			addRequest("GET /health", "", `"client1"`)
		}
	}
	go func() { _, _ = conn.Write(requests) }() // a failure shows as missing responses
	answers := bufio.NewReader(conn)
	for i, want := range wanted {
		response, err := http.ReadResponse(answers, nil)
		c.must(err)
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Fatalf("answer %d: %s, %v: %.200s", i, response.Status, err, body)
		}
	}
}
