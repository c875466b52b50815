package members

// A bug is a wrong rule that a model follows in place of the right one, to show that the search finds it. The model's
// file has the wrong rule beside the right one. "" means no bug.
type bug string

// Bugs of ballotModel.
const (
	oldDisksNotAsked    bug = "old-disks-not-asked"
	disksCountedByID    bug = "disks-counted-by-id"
	beganTooLow         bug = "began-too-low"
	begunByAnyValue     bug = "begun-by-any-value"
	finishAsksNewOnly   bug = "finish-asks-new-only"
	leadsBelowSince     bug = "leads-below-since"
	boundIgnoredByReads bug = "bound-ignored-by-reads"
	numberBeforeConfig  bug = "number-before-config"
	usedBeforeChosen    bug = "used-before-chosen"
	nextBeforeBegun     bug = "next-before-begun"
	votesByNewest       bug = "votes-by-newest"
	boundByReadOnly     bug = "bound-by-read-only"
	readsBelowAt        bug = "reads-below-at"
)

// Bugs of queryModel.
const (
	earlierReplyCounts bug = "earlier-reply-counts"
	laterSlotIgnored   bug = "later-slot-ignored"
	readJoinsQuery     bug = "read-joins-question"
)

// Bugs of electionModel.
const (
	standsUnready        bug = "stands-unready"
	silenceCountsAsBound bug = "silence-counts-as-bound"
	oneRefusalUnseats    bug = "one-refusal-unseats"
	movesWithoutOldDisks bug = "moves-without-old-disks"
)

// Bugs of healingModel.
const (
	oneStreamForAnID bug = "one-stream-for-an-id"
	healsAVotingDisk bug = "heals-a-voting-disk"
)

// Bugs of snapshotModel.
const (
	lateHoldCounts          bug = "late-hold-counts"
	holdersKept             bug = "holders-kept"
	leaversSnapshotCounts   bug = "leavers-snapshot-counts"
	leavingLearnersNotAsked bug = "leaving-learners-not-asked"
	learnersFixed           bug = "learners-fixed-until-complete"
)

// Bugs of initModel.
const (
	initAsksSeedsOnly     bug = "init-asks-seeds-only"
	initAsksAcceptorsOnly bug = "init-asks-acceptors-only"
	initIgnoresSilence    bug = "init-ignores-silence"
)
