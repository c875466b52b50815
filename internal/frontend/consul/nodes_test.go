package consul

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/consul/api"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
)

// These tests concern the nodes of the catalog of services. A testNode is a client service with Consul's API.
// n.register adds an instance of the service "web" on the caller's node. n.expect(status, text, method, path, body)
// sends a request, and checks its status and a part of the answer. n.expectWakes(path, body, names) sends a PUT, and
// checks that it wakes exactly the named long polls (see blockingReads).

const (
	externalPath    = "/v1/catalog/register"
	maintenancePath = "/v1/agent/maintenance?enable="
)

func (n *testNode) expectPassing(want string) {
	n.t.Helper()
	if got := n.instanceIDs("", true, ""); got != want {
		n.t.Errorf("the passing instances are %q, want %q", got, want)
	}
}

func TestAgentSelfNamesTheCallersNode(t *testing.T) {
	n := newNode(t)
	name, err := n.client.Agent().NodeName()
	n.must(err)
	n.expect(200, `"Node":"`+name+`"`, "GET", "/v1/catalog/node/"+name, "")
	n.expect(200, `"Node":"`+name+`"`, "GET", "/v1/catalog/nodes", "")
	n.register("a")
	n.expect(200, `"Services":[{"ID":"a"`, "GET", "/v1/catalog/node-services/"+name, "")
	n.expect(200, "service:a", "GET", "/v1/health/node/"+name, "")
	n.expect(200, n.createSession(api.SessionEntry{}), "GET", "/v1/session/node/"+name, "")
}

func TestAgentReportsTheHealthOfItsServices(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.register("b")
	n.must(n.client.Agent().UpdateTTL("service:b", "", "warn"))
	n.expect(200, `{"ID":"a"`, "GET", "/v1/agent/service/a", "")
	n.expect(404, "unknown service", "GET", "/v1/agent/service/c", "")
	n.expect(200, `{"AggregatedStatus":"passing"`, "GET", "/v1/agent/health/service/id/a", "")
	n.expect(429, `[{"AggregatedStatus":"passing"`, "GET", "/v1/agent/health/service/name/web", "")
	n.expect(404, "", "GET", "/v1/agent/health/service/name/db", "")
	n.must(n.client.Agent().UpdateTTL("service:a", "", "fail"))
	n.expect(503, "critical", "GET", "/v1/agent/health/service/name/web?format=text", "")
}

func TestNodeMaintenanceDrainsOneHost(t *testing.T) {
	n := newNode(t)
	other := catalog.Caller{Node: n.Catalog.NodeOf("10.0.0.7:1")}
	_, err := n.Catalog.Register(t.Context(), other, catalog.Registration{Definition: catalog.Definition{Name: "web"}})
	n.must(err)
	n.register("a")
	n.expectWakes("agent/maintenance?enable=true&reason=kernel", "", "health node-checks any critical")
	n.expectWakes("agent/maintenance?enable=true&reason=other", "", "")
	n.expectPassing("web@10.0.0.7")
	n.must(n.client.Agent().ServiceDeregister("a"))
	n.expect(200, `"Notes":"kernel"`, "GET", "/v1/agent/checks", "")
	n.register("a")
	n.register("b")
	n.expectPassing("web@10.0.0.7")
	n.must(n.client.Agent().EnableServiceMaintenance("b", ""))
	n.expectWakes("agent/maintenance?enable=false", "", "health node-checks any critical")
	n.expectPassing("web@10.0.0.7 a@127.0.0.1")
	n.expect(400, "enable", "PUT", maintenancePath, "")
}

func TestNodeMaintenanceReachesConcurrentRegistrations(t *testing.T) {
	n := newNode(t)
	for round := range 10 {
		var both sync.WaitGroup
		both.Go(func() { n.expect(200, "", "PUT", maintenancePath+fmt.Sprint(round%2 == 1), "") })
		n.register(fmt.Sprint(round))
		both.Wait()
		if got, want := len(strings.Fields(n.instanceIDs("", true, ""))), (round+1)*(1-round%2); got != want {
			t.Fatalf("round %d: %d instances pass, want %d", round, got, want)
		}
	}
}

func TestCatalogRegisterKeepsExternalServices(t *testing.T) {
	n := newNode(t)
	const first = `{"Node":"RDS","Address":"db.example.com","NodeMeta":{"external":"true"},"Service":{"Service":"web"},
		"Check":{"Name":"up","ServiceID":"web","Status":"passing","Definition":{"tcp":"db:5432","interval":"5s"}}}`
	n.expectWakes("catalog/register", first, "names web nodes health checks any")
	before := n.Store.Revision()
	if n.expect(200, "true", "PUT", externalPath, first); n.Store.Revision() != before {
		t.Error("the same registration has changed the store")
	}
	n.expectPassing("web@db.example.com")
	n.expect(200, `{"web":[]}`, "GET", "/v1/catalog/services?node-meta=external:true", "")
	n.expectWakes("catalog/register", `{"Node":"RDS","Address":"10.0.0.9"}`, "web nodes health")
	n.expectPassing("web@10.0.0.9")
	for _, check := range []string{`"Name":"up","ServiceID":"web"`, `"Name":"up"`} {
		n.expect(200, "true", "PUT", externalPath, `{"Node":"rds","SkipNodeUpdate":true,"Check":{`+check+`}}`)
		n.expectPassing("")
		n.expect(200, "true", "PUT", "/v1/catalog/deregister", `{"Node":"rds","CheckID":"up"}`)
		n.expectPassing("web@10.0.0.9")
	}
	n.expectWakes("catalog/deregister", `{"Node":"RDS","ServiceID":"web"}`, "names web health")
	n.expect(200, `"Node":"RDS"`, "GET", "/v1/catalog/node/rds", "")
	n.expectWakes("catalog/deregister", `{"Node":"RDS"}`, "nodes")
	if left := n.countAnnotations(kv.Catalog) + n.countAnnotations(kv.Public); left != 0 {
		t.Errorf("%d keys of the catalog are left, want 0", left)
	}
}

func TestCatalogRegisterRefusesBadInputWithoutEffect(t *testing.T) {
	n := newNode(t)
	for fields, want := range map[string]string{
		`"Node":""`:                               "field Node",
		`"Address":""`:                            "field Address",
		`"Address":"db:5432"`:                     "field Address",
		`"Datacenter":"dc2"`:                      "Invalid dc",
		`"Service":{"ID":"a"}`:                    "field Service",
		`"Service":{"Service":"a","Port":-1}`:     "field Port",
		`"Check":{"Name":"c","Status":"up"}`:      "field Status",
		`"Check":{"Name":"c","Node":"other"}`:     "field Node",
		`"Check":{"Name":"c","ServiceID":"none"}`: "field ServiceID",
	} {
		n.expect(400, want, "PUT", externalPath, `{"Node":"n","Address":"10.0.0.9",`+fields+`}`)
	}
	n.expect(413, "node", "PUT", externalPath,
		`{"Node":"n","Address":"n","NodeMeta":{"a":"`+strings.Repeat("x", 20000)+`"}}`)
	if n.countAnnotations(kv.Catalog) != 0 {
		t.Error("a refused request has changed the store")
	}
}

func TestListsShowTheServicesThatAUserMayRead(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.expect(200, "", "PUT", registerPath, `{"Name":"secret","Check":{"TTL":"1h"}}`)
	n.expect(200, "", "PUT", maintenancePath+"true", "")
	authHeader := n.enableUsers()
	for _, grant := range [][2]string{{"ann", "web/"}, {"ann", "w"}, {"ann", "cache/"}, {"bob", "secret/"}} {
		_, err := n.Store.DoWithRetries(t.Context(), asRoot, kv.GrantPermission{
			Role:       grant[0],
			Permission: kv.Permission{Span: kv.Prefix("_catalog/s/" + grant[1]), Access: kv.MayReadWrite},
		})
		n.must(err)
	}
	for _, path := range []string{"agent/services", "agent/checks", "agent/service/a", "catalog/services",
		"catalog/node/ip-127-0-0-1", "health/node/ip-127-0-0-1", "health/state/any"} {
		if _, body := n.call("GET", "/v1/"+path, "", authHeader("ann")...); !strings.Contains(body, `"web"`) ||
			strings.Contains(body, "secret") {
			t.Errorf("%s = %s, want the service web and not the service secret", path, body)
		}
	}
	before := n.readIndex("health/state/any", authHeader("ann")...)
	n.expect(200, "", "PUT", "/v1/agent/check/pass/service:secret", "", authHeader("bob")...)
	if n.wakes("health/state/any", before, authHeader("ann")...) ||
		!n.wakes("health/state/any", before, authHeader("bob")...) {
		t.Error("a change must wake exactly the user who may read it")
	}
	n.expect(403, "", "PUT", maintenancePath+"false", "", authHeader("ann")...)
	n.expect(403, "", "PUT", maintenancePath+"true", "", authHeader("ann")...)
	n.expect(403, "", "PUT", externalPath,
		`{"Node":"n","Address":"n","Service":{"Service":"web"}}`, authHeader("ann")...)
	n.expect(200, "", "PUT", registerPath, `{"Name":"cache"}`, authHeader("ann")...)
	n.expect(200, "_node_maintenance", "GET", "/v1/health/service/cache", "", authHeader("ann")...)
}

func TestCatalogRegisterAsksOneQuorum(t *testing.T) {
	n := newNode(t)
	const body = `{"Node":"n","Address":"10.0.0.1","Service":{"Service":"web","Port":%d}}`
	n.expect(200, "true", "PUT", externalPath, fmt.Sprintf(body, 80))
	var reads []store.Read
	n.onQuery.Store(new(func(read store.Read, _ *store.Query) { reads = append(reads, read) }))
	n.expect(200, "true", "PUT", externalPath, fmt.Sprintf(body, 81))
	if len(reads) != 2 || !needsQuorum(reads[0], nil) || reads[1].Consistency != store.Session || reads[1].Seen == 0 {
		t.Errorf("reads = %+v, want a linearizable one, and then one of a state that is at least as new", reads)
	}
	n.expect(200, `"ServicePort":81`, "GET", "/v1/catalog/service/web", "")
}
