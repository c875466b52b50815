package consul

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
)

// readIndex returns the index with which a read is answered.
func (n *testNode) readIndex(path string, header ...string) string {
	n.t.Helper()
	response, body := n.call("GET", "/v1/"+path, "", header...)
	if response.StatusCode != 200 {
		n.t.Fatalf("%s: %s: %s", path, response.Status, body)
	}
	return response.Header.Get("X-Consul-Index")
}

// wakes reports whether a blocking read returns because of a change after an index, rather than at its timeout.
func (n *testNode) wakes(path, index string, header ...string) bool {
	n.t.Helper()
	return n.readIndex(path+"?wait=1ns&index="+index, header...) != index
}

// blockingReads gives a short name to each route whose long polls the tests check.
var blockingReads = map[string]string{
	"names": "catalog/services", "web": "catalog/service/web", "nodes": "catalog/nodes",
	"node": "catalog/node/ip-127-0-0-1", "health": "health/service/web", "checks": "health/checks/web",
	"node-checks": "health/node/ip-127-0-0-1", "any": "health/state/any", "critical": "health/state/critical",
}

// expectWakes sends a PUT, and checks that it wakes exactly the blockingReads whose keys are listed in names.
func (n *testNode) expectWakes(path, body, names string) {
	n.t.Helper()
	before := n.readIndex("catalog/services")
	n.expect(200, "", "PUT", "/v1/"+path, body)
	for name, read := range blockingReads {
		if got, want := n.wakes(read, before), slices.Contains(strings.Fields(names), name); got != want {
			n.t.Errorf("%s %s: the reader of %s wakes: %v, want %v", path, body, read, got, want)
		}
	}
}

func TestBlockingReadsWakeOnlyForWhatTheirRouteShows(t *testing.T) {
	n := newNode(t)
	n.register("a")
	const register, ofChecks = "agent/service/register", " health checks node-checks any"
	n.expectWakes("agent/check/pass/service:a?note=new", "", "")
	n.expectWakes("agent/check/update/service:a", `{"Status":"passing","Output":"newer"}`, "")
	n.expect(200, `"Output":"newer"`, "GET", "/v1/health/checks/web", "")
	n.expectWakes("agent/check/warn/service:a", "", ofChecks)
	n.expectWakes("agent/check/fail/service:a", "", "critical"+ofChecks)
	n.expectWakes("agent/check/fail/service:a?note=still", "", "")
	n.expectWakes(register, `{"Name":"web","ID":"a","Port":81}`, "names web node health")
	n.expectWakes(register, `{"Name":"db"}`, "names node")
	n.expectWakes("agent/check/register", `{"Name":"c","ServiceID":"db","TTL":"1h","Status":"passing"}`,
		"node-checks any")
	n.expectWakes("agent/check/register", `{"Name":"c","ServiceID":"db","TTL":"2h"}`, "")
	n.expectWakes("agent/service/maintenance/a?enable=true", "", "critical"+ofChecks)
	n.expectWakes("agent/service/deregister/a", "", "names web node critical"+ofChecks)
}

func TestBlockingReadKeepsWaitingAfterOtherChanges(t *testing.T) {
	n := newNode(t)
	n.register("a")
	var found api.HealthChecks
	wait := n.startBlockingRead(func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
		found, meta, err = n.client.Health().State("critical", o)
		return meta, err
	}, uint64(n.Store.Revision()))
	for _, change := range []string{"pass/service:a?note=1", "warn/service:a", "warn/service:a?note=2",
		"fail/service:a"} {
		n.expect(200, "", "PUT", "/v1/agent/check/"+change, "")
	}
	if wait(); len(found) != 1 {
		t.Errorf("the read returned %d critical checks, want 1", len(found))
	}
}
