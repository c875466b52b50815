package dns

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"paxos/internal/frontend/edge/edgetest"
	"paxos/internal/store/catalog"
	"paxos/test/support/testutil"
)

// testServer is a server over a store in memory.
type testServer struct {
	*edgetest.ClientService
	t         *testing.T
	ctx       context.Context
	running   sync.WaitGroup
	addresses map[string]string // by network
}

func newTestServer(t *testing.T) *testServer {
	tcp, errTCP := net.Listen("tcp", "127.0.0.1:0")
	udp, errUDP := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.Must(t, errTCP, errUDP)
	s := &testServer{ClientService: edgetest.New(t), t: t, ctx: t.Context()}
	s.addresses = map[string]string{"tcp": tcp.Addr().String(), "udp": udp.LocalAddr().String()}
	s.running.Go(func() { (&Server{s.Catalog, s.Log, s.Store.Budget.Memory}).Serve(s.ctx, tcp, udp) })
	t.Cleanup(s.running.Wait)
	return s
}

func (s *testServer) register(d catalog.Definition) {
	by := catalog.Caller{Node: s.Catalog.NodeOf("10.0.0.7:1")}
	_, err := s.Catalog.Register(s.ctx, by, catalog.Registration{Definition: d})
	testutil.Must(s.t, err)
}

// load starts the registry, and waits until it has a copy of the catalog.
func (s *testServer) load() {
	s.running.Go(func() { s.Catalog.Run(s.ctx) })
	testutil.Until(s.t, "the copy is loaded", func() bool { return s.Catalog.WithTable(func(*catalog.Table) {}) })
}

// ask sends a question of the form "TYPE NAME", with EDNS unless size is 0.
func (s *testServer) ask(network, question string, size uint16) *dns.Msg {
	kind, name, _ := strings.Cut(question, " ")
	query := new(dns.Msg).SetQuestion(name+".", dns.StringToType[kind])
	if size != 0 {
		query.SetEdns0(size, false)
	}
	r, _, err := (&dns.Client{Net: network, Timeout: 20 * time.Second}).Exchange(query, s.addresses[network])
	testutil.Must(s.t, err)
	return r
}

// summarize returns the response code and the sorted data of all records.
func summarize(r *dns.Msg) string {
	var data []string
	for _, record := range slices.Concat(r.Answer, r.Extra) {
		data = append(data, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	if slices.Sort(data); len(r.Ns) > 0 {
		data = append(data, dns.TypeToString[r.Ns[0].Header().Rrtype])
	}
	return strings.Join(append([]string{dns.RcodeToString[r.Rcode]}, data...), ", ")
}

func TestNamesAndTheirRecords(t *testing.T) {
	s := newTestServer(t)
	check := func(id string, s catalog.Status) []catalog.Check {
		return []catalog.Check{{ID: id, TTL: time.Hour, Initial: s}}
	}
	for _, d := range []catalog.Definition{
		{Name: "Web", ID: "1", Port: 81, Tags: []string{"blue", "v1.2"}},
		{Name: "web", ID: "2", Port: 82, Address: "2001:db8::2", Tags: []string{"Slow"},
			Weights: catalog.Weights{Passing: 9, Warning: 3}, Checks: check("2", catalog.Warning)},
		{Name: "web", ID: "3", Port: 83, Address: "10.0.0.3", Tags: []string{"down"},
			Checks: check("3", catalog.Critical)},
		{Name: "web", ID: "4", Port: 84, Address: "web.example", Tags: []string{"named"}},
		{Name: "web", ID: "5", Port: 85},
		{Name: "a b;c.d"},
		{Name: "my.db"},
	} {
		s.register(d)
	}
	if got := summarize(s.ask("udp", "A web.service.consul", 0)); got != "SERVFAIL" {
		t.Errorf("answer before the catalog is loaded = %s, want SERVFAIL", got)
	}
	s.load()
	const ipv6Name = "20010db8000000000000000000000002.addr.dc1.consul"
	for question, want := range map[string]string{
		"A wEB.service.Consul":                                 "NOERROR, 10.0.0.7",
		"AAAA web.service.dc1.dc.consul":                       "NOERROR, 2001:db8::2",
		"AAAA web.service.default.ns.default.ap.dc1.dc.consul": "NOERROR, 2001:db8::2",
		"AAAA web.service.dc1.consul":                          "NOERROR, 2001:db8::2",
		"A v1.2.web.service.consul":                            "NOERROR, 10.0.0.7",
		"SRV blue.web.service.consul":                          "NOERROR, 1 1 81 0a000007.addr.dc1.consul., 10.0.0.7",
		"SRV _web._slow.consul":                                "NOERROR, 1 3 82 " + ipv6Name + "., 2001:db8::2",
		"SRV _web._named.service.consul":                       "NOERROR, 1 1 84 web.example.",
		"A named.web.service.consul":                           "NOERROR, web.example.",
		"AAAA " + ipv6Name:                                     "NOERROR, 2001:db8::2",
		"A ip-10-0-0-7.node.consul":                            "NOERROR, 10.0.0.7",
		`A a\032b\;c\.d.service.consul`:                        "NOERROR, 10.0.0.7",
		"AAAA blue.web.service.consul":                         "NOERROR, SOA",
		"TXT web.service.consul":                               "NOERROR, SOA",
		"A my.db.service.consul":                               "NOERROR, 10.0.0.7",
		"A _blue.service.consul":                               "NOERROR, SOA",
		"A service.consul":                                     "NOERROR, SOA",
		"A down.web.service.consul":                            "NXDOMAIN, SOA",
		"A web.service.dc2.consul":                             "NXDOMAIN, SOA",
		"A ip-10-0-0-8.node.consul":                            "NXDOMAIN, SOA",
		"A 0a0000.addr.consul":                                 "NXDOMAIN, SOA",
		"A example.org":                                        "REFUSED",
	} {
		for network := range s.addresses {
			if got := summarize(s.ask(network, question, 0)); got != want {
				t.Errorf("%s over %s: got %q, want %q", question, network, got, want)
			}
		}
	}
	if r := s.ask("udp", "SRV _web._tcp.service.consul", 0); len(r.Answer) != 4 || len(r.Extra) != 2 {
		t.Errorf("SRV of all instances = %s, want 4 answers and 2 additional records", summarize(r))
	}
}

func TestLargeAnswersAreTruncatedAndShuffled(t *testing.T) {
	s := newTestServer(t)
	for i := range 600 {
		s.register(catalog.Definition{Name: "web", ID: fmt.Sprint(i), Address: fmt.Sprintf("10.1.%d.%d", i/256, i%256)})
	}
	s.load()
	first := map[string]bool{}
	for size, records := range map[uint16]int{0: 29, 1232: 74, 8192: 509, 65535: 509} {
		r := s.ask("udp", "A web.service.consul", size)
		if first[r.Answer[0].String()] = true; !r.Truncated || len(r.Answer) != records {
			t.Errorf("EDNS size %d: %d records, truncated %v; want %d, true", size, len(r.Answer), r.Truncated, records)
		}
	}
	if r := s.ask("tcp", "SRV web.service.consul", 0); r.Truncated || len(r.Answer) != 600 || len(first) == 1 {
		t.Errorf("over TCP: %d records, truncated %v; the first records were %v", len(r.Answer), r.Truncated, first)
	}
}

func TestQueryOverMemoryBudgetGetsServerFailure(t *testing.T) {
	s := newTestServer(t)
	s.load()
	s.Store.Budget.Memory.Resize(1)
	if got := summarize(s.ask("udp", "A web.service.consul", 0)); got != "SERVFAIL" {
		t.Errorf("answer = %s, want SERVFAIL", got)
	}
}

func TestTruncatedBitIsSetOnlyIfTCPWouldReturnMoreAnswers(t *testing.T) {
	s := newTestServer(t)
	for name, instances := range map[string]int{"few": 9, "some": 30, "many": 1600} {
		for i := range instances {
			address := fmt.Sprintf("10.1.%d.%d", i/256, i%256)
			s.register(catalog.Definition{Name: name, ID: name + address, Address: address})
		}
	}
	s.register(catalog.Definition{Name: "short", Address: "some.service.consul"})
	s.register(catalog.Definition{Name: "alias", Address: "many.service.consul"})
	s.load()
	for _, c := range []struct {
		network, question    string
		minAnswers, maxExtra int
		truncated            bool
	}{
		{"udp", "SRV few", 9, 8, false},
		{"udp", "SRV many", 9, 8, true},
		{"tcp", "SRV many", 1400, 8, false},
		{"udp", "A alias", 20, 0, true},
		{"tcp", "A alias", 1601, 0, false},
		{"udp", "SRV short", 1, 0, false}, // a client would take a partial list of addresses as complete
	} {
		r := s.ask(c.network, c.question+".service.consul", 0)
		if r.Truncated != c.truncated || len(r.Answer) < c.minAnswers || len(r.Extra) > c.maxExtra {
			t.Errorf("%s over %s: %d answers, %d additional records, truncated %v",
				c.question, c.network, len(r.Answer), len(r.Extra), r.Truncated)
		}
	}
}

func TestAddressInTheOwnDomainIsFollowed(t *testing.T) {
	s := newTestServer(t)
	for name, addresses := range map[string]string{
		"db":      "10.0.0.1 2001:db8::1",
		"alias":   "db.service.consul",
		"chain":   "Alias.service.dc1.Consul.",
		"host":    "ip-10-0-0-7.node.consul",
		"outside": "db.example",
		"exit":    "outside.service.consul",
		"broken":  "gone.service.consul",
		"loop":    "loop.service.consul",
		"choice":  "broken.service.consul loop.service.consul gone.node.consul db.service.consul",
	} {
		for address := range strings.FieldsSeq(addresses) {
			s.register(catalog.Definition{Name: name, ID: name + address, Address: address, Port: 80})
		}
	}
	s.load()
	for question, want := range map[string]string{
		"A alias":     "10.0.0.1, db.service.consul.",
		"AAAA alias":  "2001:db8::1, db.service.consul.",
		"CNAME alias": "db.service.consul.",
		"SRV alias":   "1 1 80 db.service.consul., 10.0.0.1, 2001:db8::1",
		"A chain":     "10.0.0.1, Alias.service.dc1.Consul., db.service.consul.",
		"A host":      "10.0.0.7, ip-10-0-0-7.node.consul.",
		"A exit":      "db.example., outside.service.consul.",
		"A broken":    "gone.service.consul.",
		"A loop":      "loop.service.consul.",
		"A choice":    "10.0.0.1, db.service.consul.",
	} {
		if got := summarize(s.ask("udp", question+".service.consul", 0)); got != "NOERROR, "+want {
			t.Errorf("%s: got %q, want %q", question, got, want)
		}
	}
}
