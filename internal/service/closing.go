package service

import (
	"context"
	"time"

	"paxos/client/api"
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

// awaitUsers makes sure that users are enabled, if this client service needs them. It runs until ctx ends, because a
// recovery moves a running client service to another cluster, whose state may predate the users.
func (n *storeNode) awaitUsers(ctx context.Context) {
	var closed paxos.ClusterID // the last cluster in which users are known to be enabled
	for pause := closeRetry; n.Settings.IsProtected() && sleep.For(ctx, pause); {
		switch cluster := n.Shared.Cluster(); {
		case cluster.IsZero(): // the node has not joined a cluster yet
			pause = 4 * closeRetry
		case cluster == closed || !n.Shared.NeedsUsers():
			pause = tuning.UntilNext(closeEvery)
		case n.confirmUsers(ctx):
			closed = cluster
		default:
			pause = min(2*pause, closeEvery)
		}
	}
}

// confirmUsers asks a learner whether users are enabled, and reports whether they are now. In a cluster that was
// created closed, it enables them.
func (n *storeNode) confirmUsers(ctx context.Context) bool {
	login, err := n.Learners.Login(ctx, store.Credentials{Certificate: kv.Root}, store.SharedToken)
	if err != nil {
		return false
	}
	// A login that names a user proves that users are enabled. A locked login proves nothing: it comes from a learner
	// that serves only operators.
	isEnabled := login.User != "" && !login.IsLocked() || n.isClosed() && n.enableUsers(ctx) == nil
	n.hasUsers.Store(isEnabled)
	n.noteMissingUsers(login.User == "" && n.Shared.NeedsUsersFromOperator())
	return isEnabled
}

// noteMissingUsers records whether the node waits for an operator to enable users, and logs when that begins.
func (n *storeNode) noteMissingUsers(areMissing bool) {
	if wereMissing := n.missesUsers.Swap(areMissing); areMissing && !wereMissing {
		err := n.Shared.UsersMissing()
		n.Log.Warnf("%s: %s", err.Detail, err.Hint)
	}
}

// checkUsers returns an error if the node is not ready, because it needs users that its cluster may lack. That stops a
// rolling restart at the first such node. A client service is not ready until a learner has confirmed the users.
func (n *storeNode) checkUsers() error {
	if n.Shared.NeedsUsersFromOperator() && (n.missesUsers.Load() || n.Store != nil && !n.hasUsers.Load()) {
		return n.Shared.UsersMissing()
	}
	return nil
}

// addMissingUsers says in the answer of /health that the node waits for an operator to enable users.
func (n *storeNode) addMissingUsers(h *api.Health) {
	if !n.missesUsers.Load() || !n.Shared.NeedsUsersFromOperator() {
		return
	}
	if h.Users = api.UsersMissing; h.Status == "ok" {
		h.Status, h.Why = "unavailable", n.Shared.UsersMissing().Detail
	}
}

// isClosed reports whether the node is known to belong to a cluster that was created closed.
func (n *storeNode) isClosed() bool { return n.Settings.TLS.On() && n.cluster().IsClosed() }

// enableUsers creates the user root, removes its password, and enables users. The password is removed because anybody
// may have set it in the backup of an open cluster. The commands name no user, so the state machine refuses them once
// users are enabled. Several client services may therefore do this at once.
func (n *storeNode) enableUsers(ctx context.Context) error {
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
