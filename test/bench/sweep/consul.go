package sweep

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
)

// consulCall is a request, or several with "; " between them. A request is a method, a path below /v1/ and a body, or
// "DNS", a type and a name. See consulStore.Do for the placeholders.
type consulCall struct{ name, requests string }

var consulCalls = []consulCall{
	{"get", "GET kv/{pod}"},
	{"recurse", "GET kv/pods/ns-07/?recurse"},
	{"recurse-locked", "GET kv/locks/?recurse"},
	{"keys", "GET kv/pods/?keys"},
	{"keys-separator", "GET kv/pods/?keys&separator=/"},
	{"idle-blocking-read", "GET kv/pods/ns-07/?recurse&wait=10ms&index={filled}"},
	{"session-info", "GET session/info/{session}"},
	{"session-list", "GET session/list"},
	{"leader", "GET status/leader"},
	{"services", "GET catalog/services"},
	{"nodes", "GET catalog/nodes"},
	{"service-health", "GET health/service/{service}?passing"},
	{"critical-checks", "GET health/state/critical"},
	{"dns", "DNS A {service}.service.consul."},
	{"dns-srv", "DNS SRV {service}.service.consul."},

	// Our store skips a write that changes nothing, so the values vary.
	{"put", "PUT kv/{own} {digits}" + value[8:]},
	{"put-delete", "PUT kv/{own} " + value + "; DELETE kv/{own}?recurse"},
	{"txn", `PUT txn [{"KV":{"Verb":"get","Key":"{pod}"}},{"KV":{"Verb":"set","Key":"{own}","Value":"{digits}"}}]`},
	{"acquire-release", "PUT kv/{own}?acquire={session}; PUT kv/{own}?release={session}"},
	{"register", `PUT catalog/register {"Node":"extra","Address":"10.9.0.1","Service":{"Service":"new","Port":{port}}}`},
}

// consulStore is a Store for the API Consul.
type consulStore struct {
	network  *members.Network
	http     *http.Client
	dns      []*dns.Conn // by machine
	keys     int
	filled   string // the index after the pods were written; the locks follow
	sessions []string
}

func openConsul(ctx context.Context, network *members.Network, keys int) (Store, error) {
	s := &consulStore{network: network, keys: keys, http: &http.Client{Transport: &http.Transport{
		DialContext:         func(ctx context.Context, _, to string) (net.Conn, error) { return network.Dial(ctx, to) },
		MaxIdleConnsPerHost: 64, DisableCompression: true,
	}}}
	for _, address := range network.Addresses(etcd.DNSPort) {
		conn, err := network.DialOver(ctx, "udp", address)
		if err != nil {
			return s, err
		}
		s.dns = append(s.dns, &dns.Conn{Conn: conn})
	}
	if err := s.putPods(ctx); err != nil {
		return s, err
	}
	s.sessions = make([]string, keys/10)
	var group errgroup.Group
	group.SetLimit(64)
	for i := range s.sessions {
		group.Go(func() error { return s.addLockAndInstance(ctx, i) })
	}
	return s, group.Wait()
}

func (s *consulStore) putPods(ctx context.Context) error {
	var puts []string
	for n := range s.keys {
		puts = append(puts, fmt.Sprintf(`{"KV":{"Verb":"set","Key":%q,"Value":%q}}`, podKey(n),
			base64.StdEncoding.EncodeToString([]byte(value))))
	}
	for batch := range slices.Chunk(puts, 64) {
		if _, _, err := s.request(ctx, 0, "PUT txn ["+strings.Join(batch, ",")+"]"); err != nil {
			return err
		}
	}
	_, header, err := s.request(ctx, 0, "GET kv/pods/?keys&separator=/")
	s.filled = header.Get("X-Consul-Index")
	return err
}

// addLockAndInstance adds a session that holds a lock, and an instance of a service. Each service and each node gets
// ten instances.
func (s *consulStore) addLockAndInstance(ctx context.Context, i int) error {
	var session struct{ ID string }
	body, _, err := s.request(ctx, 0, `PUT session/create {"TTL":"1h","Checks":[]}`)
	if err == nil {
		err = json.Unmarshal(body, &session)
	}
	if s.sessions[i] = session.ID; err == nil {
		_, _, err = s.request(ctx, 0, fmt.Sprintf("PUT kv/locks/%d?acquire=%s", i, session.ID))
	}
	if node := i % (len(s.sessions) / 10); err == nil {
		_, _, err = s.request(ctx, 0, fmt.Sprintf(`PUT catalog/register {"Node":"n%d","Address":"10.8.%d.%d",`+
			`"Service":{"ID":"i%d","Service":"s%d","Port":80},"Check":{"Name":"c%[4]d","ServiceID":"i%[4]d",`+
			`"Status":"passing"}}`, node, node/256, node%256, i, i/10))
	}
	return err
}

// Do implements Store. It fills in the placeholders of the call's requests. {pod}, {session}, {service}, {port} and
// {digits} vary with n; the eight digits are also valid base64. {own} is a key of this machine, and {filled} is the
// index after the pods were written.
func (s *consulStore) Do(ctx context.Context, name string, machine, n int) error {
	call := consulCalls[slices.IndexFunc(consulCalls, func(c consulCall) bool { return c.name == name })]
	requests := strings.NewReplacer("{pod}", podKey(n*7919%s.keys), "{own}", fmt.Sprint("own/", machine),
		"{filled}", s.filled, "{session}", s.sessions[n%len(s.sessions)], "{port}", fmt.Sprint(1+n%60000),
		"{service}", fmt.Sprint("s", n%(len(s.sessions)/10)), "{digits}", fmt.Sprintf("%08d", n%1e8),
	).Replace(call.requests)
	for request := range strings.SplitSeq(requests, "; ") {
		if question, isDNS := strings.CutPrefix(request, "DNS "); isDNS {
			return s.resolve(ctx, machine, question)
		}
		if _, _, err := s.request(ctx, machine, request); err != nil {
			return err
		}
	}
	return nil
}

// request returns the body and the header of a response, which must have status 200.
func (s *consulStore) request(ctx context.Context, machine int, line string) ([]byte, http.Header, error) {
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	url := "http://" + s.network.Addresses(etcd.ConsulPort)[machine] + "/v1/" + path
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	response, err := s.http.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return answer, response.Header, err
}

func (s *consulStore) resolve(ctx context.Context, machine int, question string) error {
	kind, name, _ := strings.Cut(question, " ")
	query := new(dns.Msg).SetQuestion(name, dns.StringToType[kind]).SetEdns0(4096, false)
	answer, _, err := new(dns.Client).ExchangeWithConnContext(ctx, query, s.dns[machine])
	if err == nil && len(answer.Answer) == 0 {
		err = fmt.Errorf("%s has no records", question)
	}
	return err
}

// Close implements Store.
func (s *consulStore) Close() {
	s.http.CloseIdleConnections()
	for _, conn := range s.dns {
		_ = conn.Close()
	}
}
