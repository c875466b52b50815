//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// Mistakes are the kinds of faults that operators cause. They need a second cluster.
var Mistakes = []string{"address", "directory", "list", "signal"}

// mistakeVariants lists the mistakes of each kind.
var mistakeVariants = map[string][]mistakeVariant{
	"address": {
		{"wrong seed", (*mistake).wrongSeed},
		{"wrong peer", (*mistake).wrongPeer},
		{"reused address", (*mistake).reuseAddress},
	},
	"directory": {
		{"directories swapped in a cluster", (*mistake).swapWithin},
		{"directories swapped between clusters", (*mistake).swapBetween},
	},
	"list": {
		{"shorter list", (*mistake).shorterList},
		{"longer list", (*mistake).longerList},
	},
	"signal": {
		{"SIGHUP", harmlessSignal(syscall.SIGHUP)},
		{"SIGUSR1", harmlessSignal(syscall.SIGUSR1)},
		{"SIGPIPE", harmlessSignal(syscall.SIGPIPE)},
		{"SIGQUIT", fatalSignal(syscall.SIGQUIT)},
		{"SIGABRT", fatalSignal(syscall.SIGABRT)},
		{"SIGSTOP", (*mistake).freeze},
	},
}

const (
	backupsChecked = "backups during mistakes"
	// disksSwapped counts the starts of the first cluster's acceptors on the directory of another of its acceptors.
	disksSwapped = "acceptors started on a neighbour's disk"
)

type mistakeVariant struct {
	name   string
	inject func(*mistake, context.Context) error
}

// mistake is the state of one operator's mistake, until it is undone. Only one is active at a time. There are two
// clusters with the same node names. Each stores a marker, a value that identifies it. The embedded nemesis is the
// fault injector.
type mistake struct {
	*nemesis
	target, other *cluster // the mistake is made on target

	affected      []*node // processes that need not serve meanwhile
	breaksQuorum  bool    // target has no quorum meanwhile
	mixesClusters bool    // the mistake brings the two clusters into contact
	restarted     []*node // processes that undo kills and restarts with correct settings
	beforeStart   func()  // if not nil, undo calls it before that restart
}

// mistakePhase makes each mistake of a kind once. Both clusters must serve while the mistake lasts, and all their nodes
// must serve after it is undone.
func (n *nemesis) mistakePhase(ctx context.Context, kind string, length time.Duration) error {
	variants := mistakeVariants[kind]
	for _, i := range n.rng.Perm(len(variants)) {
		m := &mistake{nemesis: n, target: n.c, other: n.c.second}
		if n.rng.IntN(3) == 0 {
			m.target, m.other = m.other, m.target
		}
		if err := m.run(ctx, variants[i], n.randomDuration(length/8, length/2)); err != nil {
			return fmt.Errorf("%s: %w", variants[i].name, err)
		}
	}
	return n.c.awaitProgress(ctx)
}

// run makes a mistake, lets it last for length, and undoes it. It checks that the clusters serve before, meanwhile and
// afterwards.
func (m *mistake) run(ctx context.Context, variant mistakeVariant, length time.Duration) error {
	if err := m.awaitBoth(ctx); err != nil {
		return fmt.Errorf("before it is made: %w", err)
	}
	if err := variant.inject(m, ctx); err != nil {
		return err
	}
	m.c.report.Logf("%s: %s of the cluster with %s", variant.name, local.ProcessOf(m.affected[0].ID), m.target.marker)
	m.count(variant.name, "a process by mistake")
	sleep.For(ctx, length)
	err := m.other.awaitService(ctx, m.affected...)
	if err == nil && !m.breaksQuorum {
		err = m.target.awaitService(ctx, m.affected...)
	}
	if err != nil {
		return fmt.Errorf("while it lasts: %w", err)
	}
	for _, c := range []*cluster{m.target, m.other} {
		if m.mixesClusters && c.checkBackup(ctx, m.affected...) {
			m.counts[backupsChecked]++
		}
	}
	if err = m.undo(); err == nil {
		err = m.awaitBoth(ctx)
	}
	if err != nil {
		return fmt.Errorf("after it is undone: %w", err)
	}
	return nil
}

// awaitBoth waits until all nodes of both clusters are healthy and serve.
func (m *mistake) awaitBoth(ctx context.Context) error {
	for _, c := range []*cluster{m.target, m.other} {
		if err := c.awaitHealthy(ctx); err != nil {
			return fmt.Errorf("the cluster with %s: %w: %q", c.marker, err, c.unhealthyNodes(ctx))
		}
		if err := c.awaitService(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (m *mistake) undo() (err error) {
	for _, p := range m.restarted {
		err = errors.Join(err, p.End(syscall.SIGKILL))
		p.wrongConfig = nil
	}
	if m.beforeStart != nil {
		m.beforeStart()
	}
	for _, p := range m.affected {
		err = errors.Join(err, p.Signal(syscall.SIGCONT, false))
	}
	return errors.Join(err, m.target.start(m.restarted...))
}

// randomProcess returns a process of the target cluster with one of these roles, or with any role if none is given.
func (m *mistake) randomProcess(roles ...paxos.RoleName) *node {
	if len(roles) == 0 {
		roles = paxos.Roles()
	}
	list := m.target.processesOf(roles[m.rng.IntN(len(roles))])
	return list[m.rng.IntN(len(list))]
}

// counterpart returns the other cluster's process with the same name.
func (m *mistake) counterpart(p *node) *node { return m.other.all()[slices.Index(m.target.all(), p)] }

// stop stops processes as systemd does. undo starts them again.
func (m *mistake) stop(processes ...*node) (err error) {
	m.affected, m.restarted = append(m.affected, processes...), append(m.restarted, processes...)
	for _, p := range processes {
		err = errors.Join(err, p.End(syscall.SIGTERM))
	}
	return err
}

// restart starts a process again with other settings.
func (m *mistake) restart(p *node, wrong launchConfig) error {
	if err := m.stop(p); err != nil {
		return err
	}
	p.wrongConfig = &wrong
	return m.target.start(p)
}

// wrongSeed gives one entry of --machines or --join the address that the other cluster has for that name.
func (m *mistake) wrongSeed(context.Context) error {
	p := m.randomProcess()
	m.mixesClusters = true
	wrong, entry := m.target.launchConfigOf(p), m.randomOtherProcess(p)
	for i, seed := range wrong.seeds {
		if local.ProcessOf(seed.ID) == local.ProcessOf(entry.ID) {
			wrong.seeds[i] = m.other.seeds[i]
		}
	}
	return m.restart(p, wrong)
}

// randomOtherProcess is randomProcess, but never returns p.
func (m *mistake) randomOtherProcess(p *node, roles ...paxos.RoleName) *node {
	for {
		if other := m.randomProcess(roles...); other != p {
			return other
		}
	}
}

// wrongPeer uses --peers to pin a node's address to that of its counterpart in the other cluster.
func (m *mistake) wrongPeer(context.Context) error {
	p := m.randomProcess()
	peer := m.counterpart(m.randomOtherProcess(p, paxos.AcceptorRole, paxos.LearnerRole))
	if m.target.machines {
		peer = peer.otherRoles[m.rng.IntN(len(peer.otherRoles))]
	}
	wrong := m.target.launchConfigOf(p)
	m.mixesClusters = true
	wrong.flags = []string{"--peers", string(peer.ID) + "=" + peer.Address}
	return m.restart(p, wrong)
}

// reuseAddress stops a process, and moves a process of the other cluster to its address, as happens with pods.
func (m *mistake) reuseAddress(context.Context) error {
	stopped := m.randomProcess()
	stranger := m.counterpart(stopped)
	if m.rng.IntN(2) == 0 {
		stranger = m.counterpart(m.randomProcess())
	}
	if err := m.stop(stopped); err != nil {
		return err
	}
	m.mixesClusters = true
	m.target.reassigned.set(stopped)
	m.beforeStart = func() { m.target.reassigned.set(nil) }
	moved := m.other.launchConfigOf(stranger)
	moved.node.Address, moved.node.Gossip = stopped.Address, stopped.Gossip
	return m.restart(stranger, moved)
}

// swapWithin gives two processes of a cluster each other's directories.
func (m *mistake) swapWithin(context.Context) error {
	a := m.randomProcess(paxos.AcceptorRole, paxos.LearnerRole)
	b := m.randomOtherProcess(a, a.Role)
	m.breaksQuorum = true
	if m.target == m.c && (m.target.machines || a.Role == paxos.AcceptorRole) {
		m.counts[disksSwapped] += 2
	}
	return m.swap(a, b, m.target)
}

// swapBetween swaps the directories of a process and its counterpart in the other cluster.
func (m *mistake) swapBetween(context.Context) error {
	a := m.randomProcess(paxos.AcceptorRole, paxos.LearnerRole)
	m.mixesClusters = true
	return m.swap(a, m.counterpart(a), m.other)
}

// swap starts a and b on each other's directories. b belongs to the cluster ofB. Both may refuse the directory and
// exit.
func (m *mistake) swap(a, b *node, ofB *cluster) error {
	if err := m.stop(a, b); err != nil {
		return err
	}
	wrongA, wrongB := m.target.launchConfigOf(a), ofB.launchConfigOf(b)
	wrongA.data, wrongB.data = wrongB.data, wrongA.data
	wrongA.traces, wrongB.traces = wrongB.traces, wrongA.traces
	a.wrongConfig, b.wrongConfig = &wrongA, &wrongB
	mayExit := func(error) {}
	return errors.Join(a.Start(mayExit), b.Start(mayExit))
}

// shorterList removes one acceptor or machine from a process's list of seeds, or all but the process itself.
func (m *mistake) shorterList(context.Context) error {
	p := m.randomProcess()
	wrong, all := m.target.launchConfigOf(p), m.target.machines && m.rng.IntN(2) == 0
	omitted := local.ProcessOf(m.randomOtherProcess(p, paxos.AcceptorRole).ID)
	wrong.seeds = slices.DeleteFunc(wrong.seeds, func(seed local.Node) bool {
		return local.ProcessOf(seed.ID) == omitted || all && local.ProcessOf(seed.ID) != local.ProcessOf(p.ID)
	})
	return m.restart(p, wrong)
}

// longerList adds an acceptor that does not exist to a process's list.
func (m *mistake) longerList(context.Context) error {
	p := m.randomProcess()
	wrong := m.target.launchConfigOf(p)
	wrong.flags = []string{"--acceptors", "m4-acceptor"}
	return m.restart(p, wrong)
}

// harmlessSignal sends a signal that must not end a process. The harness reports an exit.
func harmlessSignal(signal syscall.Signal) func(*mistake, context.Context) error {
	return func(m *mistake, _ context.Context) error {
		m.affected = []*node{m.randomProcess()}
		return m.affected[0].Signal(signal, false)
	}
}

// usageExit is the exit code after which systemd's unit does not restart a node.
const usageExit = 2

// fatalSignal sends a signal that ends a process, which must end in a way that systemd restarts.
func fatalSignal(signal syscall.Signal) func(*mistake, context.Context) error {
	return func(m *mistake, ctx context.Context) error {
		p := m.randomProcess()
		if m.counts["leaders ended by a signal"] < minLeaderChanges { // a short run needs these leader changes
			m.target, m.other = m.c, m.c.second
			p = m.leaderOr(ctx, m.randomProcess(paxos.ProposerRole))
			m.counts["leaders ended by a signal"]++
		}
		m.affected, m.restarted = []*node{p}, []*node{p}
		if err := p.End(signal); err != nil {
			return err
		}
		if p.ExitCode() == usageExit {
			m.c.report.Errorf("%s exits with %d after %q, so systemd does not restart it", p.ID, usageExit, signal)
		}
		return nil
	}
}

// leaderOr returns the process that leads the target cluster, or else p.
func (m *mistake) leaderOr(ctx context.Context, p *node) *node {
	leader, _ := m.target.findLeader(ctx)
	for _, candidate := range m.target.processesOf(paxos.ProposerRole) {
		if local.ProcessOf(candidate.ID) == local.ProcessOf(leader.Node) {
			return candidate
		}
	}
	return p
}

func (m *mistake) freeze(context.Context) error {
	m.affected = []*node{m.randomProcess()}
	return m.affected[0].Signal(syscall.SIGSTOP, false)
}
