package model

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"paxos/paxos"
)

// changeState is the number of a changeNode for each place; 0 where there is no node.
type changeState [firstAcceptor + mostDisks]uint32

// changeNode is one immutable state of one node: its room, and everything that it has ever sent and accepted.
type changeNode struct {
	room      uint32
	said      []uint32 // words, sorted
	votes     []uint32 // that were durable, sorted
	taken     []uint32 // commands and Finish, each of which comes once; sorted
	campaigns int
	broken    string

	key   key
	facts key // of all that a ledger depends on
	memo  memo
}

// changeRoom is one state of a real room, and the steps that bring a new room to that state.
type changeRoom struct {
	place   int
	way     []uint32
	key     key
	leads   bool
	next    paxos.Slot // of a leader
	highest uint32     // an acceptor's answer to a read, as a word; 0 if it gives none
	steps   map[uint32]*changeStep
}

// changeStep is what a room does in a step.
type changeStep struct {
	room        uint32
	said, votes []uint32
	broken      string
}

// trail is the step by which a state was first reached, from the state with the number parent.
type trail struct {
	parent, step uint32
	place        uint8
}

// changeSearch is one run with Options.Change, on one thread.
type changeSearch struct {
	opts     Options
	sets     [][]paxos.Set
	start    paxos.Members
	names    []paxos.NodeID // by place
	commands map[string]any // by body
	submits  [firstAcceptor][]uint32

	dumper  dumper
	words   table[word]
	votes   table[vote]
	rooms   table[changeRoom]
	nodes   table[changeNode]
	ledgers map[key]*ledger
	reads   map[string]bool

	first  changeState
	trails []trail
	result Result
}

func newChangeSearch(opts Options) *changeSearch {
	s := &changeSearch{opts: opts, names: slices.Clone(names[:firstAcceptor]), commands: map[string]any{},
		ledgers: map[key]*ledger{}, reads: map[string]bool{}}
	s.dumper.change = true
	s.sets, _ = parseChange(opts.Change)
	s.start, _ = s.start.Configure(&paxos.Configure{Set: s.sets[0][0]}, paxos.Position{Slot: 1})
	if opts.Decided {
		s.start, _ = s.start.Configure(&paxos.Configure{Base: 1, Set: s.sets[1][0]}, paxos.Position{Slot: 2})
	}
	all := slices.Concat(s.sets...)
	for place := firstAcceptor; place < len(s.first); place++ {
		s.names = append(s.names, diskAt(place).Acceptor)
	}
	for place := range s.first {
		lists := func(set paxos.Set) bool { return set.Has(diskAt(place)) }
		if place < firstAcceptor || slices.ContainsFunc(all, lists) {
			s.first[place] = s.internNode(&changeNode{room: s.internRoom(s.newRoom(place), place, nil)})
		}
	}
	for k := range opts.Commands {
		step := stepSubmit | s.word(client, "", paxos.Propose{Commands: []paxos.Command{command(uint32(k))}})
		for place := range firstAcceptor {
			if !opts.Own || k%firstAcceptor == place {
				s.submits[place] = append(s.submits[place], step)
			}
		}
	}
	return s
}

func (s *changeSearch) internRoom(role paxos.Role, place int, way []uint32) uint32 {
	k := keyOf(s.dumper.dump([]byte{byte(place)}, reflect.ValueOf(role)))
	return s.rooms.intern(k, func(r *changeRoom) {
		*r = changeRoom{place: place, way: way, key: k, steps: map[uint32]*changeStep{}}
		if p, ok := role.(proposerRoom); ok {
			r.leads, r.next = p.Status().Leading, p.Status().Next
		} else if m, ok := hear(role, theLearner, 0, paxos.Highest{}).Send[0].Message.(paxos.HighestIs); ok {
			m.Life = firstLife
			r.highest = s.word(s.names[place], theLearner, m)
		}
	})
}

// step returns a room's output for a step. It runs a real room the first time, and caches the result.
func (s *changeSearch) step(r *changeRoom, step uint32) *changeStep {
	if known := r.steps[step]; known != nil {
		return known
	}
	role := s.newRoom(r.place)
	for _, before := range r.way {
		s.play(role, before)
	}
	out := s.play(role, step)
	s.result.Played++
	done := &changeStep{said: s.wordsOf(out.Send), room: s.internRoom(role, r.place, append(slices.Clip(r.way), step))}
	if out.Broken != nil {
		done.broken = out.Broken.Error()
	}
	for _, record := range out.Persist {
		if accepted, ok := record.(paxos.AcceptedRecord); ok {
			for _, p := range accepted.Proposals {
				done.votes = append(done.votes, internVote(&s.votes, p.Slot, accepted.Ballot, p.Value))
			}
		}
	}
	r.steps[step] = done
	return done
}

func (s *changeSearch) internNode(d *changeNode) uint32 {
	room := s.rooms.get(d.room)
	b := number(nil, uint64(room.highest))
	for _, id := range d.said {
		if s.words.get(id).envelope.To == theLearner {
			b = number(b, uint64(id))
		}
	}
	facts := keyOf(fmt.Append(b, d.votes))
	k := keyOf(fmt.Append(nil, d.room, d.said, d.votes, d.taken, d.campaigns, d.broken))
	return s.nodes.intern(k, func(n *changeNode) {
		n.room, n.said, n.votes, n.taken = d.room, d.said, d.votes, d.taken
		n.campaigns, n.broken, n.key, n.facts = d.campaigns, d.broken, k, facts
	})
}

// next returns the node after a step, or the same node if the step exceeds the bounds or changes nothing.
func (s *changeSearch) next(id, step uint32) uint32 {
	n := s.nodes.get(id)
	if next, ok := n.memo.get(step); ok {
		return next
	}
	room, next, may := s.rooms.get(n.room), id, true
	d := &changeNode{said: n.said, votes: n.votes, taken: n.taken, campaigns: n.campaigns}
	switch kind := step & stepKinds; kind {
	case stepCampaign:
		d.campaigns++
		may = d.campaigns <= s.opts.Campaigns[room.place]
	case stepSubmit, stepFinish:
		d.taken, may = added(n.taken, step)
		may = may && room.leads && (kind == stepFinish || int(room.next) <= s.opts.Slots)
	}
	if may {
		done := s.step(room, step)
		d.room, d.broken = done.room, done.broken
		for _, id := range done.said {
			d.said, _ = added(d.said, id)
		}
		for _, id := range done.votes {
			d.votes, _ = added(d.votes, id)
		}
		next = s.internNode(d)
	}
	n.memo.put(step, next)
	return next
}

// steps calls try with every step that may come next, and the place that takes it.
func (s *changeSearch) steps(st *changeState, l *ledger, try func(place int, step uint32)) {
	for place, id := range st {
		if id == 0 {
			continue
		}
		for _, said := range s.nodes.get(id).said {
			if to := s.words.get(said).place; to >= 0 {
				try(to, stepMessage|said)
			}
		}
		for i, step := range l.tellings {
			if c := l.configurations[i+1]; place < firstAcceptor || c.Since != c.At { // no acceptor reads Since
				try(place, step)
			}
		}
	}
	for place := range firstAcceptor {
		try(place, stepCampaign)
		try(place, stepCampaign|newcomersReady)
		for _, steps := range [][]uint32{s.submits[place], l.proposals} {
			for _, step := range steps {
				try(place, step)
			}
		}
		if s.opts.Finish {
			try(place, stepFinish)
		}
	}
}

func (s *changeSearch) keyOf(st *changeState) (k key) {
	for _, id := range st {
		if id != 0 {
			k = k.plus(s.nodes.get(id).key)
		}
	}
	return k
}

// reached is a state with its number in the trails.
type reached struct {
	state  changeState
	number uint32
}

// run walks the space, breadth first.
func (s *changeSearch) run(ctx context.Context) Result {
	r, began, seen := &s.result, time.Now(), newVisited()
	seen.add(s.keyOf(&s.first), 0)
	s.trails = []trail{{}}
	level := []reached{{state: s.first}}
	for r.Why == "" && len(level) > 0 && (s.opts.Depth == 0 || r.Depth < s.opts.Depth) {
		var next []reached
		for len(level) > 0 && r.Why == "" {
			next = s.expand(&level[0], seen, next)
			if level = level[1:]; r.Why == "" && len(level)%chunk == 0 && len(level)+len(next) > 0 {
				r.Why = s.bound(ctx, began)
			}
		}
		if level = append(level, next...); r.Why == "" && len(level) > 0 {
			r.Depth++
		}
	}
	r.States, r.Families, r.Frontier, r.Complete = uint64(len(s.trails)), uint64(len(s.trails)), len(level), r.Why == ""
	r.Rooms, r.Messages = uint64(s.rooms.count.Load()), uint64(s.words.count.Load())
	r.Seconds, r.Megabytes = time.Since(began).Seconds(), memory()
	return *r
}

// bound returns why the run must end, or "".
func (s *changeSearch) bound(ctx context.Context, began time.Time) string {
	switch o := &s.opts; {
	case ctx.Err() != nil:
		return "it was interrupted"
	case o.States > 0 && uint64(len(s.trails)) >= o.States:
		return "the bound of states is reached"
	case o.For > 0 && time.Since(began) >= o.For:
		return "its time is over"
	case o.Megabytes > 0 && memory() >= o.Megabytes:
		return "the bound of memory is reached"
	}
	return ""
}

// expand appends the new states that one step leads to, and judges them.
func (s *changeSearch) expand(from *reached, seen *visited, next []reached) []reached {
	r, before := &s.result, s.ledgerOf(&from.state)
	s.steps(&from.state, before, func(place int, step uint32) {
		st := from.state
		if st[place] = s.next(st[place], step); st == from.state || r.Violation != nil {
			return
		}
		r.Transitions++
		after := before
		if place >= firstAcceptor {
			after = s.ledgerOf(&st)
		}
		r.Chosen += uint64(len(after.chosen) - len(before.chosen))
		if !seen.add(s.keyOf(&st), 0) {
			return
		}
		next = append(next, reached{st, uint32(len(s.trails))})
		s.trails = append(s.trails, trail{from.number, step, uint8(place)})
		if bad := s.judge(after, s.nodes.get(from.state[place]), s.nodes.get(st[place])); bad != nil {
			r.Why, r.Violation = "a violation", &Violation{bad.checker, bad.text, s.lastWay()}
		}
	})
	return next
}

// lastWay describes the steps to the state that was reached last.
func (s *changeSearch) lastWay() (lines []string) {
	var way []trail
	for i := uint32(len(s.trails) - 1); i > 0; i = s.trails[i].parent {
		way = append(way, s.trails[i])
	}
	slices.Reverse(way)
	st := s.first
	for i, t := range way {
		does := "stands for election"
		switch kind := t.step & stepKinds; {
		case t.step == stepCampaign|newcomersReady:
			does += ", or moves: all disks know its configuration"
		case kind == stepFinish:
			does = "is asked to finish all slots"
		case kind != stepCampaign:
			e := s.words.get(t.step & stepContent).envelope
			does = fmt.Sprintf("hears of %s: %s", e.From, sentence(e.Message))
		}
		lines = append(lines, fmt.Sprintf("%d. %s %s", i+1, s.names[t.place], does))
		old := s.nodes.get(st[t.place])
		st[t.place] = s.next(st[t.place], t.step)
		for _, e := range s.saidSince(old, s.nodes.get(st[t.place])) {
			lines = append(lines, fmt.Sprintf("    %s says to %s: %s", e.From, e.To, sentence(e.Message)))
		}
	}
	return lines
}

// saidSince returns the messages that a node has sent since an older state.
func (s *changeSearch) saidSince(old, now *changeNode) (list []*paxos.Envelope) {
	for _, id := range now.said {
		if _, had := slices.BinarySearch(old.said, id); !had {
			list = append(list, &s.words.get(id).envelope)
		}
	}
	return list
}
