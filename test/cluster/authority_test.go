//go:build full

package cluster

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// noticeTime is enough for a node to notice that its files have changed.
const noticeTime = 2 * time.Second

// runWithOldAuthority runs a test with three machines that trust the authority old besides the cluster's. The
// certificate of m3 is from old. drop makes m1 and m2 forget old; m3 stands for a stolen machine, and keeps it.
func runWithOldAuthority(t *testing.T,
	test func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func())) {
	t.Parallel()
	o := testcluster.Options{Machines: 3, TLS: true, Stopped: true, Flags: []string{"--insecure=true"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		old, dir := authority.New(t), t.TempDir()
		trusted, stolen := filepath.Join(dir, "trusted.pem"), filepath.Join(dir, "stolen.pem")
		authority.Trust(t, trusted, c.Authority, old)
		authority.Trust(t, stolen, c.Authority, old)
		for _, h := range c.Hosts {
			h.Flags = []string{"--tls-ca=" + trusted}
		}
		m3 := c.Host("m3")
		m3.Flags = append(m3.IssueCertificate(old), "--tls-ca="+stolen)
		c.HTTP.Transport.(*http.Transport).TLSClientConfig.VerifyConnection = nil // the test must reach m3 too
		c.Start()
		c.Init()
		test(t, c, old, func() {
			authority.Trust(t, trusted, c.Authority)
			c.Sleep(noticeTime)
		})
	})
}

// askOver sends a request over an open connection. Any response is a success.
func askOver(conn *tls.Conn) error {
	if _, err := fmt.Fprint(conn, "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	return err
}

func TestDroppedAuthorityLosesItsConnectionsOnEveryPort(t *testing.T) {
	runWithOldAuthority(t, func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func()) {
		m1, m3 := c.Host("m1"), c.Host("m3")
		ports := []int{testcluster.EtcdPort, testcluster.ConsulPort}
		for _, role := range paxos.Roles() {
			ports = append(ports, testcluster.Port(role))
		}
		callers := map[string]tls.Certificate{"old user": old.User(t, "ann"), "old operator": old.Operator(t, "bob"),
			"kept user": c.Authority.User(t, "ann")}
		type connection struct {
			caller string
			port   int
		}
		open := map[connection]*tls.Conn{}
		for caller, certificate := range callers {
			for _, port := range ports {
				raw, err := c.Dial(t.Context(), "tcp", m1.Address(port))
				testutil.Must(t, err)
				conn := tls.Client(raw, c.Authority.Client(certificate))
				defer conn.Close()
				testutil.Must(t, askOver(conn))
				open[connection{caller, port}] = conn
			}
		}
		testutil.Must(t, m3.Put("k", "before").Err())

		drop()
		for x, conn := range open {
			if err := askOver(conn); (err == nil) != (x.caller == "kept user") {
				t.Errorf("the connection of the %s to port %d: %v", x.caller, x.port, err)
			}
		}
		c.Await("the others go on", func() error { return m1.Put("k", "after").Err() })
		if m3.Put("planted", "v").Err() == nil {
			t.Error("the machine of the dropped authority still writes")
		}
		testutil.Must(t, m3.Do(paxos.LearnerRole, "GET /kv/k?consistency=stale", "").Want(http.StatusOK, "before"))
	})
}

// A program gets its new certificate only after the nodes have dropped the old authority.
func TestRenewalsAndWatchesOutlastARefusedCertificate(t *testing.T) {
	runWithOldAuthority(t, func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func()) {
		const ttl = 30 * time.Second
		dir, hosts := t.TempDir(), c.Except(c.Host("m3"))
		c.Authority.Write(t, dir, old.User(t, "app"))
		port := testcluster.Port(paxos.ClientRole)
		store, err := client.New([]string{hosts[0].URL(port), hosts[1].URL(port)}, client.WithDialer(c.Dial),
			client.WithTLSFiles(client.TLSFiles{Authorities: filepath.Join(dir, "ca.pem"),
				Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}))
		testutil.Must(t, err)
		defer store.Close()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		lease, leaseErr := store.Grant(ctx, ttl)
		lock, lockErr := store.Lock(ctx, "l", client.TTL(ttl))
		testutil.Must(t, leaseErr, lockErr)
		tasks := map[string]func() error{
			"the renewal": func() error { return store.KeepAliveUntil(ctx, lease.ID) },
			"the watch":   func() error { return awaitFirst(store.Watch(ctx, client.One("k")), nil) },
			"the observer": func() error {
				return awaitFirst(store.Election("e").Observe(ctx), func(p client.Place) bool { return !p.Held })
			},
			"the waiter": func() error {
				next, err := store.Lock(ctx, "l", client.TTL(ttl))
				if err != nil {
					return err
				}
				return next.Unlock(ctx)
			},
		}
		ended := make(chan struct{}, len(tasks))
		for name, task := range tasks {
			go func() {
				if err := task(); err != nil {
					t.Errorf("%s: %v", name, err)
				}
				ended <- struct{}{}
			}()
		}
		c.Sleep(time.Second)

		drop()
		if _, err := store.Put(ctx, "k", "refused"); !errors.Is(err, client.ErrDenied) {
			t.Errorf("a write with the old certificate: %v", err)
		}
		c.Sleep(ttl / 2)
		c.Authority.Write(t, dir, c.Authority.User(t, "app"))
		c.Sleep(ttl)
		_, leaseErr = store.Lease(ctx, lease.ID)
		_, putErr := store.Put(ctx, "k", "v", lock.Fence())
		leader, err := store.Election("e").Campaign(ctx, "v")
		testutil.Must(t, leaseErr, putErr, err, lock.Unlock(ctx))
		for range len(tasks) - 1 {
			<-ended
		}
		testutil.Must(t, leader.Resign(ctx))
		cancel()
		<-ended // the renewal
	})
}

// awaitFirst returns after the first result that is not skipped. skip may be nil.
func awaitFirst[T any](results iter.Seq2[T, error], skip func(T) bool) error {
	for result, err := range results {
		if err != nil || skip == nil || !skip(result) {
			return err
		}
	}
	return nil
}

// The follower starts while it is refused, as after a restart of its host.
func TestPaxosctlOutlastsARefusedCertificate(t *testing.T) {
	runWithOldAuthority(t, func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func()) {
		dir, m1 := t.TempDir(), c.Host("m1")
		c.Authority.Write(t, dir, old.Operator(t, "backup"))
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		start := func(wantText string, args ...string) {
			args = slices.Concat([]string{"paxosctl"}, args, authority.Flags(dir),
				[]string{"--endpoints", m1.Address(testcluster.Port(paxos.ClientRole))})
			running.Go(func() {
				var out, errs strings.Builder
				code := ctl.Run(ctx, args, ctl.Streams{Out: &out, Err: &errs, Network: c.User})
				if ctx.Err() == nil || code != exit.OK || !strings.Contains(out.String()+errs.String(), wantText) {
					t.Errorf("%s: exit code %d, want 0 at the end and %q:\n%s%s", args, code, wantText, &out, &errs)
				}
			})
		}
		start("the store answers again", "service", "watch")
		c.Sleep(time.Second)
		drop()
		start("a base of", "backup", "--follow", "--to", t.TempDir())
		c.Sleep(10 * time.Second)
		c.Authority.Write(t, dir, c.Authority.Operator(t, "backup"))
		c.Sleep(20 * time.Second)
		cancel()
		running.Wait()
	})
}
