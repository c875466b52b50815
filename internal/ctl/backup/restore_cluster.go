package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// RestoreResult is what paxosctl restore prints after it has made a cluster.
type RestoreResult struct {
	Cluster paxos.ClusterID `json:"cluster"`
	// Source names the backup that was restored. SourceCluster is the cluster from which that backup was taken.
	Source          string          `json:"source"`
	SourceCluster   paxos.ClusterID `json:"source_cluster,omitzero"`
	AlreadyRestored bool            `json:"already"` // an earlier run has formed the cluster
	Keys            int             `json:"keys"`
	Revision        paxos.Number    `json:"revision"`
	Slot            paxos.Slot      `json:"slot"` // the last slot before the new log begins
	Learners        []paxos.NodeID  `json:"learners,omitempty"`
	Millis          paxos.Number    `json:"took_ms"`
	Warning         string          `json:"warning,omitempty"` // why revisions may be too long or too low
}

// createCluster installs the state on the learners. Once enough learners have saved it, the acceptors form a cluster
// whose log continues from that state.
func (r *restoreCmd) createCluster(ctx context.Context, p *cli.Cluster) error {
	b, start := r.backup, time.Now()
	_, hasKeys := b.state.(*kv.View)
	nodes, plan, err := r.awaitPlan(ctx, p)
	if err != nil {
		return err
	}
	if b.etcd != nil && !plan.AcceptorJoined {
		if err := r.checkEtcdImport(nodes); err != nil {
			return err
		}
	}
	state := newFirstState(b, plan)
	out := RestoreResult{Cluster: plan.Cluster, Slot: state.Applied() - 1, Source: b.name,
		SourceCluster: b.header.Cluster}
	if !out.SourceCluster.IsZero() {
		r.Inform("restoring %s, of the cluster %s", sourceName(b.name), out.SourceCluster)
	}
	if out.Warning = b.revisionWarning(plan, state); out.Warning != "" {
		r.Inform("%s", out.Warning)
	}
	if len(plan.Learners) > 0 {
		if out.Learners, err = r.installState(ctx, p, plan, b, state); err != nil {
			return err
		}
	}
	formed, err := r.formCluster(ctx, p, plan, state)
	if err != nil {
		return err
	}
	out.AlreadyRestored = formed.Progress == paxos.InitAlready
	r.RecordChange("the cluster %s was restored from %s", plan.Cluster, b.name)
	latest, err := p.AwaitReads(ctx)
	if view, ok := state.(*kv.View); ok && errors.Is(err, client.ErrDenied) {
		r.Warn("the cluster needs a login; if root has no password, it needs TLS")
		// Count the keys in the local copy instead. Range cannot fail: the current revision is never compacted.
		all, _ := view.Range(kv.Range{Span: kv.Prefix(""), CountOnly: true})
		latest.Count, latest.Revision, err = paxos.Number(all.Count), paxos.Number(view.Revision()), nil
	}
	if err != nil {
		return err
	}
	if !out.AlreadyRestored {
		r.RaiseNewClusterVersion(ctx, p)
		r.warnOfRestoredUsers(state)
	}
	out.Keys, out.Revision = int(latest.Count), latest.Revision
	out.Millis = paxos.Number(max(time.Since(start).Milliseconds(), 1))
	return r.printResult(out, hasKeys)
}

// warnOfRestoredUsers tells the operator that the users, passwords and rights are now those of the backup, and lists
// the users that have the role root.
func (r *restoreCmd) warnOfRestoredUsers(state firstState) {
	view, ok := state.(*kv.View)
	if !ok || len(view.Users().Names()) == 0 {
		return
	}
	var roots []string
	for _, name := range view.Users().Names() {
		if roles, _ := view.Users().RolesOf(name); slices.Contains(roles, kv.Root) {
			roots = append(roots, human.Cell(name))
		}
	}
	r.Warn("the users, passwords and rights are those of the backup: repeat any later change, such as a deleted "+
		"user; the role root belongs to %s", cmp.Or(human.List(roots), "nobody"))
}

func (r *restoreCmd) printResult(out RestoreResult, hasKeys bool) error {
	when := map[bool]string{false: "now", true: "before"}[out.AlreadyRestored]
	took := time.Duration(out.Millis) * time.Millisecond
	return r.Print(out, func(row func(...any)) {
		if !hasKeys {
			row("CLUSTER", "RESTORED", "TIME")
			row(out.Cluster, when, took)
			return
		}
		row("CLUSTER", "RESTORED", "KEYS", "REVISION", "TIME")
		row(out.Cluster, when, out.Keys, out.Revision, took)
	})
}

// newPlan plans the restore. It refuses to resume an interrupted restore if this run would compute a different
// first state, because all learners must begin with the same state.
func (r *restoreCmd) newPlan(nodes []diagnose.NodeStatus) (restorePlan, error) {
	wanted := shortRevisions
	if r.longRevisions {
		wanted = longRevisions
	}
	plan, err := planRestore(nodes, r.backup.digest, wanted)
	if err == nil && r.longRevisions && plan.Revisions == shortRevisions {
		err = exit.Errorf(exit.Conflict, existingClusterHint,
			"the restore of cluster %s began without --long-revisions", plan.Cluster)
	}
	return plan, err
}

// installState installs the state on the plan's learners concurrently, and returns those that took it. It fails if
// fewer than plan.Needed learners then hold the state. Otherwise a learner that failed to install the state fetches it
// from another learner later.
func (r *restoreCmd) installState(ctx context.Context, p *cli.Cluster, plan restorePlan, b *loadedBackup,
	state firstState) ([]paxos.NodeID, error) {
	header := snapshot.Header{Cluster: plan.Cluster, Config: plan.Config.Stamp(), Slot: state.Applied() - 1}
	type answer struct {
		id  paxos.NodeID
		err error
	}
	answers := make(chan answer, len(plan.Learners))
	var written atomic.Int64
	for _, n := range plan.Learners {
		go func() {
			answers <- answer{n.ID, callWithWatchdog(ctx, p, n, func(ctx context.Context) error {
				return p.Nodes.Install(ctx, n.Address, func(w io.Writer) error {
					return cli.WriteState(byteCountingWriter{w, &written}, header, state)
				})
			})}
		}()
	}
	var installed []paxos.NodeID
	var last error
	for pending, slow := len(plan.Learners), time.Tick(cli.SlowAfter); pending > 0; {
		var a answer
		select {
		case a = <-answers:
			pending--
		case <-slow:
			r.Inform("the learners were given %s of about %s",
				human.Bytes(paxos.Number(written.Load())),
				human.Bytes(paxos.Number(b.bytes)*paxos.Number(len(plan.Learners))))
			continue
		}
		if a.err == nil {
			installed = append(installed, a.id)
			r.Note("%s has the state", a.id)
			continue
		}
		r.Note("%s did not take the state: %s", a.id, cli.Sentence(a.err))
		last = a.err
	}
	slices.Sort(installed)
	if held := len(installed) + plan.Held; held < plan.Needed {
		_, hint := cli.Describe(last)
		retryHint := "no cluster was made; repeat the command"
		if plan.AcceptorJoined {
			retryHint = "repeat the command"
		}
		if len(installed) > 0 && errors.Is(last, client.ErrConflict) {
			hint = fmt.Sprintf("another command has made a cluster meanwhile; give %s a new data directory",
				human.List(installed))
		}
		return nil, exit.Errorf(max(cli.ExitCode(last), exit.Failure), cmp.Or(hint, retryHint),
			"%d of %d learners have the state, but %d are needed: %w",
			held, len(plan.Learners)+plan.Held, plan.Needed, last)
	}
	return installed, nil
}

type byteCountingWriter struct {
	io.Writer
	sum *atomic.Int64
}

func (w byteCountingWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.sum.Add(int64(n))
	return n, err
}

// formCluster asks the acceptors to form the new cluster, with a log that begins at the first slot after state.
func (r *restoreCmd) formCluster(ctx context.Context, p *cli.Cluster, plan restorePlan,
	state firstState) (paxos.Initialised, error) {
	if r.Timeout == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cli.FormTimeout)
		defer cancel()
	}
	var addresses []string
	for _, n := range plan.Acceptors {
		addresses = append(addresses, n.Address)
	}
	request := paxos.Begin{NewCluster: plan.Cluster, NewConfig: plan.Config, First: state.Applied(), Time: state.Time()}
	formed, err := r.FormCluster(ctx, addresses, "start all acceptors; the same command resumes",
		func(ctx context.Context, address string) (paxos.Initialised, error) {
			return p.Nodes.Begin(ctx, address, request)
		})
	if err == nil && formed.Cluster != plan.Cluster {
		return formed, exit.Errorf(exit.Conflict, "somebody else made a cluster meanwhile; "+existingClusterHint,
			"the acceptors belong to cluster %s", formed.Cluster)
	}
	return formed, err
}
