package catalog

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// TestAddressRule only calls refuseAddress, and opens no socket.
func TestAddressRule(t *testing.T) {
	s := newTestRegistry(t)
	s.IsOwn = func(to netip.AddrPort) bool { return to == netip.MustParseAddrPort("10.0.0.1:80") }
	// Each case is an address and a part of the expected error, or "" if the address is allowed.
	const banned, unlisted = "metadata address", "--check-networks"
	for networks, cases := range map[string]map[string]string{
		"": {"10.0.0.7": unlisted},
		"0.0.0.0/0 ::/0": {
			"10.0.0.7": "", "2001:db8::7": "", "10.0.0.1": "store itself", "::ffff:10.0.0.1": "store itself",
			"127.0.0.1": unlisted, "::1": unlisted, "::ffff:127.0.0.1": unlisted, "64:ff9b::7f00:1": unlisted,
			"169.254.169.254": banned, "::ffff:169.254.169.254": banned, "64:ff9b::a9fe:a9fe": banned,
			"fe80::1%eth0": banned, "fd00:ec2::254": banned, "100.100.100.200": banned, "168.63.129.16": banned,
			"0.0.0.0": banned, "0.1.2.3": banned, "::": banned, "224.0.0.1": banned, "ff02::1": banned,
		},
		"127.0.0.1/32 169.254.0.0/16": {"127.0.0.1": "", "127.0.0.2": unlisted, "169.254.169.254": banned},
		"127.0.0.1/1":                 {"127.0.0.1": unlisted},
	} {
		s.Settings.Catalog.Networks = nil
		for network := range strings.FieldsSeq(networks) {
			s.Settings.Catalog.Networks = append(s.Settings.Catalog.Networks, netip.MustParsePrefix(network))
		}
		for ip, want := range cases {
			err := s.refuseAddress(netip.AddrPortFrom(netip.MustParseAddr(ip), 80))
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s with %q: got %v, want %q", ip, networks, err, want)
			}
		}
	}
}

func TestProbeResults(t *testing.T) {
	s := newTestRegistry(t)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case r.URL.Path == "/busy":
			http.Error(w, "a secret", http.StatusTooManyRequests)
		case r.URL.Path == "/slow":
			<-r.Context().Done()
		case r.URL.Path == "/exact" && r.Method+r.Host+r.Header.Get("X-Why")+password != "HEADwebhealthpw":
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	plain, secure, closed := httptest.NewServer(handler), httptest.NewTLSServer(handler), httptest.NewServer(nil)
	defer plain.Close()
	defer secure.Close()
	closed.Close()
	address := plain.Listener.Addr().String()
	for _, c := range []struct {
		Check
		status Status
		output string
	}{
		{Check{HTTP: plain.URL}, Passing, "HTTP status 200"},
		{Check{HTTP: plain.URL + "/moved"}, Critical, "HTTP status 302"},
		{Check{HTTP: plain.URL + "/busy"}, Warning, "HTTP status 429"},
		{Check{HTTP: plain.URL + "/slow", Timeout: 50 * time.Millisecond}, Critical, "timeout"},
		{Check{HTTP: "http://ann:pw@" + address + "/exact", Method: "HEAD",
			Header: map[string][]string{"host": {"web"}, "x-why": {"health"}}}, Passing, "HTTP status 200"},
		{Check{HTTP: secure.URL}, Critical, "the TLS certificate was not accepted"},
		{Check{HTTP: secure.URL, TLSSkipVerify: true}, Passing, "HTTP status 200"},
		{Check{TCP: address}, Passing, "connected"},
		{Check{TCP: closed.Listener.Addr().String()}, Critical, "connection refused"},
	} {
		got := s.probe(t.Context(), "127.0.0.1", c.Check, false)
		if got.Reported != c.status || got.Output != c.output || (got.Reach == silent) != (c.output == "timeout") {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
	s.Settings.Catalog.Networks = nil
	byName := Check{TCP: strings.Replace(address, "127.0.0.1", "localhost", 1)}
	got := s.probe(t.Context(), "127.0.0.1", byName, false)
	if got.Reach != unprobed || !strings.Contains(got.Output, "--check-networks") {
		t.Errorf("a host name bypassed --check-networks: %+v", got)
	}
}

func (s *testRegistry) awaitStatus(id string, want Status) {
	s.t.Helper()
	testutil.Until(s.t, id+" is "+string(want), func() bool { return s.find(id).Results[0].Reported == want })
}

func (s *testRegistry) checker() (id string) {
	for _, k := range s.keys(kv.Span{Key: checkerKey}) {
		id = k.Value
	}
	return id
}

func TestCheckerWritesOnlyChangesAndHandsOver(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	var probes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if probes.Add(1); failing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	s := newTestRegistry(t)
	stopFirst := startRegistry(t, s.Registry)
	s.register("web", "a", Check{ID: "http", HTTP: server.URL, Interval: time.Second})
	s.awaitStatus("a", Passing)
	mod := s.find("a").Results[0].mod

	options, settings := s.Options, *s.Settings
	settings.Settings = new(*settings.Settings)
	settings.ID, options.Settings = "client2", &settings
	startRegistry(t, New(options))
	stopFirst()
	seen := probes.Load()
	testutil.Until(t, "client2 probes", func() bool { return s.checker() == "client2" && probes.Load() > seen+1 })
	if s.find("a").Results[0].mod != mod {
		t.Error("an unchanged status was written")
	}
	failing.Store(true)
	s.awaitStatus("a", Critical)
	testutil.Must(t, s.Deregister(t.Context(), testCaller, "a"))
	testutil.Until(t, "the checker gives up its key", func() bool { return s.checker() == "" })
	s.wantNoKeysOrLeases()
}

func TestCheckerRemovesOnlyWhatStaysCritical(t *testing.T) {
	t.Parallel()
	s := newTestRegistry(t)
	closed := httptest.NewServer(nil)
	closed.Close()
	s.register("web", "warning", Check{ID: "1", TTL: time.Hour, RemoveAfter: 1, Initial: Warning})
	s.register("web", "never-removed", Check{ID: "2", TTL: time.Hour})
	s.register("web", "not-due", Check{ID: "3", TTL: time.Hour, RemoveAfter: time.Hour})
	s.register("web", "in-maintenance", Check{ID: "4", TTL: time.Hour, RemoveAfter: 1})
	testutil.Must(t, s.SetMaintenance(t.Context(), testCaller, "in-maintenance", "why"))
	s.register("web", "silent", Check{ID: "5", TTL: time.Hour, RemoveAfter: 300 * time.Millisecond})
	s.register("web", "closed",
		Check{ID: "6", TCP: closed.Listener.Addr().String(), Interval: time.Hour, RemoveAfter: 1})
	startRegistry(t, s.Registry)
	testutil.Until(t, "both overdue instances are removed",
		func() bool { return s.find("silent") == nil && s.find("closed") == nil })
	if list := NewTable(s.keys(Span(""))).Sorted(); len(list) != 4 {
		t.Errorf("%d instances are left, want 4", len(list))
	}
}

func TestRecoveryBetweenTwoTicksRestartsTheRemovalTimer(t *testing.T) {
	s := newTestRegistry(t)
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour, RemoveAfter: time.Hour})
	table, checker := NewTable(s.keys(Span(""))), &checkerTerm{}
	criticalSince := func() time.Time {
		checker.updateStates(checker.findWork(table))
		i := table.Sorted()[0]
		return checker.checks[checkVersion{i.key(), i.Mod, 0}].criticalSince
	}
	report := func(status Status, output string) {
		testutil.Must(t, s.Report(t.Context(), testCaller, "beat", status, output))
		table.apply(&s.keys(Span(""))[1])
	}
	first := criticalSince()
	if report(Critical, "another output"); criticalSince() != first {
		t.Error("a second failure restarted the removal timer")
	}
	report(Passing, "")
	if report(Critical, ""); !criticalSince().After(first) {
		t.Error("a recovery did not restart the removal timer")
	}
}

// unreachableSystem is a network.System whose dials all fail for lack of a route.
type unreachableSystem struct{ network.System }

func (unreachableSystem) Dial(context.Context, netip.AddrPort) (net.Conn, error) {
	return nil, syscall.EHOSTUNREACH
}

func TestCutOffCheckerRemovesNoInstance(t *testing.T) {
	t.Parallel()
	s := newTestRegistry(t)
	s.timing.minRemoveAfter = 0
	s.Network = network.New(unreachableSystem{s.Network.System})
	for _, target := range []string{"127.0.0.2:9", "127.0.0.3:9"} {
		s.register("web", target, Check{ID: target, TCP: target, Interval: time.Second, RemoveAfter: 1})
	}
	startRegistry(t, s.Registry)
	testutil.Until(t, "the checker reports that it is cut off",
		func() bool { return errors.Is(s.Problem(), errCutOff) })
	if list := NewTable(s.keys(Span(""))).Sorted(); len(list) != 2 {
		t.Errorf("%d instances are left, want 2", len(list))
	}
}

// The checker may remove an instance only if it still holds the checker's key, its probe was not cancelled, and (if it
// probes several hosts) some host has answered recently.
func TestRemovalNeedsCheckerKeyFinishedProbeAndRecentAnswer(t *testing.T) {
	s := newTestRegistry(t)
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	s.register("web", "a", Check{ID: "http", HTTP: server.URL, Interval: time.Second, RemoveAfter: 1})
	elected := s.do(kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: checkerKey}}}}}).Revision
	removes := func(ctx context.Context, checker *checkerTerm, manyHosts bool) bool {
		for range 2 { // the first job may write a status
			if i := s.find("a"); i != nil {
				checker.startJob(ctx, i, 0, &checkState{criticalSince: time.Now().Add(-time.Hour)}, manyHosts)
				checker.jobs.Wait()
			}
		}
		return s.find("a") == nil
	}
	if removes(t.Context(), s.newTerm(elected-1), false) || s.Store.Revision() != elected {
		t.Fatal("a former checker has changed the instance")
	}
	reachable := s.Network
	s.Network = network.New(unreachableSystem{reachable.System})
	checker := s.newTerm(elected)
	checker.lastAnswerAt.Store(new(time.Now().Add(-time.Hour)))
	if removes(t.Context(), checker, true) {
		t.Fatal("a checker that has reached nobody for long has removed the instance")
	}
	ending, end := context.WithCancel(t.Context())
	s.IsOwn = func(netip.AddrPort) bool { end(); return false }
	if removes(ending, checker, false) {
		t.Fatal("a probe that was cut short has removed the instance")
	}
	s.Network = reachable
	if s.timing.minRemoveAfter = time.Minute; !removes(t.Context(), checker, true) {
		t.Error("the instance was not removed")
	}
}

// Probes of hosts that did not answer last time may use only half of the job limit. The test uses up that half.
func TestSilentHostsDoNotBlockOtherProbes(t *testing.T) {
	s := newTestRegistry(t)
	server := httptest.NewServer(nil)
	defer server.Close()
	s.register("web", "a", Check{ID: "tcp", TCP: server.Listener.Addr().String(), Interval: time.Second})
	checker, silent, answering := s.newTerm(1), &checkState{}, &checkState{}
	testutil.Must(t, checker.slowJobs.Acquire(t.Context(), maxProbes/2),
		checker.allJobs.Acquire(t.Context(), maxProbes/2))
	silent.wasSilent = true
	checker.startJob(t.Context(), s.find("a"), 0, silent, false)
	checker.startJob(t.Context(), s.find("a"), 0, answering, false)
	testutil.Until(t, "the host that answers is probed", func() bool { return !answering.busy.Load() })
	if !silent.busy.Load() {
		t.Error("the probe of the silent host is no longer pending")
	}
	t.Cleanup(checker.jobs.Wait)
}

func TestTermEndsWhenItsLeaseIsNotRenewed(t *testing.T) {
	s := newTestRegistry(t)
	s.timing.lease = 40 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	if err := s.newTerm(1).keepLease(ctx, store.NewLeaseID(), time.Now()); err == nil {
		t.Error("keepLease succeeded for a lease that does not exist")
	}
}
