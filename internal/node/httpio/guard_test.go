package httpio

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"paxos/client/api"
	"paxos/internal/node/config"
)

// A host name is allowed if it is configured, or if a public web page cannot have it.
func TestGuardAllowsOnlyLocalAndConfiguredHosts(t *testing.T) {
	h := NewGuard(&config.Settings{Listen: "127.0.0.1:6001", Advertise: "Node1.example.com:6001",
		Peers: []string{"acceptor1=acceptor1.example.com:4001"}, Hosts: []string{"kv.example.com"}})
	for host, allowed := range map[string]bool{
		"": true, "localhost": true, "localhost:6001": true, "LOCALHOST.:6001": true, "a.localhost:1": true,
		"127.0.0.1:6001": true, "[::1]:6001": true, "0.0.0.0": true,
		"client1:6000": true, "client1.paxos.svc:6000": true, "client1.paxos.svc.cluster.local": true,
		"host.docker.internal:6001": true, "kv.test:6001": true, "internal.site.example": false,
		"my-internal.site":       false,
		"node1.example.com:6001": true, "acceptor1.example.com": true, "KV.example.com.": true,
		"site.example": false, "site.example:6001": false, "127.0.0.1.site.example": false,
		"localhost.site.example:6001": false, "svc.example": false, "x.kv.example.com": false, "example.com": false,
	} {
		if h.allowsHost(host) != allowed {
			t.Errorf("allowsHost(%q) = %t", host, !allowed)
		}
	}
	if any := NewGuard(&config.Settings{Hosts: []string{"*"}}); !any.allowsHost("site.example") {
		t.Error("* does not allow every host")
	}
}

// logRecorder collects log lines.
type logRecorder struct{ lines []string }

func (h *logRecorder) Levels() []logrus.Level { return logrus.AllLevels }

func (h *logRecorder) Fire(e *logrus.Entry) error {
	h.lines = append(h.lines, e.Message)
	return nil
}

// Each kind of fault has its own limit.
func TestFaultLogsAreRateLimited(t *testing.T) {
	log, recorder := logrus.New(), &logRecorder{}
	log.SetOutput(io.Discard)
	log.AddHook(recorder)
	f := &Faults{Log: logrus.NewEntry(log)}
	for range 3 {
		f.AcceptFailed(errors.New("too many open files"))
		f.Logger().Print("http: panic serving 127.0.0.1:1: as planted\ngoroutine 7")
	}
	if len(recorder.lines) != 2 || !strings.Contains(recorder.lines[0], "too many open files") ||
		!strings.Contains(recorder.lines[1], "as planted") {
		t.Errorf("log = %q, want one line for each kind of fault", recorder.lines)
	}
	f.acceptLog.next = f.acceptLog.next.Add(-faultLogInterval)
	f.AcceptFailed(errors.New("again"))
	if last := recorder.lines[len(recorder.lines)-1]; !strings.Contains(last, "again") ||
		!strings.Contains(last, "2 more") {
		t.Errorf("last log line = %q, want the new fault and the 2 skipped ones", last)
	}
}

// With --insecure, the guard checks the Host header even of requests that do not arrive over loopback.
func TestInsecureNodeChecksTheHostOnAllAddresses(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "dev")
	for _, insecure := range []bool{false, true} {
		g := NewGuard(&config.Settings{ID: "client1", Role: "client", Insecure: insecure})
		for host, allowed := range map[string]bool{"10.0.0.1:6001": true, "client.dev:6001": true, "client1.dev": true,
			"etcd.dev:2379": true, "m-1.paxos-gossip:6000": true, "site.dev:6001": false} {
			r := httptest.NewRequest(http.MethodGet, "http://"+host+"/kv/k", nil)
			if err := g.Refuse(r, false); (err == nil) != (allowed || !insecure) {
				t.Errorf("host %s, insecure = %t: Refuse = %v", host, insecure, err)
			}
			if r.Header.Set(api.HeaderProgram, "test"); g.Refuse(r, false) != nil {
				t.Errorf("a request with HeaderProgram is refused for host %s", host)
			}
		}
	}
}
