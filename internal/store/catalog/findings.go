package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
)

// assistantsWait is how long the checker, the client service that runs the health checks, delays a first failure, so
// that its assistants can contradict it (see finding).
const assistantsWait = 2 * time.Second

// finding is the latest outcome of one client service's probes of a check.
//
// A probe may get no answer because of the checker's own network. So the checker publishes a finding for as long as an
// instance does not answer. Meanwhile the other client services, its assistants, probe that instance too and publish
// their findings. The finding whose probe got furthest (outcome.Reach) counts. Only the checker writes statuses and
// removes instances.
//
// A finding is attached to the lease of its writer's term (its period as checker or assistant), so a dead assistant's
// finding soon expires.
type finding struct {
	outcome
	lease kv.LeaseID // the lease of the writer's term
}

// findings are indexed by check, and then by the id of the client service.
type findings map[checkVersion]map[string]finding

// findingKey returns the key of a client service's finding. It ends with NAME/NODE/ID/MOD/INDEX/CLIENT: the instance,
// the revision of its definition, the index of the check in that definition, and the client service.
func (v checkVersion) findingKey(client string) string {
	return fmt.Sprintf("%s%s/%d/%d/%s", findingsKey, strings.TrimPrefix(v.key, servicesKey), v.mod, v.index, client)
}

// apply adds, updates or removes the finding that is stored in a key. A deleted key has the version 0.
func (all findings) apply(k *kv.KeyValue) {
	parts := strings.SplitN(strings.TrimPrefix(k.Key, findingsKey), "/", 6)
	if len(parts) < 6 {
		return
	}
	mod, _ := strconv.ParseUint(parts[3], 10, 63) // no definition has the revision 0
	at, _ := strconv.ParseUint(parts[4], 10, 8)
	version := checkVersion{servicesKey + strings.Join(parts[:3], "/"), kv.Revision(mod), int(at)}
	f, client := finding{lease: k.Lease}, parts[5]
	if k.Version == 0 || json.Unmarshal([]byte(k.Value), &f.outcome) != nil {
		if delete(all[version], client); len(all[version]) == 0 {
			delete(all, version)
		}
		return
	}
	if all[version] == nil {
		all[version] = map[string]finding{}
	}
	all[version][client] = f
}

// instanceToAssist returns the instance of check v if the checker has published a finding for it, and so wants
// assistance. Otherwise it returns nil.
func (t *Table) instanceToAssist(v checkVersion) *Instance {
	_, published := t.findings[v][t.checker.Value]
	if i := t.needChecker[v.key]; published && i != nil && i.Mod == v.mod && v.index < len(i.Checks) &&
		i.Checks[v.index].isProbe() {
		return i
	}
	return nil
}

func (t *Table) needsAssistants() bool {
	for version := range t.findings {
		if t.instanceToAssist(version) != nil {
			return true
		}
	}
	return false
}

func (r *Registry) countPeers() int {
	if r.Peers == nil {
		return 0
	}
	return r.Peers()
}

// publish brings this client service's finding up to date with own, the outcome of its latest probe. An assistant
// always publishes a finding, and the checker only while the instance does not answer. publish reports whether it has
// added the finding. If a write fails, the next probe repeats it.
func (j *job) publish(ctx context.Context, own outcome) (added bool) {
	var published finding
	j.WithTable(func(t *Table) { published = t.findings[j.version][string(j.Settings.ID)] })
	switch wanted := j.isAssistant || own.Reach != answered; {
	case wanted && published != finding{own, j.lease}:
		key := j.version.findingKey(string(j.Settings.ID))
		_, _ = j.write(ctx, kv.Op{Put: &kv.Put{Key: key, Value: encode(own), Lease: j.lease}})
		return published.lease != j.lease
	case !wanted && published.lease != 0:
		j.retract(ctx, j.version)
	}
	return false
}

// retract deletes this client service's finding about a check.
func (t *checkerTerm) retract(ctx context.Context, v checkVersion) {
	span := kv.Span{Key: v.findingKey(string(t.Settings.ID))}
	_, _ = t.write(ctx, kv.Op{Delete: &kv.Delete{Span: span}}) // if this fails, the caller retries later
}

// startSweep retracts, in the background, this term's findings about checks that it no longer probes. At most one sweep
// runs at a time.
func (t *checkerTerm) startSweep(ctx context.Context) {
	var stale []checkVersion
	t.WithTable(func(table *Table) {
		for version, byClient := range table.findings {
			if t.checks[version] == nil && byClient[string(t.Settings.ID)].lease == t.lease {
				stale = append(stale, version)
			}
		}
	})
	if len(stale) == 0 || t.sweeping.Swap(true) {
		return
	}
	t.jobs.Go(func() {
		defer t.sweeping.Store(false)
		for at := 0; at < len(stale) && ctx.Err() == nil; at++ {
			t.retract(ctx, stale[at])
		}
	})
}

// bestOutcome returns the outcome of the probe that got furthest, among the checker's own and its assistants'.
// confirmed reports whether the evidence allows a removal. An answer from the instance always does. Without an answer,
// two client services must have probed, unless there is only one. If the checker has only just published its finding,
// bestOutcome waits for the assistants.
func (j *job) bestOutcome(ctx context.Context, own outcome, justPublished bool) (best outcome, confirmed bool) {
	if own.Reach == answered {
		return own, true
	}
	peers, deadline := j.countPeers(), time.Now().Add(assistantsWait)
	for {
		var others map[string]finding
		j.WithTable(func(t *Table) { others = maps.Clone(t.findings[j.version]) })
		delete(others, string(j.Settings.ID))
		best = own
		probers := 0
		if own.Reach != unprobed {
			probers++
		}
		for _, client := range slices.Sorted(maps.Keys(others)) { // sorted, so that a disagreement does not flap
			f := others[client]
			if f.Reach != unprobed {
				probers++
			}
			if f.Reach > best.Reach {
				best = f.outcome
			}
		}
		if !justPublished || best.Reach == answered || len(others) >= peers || !time.Now().Before(deadline) ||
			!sleep.For(ctx, j.timing.tick) {
			return best, best.Reach == answered || probers >= min(2, peers+1)
		}
	}
}
