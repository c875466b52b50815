package assembly

import (
	"context"
	"fmt"
	"time"

	"paxos/acceptor"
	"paxos/internal/base/random"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/routes"
	"paxos/internal/rsm"
	"paxos/internal/session"
	"paxos/paxos"
	"paxos/proposer"
)

// These sizes and times are not meant to be tuned. The Config types of the roles explain the fields that they fill.
// makeLearner, in learner.go, uses some of them too.
const (
	pageBytes        = 1 << 20
	largeBytes       = 32 << 10 // above this size, only one acceptor's vote carries the value
	sameMachineBytes = 512      // largeBytes for a learner on the acceptor's machine: a few times a vote's size
	batchBytes       = 1 << 20
	batchCommands    = 4096
	waitingCommands  = 2 * pendingCommands // twice what one client service may have pending
	resendAfter      = 200 * time.Millisecond
	pullAfter        = 100 * time.Millisecond
	finishAfter      = 500 * time.Millisecond
	reportEvery      = 200 * time.Millisecond
	sendAgainAfter   = 300 * time.Millisecond
	retryAfter       = 30 * time.Millisecond
	abandonAfter     = 10 * time.Minute
	pendingCommands  = 1 << 16
	touchAfter       = time.Hour // how often an idle session is renewed; a session unused for a day of log time ends
	keptOutcomes     = 4096
	keptBytes        = 4 << 20
	freshAfter       = 5 * time.Second // how long a command's idempotency key is guaranteed to be remembered
	// Surveys and probes are counted per election timeout.
	surveysPerPeriod = 4
	probesPerPeriod  = 2
	truncateSlots    = 1 // learners' snapshots are far apart anyway
	reportSnapshots  = time.Second
	choresEvery      = 100 * time.Millisecond
	logBytes         = 2 << 20
	valueBytes       = 4 << 20 // of values that an acceptor holds in memory; it reads the others from its journal
)

func (r *instance) makeRole(ctx context.Context) (routes.Role, error) {
	switch r.settings.Role {
	case paxos.AcceptorRole:
		return r.makeAcceptor(ctx)
	case paxos.ProposerRole:
		return r.makeProposer(), nil
	case paxos.LearnerRole:
		role, err := r.makeLearner(ctx)
		return role, r.asLearnerError(err)
	case paxos.ClientRole:
		return r.makeSession(), nil
	}
	return routes.Role{}, fmt.Errorf("there is no role %q", r.settings.Role)
}

// makeAcceptor opens the data directory, and rebuilds the acceptor from the records in its journal. The records go to
// an acceptor.Recovery one by one, because the journal may not fit in memory. A disk without this node's identity has
// no records to pass, and gets an empty Recovery. A disk that must not vote (found.Mute) is not an error: its acceptor
// runs, and says why it does not vote.
func (r *instance) makeAcceptor(ctx context.Context) (none routes.Role, _ error) {
	s := r.settings
	dir, err := r.takeDirectory(ctx)
	if err != nil {
		return none, err
	}
	config := acceptor.Config{
		Node: s.ID, Seeds: s.Seeds(), FreshStore: paxos.StoreID(random.ID()), Run: paxos.StartID(random.ID()),
		PageBytes: pageBytes, LargeBytes: largeBytes, BesideBytes: sameMachineBytes, KeepBytes: valueBytes,
		Snapshots: s.TruncateLearners, TruncateSlots: truncateSlots,
		TellTicks: s.Ticks(reportSnapshots), HealTicks: healTicks(s), Links: r.link,
	}
	random.Fill(config.FreshCluster[:])
	if config.FreshCluster = config.FreshCluster.Marked(); s.IsProtected() {
		config.FreshCluster = config.FreshCluster.Closed()
	}
	var recovery *acceptor.Recovery
	var traced []paxos.Record
	begin := func(disk *node.Disk, id paxos.Identity) func(paxos.Record) {
		config.Shelf, config.Starts = disk, paxos.Number(disk.Starts())
		recovery = acceptor.NewRecovery(config, id)
		return func(rec paxos.Record) {
			recovery.Take(rec)
			if r.trace != nil {
				traced = append(traced, rec)
			}
		}
	}
	disk, found, err := node.OpenDiskInto(r.Disk, dir, s.ID, wal.Options{SegmentBytes: s.SegmentBytes,
		AllowUnsafeFS: s.AllowUnsafe, Synced: r.meter.syncObserver(), Torn: r.logTornBatch}, begin)
	if err != nil {
		return none, err
	}
	r.disk = disk
	if recovery == nil {
		begin(disk, found.Identity)
	}
	if found.Mute != "" {
		traced = nil
	}
	if err := r.trace.Found(found.Identity, traced, found.Mute); err != nil {
		return none, err
	}
	a := recovery.Acceptor(found.Mute, found.Damaged)
	if why := a.WhyNotVoting(); why != "" {
		r.Log.Warnf("this acceptor does not vote: %s", why)
	}
	polls := &pollSchedule{observe: r.observeActivity}
	return routes.Role{Acceptor: a, Rules: r.Application.Rules(), Starts: disk.Starts, Disk: r.diskStatus,
		Leave: r.leave, Join: r.joinRecovered, BeginBlank: r.beginBlank,
		AwaitPoll: polls.wait}, r.checkStillAlone(a.Known().Configuration)
}

// clusterVersion returns the cluster version. It may be called once the hub exists, which is before the loop runs.
func (r *instance) clusterVersion() paxos.Number { return r.hub.Version() }

// link returns the state of the connection to a peer.
func (r *instance) link(peer paxos.NodeID) paxos.Link { return r.hub.Link(peer, r.settings.Tick) }

func (r *instance) makeProposer() routes.Role {
	s, rules := r.settings, r.Application.Rules()
	p := proposer.New(proposer.Config{
		Node: s.ID, Seeds: s.Seeds(), Start: paxos.StartID(random.ID()), Seed: random.ID(),
		TickMillis: uint64(s.Tick.Milliseconds()), ElectionTicks: s.Ticks(s.Election), HeartbeatTicks: s.Ticks(s.Heartbeat),
		SurveyTicks: s.Ticks(s.Election / surveysPerPeriod), ResendTicks: s.Ticks(resendAfter),
		TellTicks: s.Ticks(reportSnapshots), Window: s.Window,
		ProbeTicks: s.Ticks(s.Election / probesPerPeriod), Version: r.clusterVersion, Links: r.link,
		MaxBatch: batchCommands, MaxBatchBytes: max(batchBytes, s.MaxValueBytes),
		MaxWaiting: waitingCommands, MaxWaitingBytes: int(r.budget.Shares.Leader),
		Counting: rules.Count, AddsNoData: func(c paxos.Command) bool { return rules.AddsNoData(c.Body) },
	})
	return routes.Role{Proposer: p, Rules: rules}
}

// makeSession builds the role of a client service. With a program's own state machine (r.Custom), the results of
// commands come from the learner of the same machine.
func (r *instance) makeSession() routes.Role {
	s := r.settings
	var own paxos.NodeID
	if r.Custom {
		own = s.ID.Neighbour(paxos.LearnerRole)
	}
	c := session.New(session.Config{Node: s.ID, OwnLearner: own, OwnLearnerStopped: r.machine.learnerStopped,
		OwnLearnerBusy: r.Busy, Counting: r.Application.Rules().Count, Seeds: s.Seeds(),
		Session: paxos.SessionID(random.ID()), Seed: random.ID(),
		ProbeTicks: s.Ticks(s.Election / probesPerPeriod), Links: r.link,
		Version: r.clusterVersion, AddsNoData: r.Application.Rules().AddsNoData,
		SurveyTicks: s.Ticks(pullAfter), ResendTicks: s.Ticks(sendAgainAfter), RetryTicks: s.Ticks(retryAfter),
		AbandonTicks: s.Ticks(abandonAfter), KeptOutcomes: keptOutcomes, KeptBytes: keptBytes, FreshTicks: s.Ticks(freshAfter), MaxPending: pendingCommands, MaxBytes: batchBytes,
		Open: rsm.Encode(rsm.Open{}), Touch: rsm.Encode(rsm.Touch{}), TouchTicks: s.Ticks(touchAfter),
		PendingBytes: int(r.budget.Shares.Session)})
	return routes.Role{Session: c, Rules: r.Application.Rules()}
}

// logTornBatch logs that opening the journal has erased an incomplete batch of records at its end.
func (r *instance) logTornBatch(file string, offset int64) {
	r.Log.Warnf("the journal ended with an incomplete write, at byte %d of %s, which is now erased. That is normal "+
		"after a crash or a power failure; otherwise the disk has lost writes", offset, file)
}
