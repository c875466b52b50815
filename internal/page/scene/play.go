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
	"paxos/internal/kv"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

const (
	sceneTimeout  = 15 * time.Minute
	stepTimeout   = 30 * time.Second // for something that the cluster does
	humanTimeout  = 5 * time.Minute  // for something that the viewer does
	settleTimeout = 5 * time.Second  // for a cluster that should be healthy already
	pollEvery     = 40 * time.Millisecond
	// A scene renews its faults. If its process dies, they end after faultTTL.
	faultTTL    = 15 * time.Second
	maxEvidence = 80  // the maximum number of events in a step
	maxEarlier  = 200 // the same for the events before a step (a Moment)
)

// playback is one run of a scene, a scripted demonstration. Its first error is kept in err, and makes all further
// methods do nothing. So a script need not check errors.
type playback struct {
	*Stage
	ctx  context.Context
	err  error
	name string // the scene's name, with a random suffix

	clusterView
	clients       map[string]*client.Client // by address
	cursors       map[paxos.NodeID]cursor
	statesAtReset map[paxos.NodeID]observe.Node // the nodes' states at the last resetEvents
	seen          events                        // the events since then
	shown         events                        // the events in seen that steps have shown
	earlierVotes  events                        // the last votes before then

	next    Step // the fields of the next step that are already known
	preface Text // precedes the text of the next step
	// holds tracks the proposers that the scene keeps from leading.
	holds holds

	lease   kv.LeaseID     // the lease of all keys that the scene writes
	stopped []paxos.NodeID // the nodes that the viewer has stopped
}

// Play plays a scene that is not Interactive, and restores the cluster. Its last step reports the result.
func (s *Scene) Play(ctx context.Context, stage *Stage) error {
	if why := s.Obstacle(stage).EN; why != "" {
		return errors.New(why)
	}
	limited, cancel := context.WithTimeoutCause(ctx, sceneTimeout,
		fmt.Errorf("a scene may take at most %v", sceneTimeout))
	defer cancel()
	p := &playback{Stage: stage, ctx: limited, name: s.Name + "-" + strings.ToLower(rand.Text()[:6]),
		clients: map[string]*client.Client{}, cursors: map[paxos.NodeID]cursor{}, next: Step{Number: 1, Of: s.steps}}
	p.holds.send = map[paxos.NodeID]func(context.Context, time.Duration) error{}
	var renewing sync.WaitGroup
	renewing.Go(func() { p.renewFaults(limited) })
	if p.begin(s); p.err == nil {
		s.script(p)
	}
	cancel()
	renewing.Wait()
	err := errors.Join(p.err, p.cleanUp())
	last := Step{Kind: Done, Text: text(
		"The end. The cluster is whole, and the scene's keys are deleted. The logs still show its writes, because a "+
			"deletion is only one more entry there.",
		"Fim. O cluster está inteiro, e as chaves da cena foram apagadas. Os logs ainda mostram as escritas dela, "+
			"porque apagar é só mais uma entrada neles.")}
	if err != nil {
		last = Step{Kind: Failed, Text: text("The scene stopped: %v", "A cena parou: %v", err),
			Command: p.scaleCommand(p.stopped, 1)}
	}
	last.Number, last.Of = p.next.Number, s.steps
	return errors.Join(err, stage.Show(ctx, last))
}

// endFaults ends the faults that a user has left active, and reports whether any fault was active. It waits for the
// faults of another scene to end, because that scene may be cleaning up or may have died.
func (p *playback) endFaults() bool {
	active, err := p.Faults.List()
	if p.recordError(err); len(active) == 0 {
		return false
	}
	ended, err := p.Faults.Heal(p.ctx, func(f local.Fault) bool { return f.Scene == "" })
	if p.recordError(err); len(ended) > 0 {
		p.preface = text("First we ended the faults that were on. ", "Primeiro encerramos as falhas ativas. ")
	}
	p.check(p.pollUntil(faultTTL+settleTimeout, func() bool {
		active, err = p.Faults.List()
		return err == nil && len(active) == 0
	}), "another scene is playing; wait for its end, or close it")
	return true
}

// begin waits for a healthy cluster, and takes the lease for the scene's keys.
func (p *playback) begin(s *Scene) {
	limit := settleTimeout
	if p.Faults != nil && p.endFaults() {
		limit = stepTimeout
	}
	p.awaitHealthy(limit)
	if p.err == nil && s.acceptors > 0 {
		p.check(len(p.acceptors) >= s.acceptors && len(p.followers)+1 >= s.proposers,
			"this scene needs %d proposers and %d acceptors that are members", s.proposers, s.acceptors)
		p.check(p.quorum() == len(p.acceptors)/2+1 && p.config.Read == p.config.Write,
			"this scene needs quorums that are majorities")
	}
	if p.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	granted, err := p.client(p.services[0]).Grant(ctx, sceneTimeout)
	p.recordError(err)
	p.lease = granted.Lease.ID
}

func (p *playback) owns(f local.Fault) bool { return f.Scene == p.name }

// renewFaults extends the scene's faults and holds, until ctx ends.
func (p *playback) renewFaults(ctx context.Context) {
	for sleep.For(ctx, faultTTL/3) {
		if p.Faults != nil {
			_ = p.Faults.Extend(p.owns, time.Now().Add(faultTTL)) // at worst a fault ends early, and a check fails
		}
		p.holds.renew(ctx)
	}
}

// cleanUp undoes the faults and deletes the keys. Anything that it cannot undo expires by itself.
func (p *playback) cleanUp() (err error) {
	if p.Faults != nil && p.Life.Err() == nil { // a node that is stopping must not start others
		_, err = p.Faults.Heal(p.Life, p.owns)
	}
	err = errors.Join(err, p.holds.release(p.Life))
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

func (p *playback) recordError(err error) {
	if p.err == nil {
		p.err = err
	}
}

// check stops the scene unless ok is true.
func (p *playback) check(ok bool, format string, args ...any) {
	if !ok {
		p.recordError(fmt.Errorf(format, args...))
	}
}

// pollUntil polls done, and reports whether it returned true within the limit.
func (p *playback) pollUntil(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); p.err == nil && time.Now().Before(end); {
		if done() {
			return true
		}
		if !sleep.For(p.ctx, pollEvery) {
			p.recordError(context.Cause(p.ctx))
		}
	}
	return false
}

// show presents a step, completed with the fields in p.next.
func (p *playback) show(step Step) {
	step.Number, step.Of, step.Labels, step.Counts, step.Hides = p.next.Number, p.next.Of, p.next.Labels, p.next.Counts,
		p.next.Hides
	step.Text, p.preface = Text{p.preface.EN + step.Text.EN, p.preface.PT + step.Text.PT}, Text{}
	if p.err == nil {
		p.recordError(p.Show(p.ctx, step))
	}
	if p.err == nil && step.Kind != Do {
		p.next.Number++
	}
}

// narrate shows a sentence, with the events that prove it.
func (p *playback) narrate(t Text, evidence ...events) { p.show(p.buildStep(t, evidence...)) }

// buildStep returns the step that narrate would show, for a scene that cannot yet wait for the viewer.
func (p *playback) buildStep(t Text, evidence ...events) Step {
	step := Step{Kind: Say, Text: t, Waits: true}
	if all := slices.Concat(evidence...).sorted(); len(all) > 0 && p.err == nil {
		step.Events = all[:min(len(all), maxEvidence)]
		step.Before = p.momentBefore(step.Events)
		p.shown = append(p.shown, step.Events...)
	}
	return step
}

// momentBefore returns the cluster as it was before the evidence. The viewer has seen the events of earlier steps, so
// they count as past whatever their time.
func (p *playback) momentBefore(evidence events) *Moment {
	earlier := slices.Concat(p.earlierVotes, p.seen).where(func(e client.Event) bool {
		return (e.Time < evidence[0].Time || slices.Contains(p.shown, e)) && !slices.Contains(evidence, e)
	})
	m := &Moment{Events: earlier.sorted().last(maxEarlier), Quorum: p.quorum()}
	for _, t := range p.status.Nodes {
		n := p.statesAtReset[t.ID]
		if n.ID, n.Role, n.Held = t.ID, t.Role, p.holds.has(t.ID); p.isDown(t.ID) {
			n.Unreachable = string(local.Stopped)
			if p.Faults != nil && local.StatusIn(p.Faults.Dir, t.ID) == local.Paused {
				n.Unreachable = string(local.Paused)
			}
		}
		m.Nodes = append(m.Nodes, n)
	}
	return m
}

// admitRetry makes the next step say that the scene had to try again, because the picture then jumps. try is 0 for the
// first attempt.
func (p *playback) admitRetry(try int) {
	if try > 0 {
		p.preface = text("This took more than one try, each with a new election. ",
			"Isto levou mais de uma tentativa, cada uma com uma nova eleição. ")
	}
}

// label names the value of a vote for the following steps.
func (p *playback) label(slot paxos.Slot, ballot, value string) {
	p.next.Labels = append(p.next.Labels, observe.Label{Slot: slot, Ballot: ballot, Verb: "put", Value: []byte(value)})
}

// quiz asks what will happen next. answer is the index of the right option.
func (p *playback) quiz(question Text, answer int, options ...Text) {
	p.show(Step{Kind: Ask, Text: question, Options: options, Answer: answer, Waits: true})
}
