package gossip

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"paxos/paxos"
)

// State is what gossip believes about a member.
type State string

// A member is live while it is Alive or Suspect. It is gone when it is Dead (it stopped answering)
// or Left (it announced its shutdown).
const (
	Alive   State = "alive"
	Suspect State = "suspect"
	Dead    State = "dead"
	Left    State = "left"
)

func (s State) live() bool { return s == Alive || s == Suspect }

// Member is a node as gossip sees it. The fields describe its newest live process, if it has one.
type Member struct {
	ID   paxos.NodeID   `json:"id"`
	Role paxos.RoleName `json:"role"`
	// Machine is the name of the process, if that runs several roles.
	Machine string `json:"machine,omitempty"`
	// REST is the host:port of its HTTP API.
	REST string `json:"rest"`
	// Gossip is its gossip host:port, for TCP and UDP.
	Gossip string `json:"gossip"`
	State  State  `json:"state"`
	// Started is the start time in Unix milliseconds. It comes from the process's own clock, so use
	// it only for sorting.
	Started paxos.Number `json:"started"`
	// Leads reports whether the member claims to be the leader.
	Leads bool `json:"leads"`
	// Hint names the leader that the member knows of.
	Hint Hint `json:"hint,omitzero"`
	// Etcd is the URL of a client service's etcd API, or "".
	Etcd string `json:"etcd,omitempty"`
	// Others are the REST addresses of other live processes with the same id: a predecessor that is
	// not yet declared dead, or a clone.
	Others []string `json:"others,omitempty"`
}

// Processes that died or left stay in the table within these limits.
const (
	maxGone       = 64
	goneRetention = 5 * time.Minute
)

// A process is one run of a node. It gets a new name at every start.
type process struct {
	name       string
	address    string // for gossip
	meta       metadata
	unreadable bool // its metadata could not be decoded, so meta is empty
	state      State
	goneAt     time.Time // when it became dead or left
	machine    string    // the machine's name; set only in the copies that sorted makes
}

// processTable holds all known processes. memberlist's callbacks use it while they hold
// memberlist's lock, so its methods must not call memberlist, block or log.
type processTable struct {
	self string // the name of this process

	mu        sync.Mutex
	processes map[string]*process
	changed   chan struct{} // closed and replaced at every visible change
	nodes     []process     // caches the result of sorted until the next visible change
}

func newProcessTable(self string, address string, own metadata) *processTable {
	t := &processTable{self: self, processes: map[string]*process{}, changed: make(chan struct{})}
	t.processes[self] = &process{name: self, address: address, meta: own, state: Alive}
	return t
}

// notify wakes the callers that wait on Gossip.Changed.
func (t *processTable) notify() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notifyLocked()
}

func (t *processTable) notifyLocked() {
	close(t.changed)
	t.changed, t.nodes = make(chan struct{}), nil
}

// markAlive records a process that joined or changed its metadata.
func (t *processTable) markAlive(name, address string, m metadata, unreadable bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &process{name: name, address: address, meta: m, unreadable: unreadable, state: Alive}
	old := t.processes[name]
	if name == t.self {
		// Keep our own metadata. We update this table before we tell memberlist, so memberlist's copy may be older.
		p.meta, p.unreadable = old.meta, false
	}
	if old != nil && *old == *p {
		return
	}
	t.processes[name] = p
	t.notifyLocked()
}

// markGone marks a process as Dead. refineState may later correct that to Left.
func (t *processTable) markGone(name string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.processes[name]
	if p == nil || !p.state.live() {
		return
	}
	p.state, p.goneAt = Dead, now
	if name == t.self {
		p.state = Left
	}
	t.pruneLocked(now)
	t.notifyLocked()
}

// refineState switches a process between Alive and Suspect, or between Dead and Left. Only memberlist's events move a
// process between live and gone. refineState must not, because its state argument may be older than the last event.
func (t *processTable) refineState(name string, state State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.processes[name]
	if p == nil || p.state == state || p.state.live() != state.live() {
		return
	}
	p.state = state
	t.notifyLocked()
}

func (t *processTable) prune(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pruneLocked(now) {
		t.notifyLocked()
	}
}

func (t *processTable) pruneLocked(now time.Time) bool {
	var gone []*process
	for _, p := range t.processes {
		if !p.state.live() && p.name != t.self {
			gone = append(gone, p)
		}
	}
	slices.SortFunc(gone, func(p, q *process) int {
		return cmp.Or(q.goneAt.Compare(p.goneAt), cmp.Compare(p.name, q.name))
	})
	pruned := false
	for i, p := range gone {
		if i >= maxGone || now.Sub(p.goneAt) > goneRetention {
			delete(t.processes, p.name)
			pruned = true
		}
	}
	return pruned
}

func (t *processTable) ownMetadata() metadata {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.processes[t.self].meta
}

// updateOwn applies change to this process's metadata and reports whether it changed.
func (t *processTable) updateOwn(change func(*metadata)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.processes[t.self]
	before := p.meta
	if change(&p.meta); p.meta == before {
		return false
	}
	t.notifyLocked()
	return true
}

func (t *processTable) hasAll(names []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(names, func(name string) bool { return t.processes[name] == nil })
}

// needsNoJoin reports whether gossip already reaches a process at the address. While this process has no cluster, a
// process that has one still needs a join, because chooseCluster needs its answer.
func (t *processTable) needsNoJoin(address string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.processes[t.self].meta.Lineage
	for _, p := range t.processes {
		if p.address == address && p.state == Alive && !t.isStranger(p) && (!own.IsZero() || p.meta.Lineage.IsZero()) {
			return true
		}
	}
	return false
}

// isStranger reports whether p belongs to another cluster than this process. The caller holds mu.
func (t *processTable) isStranger(p *process) bool {
	return t.processes[t.self].meta.Lineage.Excludes(p.meta.Lineage)
}

// liveAddresses returns the gossip addresses of the live processes, by the id of their node or machine.
func (t *processTable) liveAddresses() map[paxos.NodeID][]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	addresses := map[paxos.NodeID][]string{}
	for _, p := range t.processes {
		if p.state.live() && !p.unreadable {
			addresses[p.meta.ID] = append(addresses[p.meta.ID], p.address)
		}
	}
	return addresses
}

func (t *processTable) isAlone() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.processes {
		if p.name != t.self && p.state.live() && !t.isStranger(p) {
			return false
		}
	}
	return true
}

// sorted returns a copy of each process with readable metadata, once for each of its nodes, sorted by role and id.
// Within one id, live processes come first, then newer ones. It omits strangers. Do not modify the slice.
func (t *processTable) sorted() []process {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.nodes != nil {
		return t.nodes
	}
	var all []process
	for _, p := range t.processes {
		if p.unreadable || t.isStranger(p) {
			continue
		}
		for _, n := range p.meta.nodes() {
			row := *p
			if row.meta = n; p.meta.isMachine() {
				row.machine = string(p.meta.ID)
			}
			all = append(all, row)
		}
	}
	slices.SortFunc(all, func(p, q process) int {
		return cmp.Or(
			cmp.Compare(p.meta.Role, q.meta.Role),
			cmp.Compare(p.meta.ID, q.meta.ID),
			trueFirst(p.state.live(), q.state.live()),
			cmp.Compare(q.meta.Started, p.meta.Started),
			cmp.Compare(p.name, q.name))
	})
	t.nodes = all
	return all
}

func trueFirst(p, q bool) int {
	switch {
	case p == q:
		return 0
	case p:
		return -1
	default:
		return 1
	}
}

func (p process) leads() bool { return p.meta.Hint.Leader == p.meta.ID }

func (p process) member() Member {
	return Member{
		ID: p.meta.ID, Role: p.meta.Role, REST: p.meta.REST, Gossip: p.address, State: p.state,
		Started: paxos.Number(p.meta.Started), Leads: p.state.live() && p.leads(), Hint: p.meta.Hint,
		Etcd: p.meta.Etcd, Machine: p.machine,
	}
}
