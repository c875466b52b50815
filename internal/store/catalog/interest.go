package catalog

import (
	"reflect"
	"strings"

	"paxos/internal/kv"
)

// Aspects is a set of the things that a change of the catalog can concern. The output of a TTL check or a probe is not
// among them: many programs send a new one with every report.
type Aspects byte

// The aspects.
const (
	// OfServices is which instances exist, and their names, addresses, tags and so on.
	OfServices Aspects = 1 << iota
	// OfServiceChecks is which checks the instances have, and their statuses.
	OfServiceChecks
	// OfNodes is the addresses and the metadata of nodes.
	OfNodes
	// OfNodeChecks is which checks the nodes have, and their statuses.
	OfNodeChecks
	// OfNodeList is which nodes exist. One event tells only that this may have changed.
	OfNodeList

	OfChecks = OfServiceChecks | OfNodeChecks
	OfHealth = OfServices | OfNodes | OfChecks
)

// Interest is the changes that a blocking read waits for.
type Interest struct {
	Aspects Aspects
	Node    string // "" for all nodes
}

// Matches reports whether an event of a key in Span("") is such a change. The event must have its Prev.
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

func nodeChanges(before, after Node) Aspects {
	changed := OfNodeChecks.ifUnequal(before.Checks, after.Checks)
	if before.Checks, after.Checks = nil, nil; before.External || after.External {
		changed |= OfNodes.ifUnequal(before, after)
	}
	return changed
}

// instanceChanges compares two definitions of an instance. Nil stands for no instance.
func instanceChanges(before, after *Instance) Aspects {
	changed := OfServiceChecks.ifUnequal(before.checkSummary(), after.checkSummary())
	if before == nil || after == nil {
		return changed | OfServices | OfNodeList
	}
	return changed | nodeChanges(before.Node, after.Node) | OfServices.ifUnequal(before.Lease, after.Lease) |
		OfServices.ifUnequal(before.serviceOnly(), after.serviceOnly())
}

// checkSummary returns what a list of checks shows of an instance, or nil if the instance has no check.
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

func (d Definition) serviceOnly() Definition {
	d.Node, d.Checks, d.StaticChecks, d.Maintenance = Node{}, nil, nil, ""
	return d
}
