package replica

import (
	"errors"
	"testing"

	"paxos/paxos"
)

func TestOnlyACommandThatWasNotAppliedIsRetried(t *testing.T) {
	for name, c := range map[string]struct {
		settled paxos.Settled
		want    error
	}{
		"refused": {paxos.Settled{Fate: paxos.FateNotApplied}, ErrNotApplied},
		"unknown": {paxos.Settled{Fate: paxos.FateUnknown}, ErrUnknown},
		"expired": {paxos.Settled{Outcome: paxos.Outcome{Verdict: paxos.Expired}}, ErrUnknown},
	} {
		p := &proposal{answered: make(chan answer, 1)}
		answerAll([]*proposal{p}, paxos.Envelope{Message: c.settled}, nil)
		if got := <-p.answered; !errors.Is(got.err, c.want) || got.retry != errors.Is(c.want, ErrNotApplied) {
			t.Errorf("%s: retry is %v after %v", name, got.retry, got.err)
		}
	}
}
