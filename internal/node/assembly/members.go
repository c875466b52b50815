package assembly

import (
	"context"
	"fmt"
	"path/filepath"

	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// restartError is the error with which a node asks to be restarted in the same process.
type restartError struct {
	why string
	// resetDisk sets the node's files aside first. The disk then gets the given identity, or is blank if that is nil.
	resetDisk bool
	identity  *paxos.Identity
}

func (r *restartError) Error() string { return "the node restarts: " + r.why }

func healTicks(s *config.Settings) int {
	if s.HealAfter == 0 {
		return 0
	}
	return s.Ticks(s.HealAfter)
}

// configuration returns the newest configuration that the node knows, or nil.
func (r *instance) configuration() *paxos.Configuration { return r.loop.Configuration() }

// followMembers logs each new configuration, and reacts when the node's membership changes: it restarts the node, or
// records that a learner has left. The role cannot do either by itself.
func (r *instance) followMembers(ctx context.Context) error {
	known := r.role.Core().(interface{ Known() *paxos.Adoption }).Known()
	var last *paxos.Configuration
	for {
		var now *paxos.Configuration
		var replacedBy paxos.ClusterID
		var blank, left bool
		wasLeft := r.learner != nil && r.learner.disk.Left()
		if r.loop.Await(ctx, func() bool {
			now, replacedBy = known.Configuration, known.ReplacedBy
			blank = r.role.Acceptor != nil && r.role.Acceptor.MayBeginBlank()
			left = r.role.Learner != nil && r.role.Learner.Left() && !wasLeft && !r.learner.disk.Cluster().IsZero()
			return now != last || !replacedBy.IsZero() || blank || left
		}) != nil {
			return nil // the node is stopping
		}
		switch id := r.settings.ID; {
		case blank:
			return &restartError{why: "its disk is damaged, and the cluster has run without it for --heal-after",
				resetDisk: true}
		case !replacedBy.IsZero():
			return &restartError{why: fmt.Sprintf("cluster %s has replaced this node's cluster", replacedBy)}
		case left:
			r.Log.Warn("this learner has left its cluster, which is being recovered")
			if err := r.learner.disk.Leave(); err != nil {
				return err
			}
		case r.learner != nil && last != nil && last.ListsLearner(id) && !now.ListsLearner(id):
			return &restartError{why: "it is no longer a member, and its watchers must move to another node"}
		case now.At > 0:
			r.Log.Infof("configuration %d of slot %d: acceptors %v, learners %v, complete: %v",
				now.Number, now.At, now.Acceptors(), now.Learners, now.Complete())
		}
		last = now
	}
}

func (r *instance) awaitRestart(ctx context.Context) error {
	select {
	case restart := <-r.restarts:
		return restart
	case <-ctx.Done():
		return nil
	}
}

// prepareRestart logs the restart, and resets the disk if that was requested. All files must be closed, and the
// directory must still be locked.
func (r *instance) prepareRestart(restart *restartError) error {
	r.Log.Warn(restart.Error())
	if !restart.resetDisk {
		return nil
	}
	dir := filepath.Clean(r.settings.Data)
	if err := node.BeginAnew(r.Disk, dir, restart.identity); err != nil {
		return fmt.Errorf("the files in %s cannot be moved aside: %w", dir, err)
	}
	r.Log.Warnf("the old files were renamed to %s: "+
		"keep them until paxosctl member list shows this node as a member again",
		filepath.Join(dir, "*"+wal.AsideSuffix))
	return nil
}

// leave makes the node leave its cluster for a recovery. If it returns nil, the change is durable.
func (r *instance) leave(ctx context.Context) error {
	if err := r.rememberOrigin(); err != nil {
		return err
	}
	if _, err := r.loop.Do(ctx, paxos.Envelope{To: r.settings.ID, Message: paxos.Leave{}}); err != nil ||
		r.learner == nil {
		return err
	}
	return r.learner.disk.Leave()
}

// joinRecovered restarts the node with a new disk that belongs to a recovered cluster. An acceptor waits until the
// learners tell it that the configuration lists it.
func (r *instance) joinRecovered(cluster paxos.ClusterID, store paxos.StoreID) {
	id := &paxos.Identity{Standing: paxos.Waiting, Cluster: cluster, Node: r.settings.ID, Store: store,
		Config: r.settings.Seeds()}
	if r.learner != nil {
		id.Standing = paxos.Member
	}
	r.requestRestart(&restartError{why: fmt.Sprintf("it joins the recovered cluster %s", cluster), resetDisk: true,
		identity: id})
}

// restartRecovered restarts a learner, which then switches to the recovered state that it has already saved.
func (r *instance) restartRecovered(cluster paxos.ClusterID) {
	r.requestRestart(&restartError{why: fmt.Sprintf("it has the state of the recovered cluster %s, and renames "+
		"its old files to *%s", cluster, wal.AsideSuffix)})
}

func (r *instance) beginBlank(why string) { r.requestRestart(&restartError{why: why, resetDisk: true}) }

func (r *instance) requestRestart(restart *restartError) {
	select {
	case r.restarts <- restart:
	default: // a restart is already pending; the requester will find that the node has not joined
	}
}
