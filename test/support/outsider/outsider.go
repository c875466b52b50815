// Package outsider is a caller without a credential. It tests closed clusters: those that require a credential from
// their first start. It fails the test if any request succeeds.
package outsider

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// API names what a port serves: a role's REST routes, Etcd or Consul.
type API = paxos.RoleName

// The APIs beside those of the roles.
const (
	Etcd   API = "etcd"
	Consul API = "consul"
)

// Port is a port of the cluster. It need not be open yet.
type Port struct {
	API     API
	Address string
}

// Options say where the cluster is.
type Options struct {
	Ports []Port
	// Pause is the time between two repeats of an attempt.
	Pause time.Duration
	// Dial connects to a port. The default is the host's network.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Outsider tries the ports with and without TLS.
type Outsider struct {
	t        testing.TB
	options  Options
	http     *http.Client
	cancel   context.CancelFunc
	workers  sync.WaitGroup
	refusals atomic.Int64 // with 401 or 403
}

var schemes = []string{"https://", "http://"}

// trustAll lets the outsider connect before it could know the cluster's authority.
func trustAll() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// Start sends one request for each way to read or change the store to all ports, repeatedly, until Stop is called.
func Start(t testing.TB, options Options) *Outsider {
	if options.Dial == nil {
		options.Dial = (&net.Dialer{Timeout: time.Second}).DialContext
	}
	ctx, cancel := context.WithCancel(t.Context())
	transport := &http.Transport{DialContext: options.Dial, TLSClientConfig: trustAll(), MaxIdleConnsPerHost: 16}
	o := &Outsider{t: t, options: options, http: &http.Client{Transport: transport}, cancel: cancel}
	for _, port := range options.Ports {
		for _, a := range repeatedAttempts[port.API] {
			o.workers.Go(func() {
				for i := 0; sleep.For(ctx, options.Pause); i++ {
					o.try(ctx, schemes[i%len(schemes)]+port.Address, a)
				}
			})
		}
	}
	return o
}

// Stop ends the attempts. It fails the test if no port has ever asked for a credential.
func (o *Outsider) Stop() {
	o.cancel()
	o.workers.Wait()
	o.http.CloseIdleConnections()
	if o.t.Logf("the outsider was refused %d times", o.refusals.Load()); o.refusals.Load() == 0 {
		o.t.Error("the outsider has not reached the cluster")
	}
}

// TryAll tries, once at each port, every route that docs/reference/access.md denies, and further routes of Consul's and
// etcd's APIs.
func (o *Outsider) TryAll() {
	documented := documentedAttempts(o.t)
	var workers sync.WaitGroup
	for _, port := range o.options.Ports {
		attempts, isConsulOrEtcd := consulAndEtcdAttempts[port.API]
		if !isConsulOrEtcd {
			attempts = documented
		}
		workers.Go(func() {
			for _, a := range attempts {
				ctx, cancel := context.WithTimeout(o.t.Context(), time.Second)
				o.try(ctx, schemes[0]+port.Address, a)
				cancel()
			}
			if port.API == Etcd {
				o.tryGRPC(port.Address)
			}
		})
	}
	workers.Wait()
}

func (o *Outsider) try(ctx context.Context, base string, a attempt) {
	method, path, _ := strings.Cut(a.line, " ")
	request, err := http.NewRequestWithContext(ctx, method, base+path, strings.NewReader(a.body))
	if err != nil {
		o.t.Error(err)
		return
	}
	// These attempts also carry the header that a client service sends to a learner on behalf of an operator.
	if strings.Contains(path, "&limit=1") {
		request.Header.Set("Authorization", "Bearer operator")
	}
	response, err := o.http.Do(request)
	if err != nil {
		return
	}
	defer func() { _ = response.Body.Close() }()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4096))
	switch status := response.StatusCode; {
	case status < http.StatusBadRequest:
		o.t.Errorf("%s at %s: %s %q", a.line, base, response.Status, text)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		o.refusals.Add(1)
	}
}

func (o *Outsider) tryGRPC(address string) {
	dial := func(ctx context.Context, to string) (net.Conn, error) { return o.options.Dial(ctx, "tcp", to) }
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(credentials.NewTLS(trustAll())), grpc.WithContextDialer(dial))
	if err != nil {
		o.t.Error(err)
		return
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
	defer cancel()
	everything := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Serializable: true}
	if got, err := pb.NewKVClient(conn).Range(ctx, everything); err == nil {
		o.t.Errorf("gRPC at %s answers %v", address, got)
	}
}
