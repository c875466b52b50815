package model

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"paxos/proposer"
)

// ignoredFields lists the fields that are ignored when the model checker compares two states of a role (a real
// proposer, acceptor or learner). Each has the reason why no step of the search depends on it. Every other field,
// including any new one, is compared. Time is not part of a state, so most fields that count ticks are ignored.
var ignoredFields = map[string]string{
	"acceptor.Acceptor.cfg":         "set at the start; the number of starts is compared separately",
	"acceptor.voteLog.cfg":          "set at the start",
	"acceptor.Voter.Votes":          "the same object as Acceptor.log",
	"acceptor.Acceptor.leader":      "only for survey replies, which always follow an election timeout here",
	"acceptor.Acceptor.formation":   "ticks for forming the cluster, which is already formed",
	"acceptor.Acceptor.tick":        "a clock",
	"acceptor.historyKeeper.ballot": "no learner reports a history here, so all histories are empty",
	"acceptor.historyKeeper.author": "all histories are empty",
	"acceptor.historyKeeper.chosen": "all histories are empty",
	"proposer.trust.histories":      "all histories are empty",
	"learner.Learner.vouching":      "all histories are empty",

	"proposer.Proposer.cfg":              "set at the start; the number of starts is compared separately",
	"proposer.Proposer.tick":             "a clock",
	"proposer.Proposer.stats":            "only for status output",
	"proposer.Proposer.flow":             "ticks: nothing is resent here, and there is no Config.Links",
	"proposer.Proposer.forwarder":        "nothing is forwarded here (ProbeTicks is 0)",
	"proposer.election.random":           "only decides how long a campaign waits",
	"proposer.election.surveyNumber":     "a survey's number; surveys are sent and answered within one step",
	"proposer.election.surveys":          "each campaign sends a new survey; maxNumber and Chosen keep the old results",
	"proposer.election.surveyedAt":       "a tick: no survey is skipped here, because every reply reports a timeout",
	"proposer.election.followingSince":   "a tick",
	"proposer.election.lostElections":    "only decides how long a campaign waits",
	"proposer.election.stableTicks":      "ticks",
	"proposer.election.backoff":          "ticks",
	"proposer.election.confirmingSurvey": "a survey's number",
	"proposer.election.lastAnswering":    "a hint to clients",
	"proposer.leadership.lastHeard":      "ticks: a leader without replies steps down during its next campaign",
	"proposer.leadership.full":           "no disk is full here",
	"proposer.leadership.timeTick":       "log time stands still here (TickMillis is 0)",
	"proposer.finisher.nextTick":         "a tick; see dumpFinishTimers",
	"proposer.move.since":                "a tick: a switch of configuration reaches its Prepare in one step",
	"proposer.knownConfig.tick":          "a tick: acceptors report their configuration in the step that needs it",
	"paxos.Adoption.lastSentTick":        "a tick for sending Configured, which the search delivers by itself",
	"proposer.preparation.lastProgress":  "a tick; see dumpFinishTimers",
	"proposer.preparation.lastSent":      "a tick",
	"proposer.report.request":            "a tick: it matters only with Config.Links",
	"proposer.inflightSlot.firstSent":    "a tick",
	"proposer.inflightSlot.sends":        "only decides how long to wait before a resend",
	"proposer.inflightSlot.requests":     "ticks: they matter only with Config.Links",
	"proposer.inflightSlot.lastSent":     "a tick: nothing is resent here, but any message may arrive again",

	"learner.Learner.cfg":          "set at the start",
	"learner.sources.links":        "set at the start",
	"learner.Learner.tick":         "a clock",
	"learner.Learner.following":    "no learner is followed here (FollowTicks is 0)",
	"learner.catchUp.links":        "only ticks start a catch-up, and the learner gets none here",
	"learner.catchUp.stalledTicks": "there is no catch-up",
	"learner.catchUp.attempts":     "there is no catch-up",
	"learner.catchUp.answered":     "there is no catch-up",
	"learner.catchUp.pulls":        "there is no catch-up",
	"learner.catchUp.peer":         "there is no catch-up",
	"learner.Learner.peers":        "there is no other learner",
	"learner.Learner.members":      "the members are fixed",
	"learner.Learner.healer":       "the members are fixed",
	"learner.Learner.reads":        "there are no reads",
	"learner.Learner.chores":       "there are no leases",
	"learner.Learner.saver":        "there are no snapshots",
	"learner.Learner.digests":      "there are no snapshots",
	"learner.Learner.download":     "there are no snapshots",
	"learner.Learner.room":         "there are no snapshots",
}

// ignoredWithFixedMembers are ignored unless the members change (Options.Change).
var ignoredWithFixedMembers = map[string]string{
	"acceptor.Acceptor.identity":  "never changes once the acceptor is a member",
	"acceptor.Acceptor.known":     "never changes",
	"proposer.Proposer.voters":    "never changes",
	"proposer.preparation.config": "never changes",
	"proposer.preparation.disks":  "never changes",
}

// leaderOnlyFields are fields of proposer.Proposals that matter only while it has a ballot.
var leaderOnlyFields = map[string]string{"proposer.Proposals.Next": "Begin resets it, and only leaders read it"}

// ignoredWithoutLives are ignored unless messages carry their acceptor's life (Options.Lives), because nothing else
// reads them.
var ignoredWithoutLives = map[string]string{
	"acceptor.Acceptor.position":      "only sent as a part of the life",
	"acceptor.Acceptor.startPosition": "only sent as a part of the life",
}

// dumper serialises the states of roles, so that equal states yield equal bytes. lives and change say whether
// Options.Lives and Options.Change are set, which decides the fields that are ignored.
type dumper struct {
	lives  bool
	change bool
	plans  sync.Map // reflect.Type to []fieldPlan
}

// fieldPlan names a struct field to serialise.
type fieldPlan struct {
	index      int
	leaderOnly bool // serialise the field only if the proposer leads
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
		panic(fmt.Sprintf("model: a role has a field of type %v, which cannot be compared", v.Type()))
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

// dumpFinishTimers appends two timers of a leader: when it may serve the next Finish (a learner's request to propose
// slots again), and for how long its phase 1 has made no progress. The steps for heartbeats and Finish let ticks pass,
// so two leaders that differ in these timers are not equal.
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
		if !f.leaderOnly || !v.FieldByName("ballot").IsZero() {
			b = d.dump(b, v.Field(f.index))
		}
	}
	return b
}
