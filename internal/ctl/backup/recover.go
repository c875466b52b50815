package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/salvage"
	"paxos/internal/kv"
	"paxos/paxos"
)

const (
	// stallLimit ends a recovery that makes no progress for that long. A longer --timeout replaces it.
	stallLimit = 30 * time.Minute
	// restartLimit is how long a node may take to restart in the new cluster.
	restartLimit = 5 * time.Minute
	pollInterval = 50 * time.Millisecond
)

// recoverCmd implements paxosctl recover. It makes two plans: which nodes form the new cluster, and how its first state
// is built. That state is built from sources: running nodes, backups and data directories. One source supplies a saved
// state, the base, and the acceptors' votes supply the later slots.
type recoverCmd struct {
	*cli.Env
	loader     *loader
	cluster    *cli.Cluster
	onProgress func() // restarts the timer of stallLimit

	plan         *recoveryPlan     // the members of the old cluster and of the new one
	givenSources []*salvage.Source // from the command line
	options      salvage.Options
	sources      []*salvage.Source // the running nodes, and then givenSources
	statePlan    *salvage.Plan     // how the state is built from sources
}

type recoverResult struct {
	Plan    *recoveryPlan   `json:"plan"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Replaced lists the clusters that the new one replaces, the latest first.
	Replaced []paxos.ClusterID `json:"replaced"`
	// Slot, Revision and LogTime are those of the base. Up to them nothing is missing.
	Slot     paxos.Slot    `json:"slot"`
	Revision paxos.Number  `json:"revision"`
	LogTime  paxos.LogTime `json:"log_time_ms"`
	// FromDisks counts the later slots that were taken from acceptors' disks. Other values may have been chosen in
	// those slots.
	FromDisks int      `json:"slots_from_disks"`
	Keys      int      `json:"keys"`
	Missing   string   `json:"may_be_missing"`
	Skipped   []string `json:"skipped_keys,omitempty"`
}

// Recover returns the command paxosctl recover.
func Recover(env *cli.Env) *cobra.Command {
	var accept bool
	var onto, without []string
	cmd := &cobra.Command{
		Use:   "recover [DIRECTORY|BACKUP]...",
		Short: "Makes a new cluster from all that is left, after a quorum of disks is lost for good.",
		Long: `Start all acceptors, and leave the learners running: only their memory may have the last minute.
Name all backups, and the data directories that no node runs on or that are damaged. The result is
the newest state among all these, plus the later writes in the journals.

Without --accept-loss, recover only shows the plan and what may be missing. With --accept-loss, all
acceptors and learners leave the old cluster for good. Once the new state is durable, they rename
their files to *.aside. The command refuses to run while the cluster can go on by itself. If it is
interrupted, run it again.`,
		Example: "  paxosctl recover\n  paxosctl recover --accept-loss\n" +
			"  paxosctl recover --accept-loss paxos.backup old/acceptor2\n" +
			"  paxosctl recover --accept-loss --without learner2 --onto acceptor1,acceptor4,acceptor5",
	}
	r := &recoverCmd{Env: env, loader: newLoader(&env.Printer, false)}
	r.loader.sourceFlags(cmd)
	r.loader.hasRunningSources = true
	cmd.Flags().StringVar(&r.loader.fromCluster, "from-cluster", "",
		"of a place with several clusters: take the files of this one (default: the running one)")
	env.RemoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "time limit of the whole command (default: 30m without progress)"
	cmd.Flags().BoolVar(&accept, "accept-loss", false, "recover, and accept the loss that the plan shows")
	cmd.Flags().StringSliceVar(&onto, "onto", nil,
		"the new cluster's acceptors, or their machines (default: those of the old one)")
	cmd.Flags().StringSliceVar(&without, "without", nil,
		"learners, or their machines, to abandon, with any writes that only they have")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		defer r.loader.close()
		r.loader.useRunningCluster(env)
		if err := r.loader.findPlaces(cmd.Context(), args); err != nil {
			return err
		}
		if r.givenSources, r.options, err = r.loader.openSources(cmd.Context(), args); err != nil {
			return err
		}
		r.options.Cluster = paxos.ClusterID{} // the nodes' cluster counts, not --from-cluster
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			ctx, cancel := context.WithCancelCause(ctx)
			defer cancel(nil)
			limit := max(stallLimit, env.Timeout)
			stallTimer := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no progress for %v", limit)) })
			defer stallTimer.Stop()
			r.cluster, r.onProgress = p, func() { stallTimer.Reset(limit) }
			if err := r.planWithRetry(ctx, cli.NodeIDs(onto), cli.NodeIDs(without)); err != nil {
				return err
			}
			if !accept {
				return env.Print(r.plan, r.planRows)
			}
			return r.recover(ctx)
		})
	}
	return cmd
}

func (r *recoverCmd) recover(ctx context.Context) error {
	for _, line := range slices.Concat(r.plan.Sources, []string{r.statePlan.Result()}, r.plan.Warnings) {
		r.Inform("%s", line)
	}
	if why := r.whyOlder(); why != "" {
		return errNeedsAllowOlder(exit.Conflict, "nothing was changed: "+why)
	}
	out, err := r.run(ctx)
	if err != nil {
		return err
	}
	return r.Print(out, func(row func(...any)) {
		row(fmt.Sprintf("cluster %s takes the place of %s", out.Cluster, out.Replaced[0]))
		if r.plan.Resumes { // the state is already the new cluster's
			row(fmt.Sprintf("it has %d keys", out.Keys))
		} else {
			row(fmt.Sprintf("it has %d keys, and is complete up to revision %d", out.Keys, out.Revision))
		}
		if out.FromDisks > 0 {
			row(fmt.Sprintf("the remaining disks add %s, which may include unacknowledged writes, and may lack "+
				"acknowledged writes", salvage.CountEntries(out.FromDisks)))
		}
		row("may be missing: " + out.Missing)
	})
}

// planWithRetry makes both plans, and checks that the state will fit on the disks. It waits for nodes that may be
// starting. It retries other refusals briefly, because a disk that was just lost still counts as answering.
func (r *recoverCmd) planWithRetry(ctx context.Context, onto, without []paxos.NodeID) error {
	for begun := time.Now(); ; {
		err := r.AwaitNodes(ctx, func() error { return r.makePlan(ctx, onto, without) })
		if err == nil {
			break
		}
		if time.Since(begun) > diagnose.AnswerTimeout || !sleep.For(ctx, 10*pollInterval) {
			return err
		}
	}
	if err := r.planState(ctx); err != nil {
		return err
	}
	// Resume an interrupted recovery only if this run yields exactly the state that some learners already have. Since
	// is the first slot of the new cluster.
	r.plan.Resumes = r.plan.Resumes && !r.loader.skipLost && r.statePlan.Last+1 == r.plan.Configuration.Since
	return r.checkRoom()
}

// makePlan examines the nodes, and sets r.plan. onto and without are the flags of those names.
func (r *recoverCmd) makePlan(ctx context.Context, onto, without []paxos.NodeID) error {
	shortCtx, cancel := context.WithTimeout(ctx, 3*r.cluster.AnswerTimeout())
	defer cancel()
	list, err := r.Nodes(shortCtx, r.cluster)
	if err != nil {
		return err
	}
	st := cli.Examine(ctx, r.cluster, list)
	if err := cli.CheckProxy(st, false); err != nil {
		return err
	}
	var reportedDisks []client.SeenDisk
	for _, n := range st.Nodes {
		if n.Health != nil && n.Health.Custom {
			return exit.Errorf(exit.Usage, "save its state with paxosctl backup --stale, start all replicas with new "+
				"directories, and run paxosctl restore", "only its own program can apply the log of %s", n.ID)
		}
		if n.Role == paxos.LearnerRole && n.Health != nil {
			m, _ := r.cluster.Nodes.Membership(shortCtx, n.Address) // a learner without a cluster reports no disks
			reportedDisks = append(reportedDisks, m.Disks...)
		}
	}
	r.plan, err = planRecovery(st.Nodes, reportedDisks, onto, without)
	return err
}

// planState plans how to build the state, from the running nodes as they are now and from the given sources. It fails
// if the newest state belongs to an unrelated cluster.
func (r *recoverCmd) planState(ctx context.Context) error {
	if r.options.NoEntries {
		return exit.Usagef("a source has the state of a program's own machine, which only paxosctl restore takes")
	}
	nodes, err := r.nodeSources(ctx)
	if err != nil {
		return err
	}
	r.sources = slices.Concat(nodes, r.givenSources)
	if r.statePlan, err = choosePlan(ctx, r.sources, salvage.Options{}); err != nil {
		return err
	}
	p, sp := r.plan, r.statePlan
	if p.Sources, p.Warnings, p.Last = sp.Sources(), sp.Warnings(time.Now()), sp.Last; sp.Base >= 0 {
		p.Source, p.Applied = paxos.NodeID(sp.Holdings[sp.Base].Name), sp.Holdings[sp.Base].Base+1
	}
	isSuccessor := sp.Base >= 0 && slices.Contains(sp.Holdings[sp.Base].Replaces, p.Cluster)
	for i := range nodes {
		if sp.Foreign[i] != "" && nodes[i].Cluster == p.Cluster && sp.Cluster != p.Cluster &&
			!isSuccessor {
			return exit.Errorf(exit.Conflict, "nothing was changed; leave out the sources of that cluster",
				"%s belongs to cluster %s, but the newest state is of cluster %s", nodes[i].Name, p.Cluster, sp.Cluster)
		}
	}
	return nil
}

// whyOlder says why the recovered state may lack writes that exist somewhere, so that the recovery needs --allow-older.
// Otherwise it returns "". Doubt is the plan's reason why acknowledged writes may be missing.
func (r *recoverCmd) whyOlder() string {
	acceptors := r.plan.WithRole(paxos.AcceptorRole)
	switch unread := slices.IndexFunc(acceptors, r.hasUnreadJournal); {
	case r.loader.allowOlder:
	case unread >= 0 && r.plan.Doubt != "":
		return fmt.Sprintf("the damaged journal of %s may have more writes, and its directory is not a source",
			acceptors[unread].ID)
	case r.statePlan.LacksChosenSlots():
		return r.statePlan.Shortfall()
	case r.statePlan.Last == 0 && r.plan.Doubt != "":
		return "the result would be AN EMPTY STORE"
	}
	return ""
}

// checkRoom refuses a plan if the state does not fit into a temporary file here, or beside a learner's old files.
func (r *recoverCmd) checkRoom() error {
	if r.statePlan.Base < 0 {
		return nil
	}
	base := r.sources[r.statePlan.Base]
	need := paxos.Number(base.PackBytes)
	// With few learners, each keeps a second copy (twin) of its values.
	if len(r.plan.Learners) < packs.LearnersWithoutTwins {
		need *= 2
	}
	for _, id := range slices.DeleteFunc(slices.Clone(r.plan.Learners), r.plan.HasJoined) {
		if h := r.plan.Nodes[id].Health; h.Disk != nil && h.Disk.Size > 0 && h.Disk.Free < need {
			return exit.Errorf(exit.Unavailable, "enlarge its disk, or run paxosctl backup --stale and restore that "+
				"elsewhere", "%s needs %d free bytes for the recovered state, and has %d", id, need, h.Disk.Free)
		}
	}
	if base.Running {
		return r.loader.spool.CheckRoom(base.PackBytes)
	}
	return nil
}

// baseRevision returns the revision of the state that the recovery begins with, or 0 if that is not known.
func (r *recoverCmd) baseRevision() paxos.Number {
	if r.statePlan.Base < 0 {
		return paxos.Number(kv.New().Revision())
	}
	return paxos.Number(r.statePlan.Holdings[r.statePlan.Base].Revision)
}

func (r *recoverCmd) planRows(row func(...any)) {
	p := r.plan
	row("lost:",
		fmt.Sprintf("cluster %s; acceptors with intact disks: %s", p.Cluster, cmp.Or(human.List(p.Remaining), "none")))
	for _, line := range p.Sources {
		row("source:", line)
	}
	row("result:", r.statePlan.Result())
	row("acceptors:", fmt.Sprintf("%s; %d may fail", human.List(p.Acceptors), (len(p.Acceptors)-1)/2))
	row("learners:", human.List(p.Learners))
	row("may be missing:", p.Missing(r.baseRevision()))
	if !r.options.NoEntries {
		row("not kept:", "old revisions; paxosctl backup --stale FILE saves them (docs/operate/recovery.md)")
	}
	for _, line := range p.Warnings {
		row("warning:", line)
	}
	if source := p.Nodes[p.Source]; source != nil && source.HasUnsaved() && p.Source.Machine() != "" {
		row("until then:", fmt.Sprintf("do not restart %s: it has not saved its last writes yet", p.Source.Machine()))
	}
	if p.Resumes {
		row("resumes:", "an earlier run has made this cluster's first state, and was interrupted")
	} else if len(p.Unseen) > 0 {
		row("if cut off:", fmt.Sprintf("%s may still be serving without you. When the link returns, the new cluster "+
			"ends them, and ALL THEIR LATER WRITES ARE LOST", human.List(p.Unseen)))
	}
	flags := "--accept-loss"
	if r.whyOlder() != "" {
		row("first:", addSourcesHint)
		flags += " " + allowOlderFlag
	}
	row()
	row("Nothing was changed. To recover, repeat with " + flags + ". This cannot be undone.")
}

// progressWriter is a writer that shows how much of a state was copied, and restarts the timer of stallLimit.
type progressWriter struct {
	*cli.Meter
	onProgress func()
}

func (r *recoverCmd) newProgressWriter(what string) io.Writer {
	return progressWriter{r.NewMeter(what), r.onProgress}
}

func (p progressWriter) Write(b []byte) (int, error) {
	p.onProgress()
	return p.Meter.Write(b)
}
