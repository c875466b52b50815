package catalog

import (
	"reflect"
	"strings"

	"paxos/internal/kv"
)

// Aspects is a bit set of the kinds of change to the catalog. The output of a TTL check or a probe is not an aspect,
// because many programs send a new output with every report.
type Aspects byte

// The aspects.
const (
	// OfServices covers the set of instances, and their names, addresses, tags and so on.
	OfServices Aspects = 1 << iota
	// OfServiceChecks covers the checks of instances, and their statuses.
	OfServiceChecks
	// OfNodes covers the addresses and the metadata of nodes.
	OfNodes
	// OfNodeChecks covers the checks of nodes, and their statuses.
	OfNodeChecks
	// OfNodeList covers the set of nodes. A single event shows only that this set may have changed.
	OfNodeList

	OfChecks = OfServiceChecks | OfNodeChecks
	OfHealth = OfServices | OfNodes | OfChecks
)

// Interest selects the changes that a blocking read waits for.
type Interest struct {
	Aspects Aspects
	Node    string // "" for all nodes
}

// Matches reports whether the interest selects an event of a key of the catalog's services, that is, of Span(""). The
// event must include the key's previous value, Prev.
func (in Interest) Matches(e *kv.Event) bool {
	segments := strings.Split(strings.TrimPrefix(e.KV.Key, servicesKey), "/")
	if len(segments) < 2 || in.Node != "" && segments[1] != nameSegment(in.Node) {
		return false
	}
	before := e.Prev
	if before == nil && e.KV.Version != 1 {
		return true // the earlier value is compacted
	} else if before == nil {
		before = &kv.KeyValue{}
	}
	switch len(segments) {
	// Two segments are the key of a node, three that of a definition, and four that of a check's result.
	case 2:
		return in.Aspects&(OfNodeList|nodeChanges(readNode(before).Node, readNode(&e.KV).Node)) != 0
	case 3:
		return in.Aspects&instanceChanges(readDefinition(before, nil), readDefinition(&e.KV, nil)) != 0
	}
	return in.Aspects&OfServiceChecks != 0 && readResult(before, 0).Status() != readResult(&e.KV, 0).Status()
}

// ifUnequal returns the aspects if two values differ, and otherwise none.
func (a Aspects) ifUnequal(before, after any) Aspects {
	if reflect.DeepEqual(before, after) {
		return 0
	}
	return a
}

// nodeChanges returns the aspects in which two versions of a node differ. Apart from its checks, a node is compared
// only if it is external, that is, registered by RegisterExternal.
func nodeChanges(before, after Node) Aspects {
	changed := OfNodeChecks.ifUnequal(before.Checks, after.Checks)
	if before.Checks, after.Checks = nil, nil; before.External || after.External {
		changed |= OfNodes.ifUnequal(before, after)
	}
	return changed
}

// instanceChanges returns the aspects in which two definitions of an instance differ. Nil stands for no instance.
func instanceChanges(before, after *Instance) Aspects {
	changed := OfServiceChecks.ifUnequal(before.checkSummary(), after.checkSummary())
	if before == nil || after == nil {
		return changed | OfServices | OfNodeList
	}
	return changed | nodeChanges(before.Node, after.Node) | OfServices.ifUnequal(before.Lease, after.Lease) |
		OfServices.ifUnequal(before.serviceOnly(), after.serviceOnly())
}

// checkSummary returns the fields of an instance that appear in a list of checks, or nil if the instance has no check.
func (i *Instance) checkSummary() any {
	if i == nil {
		return nil
	}
	checks := i.OwnChecks()
	if len(checks) == 0 {
		return nil
	}
	return []any{i.Name, i.Tags, checks}
}

// serviceOnly returns the definition without the fields that belong to other aspects than OfServices.
func (d Definition) serviceOnly() Definition {
	d.Node, d.Checks, d.StaticChecks, d.Maintenance = Node{}, nil, nil, ""
	return d
}
