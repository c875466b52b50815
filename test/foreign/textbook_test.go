package foreign

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"paxos/internal/cluster/local"
	"paxos/test/support/testutil"
)

// runPython runs a script of testdata, and returns the words that it prints. It uses Debian's own Python, because no
// other sees the packages python3-etcd3 and python3-consul. The environment is empty, so no variable can point to
// another server or a proxy.
func runPython(t *testing.T, name string, args ...string) ([]string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", append([]string{"testdata/" + name}, args...)...)
	cmd.Env, cmd.Stderr = []string{}, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s, which needs python3-etcd3 and python3-consul: %w\n%s", name, err, &stderr)
	}
	return strings.Fields(string(out)), nil
}

// TestTextbook checks that client libraries work with their default addresses and settings.
func TestTextbook(t *testing.T) {
	cluster := startCluster(t, local.Options{})
	requireListeners(t, cluster, "client1", "127.0.0.1:2379", "127.0.0.1:8500")
	requirePortFreeOnIPv6(t, "2379")
	c := connectEtcd(t, "localhost:2379")
	t.Run("clientv3", func(t *testing.T) {
		_, err := c.Put(timeoutContext(t), "sample_key", "sample_value")
		testutil.Must(t, err)
		if got := getValue(t, c, "sample_key"); got != "sample_value" {
			t.Errorf("sample_key = %q, want sample_value", got)
		}
	})
	t.Run("python-consul", func(t *testing.T) {
		got, err := runPython(t, "consul_kv.py")
		testutil.Must(t, err)
		if !slices.Equal(got, []string{"True", "localhost"}) || getValue(t, c, "config/db/host") != "localhost" {
			t.Errorf("the script printed %q, and the key holds %q; want True and localhost",
				got, getValue(t, c, "config/db/host"))
		}
	})
	t.Run("DistributedCounter", func(t *testing.T) { testDistributedCounter(t, cluster, c) })
}

// requirePortFreeOnIPv6 fails if another process listens on the port at [::1], which clients of localhost try too.
func requirePortFreeOnIPv6(t *testing.T, port string) {
	l, err := net.Listen("tcp6", "[::1]:"+port)
	if errors.Is(err, syscall.EADDRINUSE) {
		t.Fatalf("%v: stop the process that uses the port", err)
	} else if err == nil { // else the machine has no IPv6
		testutil.Must(t, l.Close())
	}
}

func getValue(t *testing.T, c *clientv3.Client, key string) string {
	t.Helper()
	got, err := c.Get(timeoutContext(t), key)
	if err != nil || len(got.Kvs) != 1 {
		t.Fatalf("%s: %v, %v", key, got, err)
	}
	return string(got.Kvs[0].Value)
}

// testDistributedCounter increments one counter from ten processes, and kills the leader after a quarter of the work.
func testDistributedCounter(t *testing.T, cluster *local.Cluster, c *clientv3.Client) {
	const key, initial, processes = "/counter", 42, 10
	perProcess := 1000
	if testing.Short() {
		perProcess = 50
	}
	first, err := c.Put(timeoutContext(t), key, strconv.Itoa(initial))
	testutil.Must(t, err)
	group, counting := errgroup.WithContext(t.Context())
	printed := make([][]string, processes)
	for i := range processes {
		group.Go(func() (err error) {
			printed[i], err = runPython(t, "counter.py", strconv.Itoa(perProcess))
			return err
		})
	}
	quarter := first.Header.Revision + int64(processes*perProcess/4)
	select {
	case <-c.Watch(counting, key, clientv3.WithRev(quarter)):
	case <-counting.Done():
		t.Fatal(group.Wait())
	}
	leader, err := cluster.WaitLeader(timeoutContext(t))
	testutil.Must(t, err)
	testutil.Must(t, cluster.Kill(leader))
	atKill := getValue(t, c, key)
	testutil.Must(t, group.Wait())
	want := strconv.Itoa(initial + processes*perProcess)
	distinctValues := slices.Compact(slices.Sorted(slices.Values(slices.Concat(printed...))))
	if got := getValue(t, c, key); got != want || len(distinctValues) != processes*perProcess || atKill == want {
		t.Fatalf("the counter is %s, must be %s, and was %s at the kill; the processes saw %d distinct values",
			got, want, atKill, len(distinctValues))
	}
	t.Logf("counted from %d to %s; the leader %s was killed at %s", initial, want, leader, atKill)
}
