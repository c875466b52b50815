package service_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// tlsCaller sends requests with its own TLS settings, or without TLS if they are nil. It keeps its connections open.
type tlsCaller struct{ *http.Transport }

func newTLSCaller(c *testcluster.Cluster, config *tls.Config) tlsCaller {
	return tlsCaller{&http.Transport{DialContext: c.Dial, TLSClientConfig: config}}
}

func (c tlsCaller) open(address, line, body string, headers ...string) (*http.Response, error) {
	scheme := "https://"
	if c.TLSClientConfig == nil {
		scheme = "http://"
	}
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequest(method, scheme+address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	return c.RoundTrip(request)
}

// status returns 0 if there is no answer.
func (c tlsCaller) status(address, line, body string) int {
	response, err := c.open(address, line, body)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

var certifiedHosts = testcluster.Options{Nodes: testcluster.OneOfEach(), TLS: true, Stopped: true,
	Flags: []string{"--tls-require=certificates", "--dns-listen="}}

// etcdPortFlags returns --etcd-tls-cert, --etcd-tls-key and --etcd-tls-ca, in this order.
func etcdPortFlags(t *testing.T, a *authority.Authority) []string {
	dir := t.TempDir()
	a.Write(t, dir, a.User(t, "port"))
	return []string{"--etcd-tls-cert=" + dir + "/cert.pem", "--etcd-tls-key=" + dir + "/key.pem",
		"--etcd-tls-ca=" + dir + "/ca.pem"}
}

func apiServerCertificate(t *testing.T, a *authority.Authority, left time.Duration) tls.Certificate {
	return a.Issue(t, x509.Certificate{Subject: pkix.Name{CommonName: "apiserver"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(left)})
}

// atEachTLSPort calls test for each port of a new client service, with the authority of that port.
func atEachTLSPort(t *testing.T, test func(*testing.T, *testcluster.Cluster, string, *authority.Authority)) {
	for _, port := range []int{testcluster.EtcdPort, testcluster.ConsulPort, testcluster.Port(paxos.ClientRole)} {
		t.Run(fmt.Sprint(port), func(t *testing.T) {
			testcluster.Run(t, certifiedHosts, func(t *testing.T, c *testcluster.Cluster) {
				a := authority.New(t)
				n := start(c.Host("client1"), etcdPortFlags(t, a)...)
				if port != testcluster.EtcdPort {
					a = c.Authority
				}
				test(t, c, n.Address(port), a)
			})
		})
	}
}

func TestTLSRefusalsAreLoggedOncePerCause(t *testing.T) {
	atEachTLSPort(t, func(t *testing.T, c *testcluster.Cluster, address string, a *authority.Authority) {
		n, other := c.Host("client1"), authority.New(t)
		callers := map[string]*tls.Config{
			`"CN=apiserver": x509: certificate has expired`: a.Client(apiServerCertificate(t, a, -time.Minute)),
			`"CN=eve": x509: certificate signed by unknown`: a.Client(other.User(t, "eve")),
			"does not accept this port's certificate":       other.Client(),
			"the caller does not use TLS":                   nil,
		}
		for _, config := range callers {
			for range 3 {
				newTLSCaller(c, config).status(address, "GET /version", "")
			}
		}
		c.Sleep(time.Second)
		for text := range callers {
			if lines := strings.Count(strings.ReplaceAll(n.Log(), `\`, ""), text); lines != 1 {
				t.Errorf("%d log lines contain %s, want 1", lines, text)
			}
		}
	})
}

func TestTLSCallersCertificateIsMeasuredUntilItIsReplaced(t *testing.T) {
	atEachTLSPort(t, func(t *testing.T, c *testcluster.Cluster, address string, a *authority.Authority) {
		want := func(minutes float64, when string) {
			t.Helper()
			c.Sleep(time.Second)
			left := c.Host("client1").Metric(paxos.ClientRole, "paxos_caller_certificate_left_seconds")
			if math.Ceil(left/60) != minutes {
				t.Fatalf("%s: %v seconds are left, want %v minutes", when, left, minutes)
			}
		}
		old := newTLSCaller(c, a.Client(apiServerCertificate(t, a, 10*time.Minute)))
		old.status(address, "GET /version", "")
		old.CloseIdleConnections()
		want(10, "after a short call")
		old.status(address, "GET /version", "")
		newTLSCaller(c, a.Client(apiServerCertificate(t, a, 40*time.Minute))).status(address, "GET /version", "")
		want(10, "while both certificates are in use")
		old.CloseIdleConnections()
		want(40, "after the renewal")
	})
}

func TestTLSRevocationListIsFollowed(t *testing.T) {
	testcluster.Run(t, certifiedHosts, func(t *testing.T, c *testcluster.Cluster) {
		a, file := authority.New(t), t.TempDir()+"/crl"
		ann := a.User(t, "ann")
		c.Sleep(time.Second) // the certificate's serial number is the time
		bob := a.User(t, "bob")
		testutil.Must(t, os.WriteFile(file, a.Revoke(t, ann), 0o600))
		n := start(c.Host("client1"), append(etcdPortFlags(t, a), "--etcd-tls-crl="+file)...)
		configs := []*tls.Config{a.Client(ann), a.Client(bob)}
		configs[1].ClientSessionCache = tls.NewLRUClientSessionCache(1)
		want := func(when string, statuses ...int) {
			t.Helper()
			c.Sleep(time.Second)
			for i, status := range statuses {
				got := newTLSCaller(c, configs[i]).status(n.Address(testcluster.EtcdPort), "GET /version", "")
				if got != status {
					t.Errorf("%s: caller %d gets %d, want %d", when, i, got, status)
				}
			}
		}
		want("DER", 0, 200)
		n.AwaitLog("is revoked")
		var text []byte
		for _, der := range [][]byte{a.Revoke(t), a.Revoke(t, bob)} {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})...)
		}
		testutil.Must(t, os.WriteFile(file, text, 0o600))
		want("two lists in PEM", 200, 0)
		testutil.Must(t, os.WriteFile(file, text[:len(text)-40], 0o600))
		want("cut off", 200, 0)
		testutil.Must(t, os.Remove(file))
		want("deleted", 200, 0)
		n.AwaitLog("--etcd-tls-crl: open")
		c.Sleep(time.Second) // the node is still reading from the refused connection
	})
}
