package service

import (
	"context"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// A client service checks its cluster's id every closeEvery. While users are not enabled, it retries with a backoff
// that starts at closeRetry.
const closeEvery, closeRetry = time.Second, 50 * time.Millisecond

// enforceClosedClusters enables users in each cluster that was created closed, which means that callers need
// credentials. It runs until ctx ends, because a recovery moves a running client service to another cluster, whose
// state may predate the users.
func (n *storeNode) enforceClosedClusters(ctx context.Context) {
	var closed paxos.ClusterID // the last cluster in which users are known to be enabled
	for pause := closeRetry; n.Settings.IsProtected() && sleep.For(ctx, pause); {
		switch cluster := n.Shared.Cluster(); {
		case cluster.IsZero(): // the node has not joined a cluster yet
			pause = 4 * closeRetry
		case cluster == closed || !n.Shared.NeedsUsers():
			pause = tuning.UntilNext(closeEvery)
		case n.enableUsers(ctx) == nil:
			closed = cluster
		default:
			pause = min(2*pause, closeEvery)
		}
	}
}

// isClosed reports whether the node is known to belong to a cluster that was created closed.
func (n *storeNode) isClosed() bool { return n.Settings.TLS.On() && n.cluster().IsClosed() }

// enableUsers creates the user root, removes its password, and enables users. The password is removed because anybody
// may have set it in the backup of an open cluster. The commands name no user, so the state machine refuses them once
// users are enabled. Several client services may therefore do this at once.
func (n *storeNode) enableUsers(ctx context.Context) error {
	login, err := n.Learners.Login(ctx, store.Credentials{Certificate: kv.Root}, 0)
	// A login that names a user proves that users are enabled. A locked login proves nothing: it comes from a learner
	// that serves only operators.
	if err != nil || login.User != "" && !login.IsLocked() {
		return err
	}
	for _, command := range []any{kv.AddUser{Name: kv.Root}, kv.ChangePassword{Name: kv.Root},
		kv.GrantRole{User: kv.Root, Role: kv.Root}, store.EnableUsers()} {
		_, err := n.Store.Do(ctx, store.Call{}, command)
		if store.IsUnauthenticated(err) {
			return nil
		} else if err != nil && serve.CodeOf(err) != kv.FailUserExists {
			return err
		}
	}
	n.Log.Info("users are enabled, because this cluster was made closed")
	return nil
}
