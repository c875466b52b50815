package rest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/node/routes"
	"paxos/paxos"
)

// tagGroups returns the group of each tag.
func tagGroups(all object) map[string]string {
	groups := map[string]string{}
	list, _ := all["x-tagGroups"].([]any)
	for _, group := range list {
		for _, tag := range toStrings(group.(object)["tags"]) {
			groups[tag] = group.(object)["name"].(string)
		}
	}
	return groups
}

// Generators name their methods by the ids, and select operations by the tags.
func TestOpenAPIOperationsHaveAnIDAndATag(t *testing.T) {
	all, operations := parseOpenAPI(t)
	groups, seen, identifier := tagGroups(all), map[string]bool{}, regexp.MustCompile(`^[a-z][A-Za-z]+$`)
	for name, o := range operations {
		if !identifier.MatchString(o.id) || seen[o.id] {
			t.Errorf("%s: the id %q is invalid, or not unique", name, o.id)
		}
		seen[o.id] = true
		if len(o.tags) != 1 || groups[o.tags[0]] == "" {
			t.Errorf("%s has the tags %q, want one of x-tagGroups", name, o.tags)
		}
	}
}

func TestOpenAPIKeepsUsersRoutesApart(t *testing.T) {
	t.Parallel()
	all, operations := parseOpenAPI(t)
	groups, book := tagGroups(all), newAddressBook()
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		for _, route := range startNode(t, book, id).routes {
			if route.Method == http.MethodHead {
				continue
			}
			name := route.Method + " " + routeParameter.ReplaceAllString(route.Path, "{$1}")
			tag := strings.Join(operations[name].tags, ",")
			// These two check a user's rights, but only a client service or the page calls them.
			isRelayed := name == "POST /query" || name == "GET /ui/api/values"
			isForUsers := (route.Class == routes.User || route.Class == routes.Login) && !isRelayed
			if isForUsers != (groups[tag] == "Users") || route.Class == routes.Peers && tag != "nodes" {
				t.Errorf("%s has the tag %q, which does not fit the class %v", name, tag, route.Class)
			}
		}
	}
}

// A generator makes "any" of a value with several types, and a bare map of an object without properties.
func TestOpenAPIGivesUsersRealTypes(t *testing.T) {
	all, operations := parseOpenAPI(t)
	visited := map[string]bool{}
	var check func(where string, at any)
	check = func(where string, at any) {
		switch at := at.(type) {
		case []any:
			for _, item := range at {
				check(where, item)
			}
		case object:
			if ref, ok := at["$ref"].(string); ok && !visited[ref] {
				visited[ref] = true
				check(ref, resolve(t, all, at))
			}
			types := slices.DeleteFunc(toStrings(at["type"]), func(name string) bool { return name == "null" })
			isBare := at["type"] == "object" && at["properties"] == nil && at["additionalProperties"] == nil
			isTextFlag := at["allowEmptyValue"] == true && at["schema"].(object)["type"] != "boolean"
			if len(types) > 1 || isBare || isTextFlag {
				t.Errorf("%s has no real type: %v", where, at)
			}
			for _, field := range at {
				check(where, field)
			}
		}
	}
	groups := tagGroups(all)
	for name, o := range operations {
		if method, path, _ := strings.Cut(name, " "); groups[strings.Join(o.tags, ",")] == "Users" {
			check(name, all["paths"].(object)[path].(object)[strings.ToLower(method)])
		}
	}
	if !visited["#/components/schemas/Number"] {
		t.Error("the operations of users were not found")
	}
}
