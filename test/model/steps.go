package model

import (
	"errors"
	"fmt"
	"slices"

	"paxos/paxos"
	"paxos/proposer"
)

// runStep runs one step of the search on a role: a real proposer, acceptor or learner. index is the role's position in
// a state. space.go describes how a step and its argument are encoded.
func (w *stateSpace) runStep(role paxos.Role, index uint8, step uint32) paxos.Effects {
	arg := step & stepArgMask
	switch step & stepKindMask {
	case stepMessage:
		return runTurn(role, w.deliver(arg>>2, index, arg&3))
	case stepRestore:
		err := role.(acceptorRole).Restore(w.records.get(arg).record)
		if err != nil {
			err = fmt.Errorf("the acceptor refuses its own records: %w", err)
		}
		return paxos.Effects{Broken: err}
	case stepCampaign:
		return w.campaign(role.(proposerRole), index, arg)
	case stepSubmit:
		return w.submit(role.(proposerRole), index, command(arg))
	case stepHeartbeat:
		return w.heartbeat(role.(proposerRole), index)
	case stepFinish:
		return w.finish(role.(proposerRole), index)
	}
	panic(fmt.Sprintf("model: a role cannot run step %x", step))
}

// runTurn runs one turn of the node's loop, without the loop's own work. Messages that the role does not accept are
// rejected before it sees them.
func runTurn(role paxos.Role, e paxos.Envelope) paxos.Effects {
	if role.Header().Check(e) != nil {
		return paxos.Effects{}
	}
	return withFlush(role, role.Step(e))
}

// withFlush returns effects together with those of the Flush that ends a turn.
func withFlush(role paxos.Role, effects paxos.Effects) paxos.Effects {
	return mergeEffects(effects, role.Flush())
}

func mergeEffects(a, b paxos.Effects) paxos.Effects {
	a.Persist, a.Send = append(a.Persist, b.Persist...), append(a.Send, b.Send...)
	if a.Broken == nil {
		a.Broken = b.Broken
	}
	return a
}

// deliver returns the message with this ID, addressed to the node at index. from is the number of the sending acceptor,
// if an acceptor sent it: all acceptors share one name in the stored messages (symmetry.go).
func (w *stateSpace) deliver(id uint32, index uint8, from uint32) paxos.Envelope {
	e := w.messages.get(id).envelope
	e.To = nodeNames[index]
	if indexOf(e.From) >= firstAcceptor {
		e = withSender(e, from)
	}
	if w.opts.bug.rewrite != nil {
		return w.opts.bug.rewrite(index, e)
	}
	return e
}

// withSender sets the sending acceptor's name in a message.
func withSender(e paxos.Envelope, acceptor uint32) paxos.Envelope {
	name := nodeNames[firstAcceptor+acceptor]
	e.Message = replaceStore(e.Message, paxos.StoreIn(stores, e.From), paxos.StoreIn(stores, name))
	e.From = name
	return e
}

// quorumPairs are the quorums of acceptors that a campaign asks. Asking three would reveal no more than some pair does,
// because only the highest promise and the highest watermark matter.
var quorumPairs = [3][2]uint32{{0, 1}, {0, 2}, {1, 2}}

// campaign advances a proposer's time until it prepares a ballot. It answers the proposer's surveys as two acceptors
// would now, after an election timeout without a leader. Late answers need no step of their own: they are equivalent to
// an earlier campaign whose prepares arrive late.
//
// arg holds an index into quorumPairs, followed by the IDs of the two answers in 13 bits each (see campaignStep).
func (w *stateSpace) campaign(p proposerRole, index uint8, arg uint32) paxos.Effects {
	pair := quorumPairs[arg>>26]
	answers := [2]paxos.Envelope{
		withSender(w.surveys.get(arg>>13&(1<<13-1)).envelope, pair[0]),
		withSender(w.surveys.get(arg&(1<<13-1)).envelope, pair[1]),
	}
	before := p.Status().Ballot
	var sum paxos.Effects
	for range 10000 {
		out := withFlush(p, p.Tick())
		for _, e := range out.Send {
			m, ok := e.Message.(paxos.Survey)
			if !ok || e.To != nodeNames[firstAcceptor] {
				continue
			}
			for _, answer := range answers {
				s := answer.Message.(paxos.Surveyed)
				s.Question = m.Question
				answer.To, answer.Message = nodeNames[index], s
				out = mergeEffects(out, runTurn(p, answer))
			}
		}
		sum = mergeEffects(sum, out)
		if s := p.Status(); s.Phase == proposer.Preparing && s.Ballot != before || sum.Broken != nil {
			return sum
		}
	}
	sum.Broken = errors.New("the proposer does not campaign, although nobody leads and a quorum answers")
	return sum
}

// submit submits a command to a leader. Other proposers refuse it, and keep no state.
func (w *stateSpace) submit(p proposerRole, index uint8, c paxos.Command) paxos.Effects {
	return runTurn(p, paxos.Envelope{From: client, To: nodeNames[index], Cluster: cluster, Config: stamp,
		Message: paxos.Propose{Commands: []paxos.Command{c}}})
}

// heartbeat makes a leader send heartbeats, while all acceptors answer it.
func (w *stateSpace) heartbeat(p proposerRole, index uint8) paxos.Effects {
	var sum paxos.Effects
	for _, s := range stores {
		sum = mergeEffects(sum,
			runTurn(p, paxos.Envelope{From: s.Acceptor, To: nodeNames[index], Cluster: cluster, Config: stamp,
				Message: paxos.Heard{Ballot: p.Status().Ballot, Store: s.Store, Life: firstLife}}))
	}
	return mergeEffects(sum, withFlush(p, p.Tick()))
}

// finish delivers a learner's Finish, the request to propose slots again, to a leader. Time passes first, with all
// acceptors answering, because a leader does not serve one Finish right after another. Its heartbeats meanwhile are
// dropped unless the search uses them.
func (w *stateSpace) finish(p proposerRole, index uint8) paxos.Effects {
	var sum paxos.Effects
	if p.Status().Phase == proposer.Leading {
		for range electionTicks / 2 {
			sum = mergeEffects(sum, w.heartbeat(p, index))
		}
	}
	if !w.opts.Heartbeats {
		sum.Send = slices.DeleteFunc(sum.Send, func(e paxos.Envelope) bool {
			_, beat := e.Message.(paxos.Heartbeat)
			return beat
		})
	}
	return mergeEffects(sum,
		runTurn(p, paxos.Envelope{From: nodeNames[learnerIndex], To: nodeNames[index], Cluster: cluster, Config: stamp,
			Message: paxos.Finish{First: 1, Next: paxos.Slot(w.opts.Slots + 1)}}))
}

// surveyOf returns the ID of the answer that an acceptor in the state id gives to a survey, after an election timeout
// in which it received nothing.
func (w *stateSpace) surveyOf(cache *roleCache, id uint32) uint32 {
	r := w.roleStates.get(id)
	if s := r.survey.Load(); s != 0 {
		return s
	}
	role := w.liveRole(cache, id)
	for range electionTicks {
		role.Tick()
	}
	out := role.Step(paxos.Envelope{From: nodeNames[0], To: nodeNames[r.index], Cluster: cluster, Config: stamp,
		Message: paxos.Survey{}})
	e := out.Send[0]
	m, _ := w.opts.normalise(e.Message)
	e.To, e.Message = "", m
	k := keyOf(paxos.AppendEnvelope(nil, e))
	s := w.surveys.intern(k, func(to *survey) { *to = survey{e, k} })
	if s >= 1<<13 {
		panic("model: too many different surveys: the bounds are too wide for this program")
	}
	r.survey.Store(s)
	cache.put(id, role)
	return s
}
