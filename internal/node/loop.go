package node

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/paxos"
)

// Store persists records. When Keep returns nil, all the records are durable. After one failure, Keep must always fail.
type Store interface {
	Keep(records []paxos.Record) error
}

// Network delivers envelopes, and may lose them. Send must not wait for a peer and must not retain the slice. It may
// retain the messages, which are never modified afterwards.
type Network interface {
	Send(envelopes []paxos.Envelope)
}

// Keeper receives the tasks that a role addresses to paxos.Keeper, the part of the node that stores snapshots. Take
// must not block. The keeper wraps each answer with FromKeeper and passes it to Submit.
type Keeper interface {
	Take(task paxos.Message)
}

// FromKeeper returns the envelope that carries the keeper's answer to the loop of node.
func FromKeeper(node paxos.NodeID, answer paxos.Message) paxos.Envelope {
	return paxos.Envelope{From: paxos.Keeper, To: node, Message: answer}
}

// Options configures a Loop.
type Options struct {
	Role    paxos.Role
	Store   Store // nil for roles without a disk
	Network Network
	Keeper  Keeper        // nil for roles that keep no snapshots
	Tick    time.Duration // the interval at which Run ticks the role
	// RestTicks saves CPU in an idle loop: while the role emits no events, the timer fires only every RestTicks ticks.
	RestTicks int
	// NeedsTicks, if not nil, reports whether the role needs every tick although it emits no events.
	NeedsTicks func() bool
	// Commit, if not nil, ends a learner's batch of commands. It runs when the turn's messages are sent, because the
	// commands are already durable in the log. An error is fatal.
	Commit func() error
	// Admit, if not nil, checks each message before the role sees it. An error drops the message. If the message came
	// from Do or Ask, the caller receives the error.
	Admit func(paxos.Envelope) error
	Now   func() time.Time // for the timestamps of events, and for Idle
	Meter Meter            // observes each turn, for metrics; may be nil
	Tap   Tap              // observes each turn's records and messages, for a trace; may be nil
	// Capacity bounds the number of queued items, and the number of turns whose events are kept. Zero means 4096.
	Capacity int
}

// Meter observes the number of items and the events of each turn. Turned runs in the loop's goroutine and must not
// block or allocate. The node's behaviour must not depend on it.
type Meter interface {
	Turned(at time.Time, items int, events []paxos.Event)
}

// defaultCapacity is the default Options.Capacity. It also bounds a turn, except that an AskLater item may hold many
// questions.
const defaultCapacity = 4096

// Calls on a Loop return ErrStopped once the loop has ended, and ErrFull if the inbox is full and the call cannot wait.
var (
	ErrStopped = errors.New("the node is stopping")
	ErrFull    = errors.New("the node is overloaded")
)

// Item is a unit of work for the loop: a message to step, or a function to call.
type Item struct {
	Envelope paxos.Envelope
	// inspect, if not nil, replaces the step. The loop calls it at the end of the turn.
	inspect func()
	// pending, if not nil, receives the first complete answer to Envelope.
	pending *pendingQuestion
	// gather, if not nil, returns the questions to step. The loop calls it when the turn reaches this item.
	gather func() []Question
}

// Loop owns a role. Only the loop's goroutine calls the role.
//
// Other goroutines of the process, the local callers, reach the role through the inbox. A question is a message from
// such a caller, who waits for the role's answer. Each question has a sender id of its own, which begins with
// paxos.LocalPrefix, and pendingQuestions is keyed by that id.
type Loop struct {
	opts             Options
	inbox            inbox
	done             chan struct{}
	pendingQuestions map[paxos.NodeID]*pendingQuestion
	questionPool     sync.Pool       // of *pendingQuestion, for Do
	answers          []pendingAnswer // the current turn's answers to local callers
	// effects collects the role's effects during a turn. conditions are the pending calls of Await.
	effects       paxos.Effects
	conditions    []*condition
	afterTurn     []func() // see AfterTurns
	events        ring
	lastLocalID   atomic.Uint64
	lastTurnEnd   atomic.Int64 // when the last turn ended, in Unix nanoseconds
	counts        Counts
	known         *paxos.Adoption // the role's view of the configuration; may be nil
	configuration atomic.Pointer[paxos.Configuration]
}

// Counts holds a loop's totals since it was created.
type Counts struct {
	Turns, Steps, Inspections, Records, Syncs, Sent, Rejected atomic.Uint64
	// StepsOf and SentOf break Steps and Sent down by message kind.
	StepsOf, SentOf [paxos.KindCount]atomic.Uint64
}

// New returns a loop. The caller drives it with Run or Turn.
func New(opts Options) *Loop {
	room := cmp.Or(opts.Capacity, defaultCapacity)
	l := &Loop{
		opts:             opts,
		events:           newRing(room),
		inbox:            newInbox(room),
		done:             make(chan struct{}),
		pendingQuestions: map[paxos.NodeID]*pendingQuestion{},
	}
	l.questionPool.New = func() any { return &pendingQuestion{answer: make(chan answer, 1)} }
	l.lastTurnEnd.Store(opts.Now().UnixNano())
	if role, ok := opts.Role.(interface{ Known() *paxos.Adoption }); ok {
		l.known = role.Known()
		l.configuration.Store(l.known.Configuration)
	}
	return l
}

// Configuration returns the newest configuration that the role knew at the end of its last turn, or nil if it knew
// none. Any goroutine may call it.
func (l *Loop) Configuration() *paxos.Configuration { return l.configuration.Load() }

// AfterTurns makes the loop call fn after every turn, when the role's state is durable. Call it before Run.
func (l *Loop) AfterTurns(fn func()) { l.afterTurn = append(l.afterTurn, fn) }

// Counts returns the loop's counters.
func (l *Loop) Counts() *Counts { return &l.counts }

// Waiting returns the number of queued items. Only the cancellations of Do can raise it above Options.Capacity.
func (l *Loop) Waiting() int { return l.inbox.waiting() }

// stop closes the inbox and fails every unanswered question with ErrStopped.
func (l *Loop) stop() {
	left := l.inbox.close()
	close(l.done)
	for _, a := range l.pendingQuestions {
		a.complete(paxos.Envelope{}, ErrStopped)
	}
	for _, item := range left {
		if item.pending != nil {
			item.pending.complete(paxos.Envelope{}, ErrStopped)
		}
		if item.gather != nil {
			for _, q := range item.gather() {
				q.Callback(paxos.Envelope{}, ErrStopped)
			}
		}
	}
}

// Turn steps the batch and then the given number of ticks, persists the role's records, and sends the role's messages,
// always in this order. An error is fatal: the turn has sent nothing that is not durable, and the node must stop.
func (l *Loop) Turn(batch []Item, ticks int) error {
	effects := l.resetEffects()
	for i := range batch {
		if batch[i].gather == nil {
			l.step(effects, &batch[i])
			continue
		}
		questions := batch[i].gather()
		for _, q := range questions {
			item := l.newQuestionItem(&pendingQuestion{callback: q.Callback}, q.Envelope)
			l.step(effects, &item)
		}
		clear(questions) // gather may reuse the slice, which would keep the messages in memory
	}
	for range ticks {
		addEffects(effects, l.opts.Role.Tick())
	}
	addEffects(effects, l.opts.Role.Flush())
	now := l.opts.Now()
	l.events.publish(now, effects.Events)
	if l.opts.Meter != nil {
		l.opts.Meter.Turned(now, len(batch), effects.Events)
	}
	if effects.Broken != nil {
		return effects.Broken
	}
	if len(effects.Persist) > 0 {
		l.counts.Records.Add(uint64(len(effects.Persist)))
		l.counts.Syncs.Add(1)
		if err := l.opts.Store.Keep(effects.Persist); err != nil {
			return fmt.Errorf("a write to the disk failed: %w", err)
		}
	}
	if err := l.tap(effects); err != nil {
		return fmt.Errorf("the trace cannot be written: %w", err)
	}
	if l.known != nil && l.known.Configuration != l.configuration.Load() {
		l.configuration.Store(l.known.Configuration)
	}
	l.deliver(effects.Send)
	if l.opts.Commit != nil {
		if err := l.opts.Commit(); err != nil {
			return err
		}
	}
	for i := range batch {
		l.completeItem(&batch[i])
	}
	l.checkConditions()
	for _, fn := range l.afterTurn {
		fn()
	}
	l.counts.Turns.Add(1)
	l.lastTurnEnd.Store(l.opts.Now().UnixNano())
	return nil
}

// maxReusedCap is the largest capacity of a slice that the next turn reuses.
const maxReusedCap = 4096

// resetEffects resets l.effects for a new turn and returns it. Reusing the slices is safe because no callee retains
// them.
func (l *Loop) resetEffects() *paxos.Effects {
	s := &l.effects
	*s = paxos.Effects{Persist: reuse(s.Persist), Send: reuse(s.Send), Events: reuse(s.Events)}
	return s
}

// reuse empties list for the next turn. It drops a list that has grown too large.
func reuse[T any](list []T) []T {
	if cap(list) > maxReusedCap {
		return nil
	}
	clear(list)
	return list[:0]
}

func addEffects(sum *paxos.Effects, e paxos.Effects) {
	sum.Persist = append(sum.Persist, e.Persist...)
	sum.Send = append(sum.Send, e.Send...)
	sum.Events = append(sum.Events, e.Events...)
	if sum.Broken == nil {
		sum.Broken = e.Broken
	}
}

func (l *Loop) step(effects *paxos.Effects, item *Item) {
	if item.inspect != nil {
		return // completeItem calls it at the end of the turn, when the state that it sees is durable
	}
	if err := l.check(item.Envelope); err != nil {
		l.counts.Rejected.Add(1)
		effects.Events = append(effects.Events, paxos.Event{Kind: paxos.EventRejected, Peer: item.Envelope.From})
		if item.pending != nil {
			item.pending.complete(paxos.Envelope{}, err)
			item.pending = nil
		}
		return
	}
	if item.pending != nil {
		l.pendingQuestions[item.pending.id] = item.pending
	}
	l.counts.Steps.Add(1)
	l.counts.StepsOf[item.Envelope.Message.Kind()].Add(1)
	addEffects(effects, l.opts.Role.Step(item.Envelope))
}

func (l *Loop) check(e paxos.Envelope) error {
	if err := l.opts.Role.Header().Check(e); err != nil {
		return err
	}
	if l.opts.Admit != nil {
		return l.opts.Admit(e)
	}
	return nil
}

// deliver passes tasks to the keeper, answers to local callers, and all other messages to the network. It serves the
// network before the local callers, because other nodes are waiting.
func (l *Loop) deliver(send []paxos.Envelope) {
	out := send[:0]
	for _, e := range send {
		if e.To == paxos.Keeper {
			if l.opts.Keeper != nil {
				l.opts.Keeper.Take(e.Message)
			}
			continue
		}
		if a := l.findQuestion(e.To); a != nil {
			if merged, ok := a.merge(e); ok {
				delete(l.pendingQuestions, e.To)
				l.answers = append(l.answers, pendingAnswer{a, merged})
			}
			continue
		}
		l.counts.SentOf[e.Message.Kind()].Add(1)
		out = append(out, e)
	}
	l.counts.Sent.Add(uint64(len(out)))
	if len(out) > 0 {
		l.opts.Network.Send(out)
	}
	for _, t := range l.answers {
		t.question.complete(t.envelope, nil)
	}
	clear(l.answers)
	l.answers = l.answers[:0]
}

// findQuestion returns the pending local question with this id, or nil.
func (l *Loop) findQuestion(id paxos.NodeID) *pendingQuestion {
	if len(l.pendingQuestions) == 0 || !strings.HasPrefix(string(id), paxos.LocalPrefix) {
		return nil
	}
	return l.pendingQuestions[id]
}

// completeItem completes an item once the turn's records are durable. It runs an inspection, or tells the local sender
// of a message that has no answer that the role has stepped the message.
func (l *Loop) completeItem(item *Item) {
	switch {
	case item.inspect != nil:
		l.counts.Inspections.Add(1)
		item.inspect()
	case item.pending != nil && !hasReply(item.Envelope.Message):
		// Look the question up by id: if item.pending was already answered, Do may have reused it for another question.
		if a := l.pendingQuestions[item.Envelope.From]; a != nil {
			delete(l.pendingQuestions, a.id)
			a.complete(paxos.Envelope{}, nil)
		}
	}
}

// Idle returns the time since the last turn ended. A short time shows that the loop and its disk are alive, whether or
// not a quorum is.
func (l *Loop) Idle() time.Duration {
	return l.opts.Now().Sub(time.Unix(0, l.lastTurnEnd.Load()))
}
