package rest

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"paxos/internal/node/routes"
	"paxos/test/support/testutil"
)

var rewrite = flag.Bool("rewrite", false, "write the paths of the Ingress from the routes")

const ingressFile = "../../../k8s/components/ingress/ingress.yaml"

// The Ingress has the routes that a client service has for users, apart from those of the web page. It also has the two
// open routes that programs need. test/manifests checks that no other request gets through.
func TestIngressHasTheRoutesOfUsers(t *testing.T) {
	t.Parallel()
	types := map[string]string{"/health": "Exact", "/openapi.yaml": "Exact"}
	var internal []string
	for _, r := range startNode(t, newAddressBook(), "client1").routes {
		first, _, hasMore := strings.Cut(r.Path[1:], "/")
		if first == "ui" || !slices.Contains([]routes.Class{routes.Login, routes.User, routes.Admin}, r.Class) {
			internal = append(internal, r.Path)
			continue
		}
		if hasMore {
			types["/"+first] = "Prefix"
		} else if types[r.Path] == "" {
			types[r.Path] = "Exact"
		}
	}
	for _, path := range internal {
		first, _, _ := strings.Cut(path[1:], "/")
		if types["/"+first] == "Prefix" || types[path] != "" && path != "/health" && path != "/openapi.yaml" {
			t.Errorf("%s is not for users, but the Ingress would route it", path)
		}
	}
	got, err := os.ReadFile(ingressFile)
	testutil.Must(t, err)
	want, _, _ := strings.Cut(string(got), "          - {path: ")
	for _, path := range slices.Sorted(maps.Keys(types)) {
		want += fmt.Sprintf("          - {path: %s, pathType: %s, backend: %s}\n", path, types[path],
			"{service: {name: client, port: {name: http}}}")
	}
	if *rewrite {
		testutil.Must(t, os.WriteFile(ingressFile, []byte(want), 0o644))
	} else if string(got) != want {
		t.Errorf("%s differs from the routes; go test ./internal/frontend/rest -run Ingress -rewrite updates it",
			ingressFile)
	}
}
