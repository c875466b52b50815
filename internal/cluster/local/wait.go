package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/wire/httpcall"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// roundInterval is the time between two rounds of requests while waiting for nodes.
const roundInterval = 50 * time.Millisecond

// nodeTimeout is how long one node may take to answer in such a round.
const nodeTimeout = 500 * time.Millisecond

// WaitError says what a wait was still waiting for when its context ended.
type WaitError struct {
	Cause   error // why the context ended
	Pending string
}

// Error implements error.
func (e *WaitError) Error() string {
	cause := e.Cause.Error()
	if e.Cause == context.DeadlineExceeded {
		cause = "timed out"
	}
	return cause + "; still waiting for " + e.Pending
}

// Unwrap returns the cause.
func (e *WaitError) Unwrap() error { return e.Cause }

// poll calls done until it returns true or an error. The string that done returns says what is still pending. If ctx
// ends first, poll returns a *WaitError with the last string from before ctx ended. A later string is useless, because
// a call that ctx cut short reports every node as pending.
func poll(ctx context.Context, interval time.Duration, done func() (bool, string, error)) error {
	last := ""
	for range sleep.Every(ctx, interval) {
		ok, pending, err := done()
		if ok || err != nil {
			return err
		}
		if last == "" || ctx.Err() == nil {
			last = pending
		}
	}
	return &WaitError{context.Cause(ctx), last}
}

// probeNodes calls check for all running nodes concurrently, each with a timeout of nodeTimeout, and returns the
// results that are not empty. For a paused or stopped node, the result is its id and status.
func (c *Cluster) probeNodes(ctx context.Context, nodes []Node, check func(context.Context, Node) string) []string {
	return c.probeNodesWithin(ctx, nodeTimeout, nodes, check)
}

func (c *Cluster) probeNodesWithin(ctx context.Context, limit time.Duration, nodes []Node,
	check func(context.Context, Node) string) []string {
	results := make([]string, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		if status := c.State(n.ID).Status; status != Running {
			results[i] = fmt.Sprintf("%s (%s)", n.ID, status)
			continue
		}
		group.Go(func() {
			checkCtx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			results[i] = check(checkCtx, n)
		})
	}
	group.Wait()
	return slices.DeleteFunc(results, func(s string) bool { return s == "" })
}

// ProgressFunc is called with a description of what a wait is waiting for, whenever that changes. It may be nil.
type ProgressFunc func(pending string)

// onChange returns a function that calls t, unless the text is empty or the same as last time.
func (t ProgressFunc) onChange() func(string) {
	last := ""
	return func(now string) {
		if t != nil && now != last && now != "" {
			t(now)
		}
		last = now
	}
}

// WaitAnswering waits until the nodes with these ids answer, or all nodes if no id is given. It fails at once if one of
// them has ended.
func (c *Cluster) WaitAnswering(ctx context.Context, progress ProgressFunc, ids ...paxos.NodeID) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	report := progress.onChange()
	return poll(ctx, roundInterval, func() (bool, string, error) {
		if err := c.checkRunning(nodes); err != nil {
			return false, "", err
		}
		silent := c.probeNodes(ctx, nodes, func(ctx context.Context, n Node) string {
			if _, err := c.Health(ctx, n.ID); err != nil {
				return string(n.ID)
			}
			return ""
		})
		pending := strings.Join(silent, ", ") + " to answer"
		if len(silent) > 0 && ctx.Err() == nil {
			report(pending)
		}
		return len(silent) == 0, pending, nil
	})
}

// EndedError says that a node which should be running is not.
type EndedError struct {
	ID   paxos.NodeID
	Hint string // see State.Hint
	Log  string // the path of its log
}

// Error implements error.
func (e *EndedError) Error() string {
	if e.Hint == "" {
		return fmt.Sprintf("%s is not running: it was stopped or killed, or never started", e.ID)
	}
	return fmt.Sprintf("%s has ended: %s (its log is %s)", e.ID, e.Hint, e.Log)
}

// checkRunning returns an *EndedError if one of the nodes is stopped.
func (c *Cluster) checkRunning(nodes []Node) error {
	for _, n := range nodes {
		if st := c.State(n.ID); st.Status == Stopped {
			return &EndedError{n.ID, st.Hint, c.LogFile(n.ID)}
		}
	}
	return nil
}

// Health asks a node for its health.
func (c *Cluster) Health(ctx context.Context, id paxos.NodeID) (h client.Health, err error) {
	n, ok := c.Node(id)
	if !ok {
		return h, &NotFoundError{id, c.Nodes()}
	}
	if err := c.get(ctx, n, "/health", &h); err != nil {
		return h, err
	}
	if h.Node != id {
		return h, fmt.Errorf("%s answers as %s, not as %s", n.Address, h.Node, id)
	}
	return h, nil
}

func (c *Cluster) get(ctx context.Context, n Node, path string, answer any) error {
	return c.call(ctx, n, httpcall.Request{Method: http.MethodGet, Path: path}, nil, answer)
}

// call is nodeclient.Client.Call as the cluster's operator. Its error has no class.
func (c *Cluster) call(ctx context.Context, n Node, req httpcall.Request, body, answer any) error {
	operator, err := c.NodeClient()
	if err != nil {
		return err
	}
	return httpcall.Cause(operator.Call(ctx, n.Address, req, body, answer))
}

// ErrRefused means that this cluster cannot be initialised; the text says why.
var ErrRefused = errors.New("the acceptors refuse to be initialised")

// Initialise forms the cluster, and returns its id. It also succeeds if the cluster was formed before. It asks the
// acceptors in turn until ctx ends, and all of them must be running.
func (c *Cluster) Initialise(ctx context.Context, progress ProgressFunc) (paxos.ClusterID, error) {
	operator, err := c.NodeClient()
	if err != nil {
		return paxos.ClusterID{}, err
	}
	acceptors := c.NodesWithRole(paxos.AcceptorRole)
	var addresses []string
	for _, n := range acceptors {
		addresses = append(addresses, n.Address)
	}
	report, pending := progress.onChange(), "the acceptors to form the cluster"
	result, err := nodeclient.Form(ctx, addresses, operator.Initialise, func(waiting []paxos.NodeID, err error) error {
		switch {
		case ctx.Err() != nil: // the request was cut short
		case err != nil:
			pending = fmt.Sprintf("the acceptors to form the cluster: %v", httpcall.Cause(err))
		default:
			pending = fmt.Sprintf("the acceptors to form the cluster, of which %v have not answered", waiting)
		}
		report(pending)
		return c.checkRunning(acceptors) // all acceptors are needed
	})
	switch {
	case errors.Is(err, nodeclient.ErrNotFormed):
		err = &WaitError{context.Cause(ctx), pending}
	case result.Progress == paxos.InitRefused:
		err = fmt.Errorf("%w: %s", ErrRefused, result.Why)
	}
	return result.Cluster, err
}

// WaitLeader waits until a proposer leads, and returns its id. If two claim to lead, it returns the one with the higher
// ballot.
func (c *Cluster) WaitLeader(ctx context.Context) (paxos.NodeID, error) {
	var best client.Leader
	err := poll(ctx, roundInterval, func() (bool, string, error) {
		var mu sync.Mutex
		reports := c.probeNodes(ctx, c.NodesWithRole(paxos.ProposerRole), func(ctx context.Context, n Node) string {
			var l client.Leader
			if err := c.get(ctx, n, "/leader", &l); err != nil {
				return string(n.ID) + " does not answer"
			}
			mu.Lock()
			defer mu.Unlock()
			if l.Leading && l.Node == n.ID && (!best.Leading || best.Ballot.Less(l.Ballot)) {
				best = l
			}
			return fmt.Sprintf("%s hears %d of the %d acceptors needed", n.ID, l.Answering, l.Needed)
		})
		return best.Leading, "a leader: " + strings.Join(reports, "; "), nil
	})
	return best.Node, err
}

// WaitReady waits until every node answers and knows its cluster, a proposer leads, and each client service has
// answered a write and a read. It tolerates acceptors that may not vote, as long as a quorum is left.
func (c *Cluster) WaitReady(ctx context.Context, progress ProgressFunc) (leader paxos.NodeID, err error) {
	if err := c.WaitAnswering(ctx, progress); err != nil {
		return "", err
	}
	ctx, stop := c.whileAllRun(ctx)
	defer stop()
	report := progress.onChange()
	report("a leader")
	if leader, err = c.WaitLeader(ctx); err != nil {
		return "", err
	}
	if err := c.waitJoined(ctx, progress, c.nodes); err != nil {
		return leader, err
	}
	return leader, c.WaitServing(ctx, progress)
}

// whileAllRun returns a context that is cancelled when any node ends, because a wait for all nodes could then never
// succeed.
func (c *Cluster) whileAllRun(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range sleep.Every(ctx, roundInterval) {
			if err := c.checkRunning(c.nodes); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() { cancel(nil); watcher.Wait() }
}

// WaitJoined waits until the nodes with these ids know their cluster. The nodes must already answer. It returns at once
// unless a majority of the acceptors knows the cluster, because the nodes learn it from them.
func (c *Cluster) WaitJoined(ctx context.Context, progress ProgressFunc, ids ...paxos.NodeID) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	acceptors := c.NodesWithRole(paxos.AcceptorRole)
	notJoined := c.probeNodes(ctx, acceptors, func(ctx context.Context, n Node) string {
		if h, err := c.Health(ctx, n.ID); err != nil || h.Cluster.IsZero() {
			return string(n.ID)
		}
		return ""
	})
	if 2*len(notJoined) >= len(acceptors) {
		return nil
	}
	return c.waitJoined(ctx, progress, nodes)
}

// waitJoined waits until each node has joined its cluster, or only waits to be added as a member.
func (c *Cluster) waitJoined(ctx context.Context, progress ProgressFunc, nodes []Node) error {
	report := progress.onChange()
	return poll(ctx, roundInterval, func() (bool, string, error) {
		waiting := c.probeNodes(ctx, nodes, func(ctx context.Context, n Node) string {
			h, err := c.Health(ctx, n.ID)
			if err != nil || h.Status == "waiting" && !waitsToBeAdded(&h) || c.awaitsConfirmation(ctx, n, &h) {
				return string(n.ID)
			}
			return ""
		})
		pending := strings.Join(waiting, ", ") + " to join"
		if len(waiting) > 0 && ctx.Err() == nil {
			report(pending)
		}
		return len(waiting) == 0, pending, nil
	})
}

// awaitsConfirmation reports whether an acceptor that has just started still waits for a learner to confirm that its
// votes count. Until then, its status "ok" is based only on its own disk.
func (c *Cluster) awaitsConfirmation(ctx context.Context, n Node, h *client.Health) bool {
	if n.Role != paxos.AcceptorRole || !h.Fit() || !slices.ContainsFunc(c.NodesWithRole(paxos.LearnerRole),
		func(learner Node) bool { return c.State(learner.ID).Status == Running }) {
		return false
	}
	p, refused := errors.AsType[*client.Problem](c.get(ctx, n, "/readyz", nil))
	return refused && p.Kind() == "starting"
}

// waitsToBeAdded reports whether a waiting node has found its cluster, but is not a member of it.
func waitsToBeAdded(h *client.Health) bool {
	c := h.Configuration
	return c != nil && (h.Role == paxos.AcceptorRole || h.Role == paxos.LearnerRole && !c.ListsLearner(h.Node))
}

// versionTimeout bounds WaitVersion.
const versionTimeout = 3 * time.Second

// WaitVersion waits until all learners of a new cluster report its first version and know whether users are enabled.
// The members can then be changed at once, and users are served. It returns after versionTimeout in any case.
func (c *Cluster) WaitVersion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	_ = poll(ctx, roundInterval, func() (bool, string, error) {
		pending := c.probeNodes(ctx, c.NodesWithRole(paxos.LearnerRole), func(ctx context.Context, n Node) string {
			h, err := c.Health(ctx, n.ID)
			if err != nil || h.ClusterVersion != nil && h.ClusterVersion.Next != 0 || h.Users == api.UsersPending {
				return string(n.ID)
			}
			return ""
		})
		return len(pending) == 0, "", nil
	})
}
