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

// Stage is a set of nodes and the messages between them. Nothing on it is random or concurrent.
type Stage struct {
	config paxos.Seeds
	actors []*actor
	mail   []*letter
	past   []paxos.Envelope // everything that was delivered
	cuts   map[link]bool
	holds  []filter
	tick   int
	said   int // the tick of which the last printed line was
	fresh  uint64
	runs   uint64
	sizes  sizes
	quiet  map[string]bool
	mute   bool
	names  names
	verdicts
	lines []string
	// answers are what the user was told last, by value.
	answers map[string]string
	// changing says that the cluster has a version in which the members can change.
	changing bool
}

// sizes are the bounds that a transcript may set.
type sizes struct{ page, window, batch int }

// actor is one node: its role, and the state that survives a crash.
type actor struct {
	id       paxos.NodeID
	kind     paxos.RoleName
	role     paxos.Role // nil: it is down
	process  uint64     // the judge's number for this start
	identity paxos.Identity
	disk     []paxos.Record
	machine  *kv.Machine // a learner's
	elected  bool        // a proposer's last attempt succeeded
	starts   uint64      // of an acceptor with this disk
	saved    *actor      // a copy of its disk
	putBack  bool        // that copy has replaced its disk
	snapshot paxos.Slot  // a learner's last one
	trip     string      // "before" or "after": it crashes at its next writing
}

// NewStage makes an empty stage.
func NewStage() *Stage {
	return &Stage{
		cuts: map[link]bool{}, answers: map[string]string{},
		quiet:    map[string]bool{paxos.KindHighest.String(): true, paxos.KindHighestIs.String(): true},
		sizes:    sizes{page: 1 << 20, window: 64, batch: 64},
		verdicts: verdicts{proposed: map[paxos.CommandName]bool{}, denied: map[paxos.CommandName]bool{}},
	}
}

// Cast adds nodes with blank disks: acceptor1, acceptor2…
func (s *Stage) Cast(acceptors, proposers, learners, clients int) {
	add := func(kind paxos.RoleName, n int) {
		for i := range n {
			s.actors = append(s.actors, &actor{id: paxos.NodeID(fmt.Sprintf("%s%d", kind, i+1)), kind: kind})
		}
	}
	add(paxos.AcceptorRole, acceptors)
	add(paxos.ProposerRole, proposers)
	add(paxos.LearnerRole, learners)
	add(paxos.ClientRole, clients)
	s.config = paxos.Seeds{Acceptors: s.ids(paxos.AcceptorRole), Learners: s.ids(paxos.LearnerRole)}
	s.judge = audit.NewWith(s.config, audit.Options{Live: true})
	for _, a := range s.actors {
		s.start(a)
	}
}

func (s *Stage) ids(kind paxos.RoleName) []paxos.NodeID {
	var list []paxos.NodeID
	for _, a := range s.actors {
		if a.kind == kind {
			list = append(list, a.id)
		}
	}
	return list
}

func (s *Stage) actor(id paxos.NodeID) *actor {
	i := slices.IndexFunc(s.actors, func(a *actor) bool { return a.id == id })
	if i < 0 {
		return nil
	}
	return s.actors[i]
}

// draw stands for the random numbers that a real node draws at its start.
func (s *Stage) draw() uint64 {
	s.fresh++
	return s.fresh
}

// start creates a node's role. An acceptor recovers from its disk; other roles start empty.
func (s *Stage) start(a *actor) {
	a.process++
	s.judge.Began(a.id, a.process)
	switch a.kind {
	case paxos.AcceptorRole:
		cfg := acceptor.Config{Node: a.id, Seeds: s.config, PageBytes: s.sizes.page,
			FreshStore: paxos.StoreID(s.draw())}
		if s.changing {
			cfg.TellTicks = reportTicks
		}
		cfg.FreshCluster[15] = byte(s.draw())
		a.starts++
		s.runs++
		cfg.Starts, cfg.Run = paxos.Number(a.starts), paxos.StartID(s.runs)
		if !a.putBack { // the judge would object to the fault itself, and not to what the nodes make of it
			s.judge.Found(a.id, a.process, a.identity, a.disk, "")
		}
		role := acceptor.New(cfg, a.identity)
		for _, rec := range a.disk {
			if err := role.Restore(rec); err != nil {
				s.object("%s cannot read its disk: %v", a.id, err)
			}
		}
		a.role = role
	case paxos.ProposerRole:
		n := s.draw()
		a.role = proposer.New(proposer.Config{Node: a.id, Seeds: s.config, Start: paxos.StartID(n), Seed: n + 5,
			TickMillis: 100, Version: func() paxos.Number { return paxos.Reads },
			ElectionTicks: 10, HeartbeatTicks: 3, SurveyTicks: 3, ResendTicks: 6, Window: s.sizes.window,
			MaxBatch: s.sizes.batch, MaxBatchBytes: 1 << 20, MaxWaiting: 1000, MaxWaitingBytes: 1 << 20})
	case paxos.LearnerRole:
		a.machine = opened()
		cfg := learner.Config{Node: a.id, Seeds: s.config, PullTicks: 5, FinishTicks: 20, BeatTicks: 5,
			PageBytes: s.sizes.page, Eras: a.machine.Eras}
		if s.changing {
			s.keepMembers(a, &cfg)
		}
		s.judge.Installed(a.id, a.process, a.machine.Applied())
		a.role = learner.New(cfg, judgedMachine{a.machine, s.judge, a})
	case paxos.ClientRole:
		n := s.draw()
		a.role = session.New(session.Config{Node: a.id, Seeds: s.config, Session: paxos.SessionID(n), Seed: n,
			SurveyTicks: 3, ResendTicks: 12, RetryTicks: 4, AbandonTicks: 200, MaxPending: 100, MaxBytes: 1 << 20})
	}
	s.Gossip("")
}

// opened returns an empty store of the newest version, in which every session is open that a transcript may draw.
// Transcripts are about what comes then. The commands lie in slot 0, which no log has.
func opened() *kv.Machine {
	m := kv.New()
	e := paxos.Entry{}
	for n := range 200 {
		e.Value.Commands = append(e.Value.Commands, paxos.Command{Session: paxos.SessionID(n + 1), Sequence: 1 << 62, Body: kv.Encode(kv.Open{})})
	}
	for v := paxos.FirstVersion + 1; v <= paxos.Reads; v++ {
		e.Value.Commands = append(e.Value.Commands, paxos.Command{Body: kv.Encode(kv.Raise{Version: v})})
	}
	if _, err := m.Apply(e); err != nil {
		panic(err)
	}
	return m
}

// Gossip tells the nodes which peers exist, as discovery would, and which is said to lead.
func (s *Stage) Gossip(leader paxos.NodeID) {
	for _, a := range s.actors {
		if a.role != nil && (a.kind == paxos.LearnerRole || a.kind == paxos.ClientRole) {
			d := paxos.Directory{Proposers: s.ids(paxos.ProposerRole), Clients: s.ids(paxos.ClientRole), Leader: leader}
			if s.changing {
				d.Acceptors, d.Learners = s.ids(paxos.AcceptorRole), s.ids(paxos.LearnerRole)
			}
			a.role.Step(a.role.Header().Envelope(a.id, d))
		}
	}
}

// turn runs one turn of a node's loop. The node handles its pending messages or a tick, writes its records to disk, and
// only then sends.
func (s *Stage) turn(a *actor, inbox []*letter, tick bool) {
	var persist []paxos.Record
	var send []paxos.Envelope
	take := func(e paxos.Effects) {
		persist, send = append(persist, e.Persist...), append(send, e.Send...)
		for _, event := range e.Events {
			s.sayEvent(a, event)
		}
		if e.Broken != nil {
			s.object("%s stops: %v", a.id, e.Broken)
		}
	}
	for _, l := range inbox {
		s.sayLetter("→", l.Envelope, "")
		s.past = append(s.past, l.Envelope)
		if err := a.role.Header().Check(l.Envelope); err != nil {
			s.say(string(a.id)+" turns it away", s.headerText(err))
			continue
		}
		take(a.role.Step(l.Envelope))
	}
	if tick {
		take(a.role.Tick())
	}
	take(a.role.Flush())
	if a.trip == "before" && len(persist) > 0 {
		s.Crash(a, "before it writes")
		return
	}
	for _, rec := range persist {
		s.write(a, rec)
	}
	if a.trip == "after" && len(persist) > 0 {
		s.Crash(a, "after writing, before it speaks")
		return
	}
	s.judgeSent(a, send)
	for _, e := range send {
		s.mail = append(s.mail, &letter{Envelope: s.wire(e)})
	}
}

func (s *Stage) write(a *actor, rec paxos.Record) {
	s.judge.Wrote(a.id, a.process, []paxos.Record{rec})
	if id, ok := rec.(paxos.IdentityRecord); ok {
		a.identity = id.Identity
	} else {
		a.disk = append(a.disk, rec)
	}
	if rec.RecordKind() != paxos.HistoryKind || !s.quiet[paxos.KindHighest.String()] {
		s.say(string(a.id)+" writes", s.recordText(rec))
	}
}

// Crash ends a node at once: what it did not write is forgotten.
func (s *Stage) Crash(a *actor, when string) {
	a.role, a.machine, a.trip, a.elected = nil, nil, "", false
	s.say(string(a.id)+" crashes", when)
}

// Restart starts a node that is down, from its disk.
func (s *Stage) Restart(a *actor) {
	s.start(a)
	kept := "with nothing"
	if a.kind == paxos.AcceptorRole {
		kept = fmt.Sprintf("from its disk: %s, %d records", a.identity.Standing, len(a.disk))
	}
	s.say(string(a.id)+" restarts", kept)
}

// Tick lets one tick pass for the given nodes, and delivers all mail.
func (s *Stage) Tick(who []paxos.NodeID) {
	s.tick++
	for _, a := range s.actors {
		if a.role != nil && slices.Contains(who, a.id) {
			s.turn(a, nil, true)
		}
	}
	s.Deliver(filter{})
}

// column is how wide the left side of a line is.
const column = 26

// say prints one line: who, and what. The first line of a later tick is
// preceded by the time.
func (s *Stage) say(who, what string) {
	if s.mute {
		return
	}
	if s.said != s.tick {
		s.said = s.tick
		s.print(fmt.Sprintf("(tick %d)", s.tick))
	}
	pad := max(1, column-utf8.RuneCountInString(who))
	s.print(strings.TrimRight(who+strings.Repeat(" ", pad)+what, " "))
}

// print puts a line into the conversation: indented, as all output is.
func (s *Stage) print(line string) { s.lines = append(s.lines, "  "+line) }
