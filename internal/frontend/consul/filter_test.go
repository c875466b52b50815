package consul

import (
	"net/url"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
)

// filtersOn returns a filter on each field of a type of Consul's client.
func filtersOn(selector string, t reflect.Type) (list []string) {
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Tag.Get("bexpr") != "-" && f.Tag.Get("json") != "-" && f.Name != "Definition" {
				list = append(list, filtersOn(strings.TrimPrefix(selector+"."+f.Name, "."), f.Type)...)
			}
		}
		return list
	case reflect.Map:
		return append(filtersOn(selector+".key", t.Elem()), "key in "+selector)
	case reflect.Slice:
		if t.Elem().Kind() != reflect.String {
			list = filtersOn(selector, t.Elem())
		}
		return append(list, selector+" is empty")
	case reflect.Pointer:
		return filtersOn(selector, t.Elem())
	}
	return []string{selector + " == 1"}
}

func TestFilterKnowsEveryFieldOfConsulsAnswers(t *testing.T) {
	n := newNode(t)
	n.register("a")
	for path, item := range map[string]any{
		"health/service/web": api.ServiceEntry{}, "health/state/any": api.HealthCheck{},
		"catalog/service/web": api.CatalogService{}, "catalog/nodes": api.Node{},
		"agent/services": api.AgentService{}, "agent/checks": api.AgentCheck{},
	} {
		for _, filter := range filtersOn("", reflect.TypeOf(item)) {
			// The client's CatalogService has Checks, which Consul never sends.
			if path != "catalog/service/web" || !strings.HasPrefix(filter, "Checks") {
				n.expect(200, "", "GET", "/v1/"+path+"?filter="+url.QueryEscape(filter), "")
			}
		}
	}
}

func TestFilterSelectsAsInConsul(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.expect(200, "", "PUT", registerPath, `{"Name":"web","ID":"b","Address":"10.0.0.7","Meta":{"path":"/m","q":"\""},
		"Checks":[{"TTL":"1h","Status":"passing"},{"TTL":"1h"}]}`)
	for filter, want := range map[string]string{ // the IDs of the instances that the filter selects
		`Service.Kind == ""`:            "a b",
		`Service.Kind == "mesh"`:        "",
		`Checks.Status == passing`:      "a b",
		`Checks.Status != passing`:      "b",
		`not Checks.Status == critical`: "a",
		`Checks.0.Status == critical`:   "",
		`Service.Meta.path == "/m"`:     "b",
		`"/Service/ID" == a`:            "a",

		"Service.Meta.q == `\"` and Checks.Status matches `^c`":                "b",
		`Service.TaggedAddresses.lan_ipv4.Address == "10.0.0.7"`:               "b",
		`Service.TaggedAddresses.lan_ipv4.Address != "10.0.0.7"`:               "a",
		`(Service.ID == a or Service.ID == b) and Checks.Status == critical`:   "b",
		`Checks.Name is empty or (all Checks as _, c { c.Status == passing })`: "a",
		`not (crit in Checks.Status and Service.Connect.Native == false)`:      "a",
	} {
		if got := strings.ReplaceAll(n.instanceIDs("", false, filter), "@127.0.0.1", ""); got != want {
			t.Errorf("%s selects %q, want %q", filter, got, want)
		}
	}
}
