//go:build linux

package chaos

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/audit"
)

// audit checks the whole run against the protocol's invariants. It replays the traces, in which each process has logged
// the records that it wrote and the messages that it sent.
func (r *run) audit() error {
	began := time.Now()
	replay, err := audit.ReadDir(filepath.Join(r.c.dir, "trace"))
	if err != nil {
		return err
	}
	r.checkReplay(replay)
	var bytes int64
	for _, f := range replay.Files {
		bytes += f.Bytes
	}
	c, unjudged := replay.Counts(), replay.NotJudged()
	r.report.Logf("audited in %v: %d traces of %d MB: %d processes wrote %d records and said %d messages; %d votes, %d slots chosen under %d ballots, %d entries applied, %d answers, %d disks read back",
		time.Since(began).Round(time.Millisecond), len(replay.Files), bytes>>20, c.Processes, c.Records, c.Envelopes, c.Votes, c.Chosen, c.Elections, c.Applied, c.Placements, c.Found)
	if unjudged != (audit.NotJudged{}) {
		r.report.Logf("not judged: %d slots and %d answers, watermarks above slot %d: they rest on what was not seen",
			unjudged.Slots, unjudged.Answers, unjudged.Watermark)
	}
	// A Guest is an external workload. It checks its own responses against the chosen log.
	if r.guestFinished {
		return r.judgeGuest(replay)
	}
	return nil
}

// findRaces reports each log that has a warning of the race detector. Exit codes cannot show races, because processes
// are killed.
func (r *run) findRaces() error {
	logs, err := filepath.Glob(filepath.Join(r.c.dir, "log", "*.log"))
	for _, path := range logs {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if _, race, found := strings.Cut(string(text), "WARNING: DATA RACE"); found {
			r.report.Errorf("a data race in %s:%.2000s", filepath.Base(path), race)
		}
	}
	return err
}

// checkReplay checks the result of replaying the traces. Every node must appear in them, and the audit must find no
// violation (objection).
//
// It also checks the number of lost disks, because an acceptor that stops voting would hide a lost vote. Normally no
// disk may be lost. If the members change, disks are lost on purpose, and the simulated operator checks that no others
// are. Machines must have lost exactly the volumes that the injected faults emptied. A start on another acceptor's disk
// is not counted as a loss.
func (r *run) checkReplay(replay *audit.Replay) {
	for _, u := range replay.Unseen() {
		r.report.Errorf("audit: %s, or a process of it that used %d ballots, left no trace", u.Node, len(u.Ballots))
	}
	for _, o := range replay.Objections() {
		r.report.Errorf("audit: %s", o)
	}
	counts := replay.Counts()
	counts.Lost -= min(counts.Lost, r.totals[disksSwapped])
	if r.o.Members {
		r.totals["audited configurations"] = counts.Changes
		if completed := r.totals[changesCompleted]; counts.Changes < completed {
			r.report.Errorf("audit: %d changes were completed, and the traces show %d", completed, counts.Changes)
		}
	} else if r.o.Machines {
		r.totals["audited configurations"] = counts.Changes
		if healed := r.totals[disksHealed]; counts.Lost != healed || counts.Changes < healed {
			r.report.Errorf("audit: %d disks were emptied and healed, and the traces show %d lost disks and %d changes",
				healed, counts.Lost, counts.Changes)
		}
	} else if counts.Lost > 0 {
		r.report.Errorf("audit: %d times an acceptor that was a member found its disk blank, mute or another's", counts.Lost)
	}
	for what, n := range map[string]int64{
		"processes": counts.Processes, "votes": counts.Votes, "slots chosen": counts.Chosen, "elections": counts.Elections,
		"entries applied": counts.Applied, "disks read back": counts.Found, "acknowledged placements": counts.Placements,
	} {
		r.totals["audited "+what] = n
		if n == 0 {
			r.report.Errorf("too little happened: the traces show no %s", what)
		}
	}
}
