package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/flat"
)

// Dependent is a lease that ends when one of its checks is critical or gone, such as a session of Consul. Its JSON is
// stored on disk.
//
// It is stored as a record key, and one marker key for each check, called a bond. A write that changes a check's
// condition deletes the check's bonds. So a missing bond shows that a check has failed, even after the check has
// recovered, and any client service can end the lease.
type Dependent struct {
	Lease  kv.LeaseID `json:"lease"`
	Node   string     `json:"node"`
	Checks []string   `json:"checks"`
	// DelayLease is 0, or a second lease that ends Delay after Lease.
	DelayLease kv.LeaseID    `json:"delayLease,omitempty"`
	Delay      time.Duration `json:"delay,omitempty"`
}

const (
	// maxBonds is the maximum number of checks of a Dependent.
	maxBonds = 64
	// maxRevocations is how many dependents a write revokes before it answers. runReaper revokes the others.
	maxRevocations = 16
)

// condition is the state of a check, as far as its dependents are concerned.
type condition byte

const (
	missing condition = iota
	failing
	healthy // passing or warning
)

// conditionsOf returns the conditions of checks by their IDs.
func conditionsOf(checks []StaticCheck) map[string]condition {
	all := make(map[string]condition, len(checks))
	for _, c := range checks {
		if all[c.ID] = healthy; c.Status == Critical {
			all[c.ID] = failing
		}
	}
	return all
}

// conditions returns the conditions of an instance's checks. Nil stands for no instance.
func (i *Instance) conditions() map[string]condition {
	if i == nil {
		return nil
	}
	all := conditionsOf(i.OwnChecks())
	delete(all, maintenancePrefix+i.ID) // the maintenance check is never healthy
	for _, c := range i.Node.Checks {
		delete(all, c.ID) // else the right to one service could end the dependents of its node's check
	}
	return all
}

// readCondition reads the condition of a check of the caller's node, or of one of its instances.
func (r *Registry) readCondition(ctx context.Context, by Caller, id string) (condition, error) {
	if validName("CheckID", id) != nil {
		return missing, nil
	}
	i, _, err := r.load(ctx, by, flat.Linearizable, lookup{pointer: checkPointer(by.Node.Name, id)})
	if own := i.conditions()[id]; err != nil || own != missing {
		return own, err
	}
	node, err := r.loadNode(ctx, by)
	return conditionsOf(node.Checks)[id], err
}

// Bind returns the puts that make a lease depend on checks. It fails unless the caller may read the checks, and all are
// healthy. The puts need no condition: the reaper also finds a check that fails before they are applied.
func (r *Registry) Bind(ctx context.Context, by store.Caller, d Dependent) ([]kv.Op, error) {
	switch d.Checks = slices.Compact(slices.Sorted(slices.Values(d.Checks))); {
	case len(d.Checks) == 0:
		return nil, nil
	case len(d.Checks) > maxBonds:
		return nil, serve.Invalid(fmt.Errorf("a session may name %d checks, not %d", maxBonds, len(d.Checks)), "")
	case r.lacksUser(by):
		return nil, serve.Invalid(fmt.Errorf("a session with checks is refused: %w", errNoUser), "")
	}
	record := &kv.Put{Key: d.key(), Value: encode(d), Lease: d.Lease}
	if d.DelayLease != 0 {
		record.Lease = d.DelayLease // the record must last until the reaper has ended both leases
	}
	puts := []kv.Op{{Put: record}}
	for _, id := range d.Checks {
		// Programs match on these error texts of Consul.
		switch state, err := r.readCondition(ctx, Caller{by, Node{Name: d.Node}}, id); {
		case err != nil:
			return nil, err
		case state == missing:
			return nil, errors.New("Missing check '" + id + "' registration on node " + d.Node)
		case state == failing:
			return nil, errors.New("Check '" + id + "' is in critical state")
		}
		puts = append(puts, kv.Op{Put: &kv.Put{Key: d.bondKey(id), Lease: d.Lease}})
	}
	return puts, nil
}

// deleteBondsOps returns the operations that delete the bonds of those checks of a node whose conditions differ. A
// check can fail without a write, when its lease ends, so the recovery of a check deletes its bonds too. For each check
// that fails, the operations first read some of its bonds, for revokeDependents.
func deleteBondsOps(node string, before, after map[string]condition) (ops []kv.Op) {
	all := map[string]condition{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		bonds := kv.Prefix(bondsKey(node, id))
		if before[id] == after[id] {
			continue
		} else if before[id] == healthy {
			ops = append(ops, kv.Op{Range: &kv.Range{Span: bonds, Limit: maxRevocations}})
		}
		ops = append(ops, kv.Op{Delete: &kv.Delete{Span: bonds}})
	}
	return ops
}

// revokeDependents revokes the leases of the bonds that a write has read with deleteBondsOps.
func (r *Registry) revokeDependents(ctx context.Context, written kv.Result) {
	bonds := keysOf(written.Responses)
	for _, bond := range bonds[:min(len(bonds), maxRevocations)] {
		if r.revoke(ctx, bond.Lease) != nil {
			return // the reaper revokes the rest
		}
	}
}

// revoke ends the lease of a dependent, unless it has ended. It acts as root, because only root and the owner may end
// that lease. The owner has asked for this by naming the check.
func (r *Registry) revoke(ctx context.Context, lease kv.LeaseID) error {
	call := r.Store.NewCall(store.Caller{}, store.Credentials{Certificate: kv.Root})
	for call.Next(ctx) {
		_, call.Err = r.Store.Do(ctx, call.By, kv.Revoke{ID: lease})
	}
	if flat.CodeOf(call.Err) == kv.FailNoLease {
		return nil
	}
	return call.Err
}

// dependents holds the records and the bonds of a Table, by their keys.
type dependents struct {
	records map[string]Dependent
	bonds   map[string]bool
}

func (all *dependents) apply(k *kv.KeyValue) {
	if all.records == nil {
		*all = dependents{map[string]Dependent{}, map[string]bool{}}
	}
	var d Dependent
	switch {
	case k.Version == 0:
		delete(all.records, k.Key)
		delete(all.bonds, k.Key)
	case !strings.HasPrefix(k.Key, recordsKey):
		all.bonds[k.Key] = true
	case json.Unmarshal([]byte(k.Value), &d) == nil && d.key() == k.Key:
		all.records[k.Key] = d
	}
}

// suspects returns the dependents that should probably end: in this table, they lack a bond or a healthy check.
func (t *Table) suspects() (list []Dependent) {
	if len(t.dependents.records) == 0 {
		return nil
	}
	checks := map[string]map[string]condition{} // by the node's segment
	for _, d := range t.dependents.records {
		checks[nameSegment(d.Node)] = conditionsOf(t.storedNodes[nameSegment(d.Node)].Checks)
	}
	for _, instances := range t.services {
		for _, i := range instances {
			if ofNode := checks[nameSegment(i.Node.Name)]; ofNode != nil {
				maps.Copy(ofNode, i.conditions())
			}
		}
	}
	for _, d := range t.dependents.records {
		if slices.ContainsFunc(d.Checks, func(id string) bool {
			return !t.dependents.bonds[d.bondKey(id)] || checks[nameSegment(d.Node)][id] != healthy
		}) {
			list = append(list, d)
		}
	}
	return list
}
