package catalog

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/bcrypt"

	"paxos/internal/base/network"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// testRegistry is a registry over an in-memory store. Its checks may connect to loopback.
type testRegistry struct {
	*Registry
	t      *testing.T
	source store.Querier
	// noQuorum makes linearizable reads fail.
	noQuorum atomic.Bool
}

var testCaller = Caller{Node: Node{Name: "ip-10-0-0-7", Address: "10.0.0.7"}}

func newTestRegistry(t *testing.T) *testRegistry {
	writes, reader := storetest.New(t)
	writes.Settings.Catalog.Networks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	s := &testRegistry{t: t, source: reader}
	s.Registry = New(Options{
		Network:  network.New(network.OS()),
		Settings: writes.Settings,
		Store:    store.New(writes.Shared, s, writes.Reads),
		IsOwn:    func(netip.AddrPort) bool { return false },
		Log:      storetest.Log{TB: t},
	})
	s.timing = timing{10 * time.Millisecond, 10 * time.Second, 100 * time.Millisecond}
	return s
}

// Query implements store.Querier.
func (s *testRegistry) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	if s.noQuorum.Load() && read.Consistency != store.Session {
		return store.Answer{}, serve.NewError(serve.NoQuorum, "no quorum", "")
	}
	return s.source.Query(ctx, read, q)
}

// startRegistry runs a registry until the test ends, or stop is called.
func startRegistry(t *testing.T, r *Registry) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func (s *testRegistry) register(name, id string, checks ...Check) {
	s.t.Helper()
	by := testCaller
	by.Node.Address = "127.0.0.1" // where the tests' servers listen
	_, err := s.Register(s.t.Context(), by, Registration{Definition: Definition{Name: name, ID: id, Checks: checks}})
	testutil.Must(s.t, err)
}

// find returns the instance of an ID, or nil.
func (s *testRegistry) find(id string) *Instance {
	s.t.Helper()
	i, _, err := s.load(s.t.Context(), testCaller, store.Serializable,
		lookup{pointer: servicePointer(testCaller.Node.Name, id)})
	testutil.Must(s.t, err)
	return i
}

func (s *testRegistry) query(q *store.Query) store.Answer {
	s.t.Helper()
	a, err := s.Store.Ask(s.t.Context(), store.Caller{}, store.Serializable, q)
	testutil.Must(s.t, err)
	return a
}

func (s *testRegistry) keys(span kv.Span) []kv.KeyValue {
	return s.query(store.RangeQuery(&kv.Range{Span: span})).Responses[0].KVs
}

func (s *testRegistry) wantNoKeysOrLeases() {
	s.t.Helper()
	keys := append(s.keys(kv.Catalog.Span(kv.Prefix(""))), s.keys(kv.Public.Span(kv.Prefix("")))...)
	if leases := s.query(&store.Query{Kind: store.QueryLeases}).Leases; len(keys)+len(leases) > 0 {
		s.t.Errorf("these keys and leases are left: %+v, %+v", keys, leases)
	}
}

func (s *testRegistry) do(command any) kv.Result {
	s.t.Helper()
	result, err := s.Store.DoWithRetries(s.t.Context(), store.Caller{}, command)
	testutil.Must(s.t, err)
	return result
}

func TestReportThatChangesNothingOnlyRenews(t *testing.T) {
	s := newTestRegistry(t)
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour})
	testutil.Must(t, s.Report(t.Context(), testCaller, "beat", Passing, "fine"))
	before := s.Store.Revision()
	testutil.Must(t, s.Report(t.Context(), testCaller, "beat", Passing, "fine"))
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour})
	if renewals := s.renewals("a"); s.Store.Revision() != before || renewals != 1 {
		t.Errorf("revision went from %d to %d with %d renewals, want no change and 1 renewal",
			before, s.Store.Revision(), renewals)
	}
}

func (s *testRegistry) renewals(id string) uint64 {
	return s.query(&store.Query{Kind: store.QueryLease, Lease: s.find(id).Results[0].lease}).Leases[0].Renewal
}

func TestReportWithoutAQuorumStillRenews(t *testing.T) {
	s := newTestRegistry(t)
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour, Initial: Passing})
	s.noQuorum.Store(true)
	s.renewLate(testCaller, "beat", Critical, time.Now())
	if s.renewals("a") != 0 {
		t.Fatal("a report of a failure has kept the check passing")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if s.Report(ctx, testCaller, "beat", Passing, "") == nil {
		t.Fatal("Report succeeded without a quorum")
	}
	testutil.Until(t, "the lease is renewed", func() bool { return s.renewals("a") == 1 })
}

func TestCheckTurnsCriticalAfterItsTTL(t *testing.T) {
	t.Parallel()
	s := newTestRegistry(t)
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour, Initial: Passing})
	s.register("web", "a", Check{ID: "beat", TTL: time.Second})
	if s.find("a").Status() != Passing {
		t.Error("registering again has lost the status")
	}
	testutil.Until(t, "the check is critical", func() bool { return s.find("a").Status() == Critical })
	testutil.Must(t, s.Report(t.Context(), testCaller, "beat", Warning, strings.Repeat("é", 5000)))
	if r := s.find("a").Results[0]; r.Status() != Warning || r.Output != strings.Repeat("é", maxOutputBytes/2) {
		t.Errorf("the check is %s, with %d bytes of output", r.Status(), len(r.Output))
	}
}

func TestConcurrentChangesLeaveNothingBehind(t *testing.T) {
	s := newTestRegistry(t)
	var running sync.WaitGroup
	for _, name := range []string{"web", "Web", "a/b", "a%2Fb"} {
		running.Go(func() {
			d := Definition{Name: name, ID: "same/id", Checks: []Check{{ID: name, TTL: time.Hour, Initial: Passing}}}
			for i := range 20 {
				_, err := s.Register(t.Context(), testCaller, Registration{Definition: d, ReplaceChecks: i%3 == 0})
				for _, err := range []error{err, s.Report(t.Context(), testCaller, name, Warning, ""),
					s.RemoveCheck(t.Context(), testCaller, "web")} {
					if err != nil && !errors.Is(err, ErrUnknown) {
						t.Error(err)
					}
				}
			}
		})
	}
	running.Wait()
	if list := NewTable(s.keys(Span(""))).Sorted(); len(list) != 1 {
		t.Fatalf("one ID has %d instances", len(list))
	}
	testutil.Must(t, s.DeregisterNode(t.Context(), testCaller))
	s.wantNoKeysOrLeases()
}

func TestRegistrationEndsWithItsLease(t *testing.T) {
	s := newTestRegistry(t)
	startRegistry(t, s.Registry)
	lease := s.do(kv.Grant{TTL: 60_000}).Lease.ID
	_, err := s.Register(t.Context(), testCaller, Registration{Definition: Definition{Name: "web"}, Lease: lease})
	testutil.Must(t, err, s.AddCheck(t.Context(), testCaller, "web", Check{ID: "beat", TTL: time.Hour}),
		s.SetMaintenance(t.Context(), testCaller, "web", "why"))
	s.awaitMirror(1)
	other := s.do(kv.Grant{TTL: 60_000}).Lease.ID
	_, err = s.Register(t.Context(), testCaller,
		Registration{Definition: Definition{Name: "web", Port: 1}, Lease: other})
	if serve.CodeOf(err) != serve.BadRequest {
		t.Errorf("Register with the ID of a running instance = %v, want BadRequest", err)
	}
	s.do(kv.Revoke{ID: other})
	s.do(kv.Revoke{ID: lease})
	s.awaitMirror(0)
	s.wantNoKeysOrLeases()
}

// awaitMirror waits until the registry's local copy of the catalog has this number of instances.
func (s *testRegistry) awaitMirror(instances int) {
	s.t.Helper()
	testutil.Until(s.t, "the copy has the instances", func() (has bool) {
		s.WithTable(func(t *Table) { has = len(t.Sorted()) == instances && len(t.nodes) == min(instances, 1) })
		return has
	})
}

// These keys and values are stored on users' disks, so they must never change.
func TestStoredForm(t *testing.T) {
	s := newTestRegistry(t)
	s.Settings.Catalog.Networks = []netip.Prefix{netip.MustParsePrefix("10.0.0.7/32")} // no checker runs
	probe := Check{ID: "c/1", Name: "n", Notes: "x", Initial: Warning, RemoveAfter: time.Minute,
		HTTP:     "https://localhost/",
		Interval: time.Second, Timeout: time.Second, Method: "HEAD", Header: map[string][]string{"A": {"b"}},
		TLSServerName: "web", TLSSkipVerify: true}
	_, err := s.Register(t.Context(), testCaller,
		Registration{Definition: Definition{Name: "Web", ID: "a/1", Address: "web",
			Port: 80, Tags: []string{"t"}, Meta: map[string]string{"k": "v"}, EnableTagOverride: true,
			TaggedAddresses: map[string]Endpoint{"wan": {"far", 81}},
			Checks: []Check{probe, {ID: "2", TCP: "localhost:1", Interval: time.Second},
				{ID: "3", TTL: time.Second}}}})
	testutil.Must(t, err, s.SetMaintenance(t.Context(), testCaller, "a/1", "why"))
	const key = "\x00\xff\x02c_catalog/s/web/ip-10-0-0-7/a%2F1"
	want := map[string]string{
		key: `{"node":{"name":"ip-10-0-0-7","address":"10.0.0.7"},"name":"Web","id":"a/1","address":"web","port":80,` +
			`"tags":["t"],"meta":{"k":"v"},"weights":{"passing":1,"warning":1},` +
			`"taggedAddresses":{"wan":{"address":"far","port":81}},"enableTagOverride":true,"checks":[` +
			`{"id":"c/1","name":"n","notes":"x","removeAfter":60000000000,"http":"https://localhost/",` +
			`"interval":1000000000,"timeout":1000000000,"method":"HEAD","header":{"A":["b"]},"tlsServerName":"web",` +
			`"tlsSkipVerify":true},{"id":"2","name":"","tcp":"localhost:1","interval":1000000000},` +
			`{"id":"3","name":"","ttl":1000000000}],"maintenance":"why"}`,
		key + "/c%2F1": `{"status":"warning"}`,
	}
	for _, pointer := range []string{"s/a%2F1", "c/c%2F1", "c/2", "c/3"} {
		want["\x00\xff\x02pcatalog/ip-10-0-0-7/"+pointer] = key
	}
	got := map[string]string{}
	for _, k := range s.keys(kv.Span{Key: kv.Catalog.Key(""), End: "\x01"}) {
		got[k.Key] = k.Value
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestNodeOfACaller(t *testing.T) {
	s := newTestRegistry(t)
	s.Address = func() string { return "10.0.0.7:16001" }
	for caller, want := range map[string]Node{
		"10.0.0.7:999":          testCaller.Node,
		"[::ffff:10.0.0.7]:999": testCaller.Node,
		"[::1]:999":             testCaller.Node,
		"[fe80::7%eth0]:999":    {Name: "ip-fe80--7", Address: "fe80::7"},
	} {
		if got := s.NodeOf(caller); encode(got) != encode(want) {
			t.Errorf("%s: got %+v", caller, got)
		}
	}
	s.Settings.Catalog.OneNode = true
	by := Caller{Node: s.NodeOf("10.0.0.7:1")}
	_, err := s.Register(t.Context(), by, Registration{Definition: Definition{Name: "a"}})
	if err == nil || !strings.Contains(err.Error(), "field Address is missing") {
		t.Errorf("on one node, a registration without an address returns %v", err)
	}
}

func TestMirrorAndCheckerActAsTheCatalogsUser(t *testing.T) {
	t.Parallel()
	s := newTestRegistry(t)
	s.register("web", "a", Check{ID: "beat", TTL: time.Hour})
	s.Settings.DNSListen = ":8600" // nothing opens it
	startRegistry(t, s.Registry)
	s.awaitMirror(1)
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	testutil.Must(t, err)
	for _, name := range []string{kv.Root, "catalog"} {
		s.do(kv.AddUser{Name: name, Hash: string(hash)})
		s.do(kv.AddRole{Name: name})
		s.do(kv.GrantRole{User: name, Role: name})
	}
	s.do(kv.GrantPermission{Role: "catalog",
		Permission: kv.Permission{Span: kv.Prefix(Prefix), Access: kv.MayReadWrite}})
	s.do(kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)})
	testutil.Until(t, "a registry without a user drops its copy", func() bool { return !s.WithTable(func(*Table) {}) })
	testutil.Until(t, "the registry reports the missing user", func() bool { return errors.Is(s.Problem(), errNoUser) })

	options := s.Options
	options.User = store.Credentials{Name: "catalog", Password: "secret"}
	other := &testRegistry{Registry: New(options), t: t}
	other.timing = s.timing
	startRegistry(t, other.Registry)
	other.awaitMirror(1)
	add := func(r *Registry) error {
		return other.asCatalogUser(t.Context(), false, func(by store.Caller) error {
			return r.AddCheck(t.Context(), Caller{Caller: by, Node: testCaller.Node}, "a",
				Check{ID: "b", TTL: time.Hour, RemoveAfter: 1})
		})
	}
	if err := add(s.Registry); err == nil || !strings.Contains(err.Error(), "--catalog-user") {
		t.Errorf("AddCheck without a catalog user = %v, want an error that names --catalog-user", err)
	}
	testutil.Must(t, add(other.Registry))
	other.awaitMirror(0)
}
