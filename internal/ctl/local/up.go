package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// upCmd implements paxosctl local up. The fields from detach to timeout are its flags.
type upCmd struct {
	*cli.LocalDir
	cluster        *local.Cluster
	detach         bool
	unsafe         bool
	blank          bool
	offset         int
	tls            bool
	machines       int
	publish        string
	timeout        time.Duration
	alreadyRunning map[paxos.NodeID]bool // nodes that ran before this command began
	startTime      time.Time
}

func localUp(dir *cli.LocalDir) *cobra.Command {
	u := &upCmd{LocalDir: dir}
	cmd := &cobra.Command{
		Use: "up [-- FLAGS OF NODES]", Short: "Starts the local cluster and waits until it works.",
		Long: `It initialises the cluster only if the directories of all acceptors are empty. It stays in the
foreground until Ctrl-C stops all nodes. If some nodes already run, it starts the others and
returns.

Flags after -- go to every node (see "paxosctl node proposer --help"). They are remembered until "up
--" clears them.`,
		Example: `  paxosctl local up
  paxosctl local up --machines 3
  paxosctl local up --detach --data /var/tmp/paxos --port-offset 200
  paxosctl local up --detach -- --log-level debug`,
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if at := cmd.ArgsLenAtDash(); len(args) > 0 && at != 0 {
			return exit.Usagef("%s: %q is not expected; flags of nodes follow --", cmd.CommandPath(), args[0])
		}
		return nil
	}
	cmd.Flags().BoolVarP(&u.detach, "detach", "d", false, "leave the cluster running and return")
	cmd.Flags().BoolVar(&u.blank, "blank", false,
		"do not initialise the cluster, for paxosctl restore")
	cmd.Flags().IntVar(&u.offset, "port-offset", 0, "added to every port (default: as last time, at first 0)")
	cmd.Flags().IntVar(&u.machines, "machines", 0,
		"run this many processes, each with all four roles (default: as last time, at first ten single nodes)")
	cmd.Flags().BoolVar(&u.tls, "tls", false,
		"use TLS, with new certificates in DIR/certs (default: as last time)")
	cmd.Flags().BoolVar(&u.unsafe, "allow-unsafe-filesystem", false,
		"allow data on tmpfs or overlayfs, which can lose it")
	cmd.Flags().StringVar(&u.publish, "publish", "",
		"in a container: relay the ports from this address of it; whoever reaches it can stop nodes")
	cmd.Flags().DurationVar(&u.timeout, "timeout", time.Minute, "how long the cluster may take to come up")
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := u.prepare(cmd, args)
		if err == nil {
			err = u.run(cmd.Context())
		}
		return withPermissionHint(err)
	}
	return cmd
}

func withPermissionHint(err error) error {
	if errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*exit.Error)) {
		return exit.Errorf(exit.Failure, "choose a directory that you may write to, with --data", "%w", err)
	}
	return err
}

// prepare combines the flags with the options that the last run has saved, checks the result, and sets u.cluster. It
// starts no node.
func (u *upCmd) prepare(cmd *cobra.Command, args []string) error {
	saved, known, err := local.LoadOptions(u.Data)
	if err != nil {
		return err
	}
	opts := saved
	if cmd.Flags().Changed("port-offset") {
		opts.PortOffset = u.offset
	}
	if cmd.Flags().Changed("tls") {
		opts.TLS = u.tls
	}
	if cmd.Flags().Changed("machines") {
		if opts.Machines = u.machines; known && opts.Machines != saved.Machines {
			return exit.Errorf(exit.Conflict, "choose another directory with --data, or add machines with "+
				"paxosctl local add", "%w", &local.ShapeError{Dir: u.Data, Machines: saved.Machines})
		}
	}
	if cmd.ArgsLenAtDash() == 0 {
		opts.Args = args
	}
	wanted, err := local.New(opts)
	if err == nil {
		err = wanted.Check()
	}
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if u.unsafe || wanted.OnOverlay() {
		opts.AcceptorArgs = []string{"--allow-unsafe-filesystem"}
	}
	if known {
		if err := u.checkSameOptions(saved, opts); err != nil {
			return err
		}
	}
	if err := refusePaused(u.LocalDir, wanted, cli.AllNodes(wanted)); err != nil {
		return err
	}
	u.alreadyRunning, u.startTime = map[paxos.NodeID]bool{}, time.Now()
	for _, id := range cli.InState(wanted, cli.AllNodes(wanted), local.Running) {
		u.alreadyRunning[id] = true
	}
	// Nodes that join a running cluster outlive this command.
	opts.Attached = !u.detach && len(u.alreadyRunning) == 0
	if u.publish != "" && !opts.Attached {
		return exit.Errorf(exit.Usage, "leave out --detach, and stop running nodes with "+u.LocalCommand("down", nil),
			"--publish works only while this command stays in the foreground")
	}
	if opts.Program, err = nodeCommandLine(u.Data); err != nil {
		return err
	}
	u.cluster, err = local.New(opts)
	return err
}

// checkSameOptions rejects options that differ from those of the running nodes, because other commands use the saved
// options to find the nodes.
func (u *upCmd) checkSameOptions(saved, wanted local.Options) error {
	c, err := local.New(saved)
	if err != nil || len(cli.InState(c, cli.AllNodes(c), local.Stopped)) == len(c.Nodes()) {
		return err
	}
	difference := ""
	switch {
	case saved.PortOffset != wanted.PortOffset:
		difference = fmt.Sprintf("at port offset %d", saved.PortOffset)
	case saved.TLS != wanted.TLS:
		difference = map[bool]string{true: "with TLS", false: "without TLS"}[saved.TLS]
	case !slices.Equal(saved.Args, wanted.Args):
		difference = "with " + cmp.Or(strings.Join(saved.Args, " "), "no flags after --")
	default:
		return nil
	}
	return exit.Errorf(exit.Conflict, u.LocalCommand("down", nil)+" first", "the cluster in %s runs %s", c.Dir(),
		difference)
}

func (u *upCmd) run(ctx context.Context) error {
	if u.publish != "" {
		relayCtx, stop := context.WithCancel(ctx)
		defer stop()
		if err := publish(relayCtx, u.publish, u.cluster.Nodes()); err != nil {
			return err
		}
	}
	missing := len(u.cluster.Nodes()) - len(u.alreadyRunning)
	switch {
	case missing == 0:
		u.Note("the cluster in %s is running already", u.cluster.Dir())
	case len(u.alreadyRunning) > 0:
		u.Note("%d nodes are running already in %s; starting %d more", len(u.alreadyRunning), u.cluster.Dir(), missing)
	default:
		u.Note("starting %d nodes in %s", missing, u.cluster.Dir())
	}
	if err := u.bringUp(ctx); err != nil {
		u.stopStarted()
		return err
	}
	list := queryRows(ctx, u.cluster, cli.AllNodes(u.cluster))
	if err := printRows(u.LocalDir, list); err != nil {
		return err
	}
	u.warnOverlay()
	u.warnFull(list)
	u.warnTakenPorts(list)
	u.printNextSteps(list)
	if u.detach || len(u.alreadyRunning) > 0 {
		return nil
	}
	u.Note("Ctrl-C stops all nodes")
	u.supervise(ctx)
	return nil
}

// bringUp starts the missing nodes and waits until the cluster works.
func (u *upCmd) bringUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, u.timeout, upTimeoutError(u.timeout))
	defer cancel()
	fresh, err := u.cluster.Fresh()
	if err != nil {
		return err
	}
	if u.blank && !fresh {
		return exit.Errorf(exit.Conflict, "choose an empty directory with --data, or start the existing cluster with "+
			u.LocalCommand("start", nil), "%s already holds a cluster's data", u.cluster.Dir())
	}
	if err := u.checkCertificates(); err != nil {
		return err
	}
	if err := u.start(); err != nil {
		return err
	}
	noteWaiting := func(pending string) { u.Note("%5.1fs  waiting for %s", time.Since(u.startTime).Seconds(), pending) }
	if err := u.cluster.WaitAnswering(ctx, noteWaiting); err != nil {
		return u.withHint(err)
	}
	if u.blank {
		u.Note("%5.1fs  all nodes are there, and blank", time.Since(u.startTime).Seconds())
		return nil
	}
	if fresh {
		noteWaiting("the acceptors to form the cluster")
		clusterID, err := u.cluster.Initialise(ctx, noteWaiting)
		if err != nil {
			return err
		}
		u.Note("%5.1fs  initialised cluster %s", time.Since(u.startTime).Seconds(), clusterID)
	} else if err := u.checkDisks(ctx); err != nil {
		return err
	}
	u.warnMuteAcceptors(ctx)
	leader, err := u.cluster.WaitReady(ctx, noteWaiting)
	if err != nil {
		return u.withHint(err)
	}
	if fresh {
		u.cluster.WaitVersion(ctx)
	}
	u.Note("%5.1fs  %s leads, all nodes are there, and each client service writes and reads",
		time.Since(u.startTime).Seconds(), leader)
	return nil
}

type upTimeoutError time.Duration

func (n upTimeoutError) Error() string {
	return fmt.Sprintf("the cluster was not up after %v", time.Duration(n))
}

func (n upTimeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

func (u *upCmd) start() error {
	err := u.cluster.Start()
	var port *local.PortError
	switch {
	case !errors.As(err, &port):
		return err
	case port.Cluster != "":
		return exit.Errorf(exit.Failure, "paxosctl local down --data "+human.Quote(port.Cluster)+
			" stops it; or choose other ports, such as those of --port-offset 200", "%w", err)
	case port.Taken():
		return exit.Errorf(exit.Failure, "stop that process, or choose other ports, such as those of --port-offset 200",
			"%w", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return exit.Errorf(exit.Failure, "the nodes speak IPv4 with each other: give the loopback interface its "+
			"address (ip addr add 127.0.0.1/8 dev lo), and check that the interface is up", "%w", err)
	}
	return exit.Errorf(exit.Failure, "choose other ports with --port-offset", "%w", err)
}

// stopStarted stops the nodes that this run started.
func (u *upCmd) stopStarted() {
	if current, _ := u.SavedCluster(); current != nil {
		u.cluster = current // it includes the nodes that were added meanwhile
	}
	var started []paxos.NodeID
	for _, n := range u.cluster.Nodes() {
		if !u.alreadyRunning[n.ID] && u.cluster.State(n.ID).Status != local.Stopped {
			started = append(started, n.ID)
		}
	}
	if len(started) == 0 {
		return
	}
	u.Note("stopping %d nodes", len(started))
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if err := u.cluster.Stop(ctx, started...); err != nil {
		u.Note("%v", err)
	}
}

// warnOverlay warns if the data is on a container's own file system. Nodes refuse overlayfs by default, but local up
// allows it, because many users first try the cluster in a container.
func (u *upCmd) warnOverlay() {
	if u.cluster.OnOverlay() {
		u.Note("\nwarning: %s is on overlayfs, so the data is lost with this container; "+
			"to keep it, choose a volume with --data", u.cluster.Dir())
	}
}

// warnFull warns of full disks. The cluster must stay up, so that keys can be deleted.
func (u *upCmd) warnFull(list []NodeRow) {
	var full []paxos.NodeID
	for _, n := range list {
		if n.Full {
			full = append(full, n.Node)
		}
	}
	if len(full) > 0 {
		u.Note("\nthe disk of %s is full; paxosctl explain says whether writes pass, and what to do", human.List(full))
	}
}

// warnTakenPorts warns of front-end ports that another process holds.
func (u *upCmd) warnTakenPorts(list []NodeRow) {
	for _, n := range list {
		if slices.ContainsFunc(n.Listeners, diagnose.PortTaken) {
			ids := []paxos.NodeID{n.Node}
			u.Note("\na connection to a taken port reaches another process, not %s; "+
				"once the port is free, run %s, then %s",
				n.Node, u.LocalCommand("stop", ids), u.LocalCommand("start", ids))
		}
	}
}

func (u *upCmd) printNextSteps(list []NodeRow) {
	self := human.Quote(os.Args[0])
	if exe, err := os.Executable(); err == nil && strings.Contains(exe, "go-build") {
		self = "go run ./cmd/paxosctl" // as the README starts it
	}
	dataFlag := ""
	if u.DataGiven {
		dataFlag = " --data " + human.Quote(u.Data)
	}
	if u.blank {
		u.Note("\nNext:\n  %s restore%s FILE", self, dataFlag)
		return
	}
	var clientURL string
	for _, r := range list {
		if r.Role == paxos.ClientRole && clientURL == "" {
			clientURL = r.Address
		}
	}
	victim := local.ProcessOf(u.cluster.NodesWithRole(paxos.AcceptorRole)[0].ID)
	if strings.HasPrefix(clientURL, "https://") {
		u.Note("\nSee the cluster: %s ui%s", self, dataFlag)
	} else {
		u.Note("\nSee the cluster: http://%s/ui/", clientURL)
	}
	u.Note("\nNext:\n  %s send%s teste123\n  %s read%s\n  %s local kill%s %s", self, dataFlag, self, dataFlag, self,
		dataFlag, victim)
	u.Note("  curl -s%s -X POST %s/send -d '{\"value\":\"teste123\"}'", u.curlFlags(), clientURL)
	if u.detach || len(u.alreadyRunning) > 0 {
		u.Note("  %s local down%s", self, dataFlag)
	}
}

func (u *upCmd) curlFlags() string {
	files, secure := u.cluster.TLS()
	if !secure {
		return ""
	}
	return " --cacert " + human.Quote(files.Authorities) + " --cert " + human.Quote(files.Certificate) + " --key " +
		human.Quote(files.Key)
}
