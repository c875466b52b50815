package foreign

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// consulAgent is the host:port of a Consul API, served by a client service or by a real Consul.
type consulAgent string

var agentClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2000}}

// request makes a request of the form "METHOD PATH", below /v1/.
func (a consulAgent) request(ctx context.Context, line, body string) (*http.Response, string, error) {
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+string(a)+"/v1/"+path, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	response, err := agentClient.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response, string(text), err
}

// do sends a request and returns the response body. Any status other than 200 is an error.
func (a consulAgent) do(ctx context.Context, line, body string) (string, error) {
	response, text, err := a.request(ctx, line, body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", line, response.Status, text)
	}
	return text, err
}

func (a consulAgent) mustDo(t testing.TB, line, body string) string {
	t.Helper()
	text, err := a.do(timeoutContext(t), line, body)
	testutil.Must(t, err)
	return text
}

// passingPorts returns the sorted ports of a service's passing instances.
func (a consulAgent) passingPorts(t testing.TB, service string) (ports []string) {
	var list []struct{ Service struct{ Port json.Number } }
	testutil.Must(t, json.Unmarshal([]byte(a.mustDo(t, "GET health/service/"+service+"?passing", "")), &list))
	for _, entry := range list {
		ports = append(ports, entry.Service.Port.String())
	}
	slices.Sort(ports)
	return ports
}

// srvPorts returns the sorted ports of a service's SRV records.
func srvPorts(server, service string) (ports []string, _ error) {
	query := new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeSRV).SetEdns0(8192, false)
	reply, _, err := (&dns.Client{Timeout: 10 * time.Second}).Exchange(query, server)
	if err != nil {
		return nil, err
	}
	for _, record := range reply.Answer {
		ports = append(ports, fmt.Sprint(record.(*dns.SRV).Port))
	}
	slices.Sort(ports)
	return ports, nil
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

// backend is an instance of the service "web". It responds with its port, and its /health fails while failing is set.
type backend struct {
	port    string
	failing atomic.Bool
}

func startBackend(t *testing.T, a consulAgent) *backend {
	b := &backend{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" && b.failing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, b.port)
	}))
	b.port = portOf(server.Listener.Addr().String())
	server.Start()
	t.Cleanup(server.Close)
	a.mustDo(t, "PUT agent/service/register", fmt.Sprintf(`{"Name":"web","ID":"%[1]s","Port":%[1]s,
		"Check":{"HTTP":"%s/health","Interval":"1s","DeregisterCriticalServiceAfter":"1m"}}`, b.port, server.URL))
	return b
}

// waitForChecker waits until some client service has become the checker, which runs the health checks, and returns its
// ID.
func waitForChecker(t *testing.T, cluster *local.Cluster) (id paxos.NodeID) {
	t.Helper()
	var addresses []string
	for _, n := range cluster.NodesWithRole(paxos.ClientRole) {
		addresses = append(addresses, n.Address)
	}
	c, err := client.New(addresses)
	testutil.Must(t, err)
	defer c.Close()
	eventually(t, "there is a checker", func() bool {
		found, err := c.Get(timeoutContext(t), kv.Catalog.Key("_catalog/checker"))
		id = paxos.NodeID(found.Text())
		return err == nil
	})
	return id
}
