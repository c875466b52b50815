package node

import (
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/tuning"
	"paxos/learner"
	"paxos/paxos"
)

const (
	// MostArchives is of how many archives a learner takes reports.
	MostArchives = 8
	// forgetArchive is how long after its follower's last report a learner still shows an archive, and keeps log for
	// it.
	forgetArchive = 24 * time.Hour
	// A learner keeps log for archives in one part in archiveShare of its memory, and in at most mostArchiveBytes.
	archiveShare     = 32
	mostArchiveBytes = 256 << 20
)

// Archives holds the last report of each archive's follower. It is in memory only, and only the loop may use it. No
// write and no truncation of a journal depends on it.
type Archives struct {
	Learner *learner.Learner
	reports map[string]archiveReport
}

type archiveReport struct {
	api.Archive
	at time.Time
}

// Note records a report, and reports whether there was room for it.
func (a *Archives) Note(report api.Archive) bool {
	if _, known := a.reports[report.Place]; !known && len(a.List()) == MostArchives {
		return false
	} else if a.reports == nil {
		a.reports = map[string]archiveReport{}
	}
	if last, known := a.reports[report.Place]; known && report.Next == 0 {
		last.Age, last.Problem = last.Age+time.Since(last.at).Seconds(), report.Problem
		report = last.Archive
	}
	a.reports[report.Place] = archiveReport{report, time.Now()}
	a.keepLog()
	return true
}

func (a *Archives) keepLog() {
	maps.DeleteFunc(a.reports, func(_ string, r archiveReport) bool { return time.Since(r.at) > forgetArchive })
	var first paxos.Slot
	for _, r := range a.reports {
		if first == 0 || r.Next != 0 && r.Next < first {
			first = r.Next
		}
	}
	bytes := int64(mostArchiveBytes)
	if memory := tuning.Memory(); memory > 0 {
		bytes = min(bytes, memory/archiveShare)
	}
	a.Learner.KeepLog(first, int(bytes))
}

// List returns the archives as they are now, sorted by place.
func (a *Archives) List() (list []api.Archive) {
	a.keepLog()
	for _, place := range slices.Sorted(maps.Keys(a.reports)) {
		r := a.reports[place]
		r.Silent = time.Since(r.at).Seconds()
		r.Age += r.Silent
		list = append(list, r.Archive)
	}
	return list
}
