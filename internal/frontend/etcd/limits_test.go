package etcd_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/internal/base/budget"
	"paxos/test/support/testutil"
)

func TestGatewayAnswersEveryInvalidRequestOfAStream(t *testing.T) {
	m := newMember(t)
	for _, body := range []string{`{"create_request":{"key":"` + strings.Repeat("A", 10<<20) + `"}}`, `{"crea`,
		`{"create_request":{"key":"no base64"}}`} {
		if code, answer := m.request("POST", "/v3/watch", body); code != http.StatusBadRequest {
			t.Errorf("watch with %.40s = %d %s, want 400", body, code, answer)
		}
	}
	requests, send := io.Pipe()
	defer send.Close()
	go io.WriteString(send, `{"create_request":{"key":"aw=="}}`)
	answer := must(http.Post("http://"+m.address+"/v3/watch", "", requests))
	defer answer.Body.Close()
	lines := bufio.NewReader(answer.Body)
	must(lines.ReadString('\n'))
	must(io.WriteString(send, `{"create_request":7}`))
	if last := must(lines.ReadString('\n')); !strings.Contains(last, `"code":3`) {
		t.Errorf("answer to the second request = %s, want code 3 (InvalidArgument)", last)
	}
}

func TestGatewayAuthenticatesBeforeItReadsTheBody(t *testing.T) {
	m := newMember(t)
	enableUsers(m.ctx, pb.NewAuthClient(m.conn))
	m.request("POST", "/v3/kv/range", `{"key":"aw=="}`) // makes the member notice that users are enabled
	body := `{"key":"aw==","value":"` + strings.Repeat("A", 1<<20) + `"}`
	blocker := &budget.Hold{Account: m.Store.Budget.Memory}
	blocker.Force(1 << 30) // fills the budget: reading the body would wait, and then fail with "too many requests"
	if _, answer := m.request("POST", "/v3/kv/put", body); !strings.Contains(answer, "user name is empty") {
		t.Error(answer)
	}
	token := must(pb.NewAuthClient(m.conn).Authenticate(m.ctx,
		&pb.AuthenticateRequest{Name: "root", Password: "secret"}))
	var sending sync.WaitGroup
	defer sending.Wait()
	defer blocker.Release()
	sending.Go(func() {
		if code, answer := m.request("POST", "/v3/kv/put", body, "Authorization", token.Token); code != 200 {
			t.Error(code, answer)
		}
	})
	testutil.Until(t, "the user's body waits for room", blocker.Account.HasWaiters)
}
