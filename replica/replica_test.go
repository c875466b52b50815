package replica_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"paxos/internal/node/transport"
	"paxos/paxos"
	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

// TestMain checks that Close leaves no goroutine. Gossip's last probe ends a little later, on its own timer.
func TestMain(m *testing.M) {
	code := m.Run()
	for end := time.Now().Add(testTimeout); goleak.Find() != nil; {
		if time.Now().After(end) {
			log.Fatal(goleak.Find())
		}
	}
	os.Exit(code)
}

func TestProposeAppliesEachCommandOnce(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 3, newCounter)
	var callers sync.WaitGroup
	var seen sync.Map
	for n := range 60 {
		callers.Go(func() {
			for range 20 {
				result, err := c.Replicas[n%3].Propose(timeoutCtx(t, testTimeout), []byte("a"))
				if _, twice := seen.LoadOrStore(string(result), true); err != nil || twice {
					t.Errorf("the result is %q, %v", result, err)
				}
			}
		})
	}
	callers.Wait()
	for i := range 3 {
		if got := countAt(t, c.Replicas[i], c.Machines[i], "a"); got != 1200 {
			t.Errorf("replica %d counts %d", i, got)
		}
	}
}

func TestReadSeesEveryAcknowledgedCommand(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		for n := range 100 {
			propose(t, c.replica(n%3), "a")
			wantCount(t, c, (n+1)%3, "a", n+1)
		}
	})
}

func TestProposeOnceAppliesAKeyOnce(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		for _, h := range c.Hosts {
			result, err := h.Replica().ProposeOnce(timeoutCtx(t, testTimeout), "key", []byte("a"))
			if err != nil || string(result) != "1" {
				t.Errorf("the result is %q, %v", result, err)
			}
		}
		_, err := c.replica(0).ProposeOnce(timeoutCtx(t, testTimeout), "key", []byte("b"))
		if !errors.Is(err, replica.ErrKeyReused) || !errors.Is(err, replica.ErrNotApplied) {
			t.Errorf("another command under the key: %v", err)
		}
		wantCount(t, c, 1, "a", 1)
		wantCount(t, c, 1, "b", 0)
	})
}

func TestProposeKeepsItsLimits(t *testing.T) {
	t.Parallel()
	sizes := map[string]int{"large": 400 << 10, "huge": 4<<20 + 1}
	create := withHook(0, func(name string) []byte { return make([]byte, sizes[name]) })
	runCluster(t, withReplicas(1), create, func(t *testing.T, c cluster[*counter]) {
		r := c.replica(0)
		propose(t, r, strings.Repeat("x", 1<<20))
		_, err := r.Propose(t.Context(), make([]byte, 1<<20+1))
		if !errors.Is(err, replica.ErrTooLarge) || !errors.Is(err, replica.ErrNotApplied) {
			t.Errorf("a command over the limit: %v", err)
		}
		_, err = r.Propose(timeoutCtx(t, testTimeout), []byte("huge"))
		if !errors.Is(err, replica.ErrTooLarge) || !errors.Is(err, replica.ErrUnknown) {
			t.Errorf("a result over the limit: %v", err)
		}
		var callers sync.WaitGroup
		for range 40 { // together their results would not fit into a message
			callers.Go(func() {
				if result, err := r.Propose(timeoutCtx(t, testTimeout), []byte("large")); err != nil ||
					len(result) != sizes["large"] {
					t.Errorf("a result of %d bytes, %v", len(result), err)
				}
			})
		}
		callers.Wait()
		wantCount(t, c, 0, "large", 40)
	})
}

func TestCallsWithoutAQuorumReportWhetherTheyMayApply(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		r := c.replica(0)
		c.Hosts[1].Stop()
		c.Hosts[2].Stop()
		c.Until("a command is certainly not applied", func() bool {
			_, err := r.Propose(timeoutCtx(t, time.Second), []byte(fmt.Sprint(time.Now())))
			if errors.Is(err, replica.ErrNotApplied) == errors.Is(err, replica.ErrUnknown) {
				t.Fatalf("without a quorum: %v", err)
			}
			return errors.Is(err, replica.ErrNotApplied) && strings.Contains(err.Error(), "no quorum")
		})
		err := r.Read(timeoutCtx(t, 2*time.Second), func() { t.Error("f was called") })
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no quorum") {
			t.Errorf("a read: %v", err)
		}
		if r.Check(t.Context()) == nil {
			t.Error("Check finds nothing wrong")
		}
		c.Hosts[2].Start()
		if got := propose(t, r, "a"); got != "1" {
			t.Errorf("the result is %q", got)
		}
	})
}

func TestOpenReportsInvalidConfig(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 1, newCounter)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer func() { _ = taken.Close() }()
	storeDir := t.TempDir()
	testutil.Must(t, os.Mkdir(storeDir+"/acceptor", 0o700))
	for want, change := range map[string]func(*replica.Config){
		"belongs to the key-value store":      func(c *replica.Config) { c.Dir = storeDir },
		"Config.Name is required":             func(c *replica.Config) { c.Name = "" },
		"Config.Name: m9 is not in Config.Me": func(c *replica.Config) { c.Name = "m9" },
		`Config.Members: "m1" is not NAME=`:   func(c *replica.Config) { c.Members = "m1" },
		"Config.Address is required":          func(c *replica.Config) { c.Members, c.Join = "", "10.0.0.1" },
		"Config.Join: the port of":            func(c *replica.Config) { c.Join = "10.0.0.1:80" },
		"m1 is in Config.Members, whose":      func(c *replica.Config) { c.Reader = true },
		"Config.Dir is required":              func(c *replica.Config) { c.Dir = "" },
		"Config.TLSCert, Config.TLSKey and":   func(c *replica.Config) { c.TLSKey = "key" },
		"unknown flag: --nonsense":            func(c *replica.Config) { c.Flags = []string{"--nonsense"} },
		"a setting of the key-value store":    func(c *replica.Config) { c.Flags = []string{"--etcd-listen=:1"} },
		`"local" is not a flag`:               func(c *replica.Config) { c.Flags = []string{"local"} },
		c.Configs[0].Dir:                      func(*replica.Config) {},
		"address already in use":              func(c *replica.Config) { c.Dir = t.TempDir() },
	} {
		config := c.Configs[0]
		change(&config)
		if r, err := replica.Open(config, newCounter()); r != nil || err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	wantErrorText(t, c.Replicas[0].InitFrom(t.Context(), strings.NewReader("")), "its own address in Config.Join")
	propose(t, c.Replicas[0], "a")
}

// A node of the store must not become a peer: its commands would stop all learners.
func TestStreamsOfTheStoreAreRefused(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1), newCounter, func(t *testing.T, c cluster[*counter]) {
		response := c.Hosts[0].Do(paxos.ClientRole, "POST /notify", "", "Connection: Upgrade",
			"Upgrade: "+transport.Protocol)
		testutil.Must(t, response.Want(http.StatusUpgradeRequired, ""))
	})
}
