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
)

// Dependent is a lease that ends when one of its checks is critical or gone, such as a session of Consul. Its JSON is
// stored on disk.
//
// It is stored as a record key, and one marker key for each check. A write that changes a check's health deletes the
// check's markers. So a missing marker shows that a check has failed, even after the check has recovered. Each client
// service runs a reaper (runReaper), which then revokes the lease.
type Dependent struct {
	Lease  kv.LeaseID `json:"lease"`
	Node   string     `json:"node"`
	Checks []string   `json:"checks"`
	// DelayLease is 0, or a second lease that ends Delay after Lease.
	DelayLease kv.LeaseID    `json:"delayLease,omitempty"`
	Delay      time.Duration `json:"delay,omitempty"`
}

const (
	// maxDependentChecks is the maximum number of checks of a Dependent.
	maxDependentChecks = 64
	// maxRevocations is how many dependents a write revokes before it answers. runReaper revokes the others.
	maxRevocations = 16
)

// checkHealth is the state of a check, as far as its dependents are concerned.
type checkHealth byte

const (
	missing checkHealth = iota
	failing
	healthy // passing or warning
)

// healthByID returns the health of checks by their IDs.
func healthByID(checks []StaticCheck) map[string]checkHealth {
	all := make(map[string]checkHealth, len(checks))
	for _, c := range checks {
		if all[c.ID] = healthy; c.Status == Critical {
			all[c.ID] = failing
		}
	}
	return all
}

// ownHealthByID returns the health of an instance's checks by their IDs. A nil instance has none.
func (i *Instance) ownHealthByID() map[string]checkHealth {
	if i == nil {
		return nil
	}
	all := healthByID(i.OwnChecks())
	delete(all, maintenancePrefix+i.ID) // the maintenance check is never healthy
	for _, c := range i.Node.Checks {
		delete(all, c.ID) // otherwise a user who may write one service could end the dependents of the node's check
	}
	return all
}

// readHealth reads the health of a check of the caller's node, or of one of its instances.
func (r *Registry) readHealth(ctx context.Context, by Caller, id string) (checkHealth, error) {
	if validName("CheckID", id) != nil {
		return missing, nil
	}
	i, _, err := r.load(ctx, by, store.Latest, lookup{pointer: checkPointer(by.Node.Name, id)})
	if own := i.ownHealthByID()[id]; err != nil || own != missing {
		return own, err
	}
	node, err := r.loadNode(ctx, by)
	return healthByID(node.Checks)[id], err
}

// Bind returns the puts that make a lease depend on checks. It fails unless the caller may read the checks, and all are
// healthy. The puts need no condition: the reaper also finds a check that fails before they are applied.
func (r *Registry) Bind(ctx context.Context, by store.Caller, d Dependent) ([]kv.Op, error) {
	switch d.Checks = slices.Compact(slices.Sorted(slices.Values(d.Checks))); {
	case len(d.Checks) == 0:
		return nil, nil
	case len(d.Checks) > maxDependentChecks:
		return nil, serve.Invalid(fmt.Errorf("a session may name %d checks, not %d",
			maxDependentChecks, len(d.Checks)), "")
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
		switch state, err := r.readHealth(ctx, Caller{Caller: by, Node: Node{Name: d.Node}}, id); {
		case err != nil:
			return nil, err
		case state == missing:
			return nil, errors.New("Missing check '" + id + "' registration on node " + d.Node)
		case state == failing:
			return nil, errors.New("Check '" + id + "' is in critical state")
		}
		puts = append(puts, kv.Op{Put: &kv.Put{Key: d.markerKey(id), Lease: d.Lease}})
	}
	return puts, nil
}

// deleteMarkersOps returns the operations that delete the markers of a node's checks whose health differs between
// before and after. A check can fail without a write, when its lease ends, so the recovery of a check deletes its
// markers too. For each check that fails, the operations first read some of its markers, for revokeDependents.
func deleteMarkersOps(node string, before, after map[string]checkHealth) (ops []kv.Op) {
	all := map[string]checkHealth{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		markers := kv.Prefix(markersKey(node, id))
		if before[id] == after[id] {
			continue
		} else if before[id] == healthy {
			ops = append(ops, kv.Op{Range: &kv.Range{Span: markers, Limit: maxRevocations}})
		}
		ops = append(ops, kv.Op{Delete: &kv.Delete{Span: markers}})
	}
	return ops
}

// revokeDependents revokes the leases of the markers that a write has read with deleteMarkersOps.
func (r *Registry) revokeDependents(ctx context.Context, written kv.Result) {
	markers := keysOf(written.Responses)
	for _, marker := range markers[:min(len(markers), maxRevocations)] {
		if r.revoke(ctx, marker.Lease) != nil {
			return // the reaper revokes the rest
		}
	}
}

// revoke ends the lease of a dependent, unless it has ended. It acts as root, because only root and the owner may end
// that lease. The owner has asked for this by naming the check.
func (r *Registry) revoke(ctx context.Context, lease kv.LeaseID) error {
	call := r.Store.NewAttempts(store.Caller{}, store.Credentials{Certificate: kv.Root})
	for call.Next(ctx) {
		_, call.Err = r.Store.DoWithRetries(ctx, call.By, kv.Revoke{ID: lease})
	}
	if serve.CodeOf(call.Err) == kv.FailNoLease {
		return nil
	}
	return call.Err
}

// dependents holds the records and the markers of a Table, by their keys.
type dependents struct {
	records map[string]Dependent
	markers map[string]bool
}

func (all *dependents) apply(k *kv.KeyValue) {
	if all.records == nil {
		*all = dependents{map[string]Dependent{}, map[string]bool{}}
	}
	var d Dependent
	switch {
	case k.Version == 0:
		delete(all.records, k.Key)
		delete(all.markers, k.Key)
	case !strings.HasPrefix(k.Key, recordsKey):
		all.markers[k.Key] = true
	case json.Unmarshal([]byte(k.Value), &d) == nil && d.key() == k.Key:
		all.records[k.Key] = d
	}
}

// probablyFailed returns the dependents that lack a marker or a healthy check in this table, which may be stale.
func (t *Table) probablyFailed() (list []Dependent) {
	if len(t.dependents.records) == 0 {
		return nil
	}
	checks := map[string]map[string]checkHealth{} // by the node's name as it appears in keys, then by check ID
	for _, d := range t.dependents.records {
		checks[nameSegment(d.Node)] = healthByID(t.storedNodes[nameSegment(d.Node)].Checks)
	}
	for _, instances := range t.services {
		for _, i := range instances {
			if ofNode := checks[nameSegment(i.Node.Name)]; ofNode != nil {
				maps.Copy(ofNode, i.ownHealthByID())
			}
		}
	}
	for _, d := range t.dependents.records {
		if slices.ContainsFunc(d.Checks, func(id string) bool {
			return !t.dependents.markers[d.markerKey(id)] || checks[nameSegment(d.Node)][id] != healthy
		}) {
			list = append(list, d)
		}
	}
	return list
}
