package consul

import (
	"net/http"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// n.expect(status, text, method, path, body) sends a request to a test node, and checks its status and that the answer
// contains the text.

func TestOtherDatacentersAndNamespacesAreRefused(t *testing.T) {
	n := newNode(t)
	n.expect(200, "true", "PUT", "/v1/kv/app/a?dc=DC1&ns=default&partition=default", "kept")
	for _, otherScope := range []string{"dc=dc2", "datacenter=dc2", "peer=other", "ns=team", "partition=team",
		"sameness-group=g", "dc=dc1&dc=dc2"} {
		for _, route := range n.server.routes {
			n.expect(400, "Invalid", route.method, route.path+"?recurse&"+otherScope, "")
		}
	}
	for _, field := range []string{`"Namespace":"team"`, `"Partition":"team"`} {
		n.expect(400, "Invalid", "PUT", "/v1/txn", `[{"KV":{"Verb":"delete-tree","Key":"app/",`+field+`}}]`)
		n.expect(400, "Invalid", "PUT", "/v1/session/create", `{`+field+`}`)
		n.expect(400, "Invalid", "PUT", "/v1/agent/service/register", `{"Name":"web",`+field+`}`)
		n.expect(400, "Invalid", "PUT", "/v1/catalog/deregister", `{"Node":"db",`+field+`}`)
	}
	team := n.clientWith(api.Config{})
	team.SetHeaders(http.Header{"X-Consul-Namespace": {"team"}})
	if _, err := team.KV().DeleteTree("app/", nil); err == nil {
		t.Error("a request whose header names another namespace was accepted")
	}
	n.expect(200, "kept", "GET", "/v1/kv/app/a?raw", "")
}

func TestClusterRoutesNameTheProposers(t *testing.T) {
	n := newNode(t)
	self, err := n.client.Agent().Self()
	if n.must(err); self["Config"]["Version"] != consulVersion || self["Stats"]["build"] == nil {
		t.Errorf("agent/self = %v, want Consul's version and build statistics", self)
	}
	members, err := n.client.Agent().Members(false)
	if n.must(err); len(members) != 1 || members[0].Name != "proposer1" || members[0].Port != 3001 {
		t.Errorf("members = %+v, want only proposer1", members)
	}
	raft, err := n.client.Operator().RaftGetConfiguration(nil)
	if n.must(err); len(raft.Servers) != 1 || !raft.Servers[0].Leader {
		t.Errorf("servers = %+v, want one that leads", raft.Servers)
	}
}

// Consul's long poll for one service instance waits on a hash of the instance, not on an index. It must return when
// that instance changes, but not when another service does.
func TestReadOfOneInstanceWaitsForAnotherHash(t *testing.T) {
	n := newNode(t)
	agent := n.client.Agent()
	n.must(agent.ServiceRegister(&api.AgentServiceRegistration{Name: "web", Port: 80}))
	first, meta, err := agent.Service("web", nil)
	if n.must(err); first.ContentHash == "" || meta.LastContentHash != first.ContentHash {
		t.Fatalf("hash in the body %q and in the header %q, want them equal and not empty",
			first.ContentHash, meta.LastContentHash)
	}
	changes := []*api.AgentServiceRegistration{{Name: "other"}, {Name: "web", Port: 81}}
	var change func() error
	change = func() error { // makes the next change after each read of the store
		next := changes[0]
		if changes = changes[1:]; len(changes) > 0 {
			defer n.afterRead.Store(&change)
		}
		return agent.ServiceRegister(next)
	}
	n.afterRead.Store(&change)
	next, _, err := agent.Service("web", &api.QueryOptions{WaitHash: first.ContentHash, WaitTime: testTimeout})
	if n.must(err); next.Port != 81 || next.ContentHash == first.ContentHash {
		t.Errorf("the long poll returned %+v, want port 81 and a new hash", next)
	}
	same, _, err := agent.Service("web", &api.QueryOptions{WaitHash: next.ContentHash, WaitTime: time.Millisecond})
	if n.must(err); same.ContentHash != next.ContentHash {
		t.Errorf("a long poll without a change returned %+v, want the same hash", same)
	}
}
