package foreign

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// catalogServer is a server of the service catalog: a client service, or a real Consul.
type catalogServer struct {
	consulAgent
	dns string
	pid int
}

// startConsul starts count real Consul servers on loopback. The first gets the node name that our catalog uses on
// loopback, ip-127-0-0-1.
func startConsul(t testing.TB, count int) (servers []catalogServer) {
	seed := ports.Free(t)
	for i := range count {
		dir, s, serf := harness.Dir(t), catalogServer{consulAgent: consulAgent(ports.Free(t)), dns: ports.Free(t)}, seed
		if i > 0 {
			serf = ports.Free(t)
		}
		writeFile(t, dir, "consul.json", `{
			"server": true, "bootstrap_expect": %d, "node_name": "ip-127-0-0-%d", "data_dir": "data",
			"bind_addr": "127.0.0.1", "retry_join": [%q], "retry_interval": "1s", "log_level": "warn",
			"disable_update_check": true, "performance": {"raft_multiplier": 1},
			"limits": {"http_max_conns_per_client": 5000},
			"ports": {"http": %s, "dns": %s, "serf_lan": %s, "serf_wan": -1, "server": %s}}`,
			count, i+1, seed, portOf(string(s.consulAgent)), portOf(s.dns), portOf(serf), portOf(ports.Free(t)))
		d := startDaemon(t, installedCommand(context.Background(), t, dir, "consul", "agent",
			"-config-file=consul.json"))
		s.pid = d.cmd.Process.Pid
		servers = append(servers, s)
	}
	for _, s := range servers {
		eventually(t, "Consul has all its servers", func() bool {
			list, err := s.do(timeoutContext(t), "GET catalog/service/consul", "")
			return err == nil && strings.Count(list, `"ServiceID"`) == count
		})
	}
	return servers
}

// TestSameCatalogAsConsul applies the same seeded changes to our catalog and to a real Consul. After each change it
// compares all reads, and which blocking readers wake. (A blocking read passes the index of its last response, and
// waits until the server has a higher one.) normalise removes the intended differences, which docs/guides/services.md
// lists too.
func TestSameCatalogAsConsul(t *testing.T) {
	node := startCluster(t, local.Options{PortOffset: ports.Offset(t)}).NodesWithRole(paxos.ClientRole)[0]
	ours, theirs := catalogServer{consulAgent: consulAgent(node.Consul), dns: node.DNS}, startConsul(t, 1)[0]
	rng, steps := rand.New(rand.NewPCG(testutil.Seed(t), 0)), 2000
	if testing.Short() {
		steps = 120
	}
	ours.mustDo(t, "PUT agent/service/register", `{"Name":"stays"}`) // so that DNS watches the catalog from the start
	theirs.mustDo(t, "PUT agent/service/register", `{"Name":"stays"}`)
	var history []string
	defer func() {
		if t.Failed() {
			t.Logf("the last changes were\n%s", strings.Join(history[max(0, len(history)-30):], "\n"))
		}
	}()
	succeeded, before := 0, awaitSameReads(t, ours, theirs)
	for range steps {
		line, body := randomChange(rng)
		history = append(history, line+" "+body)
		_, errOurs := ours.do(t.Context(), line, body)
		_, errTheirs := theirs.do(t.Context(), line, body)
		if errOurs == nil {
			succeeded++
		}
		// Consul 1.7 answers 200 or 500 for an unknown ID.
		unknown := errOurs != nil && strings.Contains(errOurs.Error(), "404 Not Found")
		if (errOurs == nil) != (errTheirs == nil) && !(unknown && strings.Contains(line, "deregister")) {
			t.Fatalf("our catalog returns %v, but Consul returns %v", errOurs, errTheirs)
		}
		after := awaitSameReads(t, ours, theirs)
		compareWakes(t, ours, theirs, before, after)
		before = after
	}
	if t.Logf("%d of %d changes succeeded", succeeded, steps); succeeded < steps/3 {
		t.Error("fewer than a third of the changes succeeded")
	}
}

func pick[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// randomChange returns a request that changes the catalog. An instance ID always belongs to the same service, and a
// check to the same instance.
func randomChange(rng *rand.Rand) (line, body string) {
	id := pick(rng, "web1", "web/2", "db1")
	check := pick(rng, "service:"+id, "service:"+id+":1", id+"-extra")
	ttl := func() string {
		return fmt.Sprintf(`"TTL":"1h","Notes":%q,"Status":%q`, pick(rng, "", "a note"),
			pick(rng, "", "passing", "warning", "critical"))
	}
	switch rng.IntN(16) {
	case 0, 1, 2:
		return "PUT agent/service/register" + pick(rng, "", "?replace-existing-checks"), fmt.Sprintf(
			`{"name":%q,"ID":%q,"Port":%d,"Address":%q,"Tags":%s,"Meta":%s,"Weights":%s%s}`,
			strings.TrimRight(id, "/12"), id, 80+rng.IntN(3), pick(rng, "", "10.0.0.7", "2001:db8::7"),
			pick(rng, "null", `["a"]`, `["b","A"]`), pick(rng, "null", `{"v":"1"}`, `{"v":"2"}`),
			pick(rng, "null", `{"Passing":5,"Warning":2}`),
			pick(rng, "", `,"Check":{`+ttl()+`}`, `,"Check":{`+ttl()+`}`, `,"Checks":[{`+ttl()+`},{`+ttl()+`}]`))
	case 3:
		return "PUT agent/service/deregister/" + id, ""
	case 4:
		return "PUT agent/check/register", fmt.Sprintf(`{"Name":"%s-extra","ServiceID":%[1]q,%s}`, id, ttl())
	case 5:
		return "PUT agent/check/deregister/" + check, ""
	case 6:
		return "PUT agent/service/maintenance/" + id + "?enable=" +
			pick(rng, "false", "false", "true&reason=one", "true&reason=two", "perhaps"), ""
	case 7:
		return "PUT agent/maintenance?enable=" + pick(rng, "false", "false", "true&reason=one", "true&reason=two"), ""
	case 8, 9, 10:
		return randomExternalChange(rng)
	case 11:
		return "PUT agent/check/update/" + check,
			fmt.Sprintf(`{"Status":%q,"Output":"<said>"}`, pick(rng, "passing", "warning", "critical", "up"))
	}
	return "PUT agent/check/" + pick(rng, "pass", "pass", "warn", "fail") + "/" + check + pick(rng, "", "?note=x"), ""
}

// randomExternalChange returns a request that changes an external node, named "rds", which has no Consul agent.
func randomExternalChange(rng *rand.Rand) (line, body string) {
	if rng.IntN(4) == 0 {
		return "PUT catalog/deregister", `{"Node":"rds"` +
			pick(rng, "", `,"ServiceID":"web"`, `,"CheckID":"host"`, `,"CheckID":"port"`) + "}"
	}
	check := fmt.Sprintf(`,"Check":{%s,"Status":%q}`, pick(rng, `"Name":"host"`, `"Name":"port","ServiceID":"web"`,
		`"Name":"host","Definition":{"TCP":"rds:1","Interval":"5s"}`), pick(rng, "", "passing", "passing", "warning"))
	return "PUT catalog/register", fmt.Sprintf(`{"Node":"rds","Address":%q,"NodeMeta":%s,"SkipNodeUpdate":%v%s%s}`,
		pick(rng, "10.0.0.8", "10.0.0.9"), pick(rng, "null", `{"a":"b"}`), pick(rng, false, true),
		pick(rng, "", `,"Service":{"Service":"web","Port":90}`, `,"Service":{"Service":"web","Port":91,"Tags":["a"]}`),
		pick(rng, "", check, check))
}

// readPaths are the reads, below /v1/, that are compared after each change.
var readPaths = []string{
	"catalog/datacenters", "catalog/services", "catalog/nodes", "catalog/node/ip-127-0-0-1", "catalog/node/none",
	"catalog/node/rds", "catalog/service/web", "catalog/service/web?tag=a&tag=b",
	"catalog/service/none", "catalog/service/web?filter=ServicePort!=80",
	"health/service/web", "health/service/WEB?passing", "health/service/db?passing=false&tag=a",
	"health/service/web?node-meta=a:b", "health/service/web?filter=Service.Meta.v==%222%22+or+b+in+Service.Tags",
	"health/service/web?filter=Checks.Status==warning+and+Service.Kind==%22%22",
	"health/service/web?filter=Service.TaggedAddresses.lan_ipv4.Port!=80", "health/checks/web",
	"health/node/ip-127-0-0-1", "health/state/any", "health/state/warning", "health/state/critical",
	"agent/services", "agent/checks",
}

// readResult is what both servers returned for one read.
type readResult struct {
	body                 any    // normalised, and equal at both servers
	ourIndex, theirIndex string // "" for a route that does not block
	ourCheckTags         []string
}

var checkTags = regexp.MustCompile(`"Type":"\w*","ServiceTags":\[.*?]`)

// awaitSameReads waits until both servers agree, and returns the results by path. It must wait because Consul's agent
// passes some changes to its catalog after a short delay.
func awaitSameReads(t *testing.T, ours, theirs catalogServer) map[string]readResult {
	results, difference := map[string]readResult{}, ""
	if harness.Until(t.Context(), waitTimeout/4, "", func() bool {
		difference = compareReads(t, ours, theirs, results)
		return difference == ""
	}) != nil {
		t.Fatal(difference)
	}
	return results
}

// compareWakes checks which of our blocking readers wake if they hold the index from before a change. Both servers wake
// a reader only with a new index, so the check does not depend on timing.
//
// Our reader must wake if Consul's response has changed, even if the reader's parameters hide the change. It must not
// wake unless Consul has a new index. Between these cases either outcome is allowed: Consul shares one index among many
// routes, so whether its reader wakes depends on when the reader arrived.
func compareWakes(t *testing.T, ours, theirs catalogServer, before, after map[string]readResult) {
	changed := func(path string) bool { return !reflect.DeepEqual(before[path].body, after[path].body) }
	for _, path := range readPaths {
		old, current := before[path], after[path]
		if old.theirIndex == "" {
			continue
		}
		route, query, _ := strings.Cut(path, "?")
		_, index := ours.read(t, route+"?"+query+"&wait=1ns&index="+old.ourIndex)
		mustWake := changed(path) || changed(strings.ToLower(route)) ||
			path == "catalog/services" && !reflect.DeepEqual(instancesOf(before), instancesOf(after))
		mayWake := func() bool { // Consul's index may have moved only after it was read
			_, now := theirs.read(t, path)
			return now != old.theirIndex || !slices.Equal(old.ourCheckTags, current.ourCheckTags)
		}
		wakes := index != old.ourIndex
		if wakes != mustWake && (mustWake || harness.Until(t.Context(), waitTimeout/4, "", mayWake) != nil) {
			t.Fatalf("the reader of %s wakes: %v here, and %v at Consul", path, wakes, !wakes)
		}
	}
}

// instancesOf returns the services of both nodes.
func instancesOf(results map[string]readResult) (list []any) {
	for _, name := range []string{"ip-127-0-0-1", "rds"} {
		node, _ := results["catalog/node/"+name].body.(map[string]any)
		list = append(list, node["Services"])
	}
	return list
}

// read returns the body and the index of a read that must succeed.
func (s catalogServer) read(t *testing.T, path string) (body, index string) {
	response, body, err := s.request(t.Context(), "GET "+path, "")
	if testutil.Must(t, err); response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %s", path, response.Status, body)
	}
	return body, response.Header.Get("X-Consul-Index")
}

var checkOutput = regexp.MustCompile(`"Output":"[^"]*",`)

// compareReads sends every read to both servers and fills in results. It describes the first difference, or returns "".
func compareReads(t *testing.T, ours, theirs catalogServer, results map[string]readResult) string {
	for _, path := range readPaths {
		ourResult, ourIndex := ours.read(t, path)
		theirResult, theirIndex := theirs.read(t, path)
		var answers [2]any
		for i, text := range []string{ourResult, theirResult} {
			if path != "agent/checks" { // Consul's catalog gets a new output only minutes later
				text = checkOutput.ReplaceAllString(text, "")
			}
			testutil.Must(t, json.Unmarshal([]byte(text), &answers[i]))
			answers[i] = normalise(answers[i], path == "catalog/services")
			if list, _ := answers[i].([]any); strings.HasSuffix(path, "?passing") { // Consul's filter reorders
				slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
			}
		}
		if !reflect.DeepEqual(answers[0], answers[1]) {
			return fmt.Sprintf("%s returns\n%v here, and\n%v at Consul", path, answers[0], answers[1])
		}
		results[path] = readResult{answers[0], ourIndex, theirIndex, checkTags.FindAllString(ourResult, -1)}
	}
	for _, name := range []string{"web", "a.web", "db"} {
		ourResult, errOurs := srvPorts(ours.dns, name)
		theirResult, errTheirs := srvPorts(theirs.dns, name)
		if testutil.Must(t, errOurs, errTheirs); !slices.Equal(slices.Compact(ourResult), slices.Compact(theirResult)) {
			return fmt.Sprintf("the SRV ports of %s are %v here, and %v at Consul", name, ourResult, theirResult)
		}
	}
	return ""
}

// normalise removes the intended differences, and empty values, from decoded JSON.
func normalise(v any, sortLists bool) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = normalise(v[i], false)
		}
		if sortLists { // Consul does not sort the union of a service's tags
			slices.SortFunc(v, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
		}
		if v = slices.DeleteFunc(v, func(item any) bool { return item == nil }); len(v) > 0 {
			return v
		}
	case map[string]any:
		if v["CheckID"] == "serfHealth" { // our catalog has no agents, and so no check of them
			return nil
		}
		if v["CheckID"] != nil { // Consul keeps the tags that the service had when the check was written
			delete(v, "ServiceTags")
		}
		if _, isNode := v["Datacenter"]; isNode {
			delete(v, "ID")
		}
		for _, field := range []string{"consul", "CreateIndex", "ModifyIndex"} {
			delete(v, field)
		}
		for field := range v {
			if v[field] = normalise(v[field], sortLists); v[field] == nil && !sortLists {
				delete(v, field)
			}
		}
		if len(v) > 0 {
			return v
		}
	default:
		if v != "" {
			return v
		}
	}
	return nil
}
