package local

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// nodeAction describes a command that acts on the processes of nodes, such as stop, kill or pause.
type nodeAction struct {
	name, short      string
	do               actionFunc
	needsRunning     bool         // the nodes must be running
	acceptsLeader    bool         // "leader" is allowed as a node's name
	allowsSingleNode bool         // may act on one node of a machine, without the others
	defaultStatus    local.Status // without names, act on the nodes in this state; "" requires names
}

type actionFunc = func(c *local.Cluster, ctx context.Context, ids ...paxos.NodeID) error

func ignoreContext(do func(*local.Cluster, ...paxos.NodeID) error) actionFunc {
	return func(c *local.Cluster, _ context.Context, ids ...paxos.NodeID) error { return do(c, ids...) }
}

func newActionCommand(dir *cli.LocalDir, action nodeAction) *cobra.Command {
	cmd := &cobra.Command{Use: action.name + " NODE...", Short: action.short,
		Example: "  paxosctl local " + action.name + " acceptor1\n  paxosctl local " + action.name +
			" proposer1 learner2"}
	if action.defaultStatus != "" {
		cmd.Use = action.name + " [NODE...]"
		cmd.Example = "  paxosctl local " + action.name + "\n  paxosctl local " + action.name + " acceptor1 learner2"
	}
	if action.name == "kill" {
		cmd.Example = "  paxosctl local kill acceptor1\n  paxosctl local kill leader"
	}
	if action.acceptsLeader {
		cmd.Long = `NODE may be "leader", or a machine such as m1. The nodes of a machine share one process.`
	}
	cmd.ValidArgsFunction = dir.CompleteNodes(action.acceptsLeader)
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	return cmd
}

func localAction(dir *cli.LocalDir, action nodeAction) *cobra.Command {
	cmd := newActionCommand(dir, action)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && action.defaultStatus == "" {
			return exit.Usagef("%s: which nodes?", cmd.CommandPath())
		}
		c, ids, err := resolveNodes(dir, cmd, action, args)
		if err != nil {
			return err
		}
		if stopped := cli.InState(c, ids, local.Stopped); action.needsRunning && len(stopped) > 0 {
			return exit.Errorf(exit.Conflict, dir.LocalCommand("start", stopped), "%s %s not run", human.List(stopped),
				human.Plural(len(stopped), "does", "do"))
		}
		if len(ids) == 0 {
			dir.Note("no node is %s", action.defaultStatus)
			return printProcesses(dir, c, ids)
		}
		// A node that does not stop in time is killed, and Ctrl-C must not cause that.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), stopTimeout)
		defer cancel()
		if err := action.do(c, ctx, ids...); err != nil {
			return err
		}
		return printProcesses(dir, c, ids)
	}
	return cmd
}

func localStart(dir *cli.LocalDir) *cobra.Command {
	action := nodeAction{name: "start", short: "Starts stopped nodes, by default all, and waits until they work.",
		defaultStatus: local.Stopped}
	cmd := newActionCommand(dir, action)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, ids, err := resolveNodes(dir, cmd, action, args)
		if err != nil {
			return err
		}
		if err := refusePaused(dir, c, ids); err != nil {
			return err
		}
		if paused := cli.InState(c, cli.AllNodes(c), local.Paused); len(paused) > 0 {
			dir.Note("%s %s paused: %s", human.List(paused), human.Plural(len(paused), "stays", "stay"),
				dir.LocalCommand("resume", paused))
		}
		if len(ids) == 0 {
			dir.Note("no node is stopped")
			return printRows(dir, queryRows(cmd.Context(), c, cli.AllNodes(c)))
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), startTimeout)
		defer cancel()
		if c, err = startNodes(ctx, dir, ids, nil); err != nil {
			return err
		}
		joinCtx, cancel := context.WithTimeout(ctx, joinTimeout)
		defer cancel()
		// A timeout is not an error here: the node's row shows what the node waits for.
		if err := c.WaitJoined(joinCtx, nil, ids...); err != nil && !errors.As(err, new(*local.WaitError)) {
			return err
		}
		usableErr := waitUsable(ctx, dir, c)
		if err := printRows(dir, queryRows(cmd.Context(), c, ids)); err != nil {
			return err
		}
		return usableErr
	}
	return cmd
}

const (
	// startTimeout allows a learner to load its snapshot and catch up.
	startTimeout = time.Minute
	// joinTimeout is how long started nodes may take to learn their cluster.
	joinTimeout = 5 * time.Second
)

// waitUsable waits until the client services can write and read. If needed nodes are stopped, it names them and
// succeeds.
func waitUsable(ctx context.Context, dir *cli.LocalDir, c *local.Cluster) error {
	if why := c.WhyCannotServe(ctx); why != "" && ctx.Err() == nil {
		if cli.IsBlank(ctx, c) {
			dir.Note("nothing can be written yet, %s: %s", cli.BlankSentence, cli.BlankHint)
			return nil
		}
		hint := "paxosctl explain"
		if slices.ContainsFunc(c.Nodes(), func(n local.Node) bool { return c.State(n.ID).Status != local.Running }) {
			hint = dir.LocalCommand("start", nil)
		}
		dir.Note("nothing can be written yet, %s: %s", why, hint)
		return nil
	}
	err := c.WaitServing(ctx, func(pending string) { dir.Note("waiting for %s", pending) })
	if errors.As(err, new(*local.WaitError)) {
		return exit.Errorf(exit.Unavailable, "paxosctl explain", "the nodes run, but do not serve requests yet: %w",
			err)
	}
	return err
}

func refusePaused(dir *cli.LocalDir, c *local.Cluster, ids []paxos.NodeID) error {
	paused := cli.InState(c, ids, local.Paused)
	if len(paused) == 0 {
		return nil
	}
	return exit.Errorf(exit.Conflict, dir.LocalCommand("resume", paused), "%s %s paused", human.List(paused),
		human.Plural(len(paused), "is", "are"))
}

// leaderTimeout is how long to wait for a leader if the user names a node as "leader".
const leaderTimeout = 3 * time.Second

// resolveNodes returns the local cluster and the nodes that args name, or the action's default nodes.
func resolveNodes(dir *cli.LocalDir, cmd *cobra.Command, action nodeAction,
	args []string) (*local.Cluster, []paxos.NodeID, error) {
	if !action.acceptsLeader && slices.Contains(args, cli.LeaderArg) {
		return nil, nil, exit.Usagef("%s: the leader is already running; name a node by its id", cmd.CommandPath())
	}
	c, err := dir.RequireCluster()
	if err != nil {
		return nil, nil, err
	}
	var ids []paxos.NodeID
	if len(args) == 0 {
		return c, cli.InState(c, cli.AllNodes(c), action.defaultStatus), nil
	}
	for _, arg := range args {
		id := paxos.NodeID(arg)
		if arg == cli.LeaderArg {
			if id, err = findLeader(cmd.Context(), dir, c); err != nil {
				return nil, nil, err
			}
		}
		named := local.NodesOf(id)
		if _, ok := c.Node(id); ok && action.allowsSingleNode {
			named = []paxos.NodeID{id}
		} else if _, ok := c.Node(named[0]); !ok {
			return nil, nil, &local.NotFoundError{ID: id, Known: c.Nodes()}
		}
		ids = paxos.Union(ids, named)
	}
	return c, ids, nil
}

func findLeader(ctx context.Context, dir *cli.LocalDir, c *local.Cluster) (paxos.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	id, err := c.WaitLeader(ctx)
	if late, ok := errors.AsType[*local.WaitError](err); ok {
		return "",
			exit.Errorf(exit.Unavailable, dir.LocalCommand("status", nil), "nobody leads: waited for %s", late.Pending)
	}
	return id, err
}

// startNodes starts detached nodes and waits until they answer. The nodes in added are first added to the cluster.
func startNodes(ctx context.Context, dir *cli.LocalDir, ids, added []paxos.NodeID) (*local.Cluster, error) {
	opts, _, err := local.LoadOptions(dir.Data)
	if err != nil {
		return nil, err
	}
	if opts, err = opts.With(added...); err != nil {
		return nil, exit.Usagef("%v", err)
	}
	if opts.Program, err = nodeCommandLine(dir.Data); err != nil {
		return nil, err
	}
	c, err := local.New(opts)
	if err != nil {
		return nil, err
	}
	if err := c.Start(ids...); err != nil {
		return nil, err
	}
	return c, c.WaitAnswering(ctx, func(pending string) { dir.Note("waiting for %s", pending) }, ids...)
}
