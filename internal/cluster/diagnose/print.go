package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// Rows prints the explanation as text and tables. It calls row once for each line, with the line's cells.
func (e *Explanation) Rows(row func(...any)) {
	row("writes: " + e.Writes.Sentence)
	row("reads:  " + e.Reads.Sentence)
	row("quorum: " + e.Quorum.summary())
	row("leader: " + cmp.Or(string(e.Leader), "nobody"))
	row("access: " + e.Access.Sentence)
	if c := e.Configuration; c != nil && c.Number > 0 {
		row("members: " + DescribeConfiguration(c))
	}
	e.versionRows(row)
	e.savingRow(row)
	e.certificateRows(row, time.Now())
	e.listRows(row)
	e.strangerRows(row)
	e.callerRows(row)
	e.usageRows(row)
	e.archiveRows(row, time.Now())
	for _, n := range e.Clients {
		if n.Health != nil && n.Health.Discovery != "" {
			row(fmt.Sprintf("discovery: at %s, %s", n.ID, n.Health.Discovery))
		}
	}
	e.acceptorRows(row)
	row()
	row("PROPOSER", "HEALTH", "PHASE", "BELIEVES IN", "BALLOT", "HEARS", "WHY")
	for _, x := range e.Proposers {
		if x.Health == nil {
			row(x.ID, "silent", "-", "-", "-", "-", x.Why)
			continue
		}
		row(x.ID, x.Health.Status, human.Dash(x.roleState.Phase), human.Dash(x.roleState.Leader), x.roleState.Ballot,
			fmt.Sprintf("%d of %d", x.countAnswering(), len(e.Quorum.Configured)), human.Dash(x.Why))
	}
	row()
	row("LEARNER", "HEALTH", "APPLIED BELOW", "WHY")
	for _, x := range e.Learners {
		row(x.ID, healthCell(x), appliedCell(x), human.Dash(x.Why))
	}
	row()
	row("CLIENT", "HEALTH", "SENDS TO", "PENDING", "WHY")
	for _, x := range e.Clients {
		if x.Health == nil {
			row(x.ID, "silent", "-", "-", x.Why)
			continue
		}
		row(x.ID, x.Health.Status, cmp.Or(string(x.roleState.Leader), "whoever leads"), x.roleState.Pending,
			human.Dash(x.Why))
	}
	e.restoreRows(row)
}

// savingRow prints how long a write may take to reach every learner's disk.
func (e *Explanation) savingRow(row func(...any)) {
	seconds := 0
	for _, x := range e.Learners {
		if x.disk != nil {
			seconds = max(seconds, x.disk.SavesWithin)
		}
	}
	if seconds > 0 {
		row(fmt.Sprintf("saves:  each learner has a write on its own disk within %d s", seconds))
	}
}

func (q quorum) summary() string {
	votes := fmt.Sprintf("%d %s", q.Voting, human.Plural(q.Voting, "votes", "vote"))
	if q.Guessed {
		return fmt.Sprintf("not known, since no proposer says who the acceptors are: at least %d of at least %d; %s",
			q.Needed, len(q.Configured), votes)
	}
	if q.Tolerated > max(0, q.Voting-q.Needed) { // an acceptor may be too slow for paxosctl, or unreachable from here
		votes += " and the leader hears others too"
	}
	return fmt.Sprintf("%d of %d acceptors; %s, %d more may fail", q.Needed, len(q.Configured), votes, q.Tolerated)
}

// acceptorRows prints each acceptor's own report, and each proposer's view of it.
func (e *Explanation) acceptorRows(row func(...any)) {
	row()
	head := []any{"ACCEPTOR", "SAYS", "PROMISED"}
	for _, proposer := range e.Proposers {
		head = append(head, "SEEN BY "+string(proposer.ID))
	}
	row(append(head, "WHY")...)
	for _, x := range e.Acceptors {
		cells := []any{x.ID, healthCell(x), "-"}
		if x.Health != nil {
			cells = []any{x.ID, x.selfReport(), x.roleState.Promise}
		}
		for _, proposer := range e.Proposers {
			cells = append(cells, x.seenBy(proposer))
		}
		row(append(cells, human.Dash(x.Why))...)
	}
}

// selfReport returns the cell in the column SAYS for an acceptor that answers.
func (x Node) selfReport() string {
	switch {
	case x.votes() && x.diskFull:
		return "votes, disk full"
	case x.nonMember && x.Health.Configuration != nil && !x.Health.Fit():
		return x.roleState.Standing
	case x.votes():
		return "votes"
	case x.nonMember:
		return "no acceptor here"
	case x.wrongList:
		return "other list"
	case x.diskLost:
		return "lost disk"
	case x.Cloned != "":
		return "clone"
	case x.Health.Status == "waiting":
		return cmp.Or(x.roleState.Standing, "waiting")
	}
	return x.Health.Status
}

func (x Node) seenBy(proposer Node) string {
	seen, known := x.SeenBy[proposer.ID]
	if !known {
		return "?"
	}
	return describeSeen(seen)
}

// recentMillis is how long a non-voting acceptor may be silent and still count as answering. Proposers rarely contact
// such an acceptor.
const recentMillis = 3000

// describeSeen formats a proposer's view of an acceptor as a table cell.
func describeSeen(s api.Seen) string {
	silence := fmt.Sprintf("silent for %v", silentFor(s.SilentMillis))
	why := ""
	switch {
	case s.Stranger:
		why = "another disk"
	case s.Cloned != "":
		why = "clone"
	case s.Standing != "member":
		why = s.Standing
	}
	switch {
	case s.Answering && s.Full:
		return "answers, disk full"
	case s.Answering:
		return "answers"
	case !s.Heard:
		return "never heard"
	case why == "":
		return silence
	case s.SilentMillis < recentMillis:
		return why
	}
	return why + ", " + silence
}

func silentFor(ms paxos.Number) time.Duration {
	d := time.Duration(ms) * time.Millisecond
	if d > time.Minute {
		return d.Round(time.Second)
	}
	return d.Round(100 * time.Millisecond)
}

func healthCell(x Node) string {
	if x.Health == nil {
		return "silent"
	}
	return x.Health.Status
}

func appliedCell(x Node) string {
	if x.Health == nil {
		return "-"
	}
	return fmt.Sprint(x.roleState.Applied)
}

func (e *Explanation) restoreRows(row func(...any)) {
	if len(e.Remedies) == 0 {
		return
	}
	row()
	if e.Writes.Possible && e.Reads.Possible {
		row("To restore all nodes:")
	} else {
		row("To restore service:")
	}
	for _, r := range e.Remedies {
		if r.Command == "" {
			row("  " + r.Why)
			continue
		}
		row("  "+r.Command, "# "+r.Why)
	}
}

// ExpiryWarning is how long before its expiry a certificate is flagged.
const ExpiryWarning = 30 * 24 * time.Hour

// certificateRows lists certificates that expire soon, one row for each day.
func (e *Explanation) certificateRows(row func(...any), now time.Time) {
	byDay := map[string][]paxos.NodeID{}
	for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		if x.Health == nil || x.Health.CertificateEnds.IsZero() || x.Health.CertificateEnds.Sub(now) > ExpiryWarning {
			continue
		}
		day := x.Health.CertificateEnds.UTC().Format(time.DateOnly)
		byDay[day] = append(byDay[day], x.ID)
	}
	for _, day := range slices.Sorted(maps.Keys(byDay)) {
		row("certificates: " + day + " is the last day for " + human.List(byDay[day]) +
			"; see paxosctl certs renew --help")
	}
}
