package etcd_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/websocket"

	"paxos/internal/base/budget"
	"paxos/internal/frontend/etcd"
	"paxos/test/support/testutil"
)

func TestGatewayAnswersOverWebSockets(t *testing.T) {
	m := newMember(t, func(s *etcd.Server) { s.Refuse = http.NewCrossOriginProtection().Check })
	auth := pb.NewAuthClient(m.conn)
	enableUsers(m.ctx, auth)
	token := must(auth.Authenticate(m.ctx, &pb.AuthenticateRequest{Name: "root", Password: "secret"})).Token
	call := func(path, request string, protocols ...string) *websocket.Conn {
		config := must(websocket.NewConfig("ws://"+m.address+path, "http://"+m.address))
		config.Protocol = protocols
		conn := must(config.DialContext(m.ctx))
		t.Cleanup(func() { _ = conn.Close() })
		testutil.Must(t, conn.SetDeadline(time.Now().Add(2*time.Minute)), websocket.Message.Send(conn, request))
		return conn
	}
	wantMessage := func(conn *websocket.Conn, want string) {
		t.Helper()
		var got string
		if err := websocket.Message.Receive(conn, &got); err != nil || !strings.Contains(got, want) {
			t.Fatalf("got %q and %v, want %q", got, err, want)
		}
	}
	const put = `{"key":"aw==","value":"dg=="}`
	watch := call("/v3/watch", `{"create_request":{"key":"aw=="}}`, "Bearer", token)
	wantMessage(watch, "created")
	wantMessage(call("/v3/kv/put", put), "user name is empty")
	wantMessage(call("/v3/kv/put", "no JSON", "Bearer", token), `"code":3`)
	wantMessage(call("/v3/kv/put", put, "Bearer", token), "revision")
	wantMessage(watch, "dg==")
	large := ` {"other":{"a":"\"}\\"},"key":"bA==","value":"` + strings.Repeat("dnZ2", 100<<10) + `"}`
	wantMessage(call("/v3/kv/put", large, "Bearer", token), "revision")
	testutil.Must(t, watch.Close())
	testutil.Until(t, "the watch ends", func() bool {
		_, page := m.request("GET", "/metrics", "")
		return strings.Contains(page, `grpc_code="Canceled",grpc_method="Watch"`)
	})
	if _, err := websocket.Dial("ws://"+m.address+"/v3/kv/put", "", "http://site.example"); err == nil {
		t.Error("a page of another site gets a socket")
	}
}

func TestUnfinishedRequestOverAWebSocketHoldsBudget(t *testing.T) {
	const size = 200 << 10
	m := newMember(t)
	b := m.Store.Budget
	for path, account := range map[string]*budget.Account{"/v3/kv/put": b.Memory, "/v3/watch": b.Open} {
		conn := must(websocket.Dial("ws://"+m.address+path, "", "http://"+m.address))
		testutil.Must(t, websocket.Message.Send(conn, `{"key":"`+strings.Repeat("a", size)))
		testutil.Until(t, path+" reserves", func() bool { return account.Status().Held >= size })
		testutil.Must(t, conn.Close())
		testutil.Until(t, path+" releases", func() bool { return account.Status().Held < size })
	}
}
