package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"

	"paxos/acceptor"
	"paxos/internal/audit"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// World is one run of a Scenario.
type World struct {
	scenario *Scenario
	config   paxos.Seeds
	dice     *rand.Rand
	agenda   agenda
	now      int64
	until    int64
	calm     bool // the first phase is over
	healed   int64
	served   [2]bool // whether a write, and a read, have succeeded since healed
	over     bool    // the second phase is over too

	letters []letter
	rumours []rumour
	free    []int32 // places in letters

	hosts     []*host
	machines  []*machine
	bits      map[paxos.StoreOf]uint64
	changes   changes
	byID      map[paxos.NodeID][]*host
	processes []*process
	links     [][]link // by numbers of hosts
	born      uint64
	// By host: tripped means that its disk is set to fail, fired that it has failed, and cuts that the power fails with
	// it. begun has the effects of the active faults.
	tripped, fired, cuts []bool
	begun                []*deed
	lies                 int // faults by which gossip tells lies

	users   []*user
	calls   map[string]*call   // by their idempotency keys
	bundles map[string][]*call // by their bodies
	history []*call
	applied recorder // the chosen commands of a Program
	rules   rsm.Rules
	leases  leases
	acked   []acknowledged
	highest paxos.Slot   // the highest slot with a proposal
	leading paxos.Ballot // the highest ballot with a proposal
	formed  bool
	past    *past // nil: the log begins at slot 1
	judge   *audit.Judge
	counts  Counts
	objects []audit.Objection
	// plant, unless nil, selects messages that are never sent: a bug that a test plants.
	plant func(paxos.Envelope) bool
	noted int // of the judge's objections
	// forgives, unless nil, selects the objections that a test provokes.
	forgives func(audit.Objection) bool
	trace    io.Writer
	image    *image
	jumps    int64 // ticks by which clocks were set ahead, in all
}

// link is the state of the path from one host to another, in addition to the scenario's Network.
type link struct {
	cuts int   // active faults that block it
	slow int64 // the most that is added to each message

	losses                 int64
	silentSince            int64 // when a cut lost its first message; 0 once a message has passed
	freeAt, congestedUntil int64 // when all values have left, and the last one that had to queue
}

// newWorld makes the hosts, all with empty disks, and plans the faults.
func newWorld(s *Scenario, trace io.Writer) *World {
	w := &World{
		scenario: s, rules: s.rules(), config: s.Seeds(), dice: rand.New(rand.NewPCG(s.Seed, 0xd1ce)),
		byID: map[paxos.NodeID][]*host{}, bits: map[paxos.StoreOf]uint64{},
		calls: map[string]*call{}, bundles: map[string][]*call{}, leases: newLeases(), trace: trace,
	}
	w.counts.Faults = map[FaultKind]int64{}
	w.counts.countVariant(s)
	if s.Restored {
		w.past = newPast(s)
		w.acked = []acknowledged{{0, w.past.state.Applied() - 1}} // no read may miss what the cluster begins with
	}
	w.judge = audit.NewWith(w.config, audit.Options{Live: true, Snapshots: heldBy, UnequalSnapshots: s.Program != nil})
	for _, role := range []struct {
		name paxos.RoleName
		n    int
	}{{paxos.AcceptorRole, s.Acceptors}, {paxos.ProposerRole, s.Proposers}, {paxos.LearnerRole, s.Learners}, {paxos.ClientRole, s.Clients}} {
		for i, id := range s.ids(role.name, role.n) {
			h := w.addHost(id, role.name)
			switch role.name {
			case paxos.AcceptorRole:
				h.doomed = i < s.Doomed
			case paxos.LearnerRole:
				// Of what was truncated, learners have the only copies.
				h.doomed = i == 0 && s.Learners > 1
			}
		}
	}
	w.formMachines()
	w.addSpares()
	w.changes.truth = w.newTruth()
	w.links = make([][]link, len(w.hosts))
	for i := range w.links {
		w.links[i] = make([]link, len(w.hosts))
	}
	w.tripped, w.fired, w.cuts, w.begun = make([]bool, len(w.hosts)), make([]bool, len(w.hosts)), make([]bool, len(w.hosts)), make([]*deed, len(s.Faults))
	for _, h := range w.hosts {
		w.agenda.plan(w.dice.Int64N(tick), hostStarts, int32(h.number))
	}
	for i := range s.Users {
		w.users = append(w.users, &user{w: w, number: i})
		w.agenda.plan(second+w.dice.Int64N(second), userActs, int32(i))
	}
	for range s.Readers {
		w.addUser(&user{only: w.machines[0], reader: true})
	}
	for i, f := range s.Faults {
		w.agenda.plan(f.At, faultBegins, int32(i))
	}
	w.agenda.plan(tick, gossipSpreads, 0)
	return w
}

func (w *World) addHost(id paxos.NodeID, role paxos.RoleName) *host {
	h := &host{id: id, number: len(w.hosts), role: role, seeds: w.config}
	if role == paxos.AcceptorRole || role == paxos.LearnerRole {
		h.disk = newDisk()
	}
	w.hosts, w.byID[id] = append(w.hosts, h), append(w.byID[id], h)
	return h
}

// heldBy is how many learners must hold what acceptors truncate, or all if they are fewer.
const heldBy = 2

// snapshots returns that number for the first learners. Machines need one more than may fail.
func (w *World) snapshots() int {
	if w.scenario.Machines {
		return (w.scenario.Learners + 1) / 2
	}
	return min(heldBy, w.scenario.Learners)
}

func ids(role paxos.RoleName, n int) (list []paxos.NodeID) {
	for i := range n {
		list = append(list, paxos.NodeID(fmt.Sprintf("%s%d", role, i+1)))
	}
	return list
}

// draw stands for the random bits that a node draws at its start; never 0.
func (w *World) draw() uint64 { return w.dice.Uint64() | 1<<40 }

// pass runs the world until a time, or until a checker objects.
func (w *World) pass(until int64, done func() bool) bool {
	w.until = until
	for len(w.agenda.heap) > 0 && w.agenda.heap[0].at <= until && len(w.objects) == 0 {
		h := w.agenda.next()
		if h.at < w.now {
			panic(fmt.Sprintf("sim: the world's time would go from %d back to %d", w.now, h.at))
		}
		w.now = h.at
		w.counts.Events++
		w.happen(h)
		for all := w.judge.Objections(); w.noted < len(all); w.noted++ {
			if o := all[w.noted]; w.forgives == nil || !w.forgives(o) {
				w.object(o.Checker, o.Node, o.Slot, "%s", o.Text)
			}
		}
		if done != nil && w.counts.Events%64 == 0 && done() {
			return true
		}
	}
	if len(w.objects) == 0 {
		w.now = until
	}
	return done != nil && done()
}

func (w *World) happen(h happening) {
	switch h.kind {
	case letterArrives:
		w.arrive(h.what)
	case processTicks:
		w.ticks(w.processes[h.what])
	case processWakes:
		w.wakes(w.processes[h.what])
	case keeperWorks:
		w.keep(w.processes[h.what])
	case userActs:
		w.users[h.what].act()
	case userIsTold:
		w.users[h.what].hear()
	case hostStarts:
		w.start(w.hosts[h.what])
	case faultBegins:
		w.fault(int(h.what))
	case faultEnds:
		w.mend(int(h.what))
	case gossipSpreads:
		w.agenda.plan(w.now+second, gossipSpreads, 0)
		w.spread()
		w.slander()
	case rumourArrives:
		w.hearRumour(w.rumours[h.what])
	case leaversGo:
		w.wipeLeavers()
	}
}

// object records an objection.
func (w *World) object(checker string, id paxos.NodeID, slot paxos.Slot, format string, args ...any) {
	o := audit.Objection{Checker: checker, Node: id, Slot: slot, Text: fmt.Sprintf(format, args...)}
	w.objects = append(w.objects, o)
	w.tell(id, "OBJECTION "+checker+": "+o.Text, "", nil)
}

// spread delivers discovery's news, and initialises the cluster if necessary.
func (w *World) spread() {
	w.wakeSpares()
	for _, h := range w.hosts {
		for _, p := range h.processes {
			w.gossip(p)
		}
	}
	if !w.formed && w.allMembers() && !w.recovering() {
		w.formed = true
		if w.past != nil {
			w.counts.Restored++
		}
		if m := w.scenario.Members; m != nil && m.Recovered {
			w.counts.Recovered++
		}
	}
	switch first := w.hosts[0]; {
	case w.formed:
	case w.past != nil:
		w.restore()
	case len(first.processes) > 0:
		w.ask(first.processes[0], paxos.Init{})
	}
}

// allMembers reports whether every acceptor runs, and is a member.
func (w *World) allMembers() bool {
	changed := w.members().Configuration != nil // then the first acceptors may be down, or have left
	for _, h := range w.hosts[:w.scenario.Acceptors] {
		member := len(h.processes) > 0 && h.processes[0].role.(*acceptor.Acceptor).Status().Standing == paxos.Member
		if !member && (!changed || h.identity.Standing == paxos.Forming) {
			return false
		}
	}
	return true
}

// gossip tells a process which nodes discovery has found, and which one is said to lead.
func (w *World) gossip(p *process) {
	var m paxos.Directory
	for _, h := range w.hosts {
		if w.lies > 0 && w.dice.IntN(2) == 0 {
			continue
		}
		switch h.role {
		case paxos.AcceptorRole:
			if !h.dormant && !slices.Contains(m.Acceptors, h.id) {
				m.Acceptors = append(m.Acceptors, h.id)
			}
		case paxos.LearnerRole:
			if !h.dormant {
				m.Learners = append(m.Learners, h.id)
			}
		case paxos.ProposerRole:
			m.Proposers = append(m.Proposers, h.id)
			for _, other := range h.processes {
				if other.proposer.Status().Leading {
					m.Leader = h.id
				}
			}
		case paxos.ClientRole:
			m.Clients = append(m.Clients, h.id)
		}
	}
	if w.lies > 0 && len(m.Proposers) > 0 {
		m.Leader = m.Proposers[w.dice.IntN(len(m.Proposers))]
	}
	w.give(p, paxos.Envelope{To: p.host.id, Message: m})
}

// userOf returns the user to whom an answer is addressed. Other local senders need no answer.
func (w *World) userOf(id paxos.NodeID) (*user, bool) {
	if !strings.HasPrefix(string(id), paxos.LocalPrefix) {
		return nil, false
	}
	number, at := 0, len(paxos.LocalPrefix)
	for ; at < len(id) && id[at] >= '0' && id[at] <= '9'; at++ {
		number = number*10 + int(id[at]-'0')
	}
	if at == len(paxos.LocalPrefix) || number >= len(w.users) {
		return &user{w: w, number: -1}, true
	}
	return w.users[number], true
}
