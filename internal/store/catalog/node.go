package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"strings"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

const (
	// nodeMaintenanceID is the ID of the check that shows a node's maintenance.
	nodeMaintenanceID = "_node_maintenance"
	// maxNodeBytes bounds the JSON of a Node.
	maxNodeBytes = 16 << 10
)

// Node is the host from which an instance of a service was registered, or an external node, which a caller of
// RegisterExternal has named. Its JSON is stored on disk.
//
// A node that is external or has checks has two keys of its own, with the same value: nodeKey for readers of all
// services, and publicNodeKey for a caller who may read only one. Each of its instances also holds a copy of it, so
// that a reader of one service needs only the keys and the rights of that service.
type Node struct {
	Name    string        `json:"name"`
	Address string        `json:"address,omitempty"` // "" with --catalog-one-node, where all callers share a node
	Checks  []StaticCheck `json:"checks,omitempty"`  // they apply to all its instances

	External        bool              `json:"external,omitempty"` // only such a node has the fields below
	ID              string            `json:"id,omitempty"`
	Meta            map[string]string `json:"meta,omitempty"`
	TaggedAddresses map[string]string `json:"taggedAddresses,omitempty"`
}

// NodeOf returns the node of a caller at IP:port. A caller on loopback is on the host of this client service.
func (r *Registry) NodeOf(caller string) Node {
	if r.Settings.Catalog.OneNode {
		return Node{Name: "shared"}
	}
	from, _ := netip.ParseAddrPort(caller) // both are the addresses of sockets
	if from.Addr().IsLoopback() {
		from, _ = netip.ParseAddrPort(r.Address())
	}
	ip := from.Addr().Unmap().WithZone("").String()
	return Node{Name: "ip-" + addressToName.Replace(ip), Address: ip}
}

var addressToName = strings.NewReplacer(".", "-", ":", "-")

func (n *Node) needsKeys() bool { return n.External || len(n.Checks) > 0 }

func (n *Node) validate() error {
	if n.Address == "" {
		return errors.New("field Address is missing")
	}
	if size := len(encode(n)); size > maxNodeBytes {
		return kv.Oversize("the node and its checks take %d bytes, at most %d are allowed", size, maxNodeBytes)
	}
	return (&Definition{Address: n.Address}).validAddress()
}

// nodeRecord is the value of a node's keys. The zero value stands for a node without keys.
type nodeRecord struct {
	Node
	// Copying is true until all instances have a copy of this Node. If a change fails halfway, the next change finishes
	// the copying.
	Copying bool `json:"copying,omitempty"`

	mod    kv.Revision
	stored []StaticCheck // the checks at mod
}

func readNode(k *kv.KeyValue) (n nodeRecord) {
	if k.Version == 0 || json.Unmarshal([]byte(k.Value), &n) != nil {
		n = nodeRecord{}
	}
	n.mod, n.stored = k.Mod, n.Checks
	return n
}

func nodeFromResponse(r kv.Response) nodeRecord {
	if len(r.KVs) == 0 {
		return nodeRecord{}
	}
	return readNode(&r.KVs[0])
}

// nodeOr returns the recorded node. If there is none, it returns the name and the address of fallback.
func (n *nodeRecord) nodeOr(fallback Node) Node {
	if n.Name == "" {
		return Node{Name: fallback.Name, Address: fallback.Address}
	}
	return n.Node
}

func (r *Registry) loadNode(ctx context.Context, by Caller) (nodeRecord, error) {
	if err := validName("Node", by.Node.Name); err != nil {
		return nodeRecord{}, serve.Invalid(err, "")
	}
	read := rangeOf(kv.Span{Key: publicNodeKey(by.Node.Name)})
	found, err := r.Store.Txn(ctx, by.Caller, store.Latest, kv.Txn{Then: []kv.Op{read}})
	if err != nil {
		return nodeRecord{}, err
	}
	return nodeFromResponse(found.Responses[0]), nil
}

// writeNode sets or deletes the keys of the caller's node, and updates n.mod. It also revokes the leases that depend on
// a check of the node that now fails (see Dependent). It returns store.ErrConflict if the keys have changed since
// n.mod.
func (r *Registry) writeNode(ctx context.Context, by Caller, n *nodeRecord) error {
	t := kv.Txn{If: []kv.Compare{modIs(publicNodeKey(by.Node.Name), n.mod)}}
	for _, key := range []string{nodeKey(by.Node.Name), publicNodeKey(by.Node.Name)} {
		if n.Copying || n.needsKeys() {
			t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: key, Value: encode(n)}})
		} else {
			t.Then = append(t.Then, kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}})
		}
	}
	t.Then = append(t.Then, deleteMarkersOps(by.Node.Name, healthByID(n.stored), healthByID(n.Checks))...)
	result, err := r.Store.DoWithRetries(ctx, by.Caller, kv.Flat{Txn: t})
	if err != nil || !result.Succeeded {
		return cmp.Or(err, store.ErrConflict)
	}
	n.mod, n.stored = result.Revision, n.Checks
	r.mirror.wake()
	r.revokeDependents(ctx, result)
	return nil
}

// changeNode lets edit change the caller's node, and then copies the node into its instances. If nothing differs, it
// writes nothing and needs no right. An instance that is registered meanwhile is not missed, because Registry.change
// commits only if the node is unchanged.
func (r *Registry) changeNode(ctx context.Context, by Caller, edit func(*Node) error) error {
	var updated nodeRecord
	err := store.RetryConflicts(ctx, func() (err error) {
		if updated, err = r.loadNode(ctx, by); err != nil {
			return err
		}
		updated.Node = updated.nodeOr(by.Node)
		before := encode(updated.Node)
		if err := edit(&updated.Node); err != nil || encode(updated.Node) == before {
			return err
		}
		if err := updated.validate(); err != nil {
			return serve.Invalid(err, "")
		}
		updated.Copying = true
		return r.writeNode(ctx, by, &updated)
	})
	if err != nil || !updated.Copying {
		return err
	}
	if err := r.changeInstances(ctx, by, (*Instance).clone); err != nil {
		return err
	}
	updated.Copying = false
	if err := r.writeNode(ctx, by, &updated); !errors.Is(err, store.ErrConflict) {
		return err
	}
	return nil // a later change of the node has taken over
}

// changeInstances replaces each instance of the caller's node with the result of edit, one after the other. If edit
// returns nil, the instance is removed. It finds the instances by their pointers, the keys below the node's name whose
// values are the instances' keys.
func (r *Registry) changeInstances(ctx context.Context, by Caller, edit func(*Instance) *Instance) error {
	pointers := rangeOf(kv.Prefix(servicePointer(by.Node.Name, "")))
	found, err := r.Store.Txn(ctx, by.Caller, store.Latest, kv.Txn{Then: []kv.Op{pointers}})
	for i := 0; err == nil && i < len(found.Responses[0].KVs); i++ {
		pointer := found.Responses[0].KVs[i]
		err = r.change(ctx, by, lookup{pointer.Key, pointer.Value}, func(old *Instance) (*Instance, error) {
			if old == nil {
				return nil, nil
			}
			return edit(old), nil
		})
	}
	return err
}

// mayChangeNodes returns an error unless the caller may write all services.
func (r *Registry) mayChangeNodes(ctx context.Context, by Caller) (err error) {
	if by.User != "" { // the store checks the rights of both branches, and without a condition it never takes Else
		_, err = r.Store.DoWithRetries(ctx, by.Caller,
			kv.Flat{Txn: kv.Txn{Else: []kv.Op{{Delete: &kv.Delete{Span: Span("")}}}}})
	}
	return err
}

// DeregisterNode removes a node, and then its instances.
func (r *Registry) DeregisterNode(ctx context.Context, by Caller) error {
	err := store.RetryConflicts(ctx, func() error {
		old, err := r.loadNode(ctx, by)
		if err != nil || old.mod == 0 {
			return err
		}
		return r.writeNode(ctx, by, &nodeRecord{mod: old.mod, stored: old.stored})
	})
	if err != nil {
		return err
	}
	return r.changeInstances(ctx, by, func(*Instance) *Instance { return nil })
}

// SetNodeMaintenance is SetMaintenance for the caller's node. It also applies to instances that are registered later.
func (r *Registry) SetNodeMaintenance(ctx context.Context, by Caller, reason string) error {
	if r.Settings.Catalog.OneNode {
		return serve.Invalid(errors.New("with --catalog-one-node, the node's maintenance would drain all hosts: use "+
			"the maintenance of each service"), "")
	}
	if err := r.mayChangeNodes(ctx, by); err != nil {
		return err
	}
	return r.changeNode(ctx, by, func(n *Node) error {
		if reason == "" {
			n.Checks = withoutCheck(n.Checks, nodeMaintenanceID)
		} else if findStatic(n.Checks, nodeMaintenanceID) < 0 {
			n.Checks = withChecks(n.Checks, maintenanceCheck(nodeMaintenanceID, "Node", truncateOutput(reason)))
		}
		return nil
	})
}
