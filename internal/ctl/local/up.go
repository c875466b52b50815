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

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/diagnose"
	"paxos/internal/human"
	"paxos/internal/local"
	"paxos/paxos"
)

// upCmd is one run of "local up".
type upCmd struct {
	*cli.LocalDir
	cluster *local.Cluster
	detach  bool
	unsafe  bool
	blank   bool
	offset  int
	tls     bool
	timeout time.Duration
	before  map[paxos.NodeID]bool // nodes that ran already
	begun   time.Time
}

func localUp(dir *cli.LocalDir) *cobra.Command {
	u := &upCmd{LocalDir: dir}
	cmd := &cobra.Command{
		Use: "up [-- FLAGS OF NODES]", Short: "Starts the local cluster and waits until it is of use.",
		Long: "Starts the local cluster, makes it if its directory is empty, and waits until one of its proposers leads.\n" +
			"Then it shows the nodes and stays, until Ctrl-C stops them all; with --detach it ends and they stay.\n" +
			"If nodes run already, it starts those that are missing, shows them all, and ends.\n\n" +
			"Only a cluster whose acceptors' directories are all empty is made without asking: an empty one beside\nothers is a lost disk. " +
			"What follows -- is given to every node, see \"paxosctl node proposer --help\"; it is\n" +
			"remembered, as the port offset is, until \"up --\" with nothing after it clears it.",
		Example: "  paxosctl local up\n  paxosctl local up --detach --data /var/tmp/paxos --port-offset 100\n  paxosctl local up --detach -- --log-level debug",
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if at := cmd.ArgsLenAtDash(); len(args) > 0 && at != 0 {
			return exit.Usagef("%s: %q is not expected; flags of nodes follow --", cmd.CommandPath(), args[0])
		}
		return nil
	}
	cmd.Flags().BoolVarP(&u.detach, "detach", "d", false, "end when the cluster is up, and leave it running")
	cmd.Flags().BoolVar(&u.blank, "blank", false,
		"start the nodes of a new cluster, and do not initialise it: for paxosctl restore")
	cmd.Flags().IntVar(&u.offset, "port-offset", 0, "added to every port (default: as last time, at first 0)")
	cmd.Flags().BoolVar(&u.tls, "tls", false,
		"let all nodes speak TLS, with certificates that are made in DIR/certs (default: as last time)")
	cmd.Flags().BoolVar(&u.unsafe, "allow-unsafe-filesystem", false, "accept data on tmpfs or overlayfs, which forget")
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

// withPermissionHint adds what to do where the directory may not be written to.
func withPermissionHint(err error) error {
	if errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*exit.Error)) {
		return exit.Errorf(exit.Failure, "choose a directory that you may write to, with --data", "%w", err)
	}
	return err
}

// prepare finds out which cluster it is, and what of it runs already.
func (u *upCmd) prepare(cmd *cobra.Command, args []string) error {
	saved, known, err := local.Saved(u.Data)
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
	if cmd.ArgsLenAtDash() == 0 {
		opts.Args = args
	}
	if u.unsafe {
		opts.AcceptorArgs = []string{"--allow-unsafe-filesystem"}
	}
	wanted, err := local.New(opts)
	if err == nil {
		err = wanted.Check()
	}
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if known {
		if err := u.refuseOther(saved, opts); err != nil {
			return err
		}
	}
	if err := refusePaused(u.LocalDir, wanted, cli.AllNodes(wanted)); err != nil {
		return err
	}
	u.before, u.begun = map[paxos.NodeID]bool{}, time.Now()
	for _, id := range cli.InState(wanted, cli.AllNodes(wanted), local.Running) {
		u.before[id] = true
	}
	// Nodes beside others that this command did not start are nobody's here.
	opts.Attached = !u.detach && len(u.before) == 0
	if opts.Program, err = program(u.Data); err != nil {
		return err
	}
	u.cluster, err = local.New(opts)
	return err
}

// refuseOther refuses other options than those with which nodes run: the
// other commands find the nodes by them.
func (u *upCmd) refuseOther(saved, wanted local.Options) error {
	c, err := local.New(saved)
	if err != nil || len(cli.InState(c, cli.AllNodes(c), local.Stopped)) == len(c.Nodes()) {
		return err
	}
	runs := ""
	switch {
	case saved.PortOffset != wanted.PortOffset:
		runs = fmt.Sprintf("at port offset %d", saved.PortOffset)
	case saved.TLS != wanted.TLS:
		runs = map[bool]string{true: "with TLS", false: "without TLS"}[saved.TLS]
	case !slices.Equal(saved.Args, wanted.Args):
		runs = "with " + cmp.Or(strings.Join(saved.Args, " "), "no flags after --")
	default:
		return nil
	}
	return exit.Errorf(exit.Conflict, u.LocalCommand("down", nil)+" first", "the cluster in %s runs %s", c.Dir(), runs)
}

func (u *upCmd) run(ctx context.Context) error {
	missing := len(u.cluster.Nodes()) - len(u.before)
	switch {
	case missing == 0:
		u.Note("the cluster in %s is running already", u.cluster.Dir())
	case len(u.before) > 0:
		u.Note("%d nodes are running already in %s; starting %d more", len(u.before), u.cluster.Dir(), missing)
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
	u.warnFull(list)
	u.warnTakenPorts(list)
	u.printNextSteps(list)
	if u.detach || len(u.before) > 0 {
		return nil
	}
	u.Note("Ctrl-C stops all nodes")
	u.supervise(ctx)
	return nil
}

// bringUp starts what is missing and waits until the cluster is of use.
func (u *upCmd) bringUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, u.timeout, upTimeoutError(u.timeout))
	defer cancel()
	fresh, err := u.cluster.Fresh()
	if err != nil {
		return err
	}
	if u.blank && !fresh {
		return exit.Errorf(exit.Conflict, "choose an empty directory with --data; "+u.LocalCommand("start", nil)+
			" starts these nodes as they are", "%s has data of a cluster", u.cluster.Dir())
	}
	if err := u.checkCertificates(); err != nil {
		return err
	}
	if err := u.start(); err != nil {
		return err
	}
	tell := func(pending string) { u.Note("%5.1fs  waiting for %s", time.Since(u.begun).Seconds(), pending) }
	if err := u.cluster.WaitAnswering(ctx, tell); err != nil {
		return u.withHint(err)
	}
	if u.blank {
		u.Note("%5.1fs  all nodes are there, and blank", time.Since(u.begun).Seconds())
		return nil
	}
	if fresh {
		tell("the acceptors to form the cluster")
		made, err := u.cluster.Initialise(ctx, tell)
		if err != nil {
			return err
		}
		u.Note("%5.1fs  initialised cluster %s", time.Since(u.begun).Seconds(), made)
	} else if err := u.checkDisks(ctx); err != nil {
		return err
	}
	u.warn(ctx)
	leader, err := u.cluster.WaitReady(ctx, tell)
	if err != nil {
		return u.withHint(err)
	}
	if fresh {
		u.cluster.WaitVersion(ctx)
	}
	u.Note("%5.1fs  %s leads, all nodes are there, and each client service writes and reads",
		time.Since(u.begun).Seconds(), leader)
	return nil
}

// upTimeoutError is why nobody waits for the cluster any longer.
type upTimeoutError time.Duration

// Error implements error.
func (n upTimeoutError) Error() string {
	return fmt.Sprintf("the cluster was not up after %v", time.Duration(n))
}

// Is makes it a deadline that has passed.
func (n upTimeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

func (u *upCmd) start() error {
	err := u.cluster.Start()
	var port *local.PortError
	switch {
	case !errors.As(err, &port):
		return err
	case port.Cluster != "":
		return exit.Errorf(exit.Failure, "paxosctl local down --data "+human.Quote(port.Cluster)+
			" stops it; or choose other ports, such as those of --port-offset 100", "%w", err)
	case port.Taken():
		return exit.Errorf(exit.Failure, "stop that process, or choose other ports, such as those of --port-offset 100",
			"%w", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return exit.Errorf(exit.Failure, "the nodes speak IPv4 with each other: give the loopback interface its "+
			"address, ip addr add 127.0.0.1/8 dev lo, and see that it is up", "%w", err)
	}
	return exit.Errorf(exit.Failure, "choose other ports with --port-offset", "%w", err)
}

// stopStarted stops what this run started, when it did not come up.
func (u *upCmd) stopStarted() {
	var ours []paxos.NodeID
	for _, n := range u.cluster.Nodes() {
		if !u.before[n.ID] && u.cluster.State(n.ID).Status != local.Stopped {
			ours = append(ours, n.ID)
		}
	}
	if len(ours) == 0 {
		return
	}
	u.Note("stopping %d nodes", len(ours))
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if err := u.cluster.Stop(ctx, ours...); err != nil {
		u.Note("%v", err)
	}
}

// warnFull says that nothing can be written where a disk is full: the cluster is up
// all the same, and must be, to be told what may go.
func (u *upCmd) warnFull(list []NodeRow) {
	var full []paxos.NodeID
	for _, n := range list {
		if n.Full {
			full = append(full, n.Node)
		}
	}
	if len(full) > 0 {
		u.Note("\n%s; paxosctl status says what to do", diagnose.DescribeFull(full))
	}
}

// warnTakenPorts warns of ports of front ends that another process has: a program that is sent there reaches that
// process.
func (u *upCmd) warnTakenPorts(list []NodeRow) {
	for _, n := range list {
		if slices.ContainsFunc(n.Listeners, diagnose.PortTaken) {
			ids := []paxos.NodeID{n.Node}
			u.Note("\nwho connects to a taken port reaches another process, not %s; when it is free: %s, then %s",
				n.Node, u.LocalCommand("stop", ids), u.LocalCommand("start", ids))
		}
	}
}

// printNextSteps says what one may do now.
func (u *upCmd) printNextSteps(list []NodeRow) {
	self := human.Quote(os.Args[0])
	if exe, err := os.Executable(); err == nil && strings.Contains(exe, "go-build") {
		self = "go run ./cmd/paxosctl" // which is how it was started
	}
	at := ""
	if u.DataGiven {
		at = " --data " + human.Quote(u.Data)
	}
	if u.blank {
		u.Note("\nNext:\n  %s restore%s FILE", self, at)
		return
	}
	var one string
	for _, r := range list {
		if r.Role == paxos.ClientRole && one == "" {
			one = r.Address
		}
	}
	u.Note("\nNext:\n  %s send%s teste123\n  %s read%s\n  %s local kill%s acceptor1", self, at, self, at, self, at)
	u.Note("  curl -s%s -X POST %s/send -d '{\"value\":\"teste123\"}'", u.curlFlags(), one)
	if u.detach || len(u.before) > 0 {
		u.Note("  %s local down%s", self, at)
	}
}

// curlFlags are what curl needs to speak to the nodes as an operator.
func (u *upCmd) curlFlags() string {
	files, secure := u.cluster.TLS()
	if !secure {
		return ""
	}
	return " --cacert " + human.Quote(files.Authorities) + " --cert " + human.Quote(files.Certificate) + " --key " +
		human.Quote(files.Key)
}

// supervise tells of nodes that come and go until ctx ends, then stops them all.
func (u *upCmd) supervise(ctx context.Context) {
	last := map[paxos.NodeID]local.State{}
	for _, n := range u.cluster.Nodes() {
		last[n.ID] = u.cluster.State(n.ID)
	}
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			u.Note("")
			u.stopStarted()
			return
		case <-ticker.C:
		}
		left := len(last)
		for _, n := range u.cluster.Nodes() {
			now := u.cluster.State(n.ID)
			if now.Status == local.Stopped {
				left--
			}
			if now.Status != last[n.ID].Status || now.PID != last[n.ID].PID {
				u.noteChange(n.ID, now)
				last[n.ID] = now
			}
		}
		if left == 0 {
			u.Note("no node is left")
			return
		}
	}
}

// watchEvery is how often a cluster in the foreground is looked at.
const watchEvery = 250 * time.Millisecond

func (u *upCmd) noteChange(id paxos.NodeID, now local.State) {
	switch {
	case now.Status == local.Stopped && now.Hint != "":
		u.Note("%s has ended: %s (%s starts it again)", id, now.Hint, u.LocalCommand("start", []paxos.NodeID{id}))
	case now.Status == local.Running:
		u.Note("%s is running (process %d)", id, now.PID)
	default:
		u.Note("%s is %s", id, now.Status)
	}
}
