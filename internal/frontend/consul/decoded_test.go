package consul

import (
	"fmt"
	"testing"

	"paxos/internal/frontend/edge"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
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

func readsKeys(_ store.Read, q *store.Query) bool { return q.Kind == store.QueryRead }

func needsQuorum(read store.Read, _ *store.Query) bool { return read.Freshness == store.Freshness{} }

func TestWholeCatalogIsReadAgainOnlyIfItMayHaveChanged(t *testing.T) {
	n := newNode(t)
	n.register("a") // two keys
	puts := func(count int) {
		for range count {
			n.put("other", fmt.Sprint(n.Store.Revision()))
		}
	}
	list := func() {
		if got, want := n.readIndex("catalog/services"), fmt.Sprint(n.Store.Revision()); got != want {
			t.Errorf("index = %s, want the store's revision %s", got, want)
		}
	}
	for _, step := range []struct {
		name   string
		change func()
		reads  int
	}{
		{"the start", func() {}, 1},
		{"two other writes", func() { puts(2) }, 0},
		{"two further writes", func() { puts(2) }, 0},
		{"more writes than the catalog has keys", func() { puts(3) }, 1},
		{"one further write", func() { puts(1) }, 0},
		{"a compaction", func() { puts(2); n.submit(kv.Compact{Revision: n.Store.Revision()}) }, 1},
		{"a change of the catalog", func() { n.register("a", "tag") }, 1},
		{"a change of the cluster", func() { n.CurrentStatus.Store(&edge.Status{Cluster: paxos.ClusterID{2}}) }, 1},
	} {
		if step.change(); n.countQueries(readsKeys, list) != step.reads {
			t.Errorf("after %s, the keys were not read %d times", step.name, step.reads)
		}
	}
	if got := n.countQueries(needsQuorum, list); got != 1 {
		t.Errorf("a read of the kept catalog made %d linearizable queries, want 1", got)
	}
}

// One page of the history covers a limited number of changes, so an empty page does not show that nothing has changed.
func TestWholeCatalogReadSeesAChangeBehindManyOthers(t *testing.T) {
	n := newNode(t)
	for i := range 20 { // the catalog has more keys than there will be revisions
		n.register(fmt.Sprint(i))
	}
	n.expect(200, `{"web":[]}`, "GET", "/v1/catalog/services", "")
	var puts []kv.Op
	for i := range 1000 {
		puts = append(puts, kv.Op{Put: &kv.Put{Key: fmt.Sprint(i)}})
	}
	for range 33 {
		n.write(puts...)
	}
	n.register("0", "new")
	n.expect(200, `{"web":["new"]}`, "GET", "/v1/catalog/services", "")
}

// A blocking read decodes the catalog of an old revision, and the server keeps that.
func TestWholeCatalogOfAnOldRevisionIsNotServed(t *testing.T) {
	n := newNode(t)
	n.register("a")
	before := n.readIndex("catalog/services")
	n.register("a", "new")
	reads := 0
	n.onQuery.Store(new(func(_ store.Read, q *store.Query) {
		if q.Kind == store.QueryRead {
			if reads++; reads == 3 { // after the names of the keys, and the old catalog
				n.afterRead.Store(new(func() error { return badRequest("the test ends the read") }))
			}
		}
	}))
	n.expect(400, "the test ends the read", "GET", "/v1/catalog/nodes?wait=1ns&index="+before, "")
	n.expect(200, `{"web":["new"]}`, "GET", "/v1/catalog/services", "")
}

func TestWholeCatalogIsNotServedToAUserWithoutTheRight(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.expect(200, "web", "GET", "/v1/catalog/services", "")
	authHeader := n.enableUsers()
	n.expect(403, "Permission denied", "GET", "/v1/catalog/services", "", authHeader("ann")...)
	n.expect(403, "Permission denied", "GET", "/v1/catalog/services", "")
}

func TestNodeListHasTheCallersNodeInItsPlace(t *testing.T) {
	n := newNode(t)
	for _, name := range []string{"z", "a"} {
		n.expect(200, "", "PUT", externalPath, `{"Node":"`+name+`","Address":"10.0.0.1"}`)
	}
	for range 2 { // the second read uses the kept catalog
		nodes, _, err := n.client.Catalog().Nodes(nil)
		if n.must(err); len(nodes) != 3 || nodes[0].Node != "a" || nodes[2].Node != "z" {
			t.Errorf("nodes = %s, want a, the caller's node, and z", toJSON(nodes))
		}
	}
}
