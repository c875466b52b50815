package consul

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
)

// A testNode is a client service with Consul's API and an in-memory store. n.expect(status, text, method, path, body)
// sends a request, and checks its status and that the answer contains the text.

const registerPath = "/v1/agent/service/register"

// register registers an instance of the service "web", with a passing TTL check whose ID is "service:" + id.
func (n *testNode) register(id string, tags ...string) {
	n.t.Helper()
	n.must(n.client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		Name: "web", ID: id, Port: 80, Tags: tags, Meta: map[string]string{"id": id},
		Check: &api.AgentServiceCheck{TTL: "1h", Status: "passing"},
	}))
}

// instanceIDs returns the selected instances of the service "web", each as ID@ADDRESS with its node's address.
func (n *testNode) instanceIDs(tag string, passing bool, filter string) string {
	n.t.Helper()
	list, _, err := n.client.Health().Service("WEB", tag, passing, &api.QueryOptions{Filter: filter})
	n.must(err)
	var ids []string
	for _, e := range list {
		ids = append(ids, e.Service.ID+"@"+e.Node.Address)
	}
	return strings.Join(ids, " ")
}

func TestServicesAreSelectedByTagHealthAndFilter(t *testing.T) {
	n := newNode(t)
	n.register("a/1", "blue")
	n.register("b", "blue", "v2")
	other := catalog.Caller{Node: n.Catalog.NodeOf("10.0.0.7:1")}
	sameID := catalog.Definition{Name: "web", ID: "b"}
	_, err := n.Catalog.Register(t.Context(), other, catalog.Registration{Definition: sameID})
	n.must(err)
	n.must(n.client.Agent().UpdateTTL("service:a/1", "slow", "warn"))
	for _, c := range [][2]string{
		{n.instanceIDs("", false, ""), "b@10.0.0.7 a/1@127.0.0.1 b@127.0.0.1"},
		{n.instanceIDs("Blue", false, ""), "a/1@127.0.0.1 b@127.0.0.1"},
		{n.instanceIDs("", true, ""), "b@10.0.0.7 b@127.0.0.1"},
		{n.instanceIDs("", false, `"v2" in Service.Tags or Service.Meta.id == "a/1"`), "a/1@127.0.0.1 b@127.0.0.1"},
		{n.instanceIDs("", false, `any Checks as c { c.Status == warning }`), "a/1@127.0.0.1"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
	n.expect(200, `{"web":["blue","v2"]}`, "GET", "/v1/catalog/services?dc=dc1", "")
	n.expect(200, `{}`, "GET", "/v1/catalog/services?node-meta=a:b", "")
	n.expect(404, "", "GET", "/v1/kv/_catalog?recurse", "")
	n.expect(200, "true", "DELETE", "/v1/kv/?recurse", "")

	n.must(n.client.Agent().ServiceDeregister("b"))
	if got := n.instanceIDs("", false, ""); got != "b@10.0.0.7 a/1@127.0.0.1" {
		t.Errorf("instances after one host deregistered b = %q, want the other host's b to remain", got)
	}
	_, err = n.client.Catalog().Deregister(&api.CatalogDeregistration{Node: other.Node.Name}, nil)
	n.must(err)
	n.expect(200, "null", "GET", "/v1/catalog/node/"+other.Node.Name, "")
}

func TestBlockingReadOfAServiceWakesOnlyForItsChanges(t *testing.T) {
	n := newNode(t)
	n.register("a")
	var status string
	read := func(o *api.QueryOptions) (*api.QueryMeta, error) {
		list, meta, err := n.client.Health().Service("web", "", false, o)
		if status = "gone"; len(list) > 0 {
			status = list[0].Checks.AggregatedStatus()
		}
		return meta, err
	}
	meta, err := read(nil)
	n.must(err)
	index := meta.LastIndex
	for _, c := range [][2]string{{"check/fail/service:a", "critical"}, {"service/deregister/a", "gone"}} {
		wait := n.startBlockingRead(read, index)
		// These writes do not change the service, and must not wake the read.
		n.register("a")
		n.expect(200, "", "PUT", registerPath, fmt.Sprintf(`{"name":"web%d"}`, index))
		if c[1] == "critical" {
			n.expect(200, "", "PUT", "/v1/agent/check/pass/service:a", "")
		}
		n.expect(200, "", "PUT", "/v1/agent/"+c[0], "")
		if index = wait(); status != c[1] || index != uint64(n.Store.Revision()) {
			t.Errorf("%s: read = %s at index %d, want %s at the store's revision %d",
				c[0], status, index, c[1], n.Store.Revision())
		}
	}
}

func TestBadRegistrationsNameTheField(t *testing.T) {
	n := newNode(t)
	n.Settings.Catalog.Networks = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} // no checker runs
	n.register("a")
	before := n.Store.Revision()
	for fields, want := range map[string]string{
		`"name":""`: "field Name is missing",
		`"id":"` + strings.Repeat("x", 257) + `"`: "field ID",
		`"port":"80"`:                        "field Port",
		`"port":65536`:                       "field Port",
		`"tags":"blue"`:                      "field Tags",
		`"address":"10.0.0.7:80"`:            "field Address",
		`"address":"10.0.0.256"`:             "field Address",
		`"address":"0.0.0.0"`:                "field Address",
		`"weights":{"warning":1}`:            "field Weights.Passing",
		`"connect":{"native":true}`:          `field "connect"`,
		`"check":{"ttl":"soon"}`:             "field TTL",
		`"check":{"ttl":10}`:                 "field TTL",
		`"check":{"ttl":"1s","status":"ok"}`: "field Status",
		`"check":{"ttl":"1s","timeout":5}`:   "field Timeout",
		`"check":{"name":"n"}`:               "one of the fields TTL, HTTP and TCP",
		`"check":{"args":["sh"]}`:            `field "args"`,
		`"check":{"tcp":"10.0.0.7:80"}`:      "field Interval",

		`"check":{"ttl":"1s","check_id":"service:a"}`:                               "another service",
		`"checks":[{"ttl":"1s","checkid":"c"},{"ttl":"1s","checkid":"c"}]`:          "two checks",
		`"checks":[` + strings.Repeat(`{"ttl":"1s"},`, 16) + `{"ttl":"1s"}]`:        "field Checks",
		`"check":{"interval":"1s","tcp":"10.0.0.7"}`:                                "field TCP",
		`"check":{"interval":"1s","http":"10.0.0.7/health"}`:                        "field HTTP",
		`"check":{"interval":"1s","http":"http://192.0.2.1/"}`:                      "--check-networks",
		`"check":{"interval":"1s","http":"http://10.0.0.7/","method":"POST"}`:       "field Method",
		`"check":{"interval":"1s","http":"http://10.0.0.7/","header":{"a":["\n"]}}`: "field Header",
	} {
		n.expect(400, want, "PUT", registerPath, `{"name":"web",`+fields+`}`)
	}
	n.expect(400, "not a JSON object", "PUT", registerPath, "name=web")
	n.expect(413, "", "PUT", registerPath, `{"name":"web","tags":["`+strings.Repeat("x", catalog.MaxDefinitionBytes)+`"]}`)
	n.expect(400, "ServiceID", "PUT", "/v1/agent/check/register", `{"name":"n","ttl":"1s"}`)
	n.expect(400, "Status", "PUT", "/v1/agent/check/update/service:a", `{"status":"up"}`)
	n.expect(400, "enable", "PUT", "/v1/agent/service/maintenance/a", "")
	n.expect(404, "unknown check ID", "PUT", "/v1/agent/check/pass/a", "")
	n.expect(404, "unknown service ID", "PUT", "/v1/agent/service/deregister/b", "")
	if n.Store.Revision() != before {
		t.Error("a refused request has changed the store")
	}
}

func TestOnlyPythonMayChangeAServiceByGet(t *testing.T) {
	n := newNode(t)
	n.register("a")
	const path = "/v1/agent/service/deregister/a"
	n.expect(405, "use PUT", "GET", path, "", "User-Agent", "Mozilla/5.0")
	n.expect(200, "", "GET", path, "", "User-Agent", "python-requests/2.28.1")
	n.expect(200, "{}", "GET", "/v1/agent/services", "", "User-Agent", "python-requests/2.28.1")
}

func TestBadReadsOfTheCatalogNameTheParameter(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.expect(400, "Invalid dc", "GET", "/v1/health/service/web?dc=dc2", "")
	n.expect(400, "Invalid passing", "GET", "/v1/health/service/web?passing=maybe", "")
	n.expect(400, "Invalid state", "GET", "/v1/health/state/up", "")
	n.expect(400, "Missing name", "GET", "/v1/health/service/", "")
	for _, filter := range []string{"Service ==", "Nothing == 1", "Service.Port == x", "Service.ID matches `(`",
		"Service.Port is empty", "Service.Tags == a", "a in Service.Port", "Service.Port matches a",
		strings.Repeat("(", 100) + "a == 1" + strings.Repeat(")", 100), strings.Repeat("x", maxFilterBytes+1)} {
		n.expect(400, "Invalid filter", "GET", "/v1/health/service/web?filter="+url.QueryEscape(filter), "")
	}
}

func TestCatalogEnforcesRights(t *testing.T) {
	n := newNode(t)
	n.register("a")
	authHeader := n.enableUsers()
	n.expect(403, `all keys from "_catalog/s/"`, "GET", "/v1/catalog/services", "", authHeader("ann")...)
	for role, p := range map[string]kv.Permission{
		"ann":    {Span: kv.Prefix("_catalog/s/web/"), Access: kv.MayReadWrite},
		"bob":    {Span: kv.Prefix("_catalog/s/db/"), Access: kv.MayReadWrite},
		"reader": {Span: kv.Prefix("_catalog/s/"), Access: kv.MayRead},
	} {
		root := store.Caller{Identity: kv.Identity{User: kv.Root}}
		_, err := n.Store.DoWithRetries(t.Context(), root, kv.GrantPermission{Role: role, Permission: p})
		n.must(err)
	}
	n.expect(403, `all keys from "_catalog/s/db/"`, "GET", "/v1/health/service/db", "", authHeader("ann")...)
	n.expect(403, "", "PUT", registerPath, `{"name":"db","check":{"ttl":"1h","status":"passing"}}`,
		authHeader("reader")...)
	leases, err := n.Store.Ask(t.Context(), store.Caller{Identity: kv.Identity{User: kv.Root}}, store.Latest,
		&store.Query{Kind: store.QueryLeases})
	if err != nil || len(leases.Leases) != 1 {
		t.Errorf("leases after a refused registration = %+v, %v; want only that of instance a", leases.Leases, err)
	}
	const same = `{"name":"web","id":"a","port":80,"meta":{"id":"a"}}`
	for _, c := range []struct{ request, body, allowed string }{
		{"GET health/service/web", "", "reader ann"},
		{"GET catalog/services", "", "reader ann bob"},
		{"PUT agent/service/register", same, "ann"},
		{"PUT agent/service/register", `{"name":"db","id":"a"}`, ""},
		{"PUT agent/check/pass/service:a", "", "ann"},
		{"PUT agent/check/fail/service:a", "", "ann"},
		{"PUT agent/service/maintenance/a?enable=false", "", "ann"},
		{"PUT catalog/deregister", `{"node":"ip-127-0-0-1"}`, "ann"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		n.expect(403, "Permission denied", method, "/v1/"+path, c.body)
		for _, user := range []string{"bob", "reader", "ann"} {
			status := 403
			if strings.Contains(c.allowed, user) {
				status = 200
			}
			n.expect(status, "", method, "/v1/"+path, c.body, authHeader(user)...)
		}
	}
}

// FuzzParseService checks that a registration is read or refused, and never panics.
func FuzzParseService(f *testing.F) {
	f.Add(`{"Name":"web","Checks":[{"TTL":"1s"},null,{"http":"http://a/","interval":1000000000,"header":{"a":[]}}]}`)
	f.Fuzz(func(t *testing.T, body string) {
		d, err := parseService([]byte(body))
		for _, c := range d.Checks {
			if err == nil && (c.ID == "" || c.Name == "" || min(c.TTL, c.Interval, c.Timeout) < 0) {
				t.Errorf("accepted the check %+v, want an ID, a name and no negative duration", c)
			}
		}
	})
}
