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
	// EtcdAwayFor is how long a client service that answers etcd's API stays listed after it was last seen.
	EtcdAwayFor = 24 * time.Hour
	// rosterSize bounds the entries of the roster. Those that were seen least recently make room.
	rosterSize = 64
)

// EtcdMember is a client service that answers etcd's API, or did so within EtcdAwayFor.
type EtcdMember struct {
	ID   paxos.NodeID
	URL  string
	Away bool // no process of it is alive or suspect
}

// roster remembers etcd's members while they are away. A client that replaces its endpoints by the member list would
// otherwise forget a member for good. All nodes exchange their rosters, so a node that starts learns of those members
// too. An id has one entry, so the addresses of replaced pods do not pile up.
type roster struct {
	mu      sync.Mutex
	entries map[paxos.NodeID]rosterEntry
}

// rosterEntry is the latest news of a member: it was seen at a URL, or it was removed.
type rosterEntry struct {
	url string // "" if it was removed
	at  time.Time
}

// sentEntry is a rosterEntry as nodes exchange it. It has an age, because clocks differ.
type sentEntry struct {
	URL string        `json:"url"`
	Age time.Duration `json:"age_ns"`
}

// note takes news of a member unless newer news is there, and reports whether the member's URL has changed.
func (r *roster) note(id paxos.NodeID, news rosterEntry) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.entries[id]
	if !news.at.After(old.at) {
		return false
	}
	if r.entries == nil {
		r.entries = map[paxos.NodeID]rosterEntry{}
	}
	r.entries[id] = news
	if len(r.entries) > rosterSize {
		delete(r.entries, slices.MinFunc(slices.Collect(maps.Keys(r.entries)), func(a, b paxos.NodeID) int {
			return r.entries[a].at.Compare(r.entries[b].at)
		}))
	}
	return news.url != old.url
}

// expire drops old entries, and reports whether there were any.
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

// encode returns nil for an empty roster.
func (r *roster) encode(now time.Time) []byte {
	sent := map[paxos.NodeID]sentEntry{}
	for id, e := range r.all() {
		sent[id] = sentEntry{e.url, now.Sub(e.at)}
	}
	if len(sent) == 0 {
		return nil
	}
	b, _ := json.Marshal(sent) // texts and numbers always have a form
	return b
}

// merge takes another node's roster, and reports whether a URL has changed. It ignores what it cannot read.
func (r *roster) merge(b []byte, now time.Time) (changed bool) {
	const mostBytes = rosterSize * 512
	var sent map[paxos.NodeID]sentEntry
	if len(b) > mostBytes || json.Unmarshal(b, &sent) != nil {
		return false
	}
	for id, e := range sent {
		// An entry ages by a second on each hop. Else the time on the wire would make it younger each time.
		if paxos.CheckNodeID(id) == nil && e.Age >= 0 && e.Age < EtcdAwayFor {
			changed = r.note(id, rosterEntry{e.URL, now.Add(-e.Age - time.Second)}) || changed
		}
	}
	return changed
}

// updateRoster enters the members that are alive, and drops those that have been away for too long.
func (g *Gossip) updateRoster(now time.Time) {
	changed := g.ears.roster.expire(now)
	for _, m := range g.Members() {
		if m.State == Alive && m.Etcd != "" {
			changed = g.ears.roster.note(m.ID, rosterEntry{m.Etcd, now}) || changed
		}
	}
	if changed {
		g.book.change()
	}
}

// EtcdMembers returns the client services that answer etcd's API, or did so within EtcdAwayFor, sorted by id. It leaves
// out a member that is away if a running one has its URL.
func (g *Gossip) EtcdMembers() []EtcdMember {
	var list []EtcdMember
	for _, m := range g.Members() {
		if m.State.living() && m.Etcd != "" {
			list = append(list, EtcdMember{ID: m.ID, URL: m.Etcd})
		}
	}
	running := list
	for id, e := range g.ears.roster.all() {
		runs := slices.ContainsFunc(running, func(m EtcdMember) bool { return m.ID == id || m.URL == e.url })
		if e.url != "" && !runs {
			list = append(list, EtcdMember{ID: id, URL: e.url, Away: true})
		}
	}
	slices.SortFunc(list, func(a, b EtcdMember) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// RemoveEtcdMember takes a member that is away out of EtcdMembers, until it runs again. Other nodes hear of it when
// they next exchange their state, within a minute or so.
func (g *Gossip) RemoveEtcdMember(id paxos.NodeID) {
	if g.ears.roster.note(id, rosterEntry{at: time.Now()}) {
		g.book.change()
	}
}
