package api

import (
	"time"

	"paxos/paxos"
)

// Archive is the state of a continuous backup, as its follower (paxosctl backup --follow) reports it to the learners.
type Archive struct {
	// Place is the directory or the bucket in which the archive is stored.
	Place string `json:"place"`
	// Next is the first slot that the archive lacks. A learner keeps its log from there on, within a limit. It is 0 if
	// the follower cannot read Place. The learner then updates only Problem, and keeps the rest of the last report.
	Next paxos.Slot `json:"next"`
	// Empty means that the follower knows of no base snapshot, so the archive may be unable to restore anything.
	Empty bool `json:"empty,omitempty"`
	// Age is in seconds. The archive can restore every write that is older than that.
	Age float64 `json:"age_seconds"`
	// Silent is the number of seconds since the follower last reported. The learner sets it, and adds it to Age.
	Silent float64 `json:"silent_seconds,omitempty"`
	// GapEnded is the end of the newest period that the archive cannot restore, or zero.
	GapEnded time.Time `json:"gap_ended,omitzero"`
	// Forked is when the follower found that the archive has writes which the cluster has lost. It is reset to zero
	// after RecentFork.
	Forked time.Time `json:"forked,omitzero"`
	// Problem says why the follower cannot store or read, or is empty.
	Problem string `json:"problem,omitempty"`
}

// RecentFork is how long a follower keeps reporting Archive.Forked.
const RecentFork = 24 * time.Hour

// These are the headers of GET /chosen, if the request has PreferLatest.
const (
	// HeaderLogTime is the current log time, in ms. An entry's age is this time minus the entry's time.
	HeaderLogTime = "Paxos-Log-Time"
	// HeaderLatest is "true" if a quorum has confirmed the page's watermark since the request began.
	HeaderLatest = "Paxos-Latest"
	// HeaderLogRevision is the store's revision at the page's watermark.
	HeaderLogRevision = "Paxos-Log-Revision"
)

// These are values of the header Prefer.
const (
	// PreferLatest makes GET /chosen catch up first, if a quorum answers.
	PreferLatest = "latest"
	// PreferPatience makes GET /snapshot wait for minutes while its reader stalls.
	PreferPatience = "patience"
)

// LogPage is a page of a learner's log, with the metadata that an archive needs.
type LogPage struct {
	paxos.Chosen
	Cluster paxos.ClusterID
	// Now is the log's time when the page was made.
	Now paxos.LogTime
	// Revision is the store's revision at the page's Watermark, the first slot that the learner has not applied.
	Revision paxos.Number
	// IsLatest means that every write acknowledged before the call lies below Watermark.
	IsLatest bool
	// Learner is the address that answered, and Date the time on its clock, in whole seconds.
	Learner string
	Date    time.Time
}
