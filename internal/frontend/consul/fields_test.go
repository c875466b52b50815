package consul

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"paxos/internal/store/catalog"
)

// ignoredFields lists the fields that may be ignored, each with the reason.
var ignoredFields = map[string]string{
	"Namespace":   "its sample is the only namespace",
	"Partition":   "its sample is the only partition",
	"Locality":    "only the mesh routes by it",
	"CreateIndex": "only answers have it",
	"ModifyIndex": "only answers have it",
	"ContentHash": "only answers have it",
	"ServiceName": "it follows from ServiceID",
	"ServiceTags": "it follows from ServiceID",

	"AgentService.Datacenter":            "its sample is the only datacenter",
	"CatalogRegistration.SkipNodeUpdate": "only for existing nodes; see TestCatalogRegisterKeepsExternalServices",
}

// sampleValues has values for the fields that do not accept an arbitrary value of their type.
var sampleValues = map[string]any{
	"Interval": "7s", "Timeout": "7s", "TTL": "7h", "DeregisterCriticalServiceAfter": "7h", "Status": "warning",
	"HTTP": "http://10.0.0.8/", "TCP": "10.0.0.8:80", "Method": "HEAD", "ServiceID": "other",
	"Weights": map[string]int{"Passing": 3}, "Connect": map[string]bool{"Native": true},
	"Namespace": "default", "Partition": "default", "AgentService.Datacenter": "dc1",

	"AgentServiceRegistration.Check":  json.RawMessage(`{"TTL":"1h"}`),
	"AgentServiceRegistration.Checks": json.RawMessage(`[{"TTL":"1h"}]`),
	"CatalogRegistration.Service":     json.RawMessage(`{"Service":"db"}`),
	"CatalogRegistration.Check":       json.RawMessage(`{"Name":"c"}`),
	"CatalogRegistration.Checks":      json.RawMessage(`[{"Name":"c"}]`),
}

// sampleOf returns a non-empty value whose JSON fits a type.
func sampleOf(t reflect.Type) any {
	switch t.Kind() {
	case reflect.String:
		return "sample"
	case reflect.Bool:
		return true
	case reflect.Pointer:
		return sampleOf(t.Elem())
	case reflect.Slice:
		return []any{sampleOf(t.Elem())}
	case reflect.Map:
		return map[string]any{"Key": sampleOf(t.Elem())}
	case reflect.Struct:
		return map[string]any{t.Field(0).Name: sampleOf(t.Field(0).Type)}
	}
	return 3
}

// requestForm describes how to send one request type of Consul's client.
type requestForm struct {
	value        any
	path         string
	bodyTemplate string // the body, with %s for the value
	minimal      string // the JSON of a value with only the required fields
	refused      string // the fields that must be refused, separated by spaces
}

const (
	nodeBodyPrefix         = `{"Node":"ip-127-0-0-1","Address":"127.0.0.1",`
	minimalProbe           = `"HTTP":"http://10.0.0.7/","Interval":"5s","FailuresBeforeCritical":5}`
	unsupportedProbeFields = "ScriptArgs DockerContainerID Shell Body TCPUseTLS UDP GRPC GRPCUseTLS H2PING " +
		"H2PingUseTLS AliasNode AliasService"
)

var requestForms = []requestForm{
	{api.AgentServiceRegistration{}, registerPath, `%s`, `{"Name":"db"}`, "Kind SocketPath Proxy Connect"},
	{api.AgentServiceCheck{}, registerPath, `{"Name":"db","Check":%s}`, `{` + minimalProbe, unsupportedProbeFields},
	{api.AgentCheckRegistration{}, "/v1/agent/check/register", `%s`, `{"Name":"c","ServiceID":"web",` + minimalProbe,
		unsupportedProbeFields},
	{api.CatalogRegistration{}, externalPath, `%s`, `{"Node":"n","Address":"n"}`, "Datacenter"},
	{api.AgentService{}, externalPath, nodeBodyPrefix + `"Service":%s}`, `{"Service":"db"}`,
		"Kind SocketPath Proxy Connect PeerName"},
	{api.AgentCheck{}, externalPath, nodeBodyPrefix + `"Check":%s}`, `{"Name":"c"}`, "Node ExposedPort"},
	{api.HealthCheck{}, externalPath, nodeBodyPrefix + `"Checks":[%s]}`, `{"Name":"c"}`, "Node ExposedPort PeerName"},
	{api.HealthCheckDefinition{}, externalPath, nodeBodyPrefix + `"Check":{"Name":"c","Definition":%s}}`, `{}`, ""},
}

// send registers two services, and then sends the minimal value with extraFields added. It returns the refusal,
// or else what the catalog holds afterwards.
func (f *requestForm) send(n *testNode, extraFields map[string]any) (stored, refusal string) {
	for _, name := range []string{"ip-127-0-0-1", "n", "sample"} {
		n.expect(200, "", "PUT", "/v1/catalog/deregister", `{"Node":"`+name+`"}`)
	}
	n.expect(200, "", "PUT", registerPath, `{"Name":"web"}`)
	n.expect(200, "", "PUT", registerPath, `{"Name":"other"}`)
	var value map[string]any
	n.must(json.Unmarshal([]byte(f.minimal), &value))
	if extraFields["TTL"] != nil {
		value["HTTP"], value["Interval"] = nil, nil
	} else if extraFields["TCP"] != nil {
		value["HTTP"] = nil
	}
	maps.Copy(value, extraFields)
	if response, body := n.call("PUT", f.path, fmt.Sprintf(f.bodyTemplate, toJSON(value))); response.StatusCode != 200 {
		return "", response.Status + ": " + body
	}
	for _, k := range n.write(rangeOp(catalog.Span(""))).Responses[0].KVs {
		stored += k.Key + k.Value
	}
	return stored, ""
}

// Each field of the request types of Consul's client must change what the catalog holds, be listed in ignoredFields, or
// be refused by name. The tests of the checker and of the reads cover the effects of the stored fields.
func TestRegistrationFieldsAreStoredIgnoredOrRefused(t *testing.T) {
	n := newNode(t)
	n.Settings.Catalog.Networks = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} // no checker runs
	for _, form := range requestForms {
		kind := reflect.TypeOf(form.value)
		baseline, refusal := form.send(n, nil)
		if refusal != "" {
			t.Fatalf("%s: %s", kind.Name(), refusal)
		}
		for _, field := range reflect.VisibleFields(kind) {
			name := cmp.Or(strings.Split(field.Tag.Get("json"), ",")[0], field.Name)
			if field.Anonymous || name == "-" {
				continue
			}
			full, sample := kind.Name()+"."+name, sampleOf(field.Type)
			stored, refusal := form.send(n,
				map[string]any{name: cmp.Or(sampleValues[full], sampleValues[name], sample)})
			switch ignored := ignoredFields[name]+ignoredFields[full] != ""; {
			case strings.Contains(" "+form.refused+" ", " "+name+" "):
				cause, _, _ := strings.Cut(strings.ToLower(refusal), "; there are")
				if !strings.HasPrefix(cause, "400") || !strings.Contains(cause, strings.ToLower(name)) {
					t.Errorf("%s is not refused by name: %q", full, refusal)
				}
			case refusal != "":
				t.Errorf("%s is refused: %s", full, refusal)
			case ignored != (stored == baseline):
				t.Errorf("%s is ignored: %v, want %v", full, !ignored, ignored)
			}
		}
	}
}

func TestFieldsWithoutEffectAreAccepted(t *testing.T) {
	n := newNode(t)
	n.expect(200, "", "PUT", registerPath, `{"Name":"web","Connect":{"Native":false,"SidecarService":null}}`)
	n.must(n.client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web",
		Proxy: &api.AgentServiceConnectProxyConfig{}, Connect: &api.AgentServiceConnect{}}))
	_, err := n.client.Catalog().Register(&api.CatalogRegistration{Node: "n", Address: "n",
		Service: &api.AgentService{Service: "db"}, Check: &api.AgentCheck{Name: "c"}}, nil)
	n.must(err)
	n.expect(400, `field "connect"`, "PUT", registerPath, `{"name":"web","connect":{"sidecar_service":{}}}`)
}
