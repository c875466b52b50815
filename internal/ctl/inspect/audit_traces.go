package inspect

import (
	"fmt"

	"paxos/internal/audit"
	"paxos/internal/base/exit"
	"paxos/paxos"
)

// TraceResult is the report of audit --traces. A trace is a file in which a node process logs what it wrote and sent.
// Torn counts the files that end in the middle of a record, Unseen describes the missing traces, NotJudged counts what
// could not be checked without them, and Objections lists the violations of the protocol.
type TraceResult struct {
	Files      int               `json:"files"`
	Torn       int               `json:"torn"`
	Bytes      int64             `json:"bytes"`
	Counts     audit.Counts      `json:"counts"`
	Unseen     []string          `json:"unseen"`
	NotJudged  audit.NotJudged   `json:"not_judged"`
	Objections []audit.Objection `json:"objections"`
}

func (d *auditCmd) auditTraces() error {
	traces, err := audit.ReadDir(d.traces)
	if err != nil {
		return exit.Usagef("--traces: %w", err)
	}
	r := TraceResult{Files: len(traces.Files), Counts: traces.Counts(), Objections: traces.Objections(),
		NotJudged: traces.NotJudged(), Unseen: []string{}}
	if r.Objections == nil {
		r.Objections = []audit.Objection{}
	}
	for _, f := range traces.Files {
		r.Bytes += f.Bytes
		if f.Torn {
			r.Torn++
		}
	}
	for _, u := range traces.Unseen() {
		r.Unseen = append(r.Unseen, describeMissingTrace(u))
	}
	err = d.PrintWith(r, func() error {
		d.printTraces(r)
		return nil
	})
	switch {
	case err != nil:
		return err
	case len(r.Objections) > 0:
		return exit.Errorf(exit.Failure, "if these are the traces of all processes, a promise of the protocol is "+
			"broken: keep the data directories as they are, and do not trust this cluster", "%d objections",
			len(r.Objections))
	case !traces.QuorumSeen():
		return exit.Errorf(exit.Unavailable, "copy the traces of every acceptor's processes into that directory",
			"the acceptors that have traces are not a quorum: chosen values cannot be checked")
	}
	return nil
}

// describeMissingTrace says which checks are skipped because a node has no trace.
func describeMissingTrace(u audit.Unseen) string {
	switch {
	case u.Role == paxos.AcceptorRole:
		return fmt.Sprintf("%s has no trace: its promises, its votes and whatever depends on them are not judged",
			u.Node)
	case u.Role == paxos.LearnerRole:
		return fmt.Sprintf("%s has no trace: the slots that it applied and its reports are not judged", u.Node)
	}
	ballots := ""
	for i, b := range u.Ballots {
		if i == 3 {
			ballots += fmt.Sprintf(" and %d more", len(u.Ballots)-i)
			break
		}
		ballots += " " + b.String()
	}
	return fmt.Sprintf("%s has no trace of the processes that used the ballots%s: "+
		"their proposals and answers are not judged", u.Node, ballots)
}

func (d *auditCmd) printTraces(r TraceResult) {
	c := r.Counts
	d.printf("%d traces of %d bytes, %d cut short", r.Files, r.Bytes, r.Torn)
	d.printf("looked at: %d processes, %d records, %d messages, %d promises, %d votes, %d proposals under %d "+
		"ballots, %d pages", c.Processes, c.Records, c.Envelopes, c.Promises, c.Votes, c.Proposals, c.Elections,
		c.Pages)
	d.printf("           %d slots chosen with %d commands (%d no-ops), %d applied, %d answers compared, %d disks "+
		"read back", c.Chosen, c.Commands, c.Noops, c.Applied, c.Placements, c.Found)
	for _, u := range r.Unseen {
		d.printf("not seen:  %s", u)
	}
	if n := r.NotJudged; n.Slots > 0 || n.Answers > 0 {
		d.printf("not judged: %d slots that learners applied and %d answers, which rest on what was not seen", n.Slots,
			n.Answers)
	}
	if at := r.NotJudged.Watermark; at > 0 {
		d.printf("not judged: watermarks above slot %d, because later votes were not seen", at)
	}
	d.printObjections(r.Objections)
}
