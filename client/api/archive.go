package api

import (
	"time"

	"paxos/paxos"
)

// Archive is the state of a continuous backup, as its follower (paxosctl backup --follow) reports it to the learners.
type Archive struct {
	// Place is the directory or the bucket.
	Place string `json:"place"`
	// Next is the first slot that the archive lacks. A learner keeps its log from there on, within a limit. It is 0
	// if the follower cannot read its place. The learner then takes only Problem, and keeps the rest of the last
	// report.
	Next paxos.Slot `json:"next"`
	// Empty means that the follower knows of no base, so the archive may be unable to restore anything.
	Empty bool `json:"empty,omitempty"`
	// Age is in seconds. The archive can restore all writes that are older.
	Age float64 `json:"age_seconds"`
	// Silent is how many seconds ago the follower has last reported. The learner sets it, and adds it to Age.
	Silent float64 `json:"silent_seconds,omitempty"`
	// GapEnded is the end of the newest period that the archive cannot restore, or zero.
	GapEnded time.Time `json:"gap_ended,omitzero"`
	// Forked is when the follower found that the cluster has lost writes which the archive has. It is zero after
	// RecentFork.
	Forked time.Time `json:"forked,omitzero"`
	// Problem says why the follower cannot store or read, or is empty.
	Problem string `json:"problem,omitempty"`
}

// RecentFork is how long a follower reports another history.
const RecentFork = 24 * time.Hour

// These are the headers of GET /chosen, if the request has PreferLatest.
const (
	// HeaderLogTime is the log's time now, in ms. An entry is older by the difference to its own time.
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

// LogPage is a page of a learner's log, with what an archive needs besides.
type LogPage struct {
	paxos.Chosen
	Cluster paxos.ClusterID
	// Now is the log's time when the page was made.
	Now paxos.LogTime
	// Revision is the store's revision at Watermark.
	Revision paxos.Number
	// IsLatest means that every write acknowledged before the call lies below Watermark.
	IsLatest bool
	// Learner is the address that has answered, and Date the time of its clock, in whole seconds.
	Learner string
	Date    time.Time
}
