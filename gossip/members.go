package gossip

import (
	"slices"

	"paxos/paxos"
)

// Members returns one Member per role and id, including this node, sorted by role and id. If a node
// has several processes, Members prefers live ones, then the newest. Up to 64 processes that died or left stay listed
// for 5 minutes. Processes with unreadable metadata are only logged.
func (g *Gossip) Members() []Member {
	var rows []Member
	for _, p := range g.table.sorted() {
		if n := len(rows); n == 0 || rows[n-1].ID != p.meta.ID || rows[n-1].Role != p.meta.Role {
			rows = append(rows, p.member())
			continue
		}
		row := &rows[len(rows)-1]
		if p.state.live() && p.meta.REST != row.REST && !slices.Contains(row.Others, p.meta.REST) {
			row.Others = append(row.Others, p.meta.REST)
		}
	}
	return rows
}

// Addresses returns the distinct REST addresses of a node's live processes, newest first. If no
// process is live, it returns the addresses of dead processes, because gossip may be wrong. It always omits processes
// that left. The caller must check which node answers at an address, and try the next address if it is
// the wrong node.
func (g *Gossip) Addresses(id paxos.NodeID) []string {
	var live, dead []string
	for _, p := range g.table.sorted() {
		if p.meta.ID != id {
			continue
		}
		switch {
		case p.state.live():
			live = appendUnique(live, p.meta.REST)
		case p.state == Dead:
			dead = appendUnique(dead, p.meta.REST)
		}
	}
	if len(live) > 0 {
		return live
	}
	return dead
}

func appendUnique(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// Of returns the sorted, distinct ids of the live members with the role, including this node. It
// does not define the set of acceptors: the configuration does.
func (g *Gossip) Of(role paxos.RoleName) []paxos.NodeID {
	var ids []paxos.NodeID
	for _, p := range g.table.sorted() {
		if p.meta.Role == role && p.state.live() {
			ids = append(ids, p.meta.ID)
		}
	}
	return slices.Compact(ids)
}

// RoleOf returns the role of a node for which Addresses has a result, or "".
func (g *Gossip) RoleOf(id paxos.NodeID) (role paxos.RoleName) {
	for _, p := range g.table.sorted() {
		if p.meta.ID == id && (p.state.live() || p.state == Dead && role == "") {
			role = p.meta.Role
		}
	}
	return role
}

// Leader returns the id and ballot of the live member that claims to lead, which may be this node. If several members
// claim to lead, the highest ballot wins. If none does, Leader returns the zero Hint. Only a member's claim about
// itself counts.
func (g *Gossip) Leader() Hint {
	var best Hint
	for _, p := range g.table.sorted() {
		if !p.state.live() || !p.leads() {
			continue
		}
		if best.Leader == "" || best.Ballot.Less(p.meta.Hint.Ballot) {
			best = p.meta.Hint
		}
	}
	return best
}

// Changed returns a channel that is closed when the result of Members, Addresses, Of or Leader next
// changes. To miss no change, call Changed, then read the state, then wait. Any number of
// goroutines may wait, and they never block gossip.
func (g *Gossip) Changed() <-chan struct{} {
	g.table.mu.Lock()
	defer g.table.mu.Unlock()
	return g.table.changed
}
