//go:build full

package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// outsider is a caller with TLS and no credential. It fails the test if it is let in anywhere.
type outsider struct {
	t       *testing.T
	cluster *testcluster.Cluster
	http    *http.Client
}

// attempt is a request at one port of every host.
type attempt struct {
	port       int
	line, body string
}

var (
	clientPort, learnerPort = testcluster.Port(paxos.ClientRole), testcluster.Port(paxos.LearnerRole)

	// constantAttempts are repeated all the time: one for each way to the state. "Kw==" is "+", and "AA==" is 0.
	constantAttempts = []attempt{
		{clientPort, "PUT /kv/planted?timeout=20s", "x"},
		{clientPort, "PUT /auth/users/planted", `{"no_password":true}`},
		{clientPort, "GET /kv/?prefix&consistency=stale", ""},
		{learnerPort, "GET /kv/?prefix&consistency=stale", ""},
		{clientPort, "GET /kv/?prefix&consistency=stale&limit=1", ""},
		{learnerPort, "GET /kv/?prefix&consistency=stale&limit=1", ""},
		{learnerPort, "GET /snapshot", ""},
		{learnerPort, "GET /chosen", ""},
		{testcluster.ConsulPort, "GET /v1/kv/?recurse&stale", ""},
		{testcluster.ConsulPort, "PUT /v1/kv/planted", "x"},
		{testcluster.EtcdPort, "POST /v3/kv/range", `{"key":"AA==","range_end":"AA==","serializable":true}`},
		{testcluster.EtcdPort, "POST /v3/kv/put", `{"key":"Kw==","value":"Kw=="}`},
	}
	otherAttempts = []attempt{
		{testcluster.ConsulPort, "PUT /v1/txn", `[{"KV":{"Verb":"set","Key":"planted"}}]`},
		{testcluster.ConsulPort, "PUT /v1/session/create", `{}`},
		{testcluster.ConsulPort, "PUT /v1/agent/service/register", `{"Name":"planted"}`},
		{testcluster.ConsulPort, "GET /v1/catalog/services?stale", ""},
		{testcluster.EtcdPort, "POST /v3/lease/grant", `{"TTL":60}`},
		{testcluster.EtcdPort, "POST /v3/auth/user/list", `{}`},
		{testcluster.EtcdPort, "POST /v3/maintenance/hash", `{}`},
	}

	routeInTable  = regexp.MustCompile("`((?:GET|PUT|POST|DELETE) /[^`]*)`")
	pathParameter = regexp.MustCompile(`[:*]\w+`)
)

// documentedAttempts returns the routes that access.md denies to a caller without a credential, at every role.
func documentedAttempts(t *testing.T) (list []attempt) {
	page, err := os.ReadFile(filepath.Join(testutil.Root(t), "docs/reference/access.md"))
	testutil.Must(t, err)
	for row := range strings.Lines(string(page)) {
		if cells := strings.Split(row, " | "); len(cells) > 2 && strings.HasPrefix(cells[1], "40") {
			for _, route := range routeInTable.FindAllStringSubmatch(cells[0], -1) {
				for _, role := range paxos.Roles() {
					line := pathParameter.ReplaceAllString(route[1], "1")
					list = append(list, attempt{testcluster.Port(role), line, "{}"})
				}
			}
		}
	}
	if len(list) < 400 {
		t.Fatalf("access.md has only %d routes that are denied", len(list)/4)
	}
	return list
}

// startOutsider repeats constantAttempts at all hosts, until stop is called.
func startOutsider(t *testing.T, cluster *testcluster.Cluster) (o outsider, stop func()) {
	o = outsider{t, cluster, &http.Client{Transport: &http.Transport{DialContext: cluster.Dial,
		TLSClientConfig: cluster.Authority.Client(), MaxIdleConnsPerHost: 16}}}
	ctx, cancel := context.WithCancel(t.Context())
	var trying sync.WaitGroup
	for _, h := range cluster.Hosts {
		for _, a := range constantAttempts {
			trying.Go(func() {
				for sleep.For(ctx, 150*time.Millisecond) {
					o.try(ctx, h, a)
				}
			})
		}
	}
	return o, func() { cancel(); trying.Wait(); o.http.CloseIdleConnections() }
}

func (o outsider) try(ctx context.Context, h *testcluster.Host, a attempt) {
	if a.port == learnerPort && !h.Has(paxos.LearnerRole) || a.port != learnerPort && h.Role != "" &&
		a.port != testcluster.Port(h.Role) && h.Role != paxos.ClientRole {
		return
	}
	method, path, _ := strings.Cut(a.line, " ")
	request, err := http.NewRequestWithContext(ctx, method, h.URL(a.port)+path, strings.NewReader(a.body))
	testutil.Must(o.t, err)
	if strings.Contains(path, "&limit=1") { // what a client service tells a learner for an operator
		request.Header.Set("Authorization", "Bearer operator")
	}
	response, err := o.http.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(io.LimitReader(response.Body, 4096)); response.StatusCode < http.StatusBadRequest {
		o.t.Errorf("%s at port %d of %s: %s %q", a.line, a.port, h, response.Status, text)
	}
}

// tryAll makes every attempt once at the first host of each role, and reads through gRPC.
func (o outsider) tryAll() {
	ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
	defer cancel()
	attempts := append(documentedAttempts(o.t), otherAttempts...)
	var trying sync.WaitGroup
	for _, role := range paxos.Roles() {
		h := o.cluster.With(role)[0]
		trying.Go(func() {
			for _, a := range attempts {
				if a.port == testcluster.Port(role) || role == paxos.ClientRole && a.port%1000 != 1 {
					one, stop := context.WithTimeout(o.t.Context(), time.Second)
					o.try(one, h, a)
					stop()
				}
			}
		})
	}
	address := fmt.Sprintf("passthrough:///%s:%d", o.cluster.With(paxos.ClientRole)[0].IP, testcluster.EtcdPort)
	conn, err := grpc.NewClient(address,
		grpc.WithTransportCredentials(credentials.NewTLS(o.cluster.Authority.Client())),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return o.cluster.Dial(ctx, "", to)
		}))
	testutil.Must(o.t, err)
	defer conn.Close()
	everything := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Serializable: true}
	if got, err := pb.NewKVClient(conn).Range(ctx, everything); err == nil {
		o.t.Errorf("gRPC answers %v", got)
	}
	trying.Wait()
}
