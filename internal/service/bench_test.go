package service_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"

	"paxos/client"
	"paxos/internal/service"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// benchCluster holds the addresses of a cluster of ten nodes with default settings. They all run in this process, so
// that one profile covers them.
type benchCluster struct {
	proposers, acceptors, learners, clients []string
}

// runOnOS runs a node in this process until the benchmark ends.
func runOnOS(b *testing.B, role paxos.RoleName, flags []string) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	s := storeconfig.Flags(set, role)
	testutil.Must(b, set.Parse(flags), s.Check())
	ended := make(chan error, 1)
	go func() { ended <- service.Run(b.Context(), s, service.OS(io.Discard)) }()
	b.Cleanup(func() { testutil.Must(b, <-ended) })
}

func startBenchCluster(b *testing.B) benchCluster {
	b.Helper()
	// Use a real disk, because syncs dominate the result.
	dir, err := os.MkdirTemp(".", "bench-data-")
	testutil.Must(b, err)
	b.Cleanup(func() { testutil.Must(b, os.RemoveAll(dir)) })
	seed := ports.Free(b)
	var g benchCluster
	start := func(role paxos.RoleName, n int, disk bool, to *[]string) {
		for i := 1; i <= n; i++ {
			id := fmt.Sprintf("%s%d", role, i)
			address, gossip := ports.Free(b), "127.0.0.1:0"
			if id == "acceptor1" {
				gossip = seed
			}
			flags := []string{"--id", id, "--listen", address, "--gossip-listen", gossip, "--local", "--join", seed, "--acceptors", "acceptor1,acceptor2,acceptor3", "--learners", "learner1,learner2"}
			if disk {
				flags = append(flags, "--data", filepath.Join(dir, id))
			}
			runOnOS(b, role, flags)
			awaitLive(b, address)
			*to = append(*to, address)
		}
	}
	start(paxos.AcceptorRole, 3, true, &g.acceptors)
	start(paxos.ProposerRole, 3, false, &g.proposers)
	start(paxos.LearnerRole, 2, true, &g.learners)
	start(paxos.ClientRole, 2, false, &g.clients)
	testutil.Until(b, "a cluster is made", func() bool {
		code, _, err := post(g.acceptors[0], "/init", "")
		return err == nil && code == http.StatusOK
	})
	testutil.Until(b, "a write is applied", func() bool {
		code, _, err := post(g.clients[0], "/send", `{"value":"first"}`)
		return err == nil && code == http.StatusOK
	})
	return g
}

// rawClient is a minimal HTTP client. It sends one request after another on one connection, and uses almost no CPU.
type rawClient struct {
	conn net.Conn
	in   *bufio.Reader
}

func dial(b *testing.B, address string) *rawClient {
	conn, err := net.Dial("tcp", address)
	testutil.Must(b, err)
	b.Cleanup(func() { _ = conn.Close() })
	return &rawClient{conn, bufio.NewReader(conn)}
}

// roundTrip sends a raw HTTP request, and reads the whole response.
func (k *rawClient) roundTrip(request []byte) error {
	if _, err := k.conn.Write(request); err != nil {
		return err
	}
	length := 0
	for first := true; ; first = false {
		line, err := k.in.ReadSlice('\n')
		switch {
		case err != nil:
			return err
		case first && !strings.HasPrefix(string(line), "HTTP/1.1 200 "):
			return fmt.Errorf("it answers %q", line)
		case len(line) > 16 && strings.EqualFold(string(line[:15]), "Content-Length:"):
			for _, d := range line[16:] {
				if d >= '0' && d <= '9' {
					length = 10*length + int(d-'0')
				}
			}
		case len(line) == 2:
			_, err := io.CopyN(io.Discard, k.in, int64(length))
			return err
		}
	}
}

// BenchmarkWholeCluster measures one operation on a cluster of ten nodes, for several numbers of concurrent users. Time
// and memory include both the nodes and the users.
func BenchmarkWholeCluster(b *testing.B) {
	put := func(user, n int) []byte {
		return fmt.Appendf(nil, "PUT /kv/bench/%d/%d HTTP/1.1\r\nHost: a\r\nContent-Length: 256\r\n\r\n%s", user, n%1000, strings.Repeat("v", 256))
	}
	get := func(user, n int) []byte {
		return fmt.Appendf(nil, "GET /kv/bench/%d/%d HTTP/1.1\r\nHost: a\r\n\r\n", user, 0)
	}
	g := startBenchCluster(b)
	run := func(name string, users int, addresses []string, request func(user, n int) []byte) {
		b.Run(fmt.Sprintf("%s/users=%d", name, users), func(b *testing.B) {
			var left atomic.Int64
			left.Store(int64(b.N))
			var running sync.WaitGroup
			clients := make([]*rawClient, users)
			for u := range clients {
				clients[u] = dial(b, addresses[u%len(addresses)])
			}
			b.ReportAllocs()
			b.ResetTimer()
			for u, k := range clients {
				running.Go(func() {
					for n := 0; left.Add(-1) >= 0; n++ {
						if err := k.roundTrip(request(u, n)); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			running.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "op/s")
		})
	}
	for _, users := range []int{1, 16, 128, 512} {
		run("put", users, g.clients, put)
	}
	run("get", 512, g.clients, get)
	run("get-at-learners", 512, g.learners, get)
	for _, callers := range []int{1, 16, 128, 512} {
		b.Run(fmt.Sprintf("stream/callers=%d", callers), func(b *testing.B) { benchStream(b, g.clients, callers) })
	}
}

// benchStream measures puts by concurrent callers that share one client.Client.
func benchStream(b *testing.B, addresses []string, callers int) {
	c, err := client.New(addresses)
	testutil.Must(b, err)
	defer c.Close()
	for range 2 { // the second put opens the stream
		_, err := c.Put(b.Context(), "bench/first", "")
		testutil.Must(b, err)
	}
	value := strings.Repeat("v", 256)
	var left atomic.Int64
	left.Store(int64(b.N))
	var running sync.WaitGroup
	b.ReportAllocs()
	b.ResetTimer()
	for u := range callers {
		running.Go(func() {
			for n := 0; left.Add(-1) >= 0; n++ {
				if _, err := c.Put(b.Context(), fmt.Sprintf("bench/%d/%d", u, n%1000), value); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "op/s")
}
