package gossip

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"paxos/paxos"
)

const (
	// EtcdAwayFor is how long an EtcdMember stays listed after it was last seen.
	EtcdAwayFor = 24 * time.Hour
	// rosterSize bounds the roster. The least recently seen entry is evicted.
	rosterSize = 64
)

// EtcdMember is a client service that serves etcd's API, or did so within EtcdAwayFor.
type EtcdMember struct {
	ID   paxos.NodeID
	URL  string
	Away bool // none of its processes is live
}

// roster remembers each EtcdMember while it is down. Otherwise an etcd client that replaces its endpoints with the
// member list would forget that member for good. Nodes exchange their rosters, so a new node learns of these members
// too. Each id has one entry, so addresses of replaced pods do not pile up.
type roster struct {
	mu      sync.Mutex
	entries map[paxos.NodeID]rosterEntry
}

// rosterEntry records when a member was last seen at a URL, or when it was removed.
type rosterEntry struct {
	url string // "" if it was removed
	at  time.Time
}

// wireEntry is the wire form of a rosterEntry. It has an age instead of a time, because clocks differ.
type wireEntry struct {
	URL string        `json:"url"`
	Age time.Duration `json:"age_ns"`
}

// update stores an entry unless a newer one exists, and reports whether the member's URL changed.
func (r *roster) update(id paxos.NodeID, entry rosterEntry) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.entries[id]
	if !entry.at.After(old.at) {
		return false
	}
	if r.entries == nil {
		r.entries = map[paxos.NodeID]rosterEntry{}
	}
	r.entries[id] = entry
	if len(r.entries) > rosterSize {
		delete(r.entries, slices.MinFunc(slices.Collect(maps.Keys(r.entries)), func(a, b paxos.NodeID) int {
			return r.entries[a].at.Compare(r.entries[b].at)
		}))
	}
	return entry.url != old.url
}

// expire drops old entries and reports whether there were any.
func (r *roster) expire(now time.Time) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := len(r.entries)
	maps.DeleteFunc(r.entries, func(_ paxos.NodeID, e rosterEntry) bool { return now.Sub(e.at) > EtcdAwayFor })
	return len(r.entries) < before
}

func (r *roster) all() map[paxos.NodeID]rosterEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.entries)
}

// clusterKey is the key of a special entry, whose field URL holds the sender's cluster. The receiver must check it,
// because memberlist exchanges state with a member's address even after a stranger has taken it over. The key cannot be
// a node id.
const clusterKey = "/cluster"

func (r *roster) encode(own paxos.Lineage, now time.Time) []byte {
	sent := map[paxos.NodeID]wireEntry{}
	for id, e := range r.all() {
		sent[id] = wireEntry{e.url, now.Sub(e.at)}
	}
	if len(sent) == 0 {
		return nil
	}
	sent[clusterKey] = wireEntry{URL: own.String()}
	b, _ := json.Marshal(sent) // strings and numbers always encode
	return b
}

// merge merges another node's roster and reports whether a URL changed. It ignores invalid input, and the roster
// of another cluster.
func (r *roster) merge(b []byte, own paxos.Lineage, now time.Time) (changed bool) {
	const maxBytes = rosterSize * 512
	var sent map[paxos.NodeID]wireEntry
	if len(b) > maxBytes || json.Unmarshal(b, &sent) != nil {
		return false
	}
	if sender, err := paxos.ParseLineage(sent[clusterKey].URL); err != nil || own.Excludes(sender) ||
		own.IsZero() && !sender.IsZero() {
		return false
	}
	for id, e := range sent {
		// Add a second on each hop. Age omits the time in transit, so the entry would otherwise get younger.
		if paxos.CheckNodeID(id) == nil && e.Age >= 0 && e.Age < EtcdAwayFor {
			changed = r.update(id, rosterEntry{e.URL, now.Add(-e.Age - time.Second)}) || changed
		}
	}
	return changed
}

// updateRoster records the members that are alive and drops those that have been away too long.
func (g *Gossip) updateRoster(now time.Time) {
	changed := g.delegate.roster.expire(now)
	for _, m := range g.Members() {
		if m.State == Alive && m.Etcd != "" {
			changed = g.delegate.roster.update(m.ID, rosterEntry{m.Etcd, now}) || changed
		}
	}
	if changed {
		g.table.notify()
	}
}

// EtcdMembers returns the client services that serve etcd's API, or did so within EtcdAwayFor,
// sorted by id. If a running member and an Away member have the same URL, it omits the Away member.
func (g *Gossip) EtcdMembers() []EtcdMember {
	var list []EtcdMember
	for _, m := range g.Members() {
		if m.State.live() && m.Etcd != "" {
			list = append(list, EtcdMember{ID: m.ID, URL: m.Etcd})
		}
	}
	running := list
	for id, e := range g.delegate.roster.all() {
		runs := slices.ContainsFunc(running, func(m EtcdMember) bool { return m.ID == id || m.URL == e.url })
		if e.url != "" && !runs {
			list = append(list, EtcdMember{ID: id, URL: e.url, Away: true})
		}
	}
	slices.SortFunc(list, func(a, b EtcdMember) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// RemoveEtcdMember forgets a member that is away: EtcdMembers omits it until it runs again. Other nodes
// learn of the removal at their next state exchange, within about a minute.
func (g *Gossip) RemoveEtcdMember(id paxos.NodeID) {
	if g.delegate.roster.update(id, rosterEntry{at: time.Now()}) {
		g.table.notify()
	}
}
