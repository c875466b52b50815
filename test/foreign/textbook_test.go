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

// python runs a program of testdata, and returns the words that it prints. Only Debian's own Python sees the packages
// python3-etcd3 and python3-consul. It gets no variable that would name another address, or a proxy.
func python(t *testing.T, name string, args ...string) ([]string, error) {
	var complaints strings.Builder
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", append([]string{"testdata/" + name}, args...)...)
	cmd.Env, cmd.Stderr = []string{}, &complaints
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s, which needs python3-etcd3 and python3-consul: %w\n%s", name, err, &complaints)
	}
	return strings.Fields(string(out)), nil
}

func TestTextbook(t *testing.T) {
	cluster := startCluster(t, local.Options{})
	requireListeners(t, cluster, "client1", "127.0.0.1:2379", "127.0.0.1:8500")
	requireNoStrangerOnIPv6(t, "2379")
	c := connect(t, "localhost:2379")
	t.Run("clientv3", func(t *testing.T) {
		_, err := c.Put(patient(t), "sample_key", "sample_value")
		testutil.Must(t, err)
		if got := get(t, c, "sample_key"); got != "sample_value" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("python-consul", func(t *testing.T) {
		got, err := python(t, "consul_kv.py")
		testutil.Must(t, err)
		if !slices.Equal(got, []string{"True", "localhost"}) || get(t, c, "config/db/host") != "localhost" {
			t.Errorf("it printed %q, and the key has %q", got, get(t, c, "config/db/host"))
		}
	})
	t.Run("DistributedCounter", func(t *testing.T) { count(t, cluster, c) })
}

// requireNoStrangerOnIPv6 fails if somebody has the port at the other address of localhost, which clients try too.
func requireNoStrangerOnIPv6(t *testing.T, port string) {
	l, err := net.Listen("tcp6", "[::1]:"+port)
	if errors.Is(err, syscall.EADDRINUSE) {
		t.Fatalf("%v: stop whoever has it", err)
	} else if err == nil { // else the machine has no IPv6
		testutil.Must(t, l.Close())
	}
}

func get(t *testing.T, c *clientv3.Client, key string) string {
	t.Helper()
	got, err := c.Get(patient(t), key)
	if err != nil || len(got.Kvs) != 1 {
		t.Fatalf("%s: %v, %v", key, got, err)
	}
	return string(got.Kvs[0].Value)
}

// count has ten processes increment one counter, and kills the leader when they have done a quarter.
func count(t *testing.T, cluster *local.Cluster, c *clientv3.Client) {
	const key, before, processes = "/counter", 42, 10
	each := 1000
	if testing.Short() {
		each = 50
	}
	first, err := c.Put(patient(t), key, strconv.Itoa(before))
	testutil.Must(t, err)
	group, counting := errgroup.WithContext(t.Context())
	printed := make([][]string, processes)
	for i := range processes {
		group.Go(func() (err error) {
			printed[i], err = python(t, "counter.py", strconv.Itoa(each))
			return err
		})
	}
	quarter := first.Header.Revision + int64(processes*each/4)
	select {
	case <-c.Watch(counting, key, clientv3.WithRev(quarter)):
	case <-counting.Done():
		t.Fatal(group.Wait())
	}
	leader, err := cluster.WaitLeader(patient(t))
	testutil.Must(t, err)
	testutil.Must(t, cluster.Kill(leader))
	atKill := get(t, c, key)
	testutil.Must(t, group.Wait())
	want := strconv.Itoa(before + processes*each)
	made := slices.Compact(slices.Sorted(slices.Values(slices.Concat(printed...))))
	if got := get(t, c, key); got != want || len(made) != processes*each || atKill == want {
		t.Fatalf("the counter is %s, must be %s, and was %s at the kill; %d values were made",
			got, want, atKill, len(made))
	}
	t.Logf("counted from %d to %s; the leader %s was killed at %s", before, want, leader, atKill)
}
