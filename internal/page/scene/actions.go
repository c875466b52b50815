package scene

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// This file has the actions that the script of a scene (a scripted demonstration) performs on the cluster. After the
// first error, which is kept in p.err, they do nothing. p.seen holds the protocol events since p.resetEvents.

func listOf(id paxos.NodeID) []paxos.NodeID { return []paxos.NodeID{id} }

// except returns ids without the excluded ids.
func except(ids []paxos.NodeID, excluded ...paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool { return slices.Contains(excluded, id) })
}

// processes returns the names of the nodes' processes: their machines, or else their own ids.
func processes(ids ...paxos.NodeID) (names []paxos.NodeID) {
	for _, id := range ids {
		names = append(names, local.ProcessOf(id))
	}
	return names
}

// inOtherProcesses returns the nodes in ids that share no process with any of others.
func inOtherProcesses(ids []paxos.NodeID, others ...paxos.NodeID) []paxos.NodeID {
	return except(ids, local.NodesOf(others...)...)
}

// inject applies a fault to a local cluster. from is the other side of a cut.
func (p *playback) inject(kind local.FaultKind, nodes []paxos.NodeID, from ...paxos.NodeID) {
	p.injectFault(local.Fault{Kind: kind, Nodes: nodes, From: from})
}

func (p *playback) injectFault(fault local.Fault) {
	if p.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	fault.Scene, fault.Until = p.name, time.Now().Add(faultTTL)
	_, err := p.Faults.Inject(ctx, fault)
	p.recordError(err)
}

// heal undoes the scene's faults of the given kinds.
func (p *playback) heal(kinds ...local.FaultKind) {
	p.healIf(func(f local.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

func (p *playback) healIf(matches func(local.Fault) bool) {
	if p.err == nil {
		_, err := p.Faults.Heal(p.ctx, func(f local.Fault) bool { return p.owns(f) && matches(f) })
		p.recordError(err)
	}
}

// scaleCommand returns the command that scales nodes, or "" if there is none.
func (p *playback) scaleCommand(ids []paxos.NodeID, replicas int) string {
	if p.Kubectl == nil || len(ids) == 0 {
		return ""
	}
	deployments := strings.ReplaceAll(human.List(ids), ",", "")
	return p.Kubectl(fmt.Sprintf("scale deployment %s --replicas=%d", deployments, replicas))
}

// stop stops nodes gracefully, or asks the viewer to do so and waits.
func (p *playback) stop(ids ...paxos.NodeID) {
	if p.Faults != nil {
		p.inject(local.Stop, ids)
		return
	}
	if p.err == nil {
		p.stopped = append(p.stopped, ids...)
	}
	p.show(Step{Kind: Do, Command: p.scaleCommand(ids, 0), Text: text(
		"Stop %s. The scene waits for you. If you leave it early, you must start the stopped nodes yourself.",
		"Pare %s. A cena espera por você. Se sair antes do fim, você mesmo deve iniciar os nós parados.", ids)})
	allStopped := p.pollUntil(humanTimeout, func() bool {
		p.refreshHealth()
		return !slices.ContainsFunc(ids, func(id paxos.NodeID) bool { _, answers := p.state(id); return answers })
	})
	p.check(allStopped, "%s did not stop within %v", human.List(ids), humanTimeout)
}

// restoreCluster starts the stopped nodes again, or asks the viewer to do so. It waits until the cluster is healthy.
func (p *playback) restoreCluster() {
	p.recordError(p.holds.release(p.ctx))
	if p.Faults != nil {
		p.heal(local.Stop, local.Kill, local.Pause, local.Cut)
		p.awaitHealthy(stepTimeout)
		return
	}
	if len(p.stopped) > 0 {
		p.show(Step{Kind: Do, Command: p.scaleCommand(p.stopped, 1), Text: text(
			"Start %s again. The scene waits for you.", "Inicie %s de novo. A cena espera por você.", p.stopped)})
	}
	if p.awaitHealthy(humanTimeout); p.err == nil {
		p.stopped = nil
	}
}

func (p *playback) key(name string) string { return "scenes/" + p.name + "/" + name }

// write performs a write at a client service, which must succeed.
func (p *playback) write(service paxos.NodeID,
	do func(context.Context, *client.Client) (client.Written, error)) (w client.Written) {
	if p.err == nil {
		ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
		defer cancel()
		w, p.err = do(ctx, p.client(service))
	}
	return w
}

// put writes a key, and waits until the given learners have applied its slot.
func (p *playback) put(service paxos.NodeID, name, value string, learners []paxos.NodeID) paxos.Slot {
	slot := p.write(service, func(ctx context.Context, c *client.Client) (client.Written, error) {
		return c.Put(ctx, p.key(name), value, client.WithLease(p.lease))
	}).Slot
	p.awaitApplied(slot, learners)
	return slot
}

// awaitApplied waits until the events show a quorum of votes for a slot, and that the learners applied it.
func (p *playback) awaitApplied(slot paxos.Slot, learners []paxos.NodeID) {
	p.await(fmt.Sprintf("slot %d was chosen and applied", slot), func() bool {
		about := p.seen.inSlots(slot)
		return len(about.ofKind("accepted").nodes()) >= p.quorum() &&
			len(about.ofKind("applied").atNodes(learners...).nodes()) == len(learners)
	})
}

// writeEvents returns the events of the only write since the last resetEvents, starting with its Propose.
func (p *playback) writeEvents(slot paxos.Slot) events {
	about := p.seen.inSlots(slot)
	return append(p.seen.ofKind("propose").atNodes(about.ofKind("accept").nodes()...).last(1), about...)
}

// writeResult is the result of a write that may fail.
type writeResult struct {
	client.Written
	err error
}

// startWrite starts a write in the background. The client does not retry it once its outcome is unknown.
func (p *playback) startWrite(service paxos.NodeID, name, value string, limit time.Duration) <-chan writeResult {
	result := make(chan writeResult, 1)
	if p.err != nil {
		result <- writeResult{err: p.err}
		return result
	}
	c := p.client(service)
	go func() {
		ctx, cancel := context.WithTimeout(p.ctx, limit)
		defer cancel()
		w, err := c.Put(ctx, p.key(name), value, client.WithLease(p.lease), client.WithoutKey())
		result <- writeResult{w, err}
	}()
	return result
}

// read returns a key's value at a node, or "" if the key does not exist.
func (p *playback) read(node paxos.NodeID, name string, opts ...client.ReadOption) string {
	if p.err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	got, err := p.client(node).Get(ctx, p.key(name), opts...)
	if !errors.Is(err, client.ErrNotFound) {
		p.recordError(err)
	}
	return got.Text()
}

// checkLearners checks that the state of every learner has a value under a key.
func (p *playback) checkLearners(name, want string) {
	for _, learner := range p.learners {
		got := p.read(learner, name, client.Stale)
		p.check(got == want, "%s has %q as %s, and not %q", learner, got, name, want)
	}
}
