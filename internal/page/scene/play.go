package scene

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/kv"
	"paxos/paxos"
)

const (
	sceneTimeout = 15 * time.Minute
	stepTimeout  = 30 * time.Second // for something that the cluster does
	humanTimeout = 5 * time.Minute  // for something that the viewer does
	pollEvery    = 40 * time.Millisecond
	// A scene renews its faults. If its process dies, they end after faultTTL.
	faultTTL    = 15 * time.Second
	maxEvidence = 80 // events of a step
)

// play is one performance of a scene. Its first error is kept in err, and makes all further methods do nothing. So a
// script reads as a story, and checks no errors.
type play struct {
	*Stage
	ctx  context.Context
	err  error
	name string // of the scene, and unique

	cast
	clients map[string]*client.Client // by address
	cursors map[paxos.NodeID]cursor
	seen    events // since the last mark

	lease   kv.LeaseID     // of all keys that the scene writes
	stopped []paxos.NodeID // by the viewer
}

// ErrNeedsLocal means that a scene cannot play because the cluster is not local.
var ErrNeedsLocal = errors.New("this scene needs a local cluster: paxosctl local up starts one")

// Play plays the scene, and restores the cluster. Its last step reports the result.
func (s *Scene) Play(ctx context.Context, stage *Stage) error {
	if s.Local && stage.Faults == nil {
		return ErrNeedsLocal
	}
	limited, cancel := context.WithTimeoutCause(ctx, sceneTimeout,
		fmt.Errorf("a scene may take at most %v", sceneTimeout))
	defer cancel()
	p := &play{Stage: stage, ctx: limited, name: s.Name + "-" + strings.ToLower(rand.Text()[:6]),
		clients: map[string]*client.Client{}, cursors: map[paxos.NodeID]cursor{}}
	var renewing sync.WaitGroup
	renewing.Go(func() { p.renewFaults(limited) })
	if p.begin(s); p.err == nil {
		s.script(p)
	}
	cancel()
	renewing.Wait()
	err := errors.Join(p.err, p.cleanUp())
	last := Step{Kind: Done, Text: text("The end. All faults are undone, and the scene's keys are deleted.",
		"Fim. Todas as falhas foram desfeitas, e as chaves da cena foram apagadas.")}
	if err != nil {
		last = Step{Kind: Failed, Text: text("The scene stopped: %v", "A cena parou: %v", err),
			Command: p.scaleCommand(p.stopped, 1)}
	}
	return errors.Join(err, stage.Show(ctx, last))
}

// begin checks that nothing is broken, and takes the lease for the scene's keys.
func (p *play) begin(s *Scene) {
	if p.Faults != nil {
		on, err := p.Faults.List()
		p.must(err)
		p.check(len(on) == 0, "a fault is on; paxosctl local heal ends it")
	}
	p.settle(5 * time.Second)
	onMachines := slices.ContainsFunc(p.acceptors, func(id paxos.NodeID) bool { return id.Machine() != "" })
	p.check(!onMachines || !s.Local && !s.stops,
		"this scene breaks single nodes, and this cluster has machines: paxosctl local up starts ten single nodes")
	if p.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	granted, err := p.client(p.services[0]).Grant(ctx, sceneTimeout)
	p.must(err)
	p.lease = granted.Lease.ID
}

func (p *play) owns(f local.Fault) bool { return f.Scene == p.name }

func (p *play) renewFaults(ctx context.Context) {
	for p.Faults != nil && sleep.For(ctx, faultTTL/3) {
		_ = p.Faults.Extend(p.owns, time.Now().Add(faultTTL)) // at worst a fault ends early, and a check fails
	}
}

// cleanUp undoes the faults and deletes the keys. What it cannot undo expires.
func (p *play) cleanUp() (err error) {
	if p.Faults != nil && p.Life.Err() == nil { // a node that is stopping must not start others
		_, err = p.Faults.Heal(p.Life, p.owns)
	}
	if p.lease != 0 && len(p.stopped) == 0 {
		ctx, cancel := context.WithTimeout(p.Life, stepTimeout)
		defer cancel()
		_, failed := p.client(p.services[0]).Revoke(ctx, p.lease)
		err = errors.Join(err, failed)
	}
	for _, c := range p.clients {
		c.Close()
	}
	return err
}

func (p *play) must(err error) {
	if p.err == nil {
		p.err = err
	}
}

// check stops the scene unless ok is true.
func (p *play) check(ok bool, format string, args ...any) {
	if !ok {
		p.must(fmt.Errorf(format, args...))
	}
}

// until polls done, and reports whether it returned true within the limit.
func (p *play) until(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); p.err == nil && time.Now().Before(end); {
		if done() {
			return true
		}
		if !sleep.For(p.ctx, pollEvery) {
			p.must(context.Cause(p.ctx))
		}
	}
	return false
}

func (p *play) show(step Step) {
	if p.err == nil {
		p.must(p.Show(p.ctx, step))
	}
}

// say tells what happened, with the events that show it.
func (p *play) say(t Text, evidence ...events) {
	all := slices.Concat(evidence...).sorted()
	p.show(Step{Kind: Say, Text: t, Events: all[:min(len(all), maxEvidence)], Waits: true})
}

// ask asks what will happen next. answer is the index of the right option.
func (p *play) ask(question Text, answer int, options ...Text) {
	p.show(Step{Kind: Ask, Text: question, Options: options, Answer: answer, Waits: true})
}
