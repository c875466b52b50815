package catalog

import (
	"cmp"
	"encoding/json"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"

	"paxos/internal/kv"
)

// Table indexes the instances of services in a set of the catalog's keys; keys.go lists these keys. It skips keys that
// it cannot decode, which only a user who may write all keys can create. A segment is a name as it appears in a key
// (see nameSegment). The checker is the client service that runs the health checks.
type Table struct {
	services    map[string]map[string]*Instance // by the service's segment, and by key
	needChecker map[string]*Instance            // the instances that need the checker, by key
	nodes       map[string]nodeUse              // the nodes that have instances, by segment
	storedNodes map[string]Node                 // the nodes that have keys of their own, by segment
	checker     kv.KeyValue                     // the key that names the checker; zero if there is none
	findings    findings                        // the published outcomes of probes that got no answer

	dependents dependents // the leases that end when a check fails; only in a Registry's watched copy
}

// nodeUse is a node with the number of its instances.
type nodeUse struct {
	Node
	instances int
}

// NewTable returns the table for a sorted list of keys.
func NewTable(keys []kv.KeyValue) *Table {
	t := &Table{
		services:    map[string]map[string]*Instance{},
		needChecker: map[string]*Instance{},
		nodes:       map[string]nodeUse{},
		storedNodes: map[string]Node{},
		findings:    findings{},
	}
	for i := range keys {
		t.apply(&keys[i])
	}
	return t
}

// Sorted returns all instances, sorted by node and ID.
func (t *Table) Sorted() (list []*Instance) {
	for _, instances := range t.services {
		list = slices.AppendSeq(list, maps.Values(instances))
	}
	slices.SortFunc(list, func(a, b *Instance) int {
		return cmp.Or(strings.Compare(a.Node.Name, b.Node.Name), strings.Compare(a.ID, b.ID))
	})
	return list
}

// Service returns the instances of a service, in any order.
func (t *Table) Service(name string) iter.Seq[*Instance] {
	return maps.Values(t.services[nameSegment(name)])
}

// Node returns a node that has keys or instances.
func (t *Table) Node(name string) (n Node, found bool) {
	if n, found = t.storedNodes[nameSegment(name)]; found {
		return n, true
	}
	use, found := t.nodes[nameSegment(name)]
	return use.Node, found
}

// Nodes returns all nodes, sorted by name.
func (t *Table) Nodes() []Node {
	all := map[string]Node{}
	for segment, use := range t.nodes {
		all[segment] = use.Node
	}
	maps.Copy(all, t.storedNodes)
	return slices.SortedFunc(maps.Values(all), CompareNodes)
}

// CompareNodes orders nodes by name.
func CompareNodes(a, b Node) int { return strings.Compare(a.Name, b.Name) }

// apply adds a key from a read or an event to the table. A deleted key has the version 0. The last two cases are the
// key of an instance's definition, and a key below it, which has the result of one of the instance's checks.
func (t *Table) apply(k *kv.KeyValue) {
	segment, key := splitKey(k.Key)
	old := t.services[segment][key]
	switch {
	case k.Key == checkerKey && k.Version == 0:
		t.checker = kv.KeyValue{}
	case k.Key == checkerKey:
		t.checker = *k
	case strings.HasPrefix(k.Key, findingsKey):
		t.findings.apply(k)
	case strings.HasPrefix(k.Key, dependentsKey):
		t.dependents.apply(k)
	case strings.HasPrefix(k.Key, nodesKey):
		delete(t.storedNodes, k.Key[len(nodesKey):])
		if n := readNode(k); n.Name != "" {
			t.storedNodes[k.Key[len(nodesKey):]] = n.Node
		}
	case k.Key == key:
		t.replace(segment, key, readDefinition(k, old))
	case old != nil:
		id, _ := url.PathUnescape(k.Key[len(key)+1:]) // no check has the ID "", which an error returns
		if at := old.findCheck(id); at >= 0 {
			updated := *old
			updated.Results = slices.Clone(old.Results)
			updated.Results[at] = readResult(k, old.Results[at].lastHealthy)
			t.replace(segment, key, &updated)
		}
	}
}

// readDefinition decodes the instance in a key, and carries over the results of old. It returns nil if the key is
// deleted or invalid.
func readDefinition(k *kv.KeyValue, old *Instance) *Instance {
	i := &Instance{Lease: k.Lease, Create: k.Create, Mod: k.Mod}
	if k.Version == 0 || json.Unmarshal([]byte(k.Value), &i.Definition) != nil {
		return nil
	}
	i.Results = make([]Result, len(i.Checks))
	for at := 0; old != nil && at < len(i.Checks); at++ {
		if oldIndex := old.findCheck(i.Checks[at].ID); oldIndex >= 0 {
			i.Results[at] = old.Results[oldIndex]
		}
	}
	return i
}

// readResult decodes the result of a check from its key. lastHealthy is the last revision at which the check was not
// critical; the result carries it over, or advances it to this key's revision.
func readResult(k *kv.KeyValue, lastHealthy kv.Revision) Result {
	r := Result{lastHealthy: lastHealthy}
	if k.Version == 0 {
		return r
	}
	if r.mod, r.lease = k.Mod, k.Lease; json.Unmarshal([]byte(k.Value), &r) == nil && r.Status() != Critical {
		r.lastHealthy = k.Mod
	}
	return r
}

// replace sets the instance of a key, or removes it if updated is nil.
func (t *Table) replace(segment, key string, updated *Instance) {
	if old := t.services[segment][key]; old != nil {
		t.addInstanceCount(old.Node, -1)
	}
	delete(t.needChecker, key)
	if updated == nil {
		if delete(t.services[segment], key); len(t.services[segment]) == 0 {
			delete(t.services, segment)
		}
		return
	}
	if t.services[segment] == nil {
		t.services[segment] = map[string]*Instance{}
	}
	t.services[segment][key] = updated
	t.addInstanceCount(updated.Node, 1)
	if slices.ContainsFunc(updated.Checks, Check.needsChecker) {
		t.needChecker[key] = updated
	}
}

func (t *Table) addInstanceCount(n Node, delta int) {
	segment := nameSegment(n.Name)
	if t.nodes[segment] = (nodeUse{n, t.nodes[segment].instances + delta}); t.nodes[segment].instances == 0 {
		delete(t.nodes, segment)
	}
}
