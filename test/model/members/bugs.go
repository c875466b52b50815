package members

// A bug is a wrong rule that a model follows in place of the right one, to show that the search finds it. The model's
// file has the wrong rule beside the right one. "" means no bug.
type bug string

// Bugs of ballotModel. A disk is an acceptor. A new configuration has begun once the command Began is chosen.
const (
	oldDisksNotAsked    bug = "old-disks-not-asked"    // phase 1 skips the previous configuration
	disksCountedByID    bug = "disks-counted-by-id"    // two disks of one acceptor id count as the same voter
	beganTooLow         bug = "began-too-low"          // Began fills gaps below reported slots
	begunByAnyValue     bug = "begun-by-any-value"     // any value of a new ballot counts as Began
	finishAsksNewOnly   bug = "finish-asks-new-only"   // phase 1 for an old slot skips the old disks
	leadsBelowSince     bug = "leads-below-since"      // the new disks alone decide slots below Began
	boundIgnoredByReads bug = "bound-ignored-by-reads" // reads count disks that promised in a later configuration
	numberBeforeConfig  bug = "number-before-config"   // ballots are compared by number alone
	usedBeforeChosen    bug = "used-before-chosen"     // a configuration is used when it is only proposed
	nextBeforeBegun     bug = "next-before-begun"      // a change starts before the last one has begun
	votesByNewest       bug = "votes-by-newest"        // old votes count by the newest configuration's quorum
	boundByReadOnly     bug = "bound-by-read-only"     // phase 1 asks only a read quorum of the old disks
	readsBelowAt        bug = "reads-below-at"         // a read does not wait for the last change of members
)

// Bugs of queryModel.
const (
	earlierReplyCounts bug = "earlier-reply-counts" // a reply also counts for later queries
	laterSlotIgnored   bug = "later-slot-ignored"   // a reply counts for earlier queries, but its slot does not
	readJoinsQuery     bug = "read-joins-question"  // a new read shares a query that was already sent
)

// Bugs of electionModel.
const (
	campaignsUnready         bug = "stands-unready"          // the new configuration is used before its disks answer
	silenceCountsAsBound     bug = "silence-counts-as-bound" // a silent disk is assumed to refuse old ballots
	oneRefusalEndsLeadership bug = "one-refusal-unseats"     // the leader steps down when one disk refuses it
	movesWithoutOldDisks     bug = "moves-without-old-disks" // the leader moves on while old disks are silent
)

// Bugs of healingModel.
const (
	oneStreamForAnID bug = "one-stream-for-an-id" // only one of an acceptor id's two processes gets messages
	healsAVotingDisk bug = "heals-a-voting-disk"  // a disk that still answers is replaced
)

// Bugs of snapshotModel. A learner reports its snapshot of a change with the command Hold, and two Holds complete it.
const (
	lateHoldCounts          bug = "late-hold-counts"              // a Hold of an earlier change counts
	holdersKept             bug = "holders-kept"                  // Holds still count after the learners change
	leaversSnapshotCounts   bug = "leavers-snapshot-counts"       // a leaving learner's snapshot allows truncation
	leavingLearnersNotAsked bug = "leaving-learners-not-asked"    // nobody fetches a leaving learner's snapshot
	learnersFixed           bug = "learners-fixed-until-complete" // no learner is replaced during a change
)

// Bugs of initModel.
const (
	initAsksSeedsOnly     bug = "init-asks-seeds-only"     // init ignores the nodes that gossip shows
	initAsksAcceptorsOnly bug = "init-asks-acceptors-only" // init ignores learners
	initIgnoresSilence    bug = "init-ignores-silence"     // init proceeds although a node does not answer
)
