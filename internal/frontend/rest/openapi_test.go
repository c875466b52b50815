package rest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"paxos/client"
	"paxos/internal/base/metrics"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// operation is the OpenAPI description of one method of one path. roles are the roles of the nodes that serve it, and
// problems the codes of the errors that it may return.
type operation struct {
	id       string
	tags     []string
	roles    []string
	query    []string // parameters
	headers  []string
	problems []string
	secured  bool // the operation describes a login, and the answer 401
}

type object = map[string]any

// parseOpenAPI parses the OpenAPI description, and returns its operations by "METHOD /path".
func parseOpenAPI(t *testing.T) (all object, operations map[string]operation) {
	t.Helper()
	testutil.Must(t, yaml.Unmarshal(openAPISpec, &all))
	operations = map[string]operation{}
	for path, methods := range all["paths"].(object) {
		var shared []any
		for method, spec := range methods.(object) {
			if method == "parameters" {
				shared = spec.([]any)
			}
		}
		for method, spec := range methods.(object) {
			if method == "parameters" {
				continue
			}
			fields := spec.(object)
			o := operation{roles: toStrings(fields["x-roles"]), problems: toStrings(fields["x-problems"])}
			o.id, _ = fields["operationId"].(string)
			o.tags = toStrings(fields["tags"])
			_, hasSecurity := fields["security"]
			_, has401 := fields["responses"].(object)["401"]
			if o.secured = hasSecurity && has401; hasSecurity != has401 {
				t.Errorf("%s %s: a login, or 401, is missing", method, path)
			}
			own, _ := fields["parameters"].([]any)
			for _, p := range slices.Concat(shared, own) {
				p := resolve(t, all, p)
				switch name := p["name"].(string); p["in"] {
				case "query":
					o.query = append(o.query, name)
				case "header":
					o.headers = append(o.headers, name)
				case "path":
					if !strings.Contains(path, "{"+name+"}") {
						t.Errorf("%s has no %s", path, name)
					}
				}
			}
			slices.Sort(o.query)
			operations[strings.ToUpper(method)+" "+path] = o
		}
	}
	return all, operations
}

func toStrings(list any) (out []string) {
	items, _ := list.([]any)
	for _, i := range items {
		out = append(out, fmt.Sprint(i))
	}
	return out
}

// resolve follows a reference.
func resolve(t *testing.T, all object, at any) object {
	t.Helper()
	n, ok := at.(object)
	if !ok {
		t.Fatalf("%v is not an object", at)
	}
	ref, refers := n["$ref"].(string)
	if !refers {
		return n
	}
	var found any = all
	for part := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
		if found, ok = found.(object)[part]; !ok {
			t.Fatalf("%s refers to nothing", ref)
		}
	}
	return resolve(t, all, found)
}

var routeParameter = regexp.MustCompile(`[:*]([a-z]+)`)

// emptyHost stands in for a machine, so that a node registers the routes below /machine/.
type emptyHost struct{ routes.Host }

func (emptyHost) Metrics() *metrics.Page { return metrics.NewUnlabelled().Handler() }

// routesOfMachines returns the routes that only machines have, and checks that they are described.
func routesOfMachines(t *testing.T, operations map[string]operation) map[string][]string {
	s := startNode(t, newAddressBook(), "proposer1").server
	port := routes.Port{Host: emptyHost{}, Guard: &httpio.Guard{}, Faults: &httpio.Faults{Log: discardLogger()}}
	served := map[string][]string{}
	for _, route := range routes.New(&httpio.Endpoint{Node: s.Node.Node}, s.role, s.links, port).Router.Routes {
		if !strings.HasPrefix(route.Path, "/machine/") {
			continue
		}
		name := http.MethodGet + " " + route.Path
		if served[name] = []string{"machine"}; !slices.Equal(operations[name].roles, served[name]) {
			t.Errorf("%s of a machine is not described", name)
		}
	}
	return served
}

// Every route of a node is described, with its role and its parameters, and every described route exists.
func TestOpenAPIMatchesTheRoutes(t *testing.T) {
	t.Parallel()
	all, operations := parseOpenAPI(t)
	if all["openapi"] != "3.1.0" {
		t.Errorf("OpenAPI version = %v, want 3.1.0", all["openapi"])
	}
	book := newAddressBook()
	served := routesOfMachines(t, operations)
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		n := startNode(t, book, id)
		for _, route := range n.routes {
			name := route.Method + " " + routeParameter.ReplaceAllString(route.Path, "{$1}")
			o, ok := operations[name]
			if get := strings.Replace(name, http.MethodHead, http.MethodGet, 1); !ok && get != name {
				o, ok = operations[get] // the description of GET covers HEAD
			}
			if !ok || !slices.Contains(o.roles, string(roleOf(id))) {
				t.Errorf("%s of a %s is not described", name, roleOf(id))
			}
			served[name] = append(served[name], string(roleOf(id)))
			class := route.Class
			if needs := class == routes.User || class == routes.Admin || class == routes.Login ||
				class == routes.RootOperators; ok && needs != o.secured {
				t.Errorf("%s of a %s: needs a login: %v, but the description says %v",
					name, roleOf(id), needs, o.secured)
			}
			parameters := slices.Clone(route.Parameters)
			slices.Sort(parameters)
			if !slices.Equal(parameters, o.query) {
				t.Errorf("%s takes %q, the description says %q", name, parameters, o.query)
			}
		}
		r, b := n.call(t, http.MethodGet, "/openapi.yaml", nil)
		if r.StatusCode != http.StatusOK || string(b) != string(openAPISpec) ||
			r.Header.Get("Content-Type") != "application/yaml" {
			t.Errorf("%s answers %d, %d bytes of %s", id, r.StatusCode, len(b), r.Header.Get("Content-Type"))
		}
	}
	for name, o := range operations {
		for _, role := range o.roles {
			if !slices.Contains(served[name], role) {
				t.Errorf("%s of a %s is described, and not answered", name, role)
			}
		}
	}
}

// Every reference resolves, and every component is referred to.
func TestOpenAPIReferencesResolve(t *testing.T) {
	all, _ := parseOpenAPI(t)
	used := map[string]bool{}
	var walk func(any)
	walk = func(at any) {
		switch at := at.(type) {
		case object:
			if ref, ok := at["$ref"].(string); ok {
				used[ref] = true
				resolve(t, all, at)
			}
			schemes, _ := at["security"].([]any)
			for _, scheme := range schemes {
				for name := range scheme.(object) {
					used["#/components/securitySchemes/"+name] = true
				}
			}
			for _, v := range at {
				walk(v)
			}
		case []any:
			for _, v := range at {
				walk(v)
			}
		}
	}
	walk(all)
	unreferenced := []string{"PaxosChosen", "PaxosVoted", "Event", "Health", "PaxosSeeds"}
	for kind, list := range all["components"].(object) {
		for name := range list.(object) {
			if !used["#/components/"+kind+"/"+name] && !slices.Contains(unreferenced, name) {
				t.Errorf("nothing refers to %s/%s", kind, name)
			}
		}
	}
}

// errorCodePatterns matches the error codes in the source: those of the store, of its state machine, and of the HTTP
// layer.
var errorCodePatterns = map[string]*regexp.Regexp{
	"../../node/serve/errors.go": regexp.MustCompile(`Code = "([a-z_-]+)"`),
	"../../store/failures.go":    regexp.MustCompile(`(?:NewError\(|Code = )"([a-z_-]+)"`),
	"../../store/reader.go":      regexp.MustCompile(`Code = "([a-z_-]+)"`),
	"../../node/routes/*.go":     regexp.MustCompile(`NewProblem\("([a-z_-]+)"`),
	"../../page/*.go":            regexp.MustCompile(`NewProblem\("([a-z_-]+)"`),
	"../../kv/operations.go":     regexp.MustCompile(`Fail[A-Za-z]+ += "([a-z_-]+)"`),
	"*.go":                       regexp.MustCompile(`NewProblem\("([a-z_-]+)"`),
	"*/*.go":                     regexp.MustCompile(`NewProblem\("([a-z_-]+)"`),
}

// The description has the problems that the code returns, and no others.
func TestOpenAPINamesTheProblems(t *testing.T) {
	_, operations := parseOpenAPI(t)
	inSpec, inSource := map[string]bool{}, map[string]bool{}
	for _, o := range operations {
		for _, p := range o.problems {
			inSpec[p] = true
		}
	}
	for pattern, code := range errorCodePatterns {
		files, err := filepath.Glob(pattern)
		testutil.Must(t, err)
		for _, name := range files {
			text, err := os.ReadFile(name)
			testutil.Must(t, err)
			for _, m := range code.FindAllStringSubmatch(string(text), -1) {
				inSource[m[1]] = true
			}
		}
	}
	delete(inSource, string(serve.Behind)) // reported as not-applied-yet
	delete(inSource, kv.FailQuota)         // reported as disk-full
	delete(inSource, kv.FailSlowed)        // reported as overloaded
	// These problems do not belong to a particular endpoint.
	for _, p := range []string{"not-found", "wrong-method", "internal", "foreign-host", "foreign-origin",
		"unknown-encoding", "needs-tls", "needs-certificate"} {
		delete(inSource, p)
	}
	for p := range inSource {
		if !inSpec[p] {
			t.Errorf("no endpoint's description lists the problem %s", p)
		}
	}
	for p := range inSpec {
		if !inSource[p] {
			t.Errorf("%s is described, but never returned", p)
		}
	}
}

// The description has the request headers that the store reads.
func TestOpenAPINamesTheHeaders(t *testing.T) {
	_, operations := parseOpenAPI(t)
	for name, headers := range map[string][]string{
		"GET /kv/{key}": {"Accept", "If-Match", "If-None-Match", client.HeaderToken},
		"PUT /kv/{key}": {"Idempotency-Key", "If-Match", "If-None-Match", client.HeaderFence},
		"GET /watch":    {"Last-Event-ID", client.HeaderToken}, "POST /txn": {"Idempotency-Key", client.HeaderFence},
		"POST /lock/{name}": {"Idempotency-Key"},
	} {
		if got := operations[name].headers; !slices.Equal(got, headers) {
			t.Errorf("%s is described with the headers %q, want %q", name, got, headers)
		}
	}
}
