package learners

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"paxos/internal/store"
)

// A monitor is a goroutine that probes one learner with test reads, and records the learner's condition: working,
// lagging or silent (see choice.go).

// probeNow makes l's monitor probe at once.
func (c *Client) probeNow(l *learner) {
	select {
	case l.wake <- struct{}{}:
	default:
	}
	c.startMonitor(l)
}

func (c *Client) startMonitor(l *learner) {
	if !l.monitored.Load() && l.monitored.CompareAndSwap(false, true) {
		go c.monitor(l)
	}
}

// monitor probes l until l works and has no open requests.
func (c *Client) monitor(l *learner) {
	failed := false
	for {
		select {
		case <-c.closed.Done():
			l.stream.Close()
			return
		case <-l.wake:
		case <-time.After(probeEvery):
			if !c.needsProbe(l) {
				l.monitored.Store(false)
				if c.needsProbe(l) || len(l.wake) > 0 { // startMonitor may have run while monitored was still set
					c.startMonitor(l)
				}
				return
			}
		}
		begun := time.Now()
		condition := c.probe(l)
		l.condition.Store(condition)
		if condition == working {
			c.failingSince.Store(nil)
		} else {
			if !failed { // count only a new failure: an old one says nothing about the other learners
				c.failingSince.CompareAndSwap(nil, &begun)
			}
			c.moveRequestsAway(l, !failed)
		}
		failed = condition != working
	}
}

func (c *Client) needsProbe(l *learner) bool {
	return l.open.Load() > 0 || l.condition.Load() != working && slices.Contains(c.ranking().learners, l)
}

// probe makes a linearizable read at l, and returns l's condition.
func (c *Client) probe(l *learner) int32 {
	timeout := c.node.Timeout(0) * 2 / 3
	end := time.Now().Add(timeout)
	if l.stream.Stream() == nil {
		if opening := l.stream.Open(); opening != nil {
			<-opening
		}
	}
	at := attempt{l, c.closed, max(time.Until(end), timeout/2)}
	_, err := c.readOnStream(&at, store.Read{}, store.ProbeKey)
	if errors.Is(err, errNeedsRequest) { // unlike a query, this request does not queue behind others
		_, err = c.fetchOne(c.closed, at, &request{method: http.MethodGet, path: "/kv/" + store.ProbeKey,
			parameters: url.Values{}})
	}
	if errors.Is(err, errFull) {
		return l.condition.Load() // the learner was not asked
	}
	return conditionOf(err)
}

// moveRequestsAway preempts the open requests of a learner that has failed a probe, if another learner is in a better
// condition. After a new failure it also probes the learners that seem to work, because one network partition often
// cuts off several learners.
func (c *Client) moveRequestsAway(l *learner, isNew bool) {
	r := c.ranking()
	for _, other := range r.learners {
		if isNew && other.condition.Load() == working {
			c.probeNow(other)
		}
	}
	if best := r.choose(nil); best != nil && best.condition.Load() < l.condition.Load() {
		l.preempt.Swap(newPreemption()).cancel()
	}
}

// untilCutOff returns a context for a request that blocks at a learner, such as a wait for a lock. The context ends
// with a CutOffError once the probes of all learners have failed for CutOffAfter. A learner that is cut off from the
// acceptors ends the request itself after that time, but its answer may not reach this node. Failures from before the
// call count, so that a series of short requests ends as well.
func (c *Client) untilCutOff(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for left := max(c.timeToCutOff(), probeEvery); left > 0 && ctx.Err() == nil; left = c.timeToCutOff() {
			// Lag's timeout does not count the time in which this process waits for a CPU.
			pause, stop := c.node.Lag.WithTimeout(ctx, left)
			<-pause.Done()
			stop()
		}
		cancel(c.node.CutOffError())
	}()
	return ctx, func() { cancel(nil) }
}

// timeToCutOff returns how long a blocked request may continue before it must check the probes again.
func (c *Client) timeToCutOff() time.Duration {
	since := c.failingSince.Load()
	if best := c.ranking().choose(nil); since == nil || best != nil && best.condition.Load() == working {
		return probeEvery / 2
	}
	// since is the start of the first probe that failed. The network may have been cut up to probeEvery before that.
	return c.node.CutOffAfter() - probeEvery - time.Since(*since)
}
