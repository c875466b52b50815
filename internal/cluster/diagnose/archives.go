package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/human"
)

const (
	// archiveBehindAfter is the age from which an archive counts as behind, as in the alert PaxosArchiveBehind.
	archiveBehindAfter = 5 * time.Minute
	// followerSilentAfter is the time without a report after which paxosctl backup --follow counts as silent. It is
	// much longer than the interval of its reports.
	followerSilentAfter = 30 * time.Second
	// gapWarningPeriod is how long explain warns of a gap in an archive. paxosctl backup show lists all gaps.
	gapWarningPeriod = 24 * time.Hour
)

// archiveRows prints the age and the problems of each archive. The archive's follower reports to the learners, and
// archiveRows uses the newest report that any learner has. In a report, Place is the archive's directory or bucket,
// Silent is the age of the report, and Forked is when the follower found writes in the archive that the cluster has
// lost.
func (e Explanation) archiveRows(row func(...any), now time.Time) {
	newest := map[string]api.Archive{}
	for _, n := range e.Learners {
		if n.Health == nil {
			continue
		}
		for _, a := range n.Health.Archives {
			if other, known := newest[a.Place]; !known || a.Silent < other.Silent {
				newest[a.Place] = a
			}
		}
	}
	for _, place := range slices.Sorted(maps.Keys(newest)) {
		a := newest[place]
		age, silent := seconds(a.Age), seconds(a.Silent)
		line := fmt.Sprintf("the archive in %s lacks at most the last %v", human.Cell(place), age)
		if a.Empty {
			line = fmt.Sprintf("the archive in %s has no base that its follower knows of", human.Cell(place))
		}
		switch {
		case silent >= followerSilentAfter:
			row(fmt.Sprintf("warning: %s: paxosctl backup --follow has not reported for %v", line, silent))
		case a.Problem != "":
			row(fmt.Sprintf("warning: %s: %s", line, human.Cell(a.Problem)))
		case age >= archiveBehindAfter, a.Empty:
			row("warning: " + line)
		default:
			row("backup: " + line)
		}
		if now.Sub(a.Forked) < api.RecentFork {
			row(fmt.Sprintf("warning: the cluster has lost writes, and has had another history since %s UTC; the "+
				"archive in %s still has them: see paxosctl backup show", a.Forked.UTC().Format(time.DateTime),
				human.Cell(place)))
		}
		if now.Sub(a.GapEnded) < gapWarningPeriod {
			row(fmt.Sprintf("warning: the archive in %s has a gap that ended at %s UTC: see paxosctl backup show",
				human.Cell(place), a.GapEnded.UTC().Format(time.DateTime)))
		}
	}
}

// seconds converts n seconds to a duration, rounded to whole seconds.
func seconds(n float64) time.Duration {
	return time.Duration(n * float64(time.Second)).Round(time.Second)
}
