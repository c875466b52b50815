package testcluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const (
	requestTimeout = 2 * time.Minute
	dnsTimeout     = 5 * time.Second
)

// Response is the answer to an HTTP request. If none came, Status is 0 and Body has the error.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

func (r Response) String() string {
	return fmt.Sprintf("%d %.600s", r.Status, strings.TrimSpace(r.Body))
}

// Err returns nil if the status is 200 or 201.
func (r Response) Err() error {
	if r.Status == http.StatusOK || r.Status == http.StatusCreated {
		return nil
	}
	return errors.New(r.String())
}

// Decode decodes the JSON of a successful response.
func (r Response) Decode(into any) error {
	return cmp.Or(r.Err(), json.Unmarshal([]byte(r.Body), into))
}

// URL returns the base URL of one of the host's ports. It has the IP address, and so needs no resolver.
func (h *Host) URL(port int) string {
	if h.cluster.tls != nil {
		return fmt.Sprintf("https://%s:%d", h.IP, port)
	}
	return fmt.Sprintf("http://%s:%d", h.IP, port)
}

// Request sends one request, such as "GET /health", to a port. Headers have the form "Name: value".
func (h *Host) Request(port int, line, body string, headers ...string) Response {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, h.URL(port)+path, strings.NewReader(body))
	if err != nil {
		return Response{Body: err.Error()}
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Add(name, value)
	}
	response, err := h.cluster.HTTP.Do(request)
	if err != nil {
		return Response{Body: err.Error()}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Response{Body: err.Error()}
	}
	return Response{response.StatusCode, response.Header, string(text)}
}

// Do sends a request to the host's node of a role. See Request.
func (h *Host) Do(role paxos.RoleName, line, body string, headers ...string) Response {
	return h.Request(Port(role), line, body, headers...)
}

// Consul sends a request to the host's Consul API. See Request.
func (h *Host) Consul(line, body string, headers ...string) Response {
	return h.Request(ConsulPort, line, body, headers...)
}

// Put tries once to write a key at the host's client service.
func (h *Host) Put(key, value string) Response { return h.Do(paxos.ClientRole, "PUT /kv/"+key, value) }

// Get tries once to read a key, linearizably, at the host's client service.
func (h *Host) Get(key string) Response { return h.Do(paxos.ClientRole, "GET /kv/"+key, "") }

// Ready returns why the process is not ready, or nil.
func (h *Host) Ready() error {
	if h.Role == "" {
		return h.Do(paxos.ClientRole, "GET /machine/readyz", "").Err()
	}
	return h.Do(h.Role, "GET /readyz", "").Err()
}

// Health returns the /health of the host's node of a role, whether or not that node is healthy.
func (h *Host) Health(role paxos.RoleName) (health client.Health, err error) {
	r := h.Do(role, "GET /health", "")
	if json.Unmarshal([]byte(r.Body), &health) != nil || health.Role != role {
		return health, errors.New(r.String())
	}
	return health, nil
}

// Metric returns the first sample of a metric at the host's node of a role, or NaN. name may include the labels.
func (h *Host) Metric(role paxos.RoleName, name string) float64 {
	for line := range strings.Lines(h.Do(role, "GET /metrics", "").Body) {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			fields := strings.Fields(line)
			if value, err := strconv.ParseFloat(fields[len(fields)-1], 64); err == nil {
				return value
			}
		}
	}
	return math.NaN()
}

// Client returns a Go client of these hosts' client services, or else of all. It is closed when the test ends.
func (c *Cluster) Client(hosts ...*Host) *client.Client {
	if len(hosts) == 0 {
		hosts = c.With(paxos.ClientRole)
	}
	var urls []string
	for _, h := range hosts {
		urls = append(urls, h.URL(Port(paxos.ClientRole)))
	}
	transport := &http.Transport{DialContext: c.Dial, TLSClientConfig: c.tls, MaxIdleConnsPerHost: 64}
	store, err := client.New(urls, client.WithHTTPClient(&http.Client{Transport: transport}))
	testutil.Must(c.t, err)
	c.t.Cleanup(store.Close)
	return store
}

// Etcd returns a new connection to etcd's API at the host. It is closed when the test ends.
func (h *Host) Etcd() *grpc.ClientConn {
	c, security := h.cluster, insecure.NewCredentials()
	if c.tls != nil {
		security = credentials.NewTLS(c.tls)
	}
	conn, err := grpc.NewClient(fmt.Sprintf("passthrough:///%s:%d", h.IP, EtcdPort),
		grpc.WithTransportCredentials(security),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) { return c.Dial(ctx, "", to) }))
	testutil.Must(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// DNS sends one query over UDP to the host.
func (h *Host) DNS(name string, kind uint16) (*dns.Msg, error) {
	query, err := new(dns.Msg).SetQuestion(dns.Fqdn(name), kind).Pack()
	if err != nil {
		return nil, err
	}
	conn, err := h.cluster.User.System.ListenPacket(netip.AddrPortFrom(UserIP, 0))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_, err = conn.WriteTo(query, &net.UDPAddr{IP: h.IP.AsSlice(), Port: DNSPort})
	if err = cmp.Or(err, conn.SetDeadline(time.Now().Add(dnsTimeout))); err != nil {
		return nil, err
	}
	packet, answer := make([]byte, dns.MinMsgSize), new(dns.Msg)
	n, _, err := conn.ReadFrom(packet)
	if err != nil {
		return nil, err
	}
	return answer, answer.Unpack(packet[:n])
}
