package testcluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
	"paxos/test/support/authority"
	"paxos/test/support/memnet"
)

const (
	// frozenAfter is the real time after which a simulated clock that has not advanced counts as stuck.
	frozenAfter = 3 * time.Minute
	// drainTime lets the libraries' timers expire. memberlist's timers outlive its Shutdown, and cannot be waited for.
	drainTime = time.Minute
	// shownLines is how much of the nodes' logs a failure prints.
	shownLines = 300
)

// UserIP is the address of the test's own host.
var UserIP = netip.MustParseAddr("127.62.0.250")

// bubble is a testing/synctest bubble, in which time is simulated. It has the network and the logs that all clusters of
// one test share.
type bubble struct {
	// Net is the network, and User the test's own process on it.
	Net  *memnet.Net
	User *network.Network
	// HTTP sends requests from the test's host. It has no timeout.
	HTTP *http.Client
	// Authority has issued all certificates. It is nil without TLS.
	Authority *authority.Authority

	t         *testing.T
	tls       *tls.Config
	allHosts  []*Host
	processes sync.WaitGroup
	// scenario lists what the test did to the cluster. logs has those lines and the nodes' output.
	scenario, logs syncBuffer
}

// inBubble runs test in a new bubble. With secure set, the test's host gets an operator's certificate.
func inBubble(t *testing.T, secure bool, test func(*bubble)) {
	var ticks atomic.Int64
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go watchClock(ctx, t.Name(), &ticks)
	synctest.Test(t, func(t *testing.T) {
		var tick func()
		tick = func() { ticks.Add(1); time.AfterFunc(100*time.Millisecond, tick) }
		tick()
		b := &bubble{t: t, Net: memnet.New()}
		user := b.Net.Start(UserIP)
		if b.User = network.New(user); secure {
			b.Authority = authority.New(t)
			b.tls = b.Authority.Client(b.Authority.Operator(t, "operator"))
		}
		b.HTTP = &http.Client{Transport: &http.Transport{DialContext: b.Dial, TLSClientConfig: b.tls,
			DisableKeepAlives: true}}
		t.TempDir() // the first call arranges the removal of all such directories, which must follow the processes' end
		t.Cleanup(func() { b.end(user) })
		test(b)
	})
}

// watchClock runs outside the bubble, and panics if ticks stops growing. Without it, a goroutine that spins, or waits
// for a mutex that is held across a wait, would stop the simulated clock and hang the test silently.
func watchClock(ctx context.Context, test string, ticks *atomic.Int64) {
	for last := int64(0); sleep.For(ctx, frozenAfter); last = ticks.Load() {
		if ticks.Load() == last {
			debug.SetTraceback("all")
			panic(test + ": the simulated clock stands still; look for a goroutine that is not durably blocked")
		}
	}
}

// Dial connects from the test's host. It fits http.Transport.DialContext.
func (b *bubble) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return b.User.Dial(ctx, address, time.Second)
}

// Logf adds a line to the scenario that a failure prints.
func (b *bubble) Logf(format string, args ...any) {
	line := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	fmt.Fprintln(&b.scenario, line)
	fmt.Fprintln(&b.logs, "###", line)
}

// end stops all processes, and checks that they have left no sockets or goroutines behind.
func (b *bubble) end(user *memnet.Process) {
	scenario, logs := b.scenario.String(), strings.Split(b.logs.String(), "\n")
	user.Kill()
	b.User.EndLookups()
	for _, h := range b.allHosts {
		if h.current != nil {
			h.current.stop()
		}
	}
	b.processes.Wait()
	synctest.Wait()
	for _, h := range b.allHosts {
		h.cleanUpProcess()
	}
	for _, stack := range productGoroutines() {
		b.t.Errorf("a goroutine outlives its process:\n%s", stack)
	}
	sleep.For(context.Background(), drainTime)
	if b.t.Failed() {
		b.t.Logf("scenario:\n%s\nlogs:\n%s", scenario, strings.Join(logs[max(0, len(logs)-shownLines):], "\n"))
	}
}

// productGoroutines returns the stacks of this bubble's goroutines that are in a node's code, and not on behalf of
// the test.
func productGoroutines() (found []string) {
	buffer := make([]byte, 4<<20)
	stacks := strings.Split(string(buffer[:runtime.Stack(buffer, true)]), "\n\n")
	header, _, _ := strings.Cut(stacks[0], "\n")
	bubble := header[strings.Index(header, "synctest bubble"):]
	for _, stack := range stacks[1:] {
		has := func(text string) bool { return strings.Contains(stack, text) }
		if has(bubble) && (has("\npaxos/internal/") || has("\npaxos/gossip") || has("\npaxos/replica")) &&
			!has("_test.go") && !has("\npaxos/client.") {
			found = append(found, stack)
		}
	}
	return found
}

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
