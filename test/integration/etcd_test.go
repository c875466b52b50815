//go:build release

package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
)

// gatewayPost sends a request to etcd's JSON gateway at the nth client service, as the cluster's user.
func (c *cluster) gatewayPost(n int, path string, request map[string]any) *http.Response {
	c.t.Helper()
	body, err := json.Marshal(request)
	c.must(err)
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost,
		"https://"+c.NodesWithRole(paxos.ClientRole)[n].Etcd+"/v3/"+path, bytes.NewReader(body))
	c.must(err)
	r.Header.Set("Authorization", c.Authorization)
	if request["needs_leader"] != nil { // the tests' own field, which the gateway ignores
		r.Header.Set("Grpc-Metadata-Hasleader", "true")
	}
	httpClient := *c.HTTP
	httpClient.Timeout = 2 * time.Minute
	response, err := httpClient.Do(r)
	c.must(err)
	c.t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

// gatewayResponseHas sends a request to the gateway, and reports whether the response contains text.
func (c *cluster) gatewayResponseHas(n int, path string, request map[string]any, text string) bool {
	c.t.Helper()
	answer, err := io.ReadAll(c.gatewayPost(n, path, request).Body)
	c.must(err)
	return strings.Contains(string(answer), text)
}

// The cluster has TLS and a user, so that queries carry tokens.
func TestEtcdAPISurvivesLostLearnersAndReportsALostQuorum(t *testing.T) {
	t.Parallel()
	c, key := startSecure(t, "k"), []byte("k\xff")
	c.Within(5*time.Second, "client1 lists client2", func() bool {
		return c.gatewayResponseHas(0, "cluster/member/list", map[string]any{},
			"https://"+c.NodesWithRole(paxos.ClientRole)[1].Etcd)
	})
	if !c.gatewayResponseHas(0, "kv/range", map[string]any{"key": []byte("other")}, "etcdserver: permission denied") {
		t.Error("the user can read a key outside their prefix")
	}
	watch := json.NewDecoder(c.gatewayPost(0, "watch",
		map[string]any{"create_request": map[string]any{"key": key}}).Body)
	var message struct {
		Result struct {
			Events []struct{ KV struct{ Key, Value []byte } }
		}
	}
	c.must(watch.Decode(&message))
	for i, learner := range c.IDs(paxos.LearnerRole) {
		c.must(c.Pause(learner))
		value := bytes.Repeat([]byte{byte(i)}, 1+i*1_400_000)
		if !c.gatewayResponseHas(1, "kv/put", map[string]any{"key": key, "value": value}, `"revision"`) ||
			!c.gatewayResponseHas(0, "kv/range", map[string]any{"key": key}, fmt.Sprintf(`"version":"%d"`, i+1)) {
			t.Fatalf("a put cannot be read back while %s is paused", learner)
		}
		c.must(watch.Decode(&message))
		e := message.Result.Events
		if len(e) != 1 || !bytes.Equal(e[0].KV.Key, key) || !bytes.Equal(e[0].KV.Value, value) {
			t.Fatalf("the watch returned %d unexpected events while %s is paused", len(e), learner)
		}
		c.must(c.Resume(learner))
	}
	c.must(c.Kill(c.IDs(paxos.AcceptorRole)[:2]...))
	c.Within(5*time.Second, "nobody leads", func() bool {
		request := map[string]any{"key": key, "serializable": true, "needs_leader": true}
		return c.gatewayResponseHas(0, "kv/range", request, "etcdserver: no leader")
	})
	if !c.gatewayResponseHas(0, "kv/range", map[string]any{"key": key, "serializable": true}, `"version":"2"`) {
		t.Error("a serializable read fails without a quorum, want it to succeed")
	}
}
