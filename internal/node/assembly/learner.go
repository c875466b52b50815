package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"paxos/internal/base/random"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/routes"
	"paxos/learner"
	"paxos/paxos"
)

// learnerParts has the state that only a learner's node needs.
type learnerParts struct {
	disk           *node.LearnerDisk
	config         paxos.Seeds
	foreignReports paxos.Adoption // what the acceptors of another cluster report; used only in the loop
	foreignCluster chan error     // capacity 1; receives an error if a quorum is of another cluster

	raiser            *node.Raiser
	freeAtLastFailure atomic.Int64 // writableBytes when a snapshot last did not fit
}

func (r *instance) makeLearner(ctx context.Context) (none routes.Role, _ error) {
	s := r.settings
	dir, err := r.takeDirectory(ctx)
	if err != nil {
		return none, err
	}
	if err := node.CheckEvidence(r.Disk, dir, s.ID); err != nil {
		return none, err
	}
	options := node.LearnerOptions{
		Node: s.ID, Seeds: s.Seeds(), FreshStore: paxos.StoreID(random.ID()), Decode: r.Application.Rules().ReadState,
		Skims: r.Custom, Room: func() (int64, error) { return r.writableBytes(dir) },
	}
	if a, ok := r.Application.(Shelver); ok {
		options.NewShelf = func(o snapshot.Options) snapshot.Shelf { return a.NewShelf(o, r.Log) }
	}
	disk, found, err := node.OpenLearnerDisk(r.Disk, dir, options)
	if err != nil {
		return none, err
	}
	// The raiser raises the cluster's version, at most to paxos.Reads, the newest that this release can read.
	r.learner = &learnerParts{disk: disk, config: s.Seeds(), foreignCluster: make(chan error, 1),
		raiser: node.NewRaiser(paxos.Reads, s.RaiseAfter)}
	for _, what := range found.Damaged {
		r.Log.Warnf("a snapshot was refused, and stays on the disk for now: %s", what)
	}
	machine := r.Application.NewMachine(disk, r.Log)
	if found.State != nil {
		if err := machine.Restore(found.State); err != nil {
			return none, fmt.Errorf("the snapshot of slot %d in %s: %w", found.Kept.Newest(), dir, err)
		}
		r.Log.Infof("resuming from the snapshot of slot %d", found.Kept.Newest())
	}
	config := node.Connect(learner.Config{
		Node: s.ID, Seeds: s.Seeds(), Question: paxos.Number(random.ID() >> 1),
		Store: disk.Store(), Kept: found.Kept, Cluster: disk.Cluster(), Left: disk.Left(),
		Links: r.link,
		Lost:  found.Lost, SpareBytes: spareSnapshots * paxos.Number(s.SnapshotBytes),
		PullTicks: s.Ticks(pullAfter), FollowTicks: s.Ticks(pullAfter), FinishTicks: s.Ticks(finishAfter),
		BeatTicks: s.Ticks(reportEvery), ReportTicks: s.Ticks(reportSnapshots), ChoreTicks: s.Ticks(choresEvery),
		HealTicks: healTicks(s), TickMillis: uint64(s.Tick.Milliseconds()), PageBytes: pageBytes, LogBytes: logBytes,
		InterimTicks: func() int { return s.Ticks(r.learner.savesWithin() - interimMargin) },
	}, machine, r.Application.Rules(), r.learner.raiser.Proposal)
	r.reserveSpace()
	l := learner.New(config, r.trace.Machine(machine))
	return routes.Role{
		Learner:        l,
		Archives:       &node.Archives{Learner: l},
		Rules:          r.Application.Rules(),
		Starts:         disk.Starts,
		Disk:           r.diskStatus,
		Leave:          r.leave,
		Join:           r.joinRecovered,
		Restart:        r.restartRecovered,
		Machine:        machine,
		LearnerDisk:    disk,
		ClusterVersion: r.learner.raiser.Status,
		RaiseVersion:   r.raiseNow,
	}, nil
}

// writableBytes returns how many bytes a learner may write to the disk. It leaves learnerReserveBytes to others.
func (r *instance) writableBytes(dir string) (int64, error) {
	space, err := r.Disk.SpaceOf(dir)
	if err == nil && space == (wal.Space{}) {
		return math.MaxInt64, nil // the free space is unknown
	}
	return space.Free - learnerReserveBytes, err
}

// withClusterCheck wraps admit, the check of incoming messages, so that a learner whose disk belongs to a cluster gets
// no messages of other clusters. The role has no identity of its own. It would adopt any cluster that the acceptors
// report, and apply that cluster's log to its state. If a quorum of acceptors reports an unrelated cluster, the disk
// refuses to adopt it, and that error ends the node (see refuseForeignCluster). The returned function is called in the
// loop.
func (l *learnerParts) withClusterCheck(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	return func(e paxos.Envelope) error {
		cluster := l.disk.Cluster()
		if m, ok := e.Message.(paxos.InstallState); ok && !cluster.IsZero() && m.Cluster != cluster {
			return &paxos.HeaderError{Field: "cluster", Got: m.Cluster.String(), Want: cluster.String()}
		}
		if cluster.IsZero() || e.Cluster.IsZero() || e.Cluster == cluster || e.Message.Kind() == paxos.KindLocal {
			return admit(e)
		}
		if m, ok := e.Message.(paxos.Configured); ok && m.Configuration.Replaces(cluster) {
			return admit(e)
		}
		// After a recovery, nodes of both clusters run side by side for a while. That is not an error.
		m, ok := e.Message.(paxos.Surveyed)
		if ok && !l.foreignReports.Done() && l.foreignReports.Hear(l.config, e.From, e.Cluster, m) &&
			!l.foreignReports.Configuration.Replaces(cluster) {
			l.foreignCluster <- l.disk.Adopt(e.Cluster)
		}
		return &paxos.HeaderError{Field: "cluster", Got: e.Cluster.String(), Want: cluster.String()}
	}
}

// bindDisk waits until the learner adopts a cluster, and records that cluster in the disk's identity.
func (r *instance) bindDisk(ctx context.Context) error {
	var cluster paxos.ClusterID
	adopted := func() bool {
		cluster = r.role.Core().Header().Cluster
		return !cluster.IsZero()
	}
	if r.loop.Await(ctx, adopted) != nil {
		return nil // the node is stopping
	}
	return r.learner.disk.Adopt(cluster)
}

// refuseForeignCluster ends the node if a quorum of the acceptors belongs to another cluster than the learner's disk.
func (r *instance) refuseForeignCluster(ctx context.Context) error {
	select {
	case err := <-r.learner.foreignCluster:
		return err
	case <-ctx.Done():
		return nil
	}
}

// logDisputes logs each dispute until ctx ends. A dispute is a difference between the learners' state digests that no
// majority decides at once.
func (r *instance) logDisputes(ctx context.Context) {
	var last, now paxos.Slot
	for ; ; last = now {
		if r.loop.Await(ctx, func() bool { now = r.role.Learner.Disputed(); return now != last }) != nil {
			return
		}
		if now == 0 {
			r.Log.Infof("the learners' dispute over slot %d is settled", last)
		} else {
			r.Log.Warnf("another learner has a different state at slot %d: start all learners, so that a majority "+
				"can decide; otherwise those that differ stop", now)
		}
	}
}

// savesIncrements reports whether a save writes only what has changed. Such a save frees little memory, and its
// duration says nothing about the next one.
func (l *learnerParts) savesIncrements() bool {
	return l.disk.Shelf != nil && l.disk.Shelf.DiskBytes() > 0
}

const (
	// An applied slot reaches the learner's disk within minSavesWithin. The save begins interimMargin before that.
	minSavesWithin = time.Minute
	interimMargin  = 15 * time.Second
	// interimRate bounds what interim snapshots, which are due by time, write on average, in bytes a second.
	interimRate = 1 << 20
)

// savesWithin returns how long an applied slot may stay only in memory. The time grows with the size of the last save.
func (l *learnerParts) savesWithin() time.Duration {
	pause := time.Duration(l.disk.Keeper.Stats().LastBytes/interimRate) * time.Second
	return max(minSavesWithin, pause+interimMargin)
}

// runKeeper runs the keeper, which stores snapshots, and passes its answers to the loop until ctx ends.
func (r *instance) runKeeper(ctx context.Context) error {
	transfer := transferLog{log: r.Log}
	return r.learner.disk.Keeper.Run(ctx, func(ctx context.Context, answer paxos.Message) error {
		transfer.logAnswer(answer)
		if saved, ok := answer.(paxos.SnapshotSaved); ok && !saved.NoRoom && !r.learner.savesIncrements() {
			tuning.NoteRelease() // the save has released the old copies of all data that changed meanwhile
		} else if saved.NoRoom {
			room, _ := r.writableBytes(r.settings.Data) // an error only makes the retry come earlier
			r.learner.freeAtLastFailure.Store(room)
		}
		if _, isPart := answer.(paxos.PartRead); isPart && r.Custom {
			// Do not block: the loop may be waiting in Apply until the keeper has written out its view of the state. If
			// this part of the snapshot is dropped, the other learner asks again.
			_ = r.loop.TrySubmit(node.FromKeeper(r.settings.ID, answer))
			return nil
		}
		err := r.loop.Submit(ctx, node.FromKeeper(r.settings.ID, answer))
		if errors.Is(err, node.ErrStopped) {
			return nil // the loop has ended; the snapshot is on disk anyway
		}
		return err
	})
}

// lastSnapshotLimit is half of the 20 s that systemd and Kubernetes give a node to stop.
const lastSnapshotLimit = 10 * time.Second

// defaultSaveRate is the assumed speed of a save, in bytes a second, until the process has saved a snapshot.
const defaultSaveRate = 256 << 20

// saveLast takes a snapshot when the learner is stopped. The next start then has nothing to replay, and the newest
// writes outlive a loss of the acceptors. The log has them too, so a failure loses nothing. The loop must have ended.
//
// It saves nothing if the newest snapshot has all applied slots, if the learner has left its cluster, if the save would
// exceed lastSnapshotLimit, or if the state machine is a program's own and keeps no disk of its own.
func (r *instance) saveLast() {
	keeper, l := r.learner.disk.Keeper, r.role.Learner
	stats := keeper.Stats()
	// A regular snapshot pauses for half of its time, and the last snapshot does not pause.
	estimate := cmp.Or(stats.LastTook/2, time.Duration(stats.LastBytes/defaultSaveRate)*time.Second)
	slow := estimate > lastSnapshotLimit && !r.learner.savesIncrements()
	if r.Custom && node.WithOwnDisk(r.role.Machine) == nil || l.Left() || l.Applied() <= stats.Newest+1 || slow {
		return
	}
	m, ok := l.Snapshot()
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lastSnapshotLimit)
	defer cancel()
	switch saved, err := keeper.SaveLast(ctx, m); {
	case err != nil:
		r.Log.Warnf("no last snapshot was saved, so the next start replays the log: %v", err)
	case !saved.NoRoom && !saved.NoView:
		r.Log.Infof("saved a last snapshot, of slot %d", saved.Slot)
	}
}

// sendClock periodically sends a learner the time of the clock that stamps reads, until the loop or ctx ends.
func (r *instance) sendClock(ctx context.Context, clock func() int64) {
	_ = every(ctx, clockEvery, func() error {
		return r.loop.Submit(ctx, paxos.Envelope{To: r.settings.ID, Message: paxos.Clock{At: clock()}})
	})
}

const clockEvery = 200 * time.Millisecond

// every calls do at once and then once per period, until ctx ends or do fails.
func every(ctx context.Context, period time.Duration, do func() error) error {
	return everyOrOnSignal(ctx, period, nil, do)
}

// everyOrOnSignal is like every, but also calls do whenever a value arrives on signal.
func everyOrOnSignal(ctx context.Context, period time.Duration, signal <-chan struct{}, do func() error) error {
	timer := time.NewTimer(period)
	defer timer.Stop()
	for {
		if err := do(); err != nil {
			return err
		}
		timer.Reset(tuning.UntilNext(period))
		select {
		case <-timer.C:
		case <-signal:
		case <-ctx.Done():
			return nil
		}
	}
}
