//go:build full

package model

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// These tests cover the search in which the acceptors change (docs/design/membership.md). Options.Change lists the sets
// of acceptors, one digit each: "123,124" replaces acceptor 3 by 4. The leader of a new configuration must run phase 1
// at the old acceptors too. It then proposes the marker Began, above all slots that they reported.
//
// oldDisksNotAsked plants a bug that skips the old acceptors: each promise for a ballot of a later configuration also
// counts as an empty promise from each of a1 to a3 that is no longer a member.
type oldDisksNotAsked struct{ *proposer.Proposer }

func (p oldDisksNotAsked) Step(e paxos.Envelope) (out paxos.Effects) {
	if m, ok := e.Message.(paxos.Promise); ok && m.Ballot.Config > 0 {
		for _, old := range stores {
			if c := p.Status().Configuration; !c.Has(old) {
				m.Store, m.Entries = old.Store, nil
				out = mergeEffects(out,
					p.Proposer.Step(paxos.Envelope{From: old.Acceptor, Cluster: cluster, Message: m}))
			}
		}
	}
	return mergeEffects(out, p.Proposer.Step(e))
}

// beganTooLow plants a bug: the leader proposes the marker Began in the first gap that it fills, below reported slots.
type beganTooLow struct{ *proposer.Proposer }

func (p beganTooLow) Flush() paxos.Effects {
	out := p.Proposer.Flush()
	for i, e := range out.Send {
		if m, ok := e.Message.(paxos.Accept); ok && m.Proposals[len(m.Proposals)-1].Value.Began > 0 {
			m.Proposals = slices.Clone(m.Proposals)
			last := &m.Proposals[len(m.Proposals)-1].Value
			first := slices.IndexFunc(m.Proposals, func(p paxos.Proposal) bool { return p.Value.IsNoop() })
			gap := &m.Proposals[first].Value
			gap.Began, last.Began = last.Began, gap.Began
			out.Send[i].Message = m
		}
	}
	return out
}

// rewriteBug returns a planted bug that rewrites one type of message before a node handles it.
func rewriteBug[M paxos.Message](rewrite func(*M)) plantedBug {
	return plantedBug{rewrite: func(_ uint8, e paxos.Envelope) paxos.Envelope {
		if m, ok := e.Message.(M); ok {
			rewrite(&m)
			e.Message = m
		}
		return e
	}}
}

func TestEveryPlantedBugOfAChangeIsFound(t *testing.T) {
	notAsked := plantedBug{onlyChecker: "one-value-per-slot",
		proposer: func(p *proposer.Proposer) proposerRole { return oldDisksNotAsked{p} }}
	tooLow := plantedBug{proposer: func(p *proposer.Proposer) proposerRole { return beganTooLow{p} }}
	// Reads do not notice that an acceptor has promised a ballot of a newer configuration.
	boundIgnored := rewriteBug(func(m *paxos.HighestIs) { m.Bound = 0 })
	// Nodes believe that a configuration has begun (Since) as soon as it is in the log (At).
	begunAtOnce := rewriteBug(func(m *paxos.Configured) {
		if c := *m.Configuration; c.Since == 0 {
			c.Since, m.Configuration = c.At, &c
		}
	})
	begunAtOnce.onlyChecker = "one-value-per-slot"
	for name, c := range map[string]struct {
		opts    Options
		checker string
	}{
		"old-disks-not-asked": {Options{Change: "1,2", Campaigns: [2]int{1, 1}, Commands: 1, Slots: 3, bug: notAsked},
			"one-value-per-slot"},
		"old-disks-not-asked, one of three replaced": {Options{Change: "123,124", Decided: true,
			Campaigns: [2]int{1, 1}, Commands: 1, OneProposerEach: true, Slots: 3, bug: notAsked},
			"one-value-per-slot"},
		"began-too-low": {Options{Change: "1,2", Decided: true, Campaigns: [2]int{1, 1}, Commands: 2, Slots: 4,
			bug: tooLow}, "configuration"},
		"begun-when-decided": {Options{Change: "1,2", Campaigns: [2]int{1, 1}, Commands: 1, Slots: 3,
			bug: begunAtOnce}, "one-value-per-slot"},
		"bound-ignored-by-reads": {Options{Change: "1,2", Campaigns: [2]int{2, 0}, Slots: 2, bug: boundIgnored},
			"read"},
	} {
		t.Run(name, func(t *testing.T) {
			c.opts.Window, c.opts.Workers, c.opts.States = 2, 1, 2_000_000
			r, err := Run(context.Background(), c.opts)
			if err != nil || r.Violation == nil || r.Violation.Checker != c.checker {
				t.Fatalf("want a report from %s: %+v, %+v, %v", c.checker, r, r.Violation, err)
			}
			t.Logf("%d states; %s\n%s", r.States, r.Violation.Text, strings.Join(r.Violation.Trace, "\n"))
		})
	}
}

// A search that never completes a change would also find no violation.
func TestTheSearchReachesTheEndOfAChange(t *testing.T) {
	s := newChangeSearch(Options{Change: "1,2", Campaigns: [2]int{2, 0}, Slots: 4, Window: 1})
	r := s.run(context.Background())
	complete := false
	for _, l := range s.factsCache {
		c := l.configuration(1)
		complete = complete || c != nil && c.Complete()
	}
	if !r.Complete || r.Frontier > 0 || r.Violation != nil || !complete {
		t.Errorf("result %+v, change complete in some state = %v; want a finished search, and true", r, complete)
	}
}

func TestToolSearchesAChange(t *testing.T) {
	for _, c := range []struct {
		args       string
		code       int
		wantOutput string
	}{
		{"-change 1,2 -complete", 0, "there are no more states"},
		{"-change 1,2+3 -decided -depth 3 -complete", 0, "every state that 3 steps reach was visited"},
		{"-change 1,2 -states 5 -complete", 1, "the bound of states is reached"},
		{"-change 1", 2, "one first set and a next one"},
		{"-change 1,7", 2, `"7" is no set`},
		{"-change 1,123r1w2", 2, "do not always overlap"},
		{"-change 1,2 -pages", 2, "leave them out"},
		{"-decided", 2, "no change"},
	} {
		var out bytes.Buffer
		args := strings.Fields("-campaigns 2,0 -commands 0 -crashes 0 -restarts 0 -beats=false " + c.args)
		if code := Main(args, &out, &out); code != c.code || !strings.Contains(out.String(), c.wantOutput) {
			t.Errorf("%s: exit %d, want %d\n%s", c.args, code, c.code, out.String())
		}
	}
}
