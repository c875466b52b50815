package transcripts

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/acceptor"
	"paxos/internal/audit"
	"paxos/internal/kv"
	"paxos/internal/session"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// user is the caller outside the cluster, who sends values and gets answers.
const user paxos.NodeID = "user"

// Runner runs a script. It holds the nodes and the messages between them. Nothing in it is random or concurrent.
type Runner struct {
	config      paxos.Seeds
	nodes       []*node
	inTransit   []*pendingMessage
	delivered   []paxos.Envelope // everything that was delivered
	cuts        map[link]bool
	holds       []filter
	tick        int
	printedTick int // the tick of the last printed line
	lastID      uint64
	runs        uint64
	sizes       sizes
	hiddenKinds map[string]bool
	silent      bool
	names       shortNames
	invariantChecker
	lines []string
	// answers holds the user's last answer for each client service and command.
	answers map[string]string
	// membersMayChange is set if the script allows changes of members.
	membersMayChange bool
}

// sizes are the bounds that a transcript may set.
type sizes struct{ page, window, batch int }

// node is one node of the script: its role, and the state that survives a crash.
type node struct {
	id           paxos.NodeID
	kind         paxos.RoleName
	role         paxos.Role // nil while the node is down
	process      uint64     // numbers the node's starts, for the audit.Judge
	identity     paxos.Identity
	disk         []paxos.Record
	machine      *kv.Machine // a learner's
	wasElected   bool        // a proposer's last attempt succeeded
	starts       uint64      // how often an acceptor has started with this disk
	saved        *node       // a copy of its disk
	rolledBack   bool        // that copy has replaced its disk
	snapshot     paxos.Slot  // the slot of a learner's last snapshot
	crashAtWrite string      // crash "before" or "after" the next write; "" for never
}

// NewRunner returns a runner without nodes.
func NewRunner() *Runner {
	return &Runner{
		cuts: map[link]bool{}, answers: map[string]string{},
		hiddenKinds: map[string]bool{paxos.KindHighest.String(): true, paxos.KindHighestIs.String(): true},
		sizes:       sizes{page: 1 << 20, window: 64, batch: 64},
		invariantChecker: invariantChecker{proposed: map[paxos.CommandName]bool{},
			reportedNotApplied: map[paxos.CommandName]bool{}},
	}
}

// AddNodes adds nodes with blank disks: acceptor1, acceptor2…
func (s *Runner) AddNodes(acceptors, proposers, learners, clients int) {
	add := func(kind paxos.RoleName, n int) {
		for i := range n {
			s.nodes = append(s.nodes, &node{id: paxos.NodeID(fmt.Sprintf("%s%d", kind, i+1)), kind: kind})
		}
	}
	add(paxos.AcceptorRole, acceptors)
	add(paxos.ProposerRole, proposers)
	add(paxos.LearnerRole, learners)
	add(paxos.ClientRole, clients)
	s.config = paxos.Seeds{Acceptors: s.ids(paxos.AcceptorRole), Learners: s.ids(paxos.LearnerRole)}
	s.judge = audit.NewWith(s.config, audit.Options{Live: true})
	for _, a := range s.nodes {
		s.start(a)
	}
}

func (s *Runner) ids(kind paxos.RoleName) []paxos.NodeID {
	var list []paxos.NodeID
	for _, a := range s.nodes {
		if a.kind == kind {
			list = append(list, a.id)
		}
	}
	return list
}

func (s *Runner) findNode(id paxos.NodeID) *node {
	i := slices.IndexFunc(s.nodes, func(a *node) bool { return a.id == id })
	if i < 0 {
		return nil
	}
	return s.nodes[i]
}

// nextID replaces the random numbers that a real node draws at its start.
func (s *Runner) nextID() uint64 {
	s.lastID++
	return s.lastID
}

// start creates a node's role. An acceptor recovers from its disk; other roles start empty.
func (s *Runner) start(a *node) {
	a.process++
	s.judge.Began(a.id, a.process)
	switch a.kind {
	case paxos.AcceptorRole:
		cfg := acceptor.Config{Node: a.id, Seeds: s.config, PageBytes: s.sizes.page,
			FreshStore: paxos.StoreID(s.nextID())}
		if s.membersMayChange {
			cfg.TellTicks = reportTicks
		}
		cfg.FreshCluster[15] = byte(s.nextID())
		a.starts++
		s.runs++
		cfg.Starts, cfg.Run = paxos.Number(a.starts), paxos.StartID(s.runs)
		if !a.rolledBack { // the judge would report the injected rollback itself
			s.judge.Found(a.id, a.process, a.identity, a.disk, "")
		}
		role := acceptor.New(cfg, a.identity)
		for _, rec := range a.disk {
			if err := role.Restore(rec); err != nil {
				s.addViolation("%s cannot read its disk: %v", a.id, err)
			}
		}
		a.role = role
	case paxos.ProposerRole:
		n := s.nextID()
		// The proposer runs at paxos.Reads, the newest cluster version.
		a.role = proposer.New(proposer.Config{Node: a.id, Seeds: s.config, Start: paxos.StartID(n), Seed: n + 5,
			TickMillis: 100, Version: func() paxos.Number { return paxos.Reads },
			ElectionTicks: 10, HeartbeatTicks: 3, SurveyTicks: 3, ResendTicks: 6, Window: s.sizes.window,
			MaxBatch: s.sizes.batch, MaxBatchBytes: 1 << 20, MaxWaiting: 1000, MaxWaitingBytes: 1 << 20})
	case paxos.LearnerRole:
		a.machine = newMachineWithOpenSessions()
		cfg := learner.Config{Node: a.id, Seeds: s.config, PullTicks: 5, FinishTicks: 20, BeatTicks: 5,
			PageBytes: s.sizes.page, Eras: a.machine.Eras}
		if s.membersMayChange {
			s.enableMembership(a, &cfg)
		}
		s.judge.Installed(a.id, a.process, a.machine.Applied())
		a.role = learner.New(cfg, judgedMachine{a.machine, s.judge, a})
	case paxos.ClientRole:
		n := s.nextID()
		a.role = session.New(session.Config{Node: a.id, Seeds: s.config, Session: paxos.SessionID(n), Seed: n,
			SurveyTicks: 3, ResendTicks: 12, RetryTicks: 4, AbandonTicks: 200, MaxPending: 100, MaxBytes: 1 << 20})
	}
	s.Gossip("")
}

// newMachineWithOpenSessions returns an empty store of the newest version, in which every session that a transcript may
// use is already open. So transcripts need not show the opening. The commands are in slot 0, which no log has.
func newMachineWithOpenSessions() *kv.Machine {
	m := kv.New()
	e := paxos.Entry{}
	for n := range 200 {
		e.Value.Commands = append(e.Value.Commands,
			paxos.Command{Session: paxos.SessionID(n + 1), Sequence: 1 << 62, Body: kv.Encode(kv.Open{})})
	}
	// Raise the cluster version step by step to the newest, paxos.Reads.
	for v := paxos.FirstVersion + 1; v <= paxos.Reads; v++ {
		e.Value.Commands = append(e.Value.Commands, paxos.Command{Body: kv.Encode(kv.Raise{Version: v})})
	}
	if _, err := m.Apply(e); err != nil {
		panic(err)
	}
	return m
}

// Gossip tells the nodes which peers exist, as discovery would, and which is said to lead.
func (s *Runner) Gossip(leader paxos.NodeID) {
	for _, a := range s.nodes {
		if a.role != nil && (a.kind == paxos.LearnerRole || a.kind == paxos.ClientRole) {
			d := paxos.Directory{Proposers: s.ids(paxos.ProposerRole), Clients: s.ids(paxos.ClientRole), Leader: leader}
			if s.membersMayChange {
				d.Acceptors, d.Learners = s.ids(paxos.AcceptorRole), s.ids(paxos.LearnerRole)
			}
			a.role.Step(a.role.Header().Envelope(a.id, d))
		}
	}
}

// turn runs one turn of a node's loop. The node handles its pending messages or a tick, writes its records to disk, and
// only then sends.
func (s *Runner) turn(a *node, inbox []*pendingMessage, tick bool) {
	var persist []paxos.Record
	var send []paxos.Envelope
	collect := func(e paxos.Effects) {
		persist, send = append(persist, e.Persist...), append(send, e.Send...)
		for _, event := range e.Events {
			s.printEvent(a, event)
		}
		if e.Broken != nil {
			s.addViolation("%s stops: %v", a.id, e.Broken)
		}
	}
	for _, msg := range inbox {
		s.printMessage("→", msg.Envelope, "")
		s.delivered = append(s.delivered, msg.Envelope)
		if err := a.role.Header().Check(msg.Envelope); err != nil {
			s.printLine(string(a.id)+" turns it away", s.headerText(err))
			continue
		}
		collect(a.role.Step(msg.Envelope))
	}
	if tick {
		collect(a.role.Tick())
	}
	collect(a.role.Flush())
	if a.crashAtWrite == "before" && len(persist) > 0 {
		s.Crash(a, "before it writes")
		return
	}
	for _, rec := range persist {
		s.write(a, rec)
	}
	if a.crashAtWrite == "after" && len(persist) > 0 {
		s.Crash(a, "after writing, before it speaks")
		return
	}
	s.checkSent(a, send)
	for _, e := range send {
		s.inTransit = append(s.inTransit, &pendingMessage{Envelope: s.roundTrip(e)})
	}
}

func (s *Runner) write(a *node, rec paxos.Record) {
	s.judge.Wrote(a.id, a.process, []paxos.Record{rec})
	if id, ok := rec.(paxos.IdentityRecord); ok {
		a.identity = id.Identity
	} else {
		a.disk = append(a.disk, rec)
	}
	if rec.RecordKind() != paxos.HistoryKind || !s.hiddenKinds[paxos.KindHighest.String()] {
		s.printLine(string(a.id)+" writes", s.recordText(rec))
	}
}

// Crash ends a node at once. Everything that it did not write is lost.
func (s *Runner) Crash(a *node, when string) {
	a.role, a.machine, a.crashAtWrite, a.wasElected = nil, nil, "", false
	s.printLine(string(a.id)+" crashes", when)
}

// Restart starts a node that is down, from its disk.
func (s *Runner) Restart(a *node) {
	s.start(a)
	kept := "with nothing"
	if a.kind == paxos.AcceptorRole {
		kept = fmt.Sprintf("from its disk: %s, %d records", a.identity.Standing, len(a.disk))
	}
	s.printLine(string(a.id)+" restarts", kept)
}

// Tick lets one tick pass for the given nodes, and delivers all messages.
func (s *Runner) Tick(ids []paxos.NodeID) {
	s.tick++
	for _, a := range s.nodes {
		if a.role != nil && slices.Contains(ids, a.id) {
			s.turn(a, nil, true)
		}
	}
	s.Deliver(filter{})
}

// leftColumnWidth is the width of a line's first column, which names the nodes.
const leftColumnWidth = 26

// printLine prints a line of two columns. The first line of a new tick is preceded by the tick's number.
func (s *Runner) printLine(who, what string) {
	if s.silent {
		return
	}
	if s.printedTick != s.tick {
		s.printedTick = s.tick
		s.print(fmt.Sprintf("(tick %d)", s.tick))
	}
	pad := max(1, leftColumnWidth-utf8.RuneCountInString(who))
	s.print(strings.TrimRight(who+strings.Repeat(" ", pad)+what, " "))
}

// print adds a line to the conversation, indented as all output is.
func (s *Runner) print(line string) { s.lines = append(s.lines, "  "+line) }
