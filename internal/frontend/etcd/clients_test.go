package etcd_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"paxos/internal/frontend/edge"
	"paxos/internal/frontend/etcd"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

// newSecureMember returns a member that requires TLS, and the configuration of a client without a certificate.
func newSecureMember(t *testing.T) (*member, *tls.Config) {
	a, dir := authority.New(t), t.TempDir()
	return newMember(t, func(s *etcd.Server) {
		a.Write(t, dir, a.Node(t, s.Settings.Owner().Node))
		s.Settings.TLS.Require, s.Settings.TLS.Files = tlsnet.RequireAll, tlsnet.Files{
			Certificate: filepath.Join(dir, "cert.pem"),
			Key:         filepath.Join(dir, "key.pem"),
			Authorities: filepath.Join(dir, "ca.pem"),
		}
		s.Identity = must(tlsnet.Open(s.Settings.TLS.Files, s.Settings.Owner(), func(err error) { t.Error(err) }))
	}), a.Client()
}

// Watch responses are written as "WATCHID@REVISION events" (see watchClient.next).
func TestClientThatOffersBothProtocolsGetsGRPCAndJSON(t *testing.T) {
	m, config := newSecureMember(t)
	config.NextProtos = []string{"http/1.1", "h2"}
	m.conn = m.dial(grpc.WithTransportCredentials(credentials.NewTLS(config)))
	m.KVClient = pb.NewKVClient(m.conn)
	w := m.watch(m.ctx)
	w.expect(w.create(&pb.WatchCreateRequest{Key: []byte("k")}), "0@1 created")
	m.put("k", "v")
	w.expect(w.next(), "0@2 PUT:k")
	browser := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
	defer browser.CloseIdleConnections()
	answer := must((&http.Client{Transport: browser}).Post("https://"+m.address+"/v3/watch", "",
		strings.NewReader(`{"create_request":{"key":"aw=="}}`)))
	defer answer.Body.Close()
	if line := must(bufio.NewReader(answer.Body).ReadString('\n')); answer.ProtoMajor != 2 ||
		!strings.Contains(line, "created") {
		t.Errorf("JSON watch = %s %s, want a created response over HTTP/2", answer.Proto, line)
	}
}

func TestIdlePingsAreAnswered(t *testing.T) {
	m, config := newSecureMember(t)
	config.NextProtos = []string{"h2"}
	conn := must(tls.Dial("tcp", m.address, config))
	defer conn.Close()
	must(io.WriteString(conn, http2.ClientPreface))
	frames := http2.NewFramer(conn, conn)
	testutil.Must(t, frames.WriteSettings())
	for range 10 {
		testutil.Must(t, frames.WritePing(false, [8]byte{}))
		for answered := false; !answered; {
			frame, err := frames.ReadFrame()
			if _, ends := frame.(*http2.GoAwayFrame); ends || err != nil {
				t.Fatal(frame, err)
			}
			_, answered = frame.(*http2.PingFrame)
		}
	}
}

func TestCompressedCallIsAnswered(t *testing.T) {
	m := newMember(t)
	must(m.Put(m.ctx, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1<<20)}, grpc.UseCompressor("gzip")))
	if got := must(m.Range(m.ctx, allKeysRequest(), grpc.UseCompressor("gzip"))); len(got.Kvs[0].Value) != 1<<20 {
		t.Errorf("the value has %d bytes, want 1 MiB", len(got.Kvs[0].Value))
	}
}

func TestGatewaySendsAMessageAsOneChunk(t *testing.T) {
	m := newMember(t)
	value := strings.Repeat("v", 300<<10)
	m.put("k", value)
	conn := must(net.Dial("tcp", m.address))
	defer conn.Close()
	const body = `{"create_request":{"key":"aw==","start_revision":1}}`
	must(fmt.Fprintf(conn, "POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	in := bufio.NewReader(conn)
	for must(in.ReadString('\n')) != "\r\n" {
	}
	for chunk := []byte{}; !strings.Contains(string(chunk), base64.StdEncoding.EncodeToString([]byte(value))); {
		var size int
		must(fmt.Fscanf(in, "%x\n", &size))
		chunk = make([]byte, size+len("\r\n"))
		if must(io.ReadFull(in, chunk)); !json.Valid(chunk) {
			t.Fatalf("a chunk of %d bytes is not a whole message", size)
		}
	}
}

func TestHealthChecksHaveEtcdsNames(t *testing.T) {
	m := newMember(t)
	now := *m.CurrentStatus.Load()
	now.Leader = ""
	m.CurrentStatus.Store(&now)
	for path, want := range map[string]string{
		"/health":                           `503 {"health":"false","reason":"RAFT NO LEADER"}`,
		"/health?serializable=true":         `200 {"health":"true"`,
		"/livez?verbose":                    "200 [+]serializable_read ok\nok\n",
		"/livez/serializable_read":          "200 ok\n",
		"/readyz":                           "503 [+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable",
		"/readyz?exclude=linearizable_read": "200 ok\n",
		"/readyz/linearizable_read":         "503 [-]linearizable_read failed",
		"/readyz/non_learner":               "200 ok\n",
		"/readyz/other":                     "404 ",
	} {
		if code, body := m.request("GET", path, ""); !strings.HasPrefix(fmt.Sprint(code, " ", body), want) {
			t.Errorf("GET %s = %d %q, want the prefix %q", path, code, body, want)
		}
	}
}

func TestLeaseIDsAreLargeAndDifferAmongClusters(t *testing.T) {
	grant := func() int64 {
		m := newMember(t)
		return must(pb.NewLeaseClient(m.conn).LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 60})).ID
	}
	if a, b := grant(), grant(); a == b || min(a, b) < 1<<62 {
		t.Errorf("first lease ids = %d and %d, want different ids of at least 2^62", a, b)
	}
}

func TestLeasesOfOneMemberAreListedInTheOrderOfTheirGrants(t *testing.T) {
	m := newMember(t)
	leases := pb.NewLeaseClient(m.conn)
	var granted, listed []int64
	for range 20 {
		granted = append(granted, must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 60})).ID)
	}
	for _, l := range must(leases.LeaseLeases(m.ctx, &pb.LeaseLeasesRequest{})).Leases {
		listed = append(listed, l.ID)
	}
	if !slices.Equal(listed, granted) {
		t.Errorf("granted %v, listed %v", granted, listed)
	}
}

func TestGrantAvoidsAnIDThatACallerHasChosen(t *testing.T) {
	m := newMember(t)
	grant := func(id int64) int64 {
		return must(pb.NewLeaseClient(m.conn).LeaseGrant(m.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 60})).ID
	}
	first := grant(0)
	grant(first + 2)
	grant(first + 3)
	for range 3 {
		if id := grant(0); id == first+2 || id == first+3 {
			t.Errorf("the id %d is granted twice", id)
		}
	}
}

func TestStoppedMemberIsListedUntilRemoved(t *testing.T) {
	m := newMember(t)
	before := m.CurrentStatus.Load()
	now := *before
	// Add a member that is not running (Away) before the real one. Its URL is a placeholder.
	now.Members = slices.Concat([]edge.Member{{ID: "client0", URL: "http://127.0.0.1:1", Away: true}}, now.Members)
	m.CurrentStatus.Store(&now)
	m.RemoveMember = func(paxos.NodeID) { m.CurrentStatus.Store(before) }
	cluster := pb.NewClusterClient(m.conn)
	list := must(cluster.MemberList(m.ctx, &pb.MemberListRequest{})).Members
	if leader := must(pb.NewMaintenanceClient(m.conn).Status(m.ctx, &pb.StatusRequest{})).Leader; len(list) != 2 ||
		leader != list[1].ID {
		t.Fatalf("members = %v with the leader %d, want two, led by the running one", list, leader)
	}
	remove := func(ctx context.Context, id uint64) (*pb.MemberRemoveResponse, error) {
		return cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
	}
	if _, err := remove(m.ctx, list[1].ID); status.Code(err) != codes.Unimplemented {
		t.Errorf("removing a running member = %v, want Unimplemented", err)
	}
	if left := must(remove(m.ctx, list[0].ID)).Members; len(left) != 1 {
		t.Errorf("members after the removal = %v, want one", left)
	}
	if _, err := remove(m.ctx, list[0].ID); !errors.Is(err, rpctypes.ErrGRPCMemberNotFound) {
		t.Errorf("removing the member again = %v, want ErrGRPCMemberNotFound", err)
	}
}
