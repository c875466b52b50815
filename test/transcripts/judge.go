package transcripts

import (
	"fmt"

	"paxos/internal/audit"
	"paxos/internal/kv"
	"paxos/paxos"
)

// invariantChecker collects violations of invariants: those that an audit.Judge finds in the nodes' records and
// messages (it calls them objections), and those of its own checks, which a Judge cannot make.
type invariantChecker struct {
	judge              *audit.Judge
	reported           int // how many of the judge's objections were returned
	violations         []string
	proposed           map[paxos.CommandName]bool // an Accept was sent for the command
	reportedNotApplied map[paxos.CommandName]bool // its user was told "not applied"
}

func (v *invariantChecker) addViolation(format string, args ...any) {
	v.violations = append(v.violations, fmt.Sprintf(format, args...))
}

// takeViolations returns the violations since its last call.
func (v *invariantChecker) takeViolations() (list []string) {
	if list, v.violations = v.violations, nil; v.judge != nil {
		for _, o := range v.judge.Objections()[v.reported:] {
			list, v.reported = append(list, o.String()), v.reported+1
		}
	}
	return list
}

// checkSent checks the messages that a node sends in one turn. A command that is reported as "not applied" must never
// be proposed.
func (v *invariantChecker) checkSent(a *node, sent []paxos.Envelope) {
	v.judge.Sent(a.id, a.process, sent)
	mark := func(set map[paxos.CommandName]bool, name paxos.CommandName) {
		if set[name] = true; v.proposed[name] && v.reportedNotApplied[name] {
			v.addViolation("command %d is proposed, and its user is told that it was not applied", name.Sequence)
		}
	}
	for _, e := range sent {
		switch m := e.Message.(type) {
		case paxos.Accept:
			for _, p := range m.Proposals {
				for _, c := range p.Value.Commands {
					mark(v.proposed, c.Name())
				}
			}
		case paxos.Settled:
			if m.Fate == paxos.FateNotApplied && m.Name.Sequence > 0 {
				mark(v.reportedNotApplied, m.Name)
			}
		}
	}
}

// judgedMachine tells the judge what a learner applies.
type judgedMachine struct {
	*kv.Machine
	judge *audit.Judge
	owner *node
}

func (m judgedMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	outcomes, err := m.Machine.Apply(e)
	if err == nil {
		m.judge.Applied(m.owner.id, m.owner.process, e, outcomes)
	}
	return outcomes, err
}
