package consul

import (
	"testing"
)

// The server keeps its last decoded catalog. Each step changes only one of the two numbers that identify that catalog.
func TestWholeCatalogReadsSeeEveryChange(t *testing.T) {
	n := newNode(t)
	n.register("old", "blue")
	n.register("new", "green")
	n.expect(200, `{"web":["blue","green"]}`, "GET", "/v1/catalog/services", "")

	n.must(n.client.Agent().ServiceDeregister("old")) // fewer keys, with the same newest revision
	n.expect(200, `{"web":["green"]}`, "GET", "/v1/catalog/services", "")

	n.register("new", "red") // as many keys, with a newer revision
	n.expect(200, `{}`, "GET", "/v1/catalog/services?node-meta=a:b", "")
	n.expect(200, `{"web":["red"]}`, "GET", "/v1/catalog/services", "")
}
