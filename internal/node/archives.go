package node

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/tuning"
	"paxos/learner"
	"paxos/paxos"
)

const (
	// MaxArchives is the maximum number of archives whose reports a learner keeps.
	MaxArchives = 8
	// archiveRetention is how long after its follower's last report a learner still lists an archive and keeps the log
	// for it.
	archiveRetention = 24 * time.Hour
	// A place is the location of an archive. It is on trial until its follower has reported for trialTime. A place on
	// trial may be mistyped, so it raises no alert once its follower has been silent for trialSilence. If the follower
	// never managed to use the place, the learner then forgets the place.
	trialTime    = 5 * time.Minute
	trialSilence = 30 * time.Second
	// The log that a learner keeps for archives takes at most 1/archiveMemoryDivisor of its memory, and at most
	// maxArchiveBytes.
	archiveMemoryDivisor = 32
	maxArchiveBytes      = 256 << 20
)

// Archives holds the last report of each archive's follower. An archive is a continuous backup, and its follower is the
// process that reads the log from the learners and stores it. Archives is in memory only, and only the loop may use it.
// No write and no truncation of a journal depends on it.
type Archives struct {
	Learner *learner.Learner
	reports map[string]archiveReport
}

// archiveReport is a follower's latest report, with the times of its first and latest reports. Next is the first slot
// that the archive lacks, or 0 if the follower has never managed to use the place.
type archiveReport struct {
	api.Archive
	first, at time.Time
}

func (r archiveReport) isOnTrial() bool { return r.at.Sub(r.first) < trialTime }

// Record records a report, and reports whether there was room for it. A report whose Next is 0 updates only the problem
// and the age of a known archive.
func (a *Archives) Record(report api.Archive) bool {
	last, known := a.reports[report.Place]
	if !known && !a.makeRoom(report) {
		return false
	} else if !known {
		last.first = time.Now()
	} else if report.Next == 0 {
		last.Age, last.Problem = last.Age+time.Since(last.at).Seconds(), report.Problem
		report = last.Archive
	}
	a.reports[report.Place] = archiveReport{report, last.first, time.Now()}
	a.keepLog()
	return true
}

// makeRoom reports whether there is room for a new archive. If the table is full and the new place works, makeRoom
// evicts a place that never worked, or else the place that has been silent longest, if that is at least trialSilence.
func (a *Archives) makeRoom(report api.Archive) bool {
	if a.reports == nil {
		a.reports = map[string]archiveReport{}
	}
	if a.keepLog(); len(a.reports) < MaxArchives {
		return true
	}
	victim := slices.MinFunc(slices.Collect(maps.Values(a.reports)), func(x, y archiveReport) int {
		return cmp.Or(cmp.Compare(min(x.Next, 1), min(y.Next, 1)), x.at.Compare(y.at))
	})
	if report.Next == 0 || victim.Next != 0 && time.Since(victim.at) < trialSilence {
		return false
	}
	delete(a.reports, victim.Place)
	return true
}

// keepLog drops expired reports, and tells the learner to keep its log from the first slot that an archive still needs.
func (a *Archives) keepLog() {
	maps.DeleteFunc(a.reports, func(_ string, r archiveReport) bool {
		silence := time.Since(r.at)
		return silence > archiveRetention || r.Next == 0 && r.isOnTrial() && silence > trialSilence
	})
	var first paxos.Slot
	for _, r := range a.reports {
		if first == 0 || r.Next != 0 && r.Next < first {
			first = r.Next
		}
	}
	bytes := int64(maxArchiveBytes)
	if memory := tuning.Memory(); memory > 0 {
		bytes = min(bytes, memory/archiveMemoryDivisor)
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

// Watched is List without the places that should raise no alert.
func (a *Archives) Watched() []api.Archive {
	return slices.DeleteFunc(a.List(), func(listed api.Archive) bool {
		r := a.reports[listed.Place]
		return r.isOnTrial() && (r.Next == 0 || time.Since(r.at) > trialSilence)
	})
}
