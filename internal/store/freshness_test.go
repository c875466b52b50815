package store

import (
	"cmp"
	"context"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// scriptedAnswer is a learner's answer: the age of its state in ms (-1 for unknown) and its watermark, or an error
// code.
type scriptedAnswer struct {
	age     int64
	applied paxos.Slot
	code    serve.Code
}

// scriptedSource has an answer for some consistencies, and no quorum for the others.
type scriptedSource map[Consistency]scriptedAnswer

func (s scriptedSource) Query(_ context.Context, read Read, _ *Query) (Answer, error) {
	consistency := cmp.Or(read.Consistency, Linearizable)
	a, has := s[consistency]
	if !has || a.code != "" {
		return Answer{}, &serve.Error{Code: cmp.Or(a.code, serve.NoQuorum)}
	}
	return Answer{Applied: a.applied, Source: Source{Consistency: consistency, Age: a.age}}, nil
}

func TestFreshnessChoosesTheAnswer(t *testing.T) {
	// seen is the newest slot that the node has served.
	const seen, session, quorum, bounded = 5, Session, Linearizable, Bounded
	restarted, denied := scriptedAnswer{age: -1}, scriptedAnswer{code: kv.FailDenied}
	oneSecond := Within(time.Second, time.Second)
	for i, c := range []struct {
		fresh  Freshness
		source scriptedSource
		want   any // the consistency of the answer, or the code of the error
	}{
		{oneSecond, scriptedSource{session: {age: 999}, quorum: {}}, session},
		{oneSecond, scriptedSource{session: {age: 1000}, quorum: {}}, quorum},
		{CaughtUp, scriptedSource{session: {age: 2 * LongestMaxAge.Milliseconds()}}, session},
		{CaughtUp, scriptedSource{session: restarted}, serve.NoQuorum},
		{CaughtUp, scriptedSource{session: restarted, bounded: {applied: seen + 1}}, bounded},
		{CaughtUp, scriptedSource{session: restarted, bounded: {applied: seen}}, serve.NotAppliedYet},
		{CaughtUp, scriptedSource{session: denied, quorum: {}}, quorum},
		{PreferCaughtUp, scriptedSource{session: denied}, denied.code},
		{PreferCaughtUp, scriptedSource{session: restarted}, session},
		{Serializable, scriptedSource{session: restarted, quorum: {}}, session},
	} {
		s := &Store{Querier: c.source}
		s.noteServed(seen, 1)
		a, err := s.queryFresh(t.Context(), Read{}, c.fresh, &Query{})
		if c.want != a.Source.Consistency && c.want != serve.CodeOf(err) {
			t.Errorf("case %d: got %q, %q; want %q", i, a.Source.Consistency, serve.CodeOf(err), c.want)
		}
	}
}
