//go:build full

package service_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
)

// watchUntilCut opens a watch at REST's port and at etcd's, and returns a function that reports whether both ended.
func watchUntilCut(t *testing.T, caller tlsCaller, h *testcluster.Host) func() bool {
	var ended atomic.Int32
	drain := func(response *http.Response, err error) {
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("no watch: %v, %v", response, err)
		}
		go func() {
			_, _ = io.Copy(io.Discard, response.Body)
			ended.Add(1)
		}()
	}
	drain(caller.open(h.Address(testcluster.Port(paxos.ClientRole)), "GET /watch?key=k", ""))
	drain(caller.open(h.Address(testcluster.EtcdPort), "POST /v3/watch", `{"create_request":{"key":"aw=="}}`))
	return func() bool { return ended.Load() == 2 }
}

// The clusters start with --tls-require none. When one host (strict) restarts with a stricter value, all others (lax)
// must enforce that value too.
func TestTLSRequirementOfOneNodeBindsAll(t *testing.T) {
	t.Run("machines", func(t *testing.T) { testcluster.Run(t, laxMachines, testRequirementBindsAll) })
	t.Run("nodes", func(t *testing.T) { testcluster.Run(t, laxNodes, testRequirementBindsAll) })
}

func testRequirementBindsAll(t *testing.T, c *testcluster.Cluster) {
	strict, lax := c.Hosts[0], c.Hosts[len(c.Hosts)-1]
	for _, step := range []struct {
		requirement string
		config      *tls.Config
	}{{"all", nil}, {"certificates", c.Authority.Client()}} {
		caller := newTLSCaller(c, step.config)
		c.Await("a write", func() error { return lax.Put("k", "secret").Err() })
		c.Until("the caller is served", func() bool { return len(servedRequests(caller, lax)) >= 3 })
		watchesEnded := watchUntilCut(t, caller, lax)
		restartRequiring(c, strict, step.requirement)
		if served := servedRequests(caller, c.Hosts...); served != nil {
			t.Fatalf("%s requires %s, but others serve %q", strict, step.requirement, served)
		}
		c.Until("open watches end", watchesEnded)
	}
	const typeA, refused = 1, 5
	if answer, err := lax.DNS("web.service.consul", typeA); err != nil || answer.Rcode != refused {
		t.Errorf("DNS answers %v, %v", answer, err)
	}
	address := lax.Address(testcluster.Port(paxos.ClientRole))
	if got := newTLSCaller(c, nil).status(address, "GET /livez", ""); got != 200 {
		t.Errorf("the probe of a pod that is not replaced yet gets %d", got)
	}

	strict.Kill()
	late := c.AddHost("client9", paxos.ClientRole)
	late.Flags = etcdPortFlags(t, c.Authority)[:2] // without an authority, this port cannot verify callers
	late.Start()
	refuses := func(h *testcluster.Host) {
		t.Helper()
		for pause := time.Millisecond; pause < 3*time.Second; pause *= 4 {
			served := append(servedRequests(newTLSCaller(c, nil), h),
				servedRequests(newTLSCaller(c, c.Authority.Client()), h)...)
			if c.Sleep(pause); served != nil {
				t.Fatalf("after its start %s serves %q", h, served)
			}
		}
	}
	refuses(late)
	c.Await("a read with a certificate", func() error { return late.Get("k").Err() })

	learners := c.With(paxos.LearnerRole)
	alone := learners[len(learners)-1]
	c.Isolate(alone)
	alone.PowerOff()
	alone.Start()
	refuses(alone)
	alone.Stop()
	alone.Flags = withoutTLS
	alone.Start()
	if err := alone.Wait(); err == nil || !strings.Contains(err.Error(), "paxosctl lower-tls") {
		t.Errorf("a start without TLS: %v", err)
	}
}

func TestTLSRequirementIsLoweredOnlyByAnOperator(t *testing.T) {
	testcluster.Run(t, laxMachines, func(t *testing.T, c *testcluster.Cluster) {
		m1, m2, m3, plain := c.Hosts[0], c.Hosts[1], c.Hosts[2], newTLSCaller(c, nil)
		run := func(command string, code int, text string) {
			t.Helper()
			got := c.Paxosctl(command)
			if got.Code != code || !strings.Contains(strings.Join(strings.Fields(got.Out+got.Err), " "), text) {
				t.Fatalf("%s does not say %q: %v", command, text, got)
			}
		}
		restartRequiring(c, m1, "all")
		run("explain", 0, "all at m1; none at m2")
		run("lower-tls", 4, "all at m1")
		restartRequiring(c, m1, "none")
		run("explain", 0, "paxosctl lower-tls")
		a := c.Authority
		for _, config := range []*tls.Config{nil, a.Client(), a.Client(a.User(t, "root")),
			a.Client(authority.New(t).Operator(t, "eve"))} {
			newTLSCaller(c, config).status(m2.Address(testcluster.Port(paxos.ClientRole)), "POST /lower-tls", "")
		}
		if served := servedRequests(plain, c.Hosts...); served != nil {
			t.Fatalf("no operator has lowered the requirement, but the nodes serve %q", served)
		}
		m3.Stop() // its directory must not raise the requirement again
		run("lower-tls", 0, "none")
		m3.Start()
		c.AwaitReady()
		for _, h := range c.Hosts {
			c.Until(h.Name+" serves without TLS", func() bool { return servedRequests(plain, h) != nil })
		}
		m3.Stop()
		m3.Flags = withoutTLS
		m3.Start()
		c.Until("m3 serves without a certificate", func() bool { return servedRequests(plain, m3) != nil })
		restartRequiring(c, m1, "all")
		if served := servedRequests(plain, m2); served != nil {
			t.Errorf("the requirement is raised again, but m2 serves %q", served)
		}
	})
}
