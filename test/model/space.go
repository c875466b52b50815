package model

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"paxos/paxos"
)

// A step is one input to a node. It is encoded as a uint32: the four highest bits are the kind, and the rest is the
// argument.
const (
	stepMessage         = iota << 28 // a message arrives: message ID<<2 | number of the sender
	stepCrashBeforeSend              // a message arrives, but the acceptor crashes before it sends
	stepCrash                        // a node crashes and restarts
	stepCampaign                     // a proposer campaigns; campaignStep has the argument's layout
	stepSubmit                       // a client submits a command
	stepHeartbeat                    // a leader sends heartbeats
	stepFinish                       // a learner asks a leader to finish all slots
	stepRestore                      // a record is read back from the disk
	stepKindMask        = 15 << 28
	stepArgMask         = 1<<28 - 1
)

// stateSpace interns everything that the search has found so far: it stores each distinct value once, in a table, under
// a hash of the value (its key). Elsewhere, a uint32 is an ID in one of these tables.
type stateSpace struct {
	opts            Options
	dumper          dumper
	messages        table[messageBody]
	records         table[record]
	votes           table[vote]
	surveys         table[survey]
	roleStates      table[roleState]
	nodes           table[node]
	outputs         table[output]
	steps           [64]stepCache
	stepsRun        atomic.Uint64 // steps that real roles have run
	learnerVerdicts sync.Map      // the failure, or nil, for each set of votes sent to a learner
}

// stepCache is one shard of the cache of step results, by role ID<<32 | step.
type stepCache struct {
	mu    sync.RWMutex
	known map[uint64]stepResult
}

type stepResult struct{ roleID, output uint32 }

// messageBody is a message without its receiver. With the symmetry reduction (symmetry.go), an acceptor's message
// always names "a1" as its sender.
type messageBody struct {
	envelope paxos.Envelope
	key      key
	proposed []uint32 // an Accept's proposals, as vote IDs
}

// record is what an acceptor writes to its disk.
type record struct {
	record paxos.Record
	key    key
}

// vote is a value for a slot under a ballot.
type vote struct {
	slot   paxos.Slot
	ballot paxos.Ballot
	digest paxos.Digest
	value  paxos.Value
	key    key
}

// survey is an acceptor's answer to a survey, after an election timeout.
type survey struct {
	envelope paxos.Envelope
	key      key
}

// roleState is one state of a real proposer, acceptor or learner. It is stored as its parent state and the step from
// there, so that a real role can be brought to it by replay.
type roleState struct {
	index uint8
	// starts is how often the node has started.
	starts       uint32
	parent, step uint32 // 0 in an initial state
	key          key
	// depth is the number of steps from the initial state. survey caches the ID of an acceptor's answer to a survey,
	// and is 0 until that is needed.
	depth       uint32
	survey      atomic.Uint32
	leads       bool       // whether a proposer leads
	next        paxos.Slot // a leader's next free slot
	applied     []uint32   // what a learner has applied, as vote IDs
	cloneReason string     // why the role takes an acceptor for a clone, or ""
}

// output is what a role asked to persist and to send in one step.
type output struct {
	records []uint32
	sent    []sentMessage
	broken  string
}

// sentMessage is a message in transit: its ID, and the index of its receiver.
type sentMessage struct {
	message uint32
	to      uint8
}

// roleCache is one worker's cache of the real roles that it has used recently, by the ID of their state.
type roleCache struct {
	live map[uint32]paxos.Role
	buf  []byte
}

func newRoleCache() *roleCache { return &roleCache{live: map[uint32]paxos.Role{}} }

// liveRole returns a real role in the state with this ID, from the cache or by replay. The caller may change it.
func (w *stateSpace) liveRole(cache *roleCache, id uint32) paxos.Role {
	if role, ok := cache.live[id]; ok {
		delete(cache.live, id)
		return role
	}
	var path []uint32
	r := w.roleStates.get(id)
	for ; r.parent != 0; r = w.roleStates.get(r.parent) {
		path = append(path, r.step)
	}
	role := w.newRole(r.index, r.starts)
	for i := len(path) - 1; i >= 0; i-- {
		w.runStep(role, r.index, path[i])
	}
	return role
}

// put returns a role to the cache.
func (cache *roleCache) put(id uint32, role paxos.Role) {
	if len(cache.live) >= 4096 {
		clear(cache.live)
	}
	cache.live[id] = role
}

// initialRole returns the ID of a new role's state, after the given number of starts.
func (w *stateSpace) initialRole(cache *roleCache, index uint8, starts uint32) uint32 {
	return w.internRole(cache, w.newRole(index, starts), &roleState{index: index, starts: starts})
}

// internRole returns the ID of a role's state.
func (w *stateSpace) internRole(cache *roleCache, role paxos.Role, r *roleState) uint32 {
	cache.buf = append(cache.buf[:0], r.index)
	if r.index < firstAcceptor || w.opts.Lives {
		cache.buf = appendUvarint(cache.buf, uint64(r.starts))
	}
	cache.buf = w.dumper.dump(cache.buf, reflect.ValueOf(role))
	k := keyOf(cache.buf)
	id := w.roleStates.intern(k, func(to *roleState) {
		to.index, to.starts, to.parent, to.step, to.depth, to.key = r.index, r.starts, r.parent, r.step, r.depth, k
		switch role := role.(type) {
		case proposerRole:
			s := role.Status()
			to.leads, to.next = s.Leading, s.Next
			for _, seen := range s.Acceptors {
				to.cloneReason += seen.Cloned
			}
		case *learnerRole:
			for _, c := range role.Status().Clones {
				to.cloneReason += c.Why
			}
			for _, e := range role.machine.entries {
				to.applied = append(to.applied, w.vote(e.Slot, e.Ballot, e.Value))
			}
		}
	})
	cache.put(id, role)
	return id
}

// step returns a role's next state and its output for a step. It runs a real role the first time, and caches the
// result.
func (w *stateSpace) step(cache *roleCache, id, step uint32) (uint32, *output) {
	cacheKey := uint64(id)<<32 | uint64(step)
	shard := &w.steps[mix64(cacheKey)&63]
	shard.mu.RLock()
	known, ok := shard.known[cacheKey]
	shard.mu.RUnlock()
	if !ok {
		role, from := w.liveRole(cache, id), w.roleStates.get(id)
		effects := w.runStep(role, from.index, step)
		w.stepsRun.Add(1)
		known.output = w.internOutput(from.index, &effects)
		known.roleID = w.internRole(cache, role,
			&roleState{index: from.index, starts: from.starts, parent: id, step: step, depth: from.depth + 1})
		shard.mu.Lock()
		if shard.known == nil {
			shard.known = map[uint64]stepResult{}
		}
		shard.known[cacheKey] = known
		shard.mu.Unlock()
	}
	return known.roleID, w.outputs.get(known.output)
}

// internOutput returns the ID of a role's output. It drops the messages that no node here uses, and messages between
// acceptors.
func (w *stateSpace) internOutput(index uint8, e *paxos.Effects) uint32 {
	var out output
	var b []byte
	if e.Broken != nil {
		out.broken = e.Broken.Error()
	}
	b = append(append(b, out.broken...), 0)
	for _, r := range e.Persist {
		id := w.internRecord(r)
		out.records = append(out.records, id)
		b = w.records.get(id).key.append(b)
	}
	b = append(b, 0)
	for _, envelope := range e.Send {
		to := indexOf(envelope.To)
		message, ok := w.opts.normalise(envelope.Message)
		if !ok || to < 0 ||
			(index < learnerIndex && index >= firstAcceptor && to < learnerIndex && to >= firstAcceptor) {
			continue
		}
		envelope.Message, envelope.To = message, ""
		id := w.internMessage(envelope)
		sent := sentMessage{id, uint8(to)}
		if slices.Contains(out.sent, sent) {
			continue
		}
		out.sent = append(out.sent, sent)
		b = append(w.messages.get(id).key.append(b), byte(to))
	}
	return w.outputs.intern(keyOf(b), func(to *output) { *to = out })
}

func indexOf(id paxos.NodeID) int {
	for i, name := range nodeNames {
		if name == id {
			return i
		}
	}
	return -1
}

func (w *stateSpace) internRecord(r paxos.Record) uint32 {
	k := keyOf(paxos.AppendRecord([]byte{byte(r.RecordKind())}, r))
	return w.records.intern(k, func(to *record) { *to = record{r, k} })
}

func (w *stateSpace) internMessage(e paxos.Envelope) uint32 {
	k := keyOf(paxos.AppendEnvelope(nil, e))
	id, ok := w.messages.find(k)
	if !ok {
		c := messageBody{envelope: e, key: k}
		switch m := e.Message.(type) {
		case paxos.Accept:
			for _, p := range m.Proposals {
				c.proposed = append(c.proposed, w.vote(p.Slot, m.Ballot, p.Value))
			}
		}
		id = w.messages.intern(k, func(to *messageBody) { *to = c })
	}
	if id >= 1<<26 {
		panic("model: too many different messages: the bounds are too wide for this program")
	}
	return id
}

func (w *stateSpace) vote(slot paxos.Slot, ballot paxos.Ballot, value paxos.Value) uint32 {
	return internVote(&w.votes, slot, ballot, value)
}

func internVote(votes *table[vote], slot paxos.Slot, ballot paxos.Ballot, value paxos.Value) uint32 {
	digest := value.Digest()
	k := keyOf(append([]byte(fmt.Sprint(slot, ballot, ballot.Start)), digest[:]...))
	return votes.intern(k, func(to *vote) { *to = vote{slot, ballot, digest, value, k} })
}
