package model

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"paxos/proposer"
)

// ignoredFields lists the fields that are ignored when two states of a role are compared. Each has the reason why no
// step of the model checker depends on it. Every other field, including any new one, is compared. In the reasons,
// "room" means a role's state, and "the same" repeats the reason above.
var ignoredFields = map[string]string{
	"acceptor.Acceptor.cfg":         "told at the start; what differs by start is compared beside the room",
	"acceptor.voteLog.cfg":          "told at the start",
	"acceptor.Voter.Votes":          "it is Acceptor.log",
	"acceptor.Acceptor.leader":      "hints, said only in surveys; a campaign lets an election timeout pass first",
	"acceptor.Acceptor.formation":   "ticks of a cluster's making, which is over",
	"acceptor.Acceptor.tick":        "a clock",
	"acceptor.historyKeeper.ballot": "no learner reports a history here, so all histories are empty",
	"acceptor.historyKeeper.author": "the same",
	"acceptor.historyKeeper.chosen": "the same",
	"proposer.trust.histories":      "the same",
	"learner.Learner.vouching":      "the same",

	"proposer.Proposer.cfg":             "told at the start; the start itself is compared beside the room",
	"proposer.Proposer.tick":            "the clock that all waiting is counted by",
	"proposer.Proposer.display":         "for people, no rule depends on it",
	"proposer.Proposer.flow":            "ticks: nothing is resent here, and there is no Config.Links",
	"proposer.Proposer.forwarder":       "nothing is forwarded here (ProbeTicks is 0)",
	"proposer.election.random":          "throws only how long a campaign waits",
	"proposer.election.question":        "numbers surveys, which are asked and answered within one step",
	"proposer.election.surveys":         "a campaign uses a new survey; older ones are in maxNumber and Chosen",
	"proposer.election.followingSince":  "a tick",
	"proposer.election.failures":        "how long a campaign waits",
	"proposer.election.stableTicks":     "ticks",
	"proposer.election.backoff":         "ticks",
	"proposer.election.recheck":         "a survey's number",
	"proposer.election.lastAnswering":   "a hint to clients",
	"proposer.leadership.lastHeard":     "ticks: a leader that hears nobody steps down within its next campaign",
	"proposer.leadership.full":          "no disk is full here",
	"proposer.leadership.timeTick":      "log time stands still here (TickMillis is 0)",
	"proposer.finisher.nextTick":        "a tick; see dumpFinishTimers",
	"proposer.move.since":               "a tick: a move is one step up to its Prepare",
	"proposer.knownConfig.tick":         "a tick: disks say what they know within the step that depends on it",
	"paxos.Adoption.lastSentTick":       "when Configured was sent, which is no message here",
	"proposer.preparation.lastProgress": "a tick; see dumpFinishTimers",
	"proposer.preparation.lastSent":     "a tick",
	"proposer.report.request":           "a tick: it matters only with Config.Links",
	"proposer.inflightSlot.firstSent":   "a tick",
	"proposer.inflightSlot.sends":       "how long to wait before the next one",
	"proposer.inflightSlot.requests":    "ticks: they matter only with Config.Links",
	"proposer.inflightSlot.lastSent":    "a tick: nothing is resent here, but any message may arrive again",

	"learner.Learner.cfg":       "told at the start",
	"learner.sources.links":     "told at the start",
	"learner.Learner.tick":      "a clock",
	"learner.Learner.following": "no learner is followed here (FollowTicks is 0)",
	"learner.catchUp.links":     "catch-up is asked for by ticks, of which the learner gets none here",
	"learner.catchUp.stalled":   "the same",
	"learner.catchUp.attempts":  "the same",
	"learner.catchUp.answered":  "the same",
	"learner.catchUp.pulls":     "the same",
	"learner.catchUp.peer":      "the same",
	"learner.Learner.peers":     "nobody is told",
	"learner.Learner.members":   "they are fixed here",
	"learner.Learner.healer":    "the same",
	"learner.Learner.reads":     "nobody reads",
	"learner.Learner.chores":    "nobody has leases",
	"learner.Learner.saver":     "it keeps no snapshots",
	"learner.Learner.digests":   "the same",
	"learner.Learner.download":  "the same",
	"learner.Learner.room":      "the same",
}

// ignoredWithFixedMembers are ignored unless the members change (Options.Change).
var ignoredWithFixedMembers = map[string]string{
	"acceptor.Acceptor.identity": "never changes once the disk is a member's",
	"acceptor.Acceptor.known":    "never changes",
	"proposer.Proposer.voters":   "the same",
	"proposer.preparation.own":   "the same",
	"proposer.preparation.disks": "the same",
}

// leaderOnlyFields are fields of proposer.Proposals that matter only while it has a ballot.
var leaderOnlyFields = map[string]string{"proposer.Proposals.Next": "drawn anew by Begin, and read by leaders only"}

// ignoredWithoutLives are ignored unless messages carry their disk's history (Options.Lives), because nothing else
// reads them.
var ignoredWithoutLives = map[string]string{
	"acceptor.Acceptor.position": "said only in the lives of messages",
	"acceptor.Acceptor.began":    "the same",
}

// dumper serialises the states of roles, so that equal states yield equal bytes.
type dumper struct {
	lives  bool
	change bool
	plans  sync.Map // reflect.Type to []fieldPlan
}

// fieldPlan names a struct field to serialise.
type fieldPlan struct {
	index   int
	leading bool // only if the proposer leads
}

// plan returns the fields of a struct type that are not ignored. The result is cached.
func (d *dumper) plan(t reflect.Type) []fieldPlan {
	if p, ok := d.plans.Load(t); ok {
		return p.([]fieldPlan)
	}
	var list []fieldPlan
	for i := range t.NumField() {
		name := t.String() + "." + t.Field(i).Name
		_, leading := leaderOnlyFields[name]
		if ignoredFields[name] == "" && (d.lives || ignoredWithoutLives[name] == "") &&
			(d.change || ignoredWithFixedMembers[name] == "") {
			list = append(list, fieldPlan{i, leading})
		}
	}
	d.plans.Store(t, list)
	return list
}

func appendUvarint(b []byte, n uint64) []byte {
	for n >= 0x80 {
		b = append(b, byte(n)|0x80)
		n >>= 7
	}
	return append(b, byte(n))
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// dump appends the canonical form of v, unexported fields included.
func (d *dumper) dump(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Bool:
		return appendBool(b, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return appendUvarint(b, uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return appendUvarint(b, v.Uint())
	case reflect.String:
		return append(appendUvarint(b, uint64(v.Len())), v.String()...)
	case reflect.Slice, reflect.Array:
		b = appendUvarint(b, uint64(v.Len()))
		for i := range v.Len() {
			b = d.dump(b, v.Index(i))
		}
		return b
	case reflect.Map:
		return d.dumpMap(b, v)
	case reflect.Pointer:
		if b = appendBool(b, !v.IsNil()); v.IsNil() {
			return b
		}
		return d.dump(b, v.Elem())
	case reflect.Interface:
		if b = appendBool(b, !v.IsNil()); v.IsNil() {
			return b
		}
		return d.dump(append(b, v.Elem().Type().String()...), v.Elem())
	case reflect.Struct:
		return d.dumpStruct(b, v)
	default:
		panic(fmt.Sprintf("model: a room has a field of type %v: two of them cannot be compared", v.Type()))
	}
}

func (d *dumper) dumpMap(b []byte, v reflect.Value) []byte {
	entries := make([][]byte, 0, v.Len())
	for it := v.MapRange(); it.Next(); {
		entries = append(entries, d.dump(d.dump(nil, it.Key()), it.Value()))
	}
	slices.SortFunc(entries, bytes.Compare)
	b = appendUvarint(b, uint64(len(entries)))
	for _, e := range entries {
		b = append(b, e...)
	}
	return b
}

// dumpFinishTimers appends when a leader may serve the next Finish, and for how long its phase 1 has made no progress.
// Heartbeats and Finish let ticks pass, so two leaders that differ in these timers are not equal.
func dumpFinishTimers(b []byte, p reflect.Value) []byte {
	var wait, age int64
	if p.FieldByName("phase").Uint() == uint64(proposer.Leading) {
		tick := p.FieldByName("tick").Int()
		wait = max(0, p.FieldByName("lead").Elem().FieldByName("finisher").FieldByName("nextTick").Int()-tick)
		if phase1 := p.FieldByName("phase1"); !phase1.IsNil() {
			age = tick - phase1.Elem().FieldByName("lastProgress").Int()
		}
	}
	return appendUvarint(appendUvarint(b, uint64(wait)), uint64(age))
}

func (d *dumper) dumpStruct(b []byte, v reflect.Value) []byte {
	if !d.change && v.Type() == reflect.TypeFor[proposer.Proposer]() {
		b = dumpFinishTimers(b, v)
	}
	for _, f := range d.plan(v.Type()) {
		if !f.leading || !v.FieldByName("ballot").IsZero() {
			b = d.dump(b, v.Field(f.index))
		}
	}
	return b
}
