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

// World is one run of a Scenario. In its first phase, faults occur. In the second, a core (a quorum of acceptors and
// the nodes that it needs to serve) is repaired and must make progress. Then all hosts are repaired.
type World struct {
	scenario   *Scenario
	config     paxos.Seeds // the initial acceptors and learners
	rng        *rand.Rand
	events     eventQueue
	now        int64 // simulated time, in microseconds
	coreHealed bool  // the first phase is over
	healedAt   int64
	served     [2]bool // whether a write, and a read, have succeeded since healedAt
	allHealed  bool    // the second phase is over too

	learnerFlipped bool // a fault has flipped a bit on a learner's disk

	packets     []packet
	hints       []closedPortHint
	freePackets []int32 // unused indexes of packets

	hosts    []*host
	machines []*machine
	// diskBits gives each disk its bit in sets of disks.
	diskBits     map[paxos.StoreOf]uint64
	membership   membership
	byID         map[paxos.NodeID][]*host
	processes    []*process
	links        [][]link // indexed by the numbers of the sending and receiving hosts
	processCount uint64
	// For each host, diskArmed means that its disk is set to fail, diskFailed that the disk has failed, and powerCut
	// that the power fails together with the disk. activeFaults has the effects of each active fault.
	diskArmed, diskFailed, powerCut []bool
	activeFaults                    []*faultEffects
	discoveryFaults                 int // number of active faults that falsify discovery

	users         []*user
	calls         map[string]*call   // by their idempotency keys
	bundles       map[string][]*call // by their bodies
	history       []*call            // the calls that are checked for linearizability
	applied       recorder           // the chosen commands of a Program
	rules         rsm.Rules
	leases        leaseModel
	acked         []ackedWrite
	highestSlot   paxos.Slot   // the highest slot with a proposal
	highestBallot paxos.Ballot // the highest ballot with a proposal
	formed        bool         // all initial acceptors have become members
	backup        *backup      // nil: the log begins at slot 1
	judge         *audit.Judge // checks what the nodes write, send and apply
	counts        Counts
	objections    []audit.Objection // the violations found
	// drop, unless nil, selects messages that are never sent. Tests use it to plant bugs.
	drop           func(paxos.Envelope) bool
	objectionsRead int // how many of the judge's objections have been read
	// ignoreObjection, unless nil, selects the objections that a test provokes.
	ignoreObjection func(audit.Objection) bool
	trace           io.Writer
	image           *diskImage // an old copy of a disk, which is put back at the end
	jumps           int64      // total ticks by which clocks were set ahead
}

// link is the state of the path from one host to another, in addition to the scenario's Network.
type link struct {
	cuts int   // number of active faults that block the link
	slow int64 // maximum extra delay of each message

	// losses counts the messages that the link has lost.
	losses      int64
	silentSince int64 // when a cut lost its first message; 0 once a message has passed
	// freeAt is when the link will have sent all queued values. congestedUntil is the same for the last value that
	// needed more than a tick to leave.
	freeAt, congestedUntil int64
}

// newWorld makes the hosts, all with empty disks, and schedules the faults.
func newWorld(s *Scenario, trace io.Writer) *World {
	w := &World{
		scenario: s, rules: s.rules(), config: s.Seeds(), rng: rand.New(rand.NewPCG(s.Seed, 0xd1ce)),
		byID: map[paxos.NodeID][]*host{}, diskBits: map[paxos.StoreOf]uint64{},
		calls: map[string]*call{}, bundles: map[string][]*call{}, leases: newLeaseModel(), trace: trace,
	}
	w.counts.Faults = map[FaultKind]int64{}
	w.counts.countVariant(s)
	if s.Restored {
		w.backup = newBackup(s)
		w.acked = []ackedWrite{{0, w.backup.state.Applied() - 1}} // reads must see the whole backup
	}
	w.judge = audit.NewWith(w.config,
		audit.Options{Live: true, Snapshots: snapshotHolders, UnequalSnapshots: s.Program != nil})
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
				// Learners have the only copies of truncated slots, so at most one may lose its disk.
				h.doomed = i == 0 && s.Learners > 1
			}
		}
	}
	w.formMachines()
	w.addSpares()
	w.membership.reference = w.newReference()
	w.links = make([][]link, len(w.hosts))
	for i := range w.links {
		w.links[i] = make([]link, len(w.hosts))
	}
	w.diskArmed, w.diskFailed, w.powerCut, w.activeFaults = make([]bool, len(w.hosts)), make([]bool, len(w.hosts)),
		make([]bool, len(w.hosts)), make([]*faultEffects, len(s.Faults))
	for _, h := range w.hosts {
		w.events.schedule(w.rng.Int64N(tick), hostStarts, int32(h.number))
	}
	for i := range s.Users {
		w.users = append(w.users, &user{w: w, number: i})
		w.events.schedule(second+w.rng.Int64N(second), userActs, int32(i))
	}
	for range s.Readers {
		w.addUser(&user{onlyMachine: w.machines[0], reader: true})
	}
	for i, f := range s.Faults {
		w.events.schedule(f.At, faultBegins, int32(i))
	}
	w.events.schedule(tick, discoveryRuns, 0)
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

// snapshotHolders is how many learners must have a snapshot before acceptors truncate. If there are fewer learners, all
// must have it.
const snapshotHolders = 2

// requiredHolders returns how many of the initial learners must have a snapshot. With machines, that is one more than
// may fail.
func (w *World) requiredHolders() int {
	if w.scenario.Machines {
		return (w.scenario.Learners + 1) / 2
	}
	return min(snapshotHolders, w.scenario.Learners)
}

func ids(role paxos.RoleName, n int) (list []paxos.NodeID) {
	for i := range n {
		list = append(list, paxos.NodeID(fmt.Sprintf("%s%d", role, i+1)))
	}
	return list
}

// randomID returns a random number, like the ids that a node chooses at its start. It is never 0.
func (w *World) randomID() uint64 { return w.rng.Uint64() | 1<<40 }

// runUntil runs the world until a time, until a checker finds a violation, or until done returns true. It reports
// whether done returned true. done may be nil.
func (w *World) runUntil(until int64, done func() bool) bool {
	for len(w.events.heap) > 0 && w.events.heap[0].at <= until && len(w.objections) == 0 {
		e := w.events.pop()
		if e.at < w.now {
			panic(fmt.Sprintf("sim: the world's time would go from %d back to %d", w.now, e.at))
		}
		w.now = e.at
		w.counts.Events++
		w.dispatch(e)
		for all := w.judge.Objections(); w.objectionsRead < len(all); w.objectionsRead++ {
			if o := all[w.objectionsRead]; w.ignoreObjection == nil || !w.ignoreObjection(o) {
				w.object(o.Checker, o.Node, o.Slot, "%s", o.Text)
			}
		}
		if done != nil && w.counts.Events%64 == 0 && done() {
			return true
		}
	}
	if len(w.objections) == 0 {
		w.now = until
	}
	return done != nil && done()
}

func (w *World) dispatch(e event) {
	switch e.kind {
	case packetArrives:
		w.deliverPacket(e.index)
	case processTicks:
		w.handleTick(w.processes[e.index])
	case processWakes:
		w.handleWakeUp(w.processes[e.index])
	case keeperWorks:
		w.runKeeperTask(w.processes[e.index])
	case userActs:
		w.users[e.index].act()
	case answerArrives:
		w.users[e.index].handleAnswer()
	case hostStarts:
		w.start(w.hosts[e.index])
	case faultBegins:
		w.beginFault(int(e.index))
	case faultEnds:
		w.endFault(int(e.index))
	case discoveryRuns:
		w.events.schedule(w.now+second, discoveryRuns, 0)
		w.runDiscovery()
		w.sendFalseHints()
	case hintArrives:
		w.deliverHint(w.hints[e.index])
	case wipeDue:
		w.wipeFormerMembers()
	}
}

// object records an objection: a violation that the named checker has found. It ends the run.
func (w *World) object(checker string, id paxos.NodeID, slot paxos.Slot, format string, args ...any) {
	o := audit.Objection{Checker: checker, Node: id, Slot: slot, Text: fmt.Sprintf(format, args...)}
	w.objections = append(w.objections, o)
	w.traceEvent(id, "OBJECTION "+checker+": "+o.Text, "", nil)
}

// runDiscovery sends discovery's results to all processes, and initialises the cluster if necessary.
func (w *World) runDiscovery() {
	w.startSpares()
	for _, h := range w.hosts {
		for _, p := range h.processes {
			w.sendDirectory(p)
		}
	}
	if !w.formed && w.allMembers() && !w.recovering() {
		w.formed = true
		if w.backup != nil {
			w.counts.ClustersRestored++
		}
		if m := w.scenario.Members; m != nil && m.Recovered {
			w.counts.ClustersRecovered++
		}
	}
	switch first := w.hosts[0]; {
	case w.formed:
	case w.backup != nil:
		w.restore()
	case len(first.processes) > 0:
		w.sendOperatorRequest(first.processes[0], paxos.Init{})
	}
}

// allMembers reports whether every initial acceptor runs, and is a member. Once a configuration is in the log, it is
// enough that none of them is still forming.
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

// sendDirectory tells a process which nodes discovery has found, and which one is said to lead.
func (w *World) sendDirectory(p *process) {
	var m paxos.Directory
	for _, h := range w.hosts {
		if w.discoveryFaults > 0 && w.rng.IntN(2) == 0 {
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
	if w.discoveryFaults > 0 && len(m.Proposers) > 0 {
		m.Leader = m.Proposers[w.rng.IntN(len(m.Proposers))]
	}
	w.enqueue(p, paxos.Envelope{To: p.host.id, Message: m})
}

// userOf reports whether id is a local address, and returns the user whose number is in it. For another local sender,
// which needs no answer, it returns a placeholder with the number -1.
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
