package learners

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"paxos/internal/base/silence"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// askOptions says how ask divides the time of a read among learners.
type askOptions struct {
	timeout    time.Duration
	isLongPoll bool // the learner may answer only at the end of the timeout, so it gets all of it
	isCounted  bool // the read counts in the metric of reads per learner
}

// attempt is one try of a read at one learner.
type attempt struct {
	*learner
	preempt context.Context // ends if the read should move to a better learner
	timeout time.Duration   // this attempt's part of the read's timeout
}

// ask calls try for one learner after another until one answers. Each learner gets half of the remaining time, and the
// last gets all of it. try returns a *serve.Error if the learner has refused, and any other error if it gave no answer.
//
// A refusal that is not the learner's fault, such as that of a bad request, counts as an answer, and so does a lack of
// memory. An isolated node asks only the learner in its own process.
func (c *Client) ask(ctx context.Context, q askOptions, try func(attempt) error) error {
	var (
		end    = time.Now().Add(q.timeout)
		tried  []*learner
		slow   *learner // a learner that timed out, and might answer with more time
		failed failures
	)
	for {
		r := c.ranking()
		l, attemptTimeout := r.choose(tried), time.Until(end)
		if l == nil && attemptTimeout > q.timeout/4 { // all others failed at once, so retry the slow learner
			l, slow = slow, nil
		} else if !q.isLongPoll && len(tried) < len(r.learners)-1 {
			attemptTimeout /= 2
		}
		if l == nil || len(tried) > 0 && (ctx.Err() != nil || q.isLongPoll && attemptTimeout <= 0) {
			return failed.err()
		}
		if c.node.IsIsolated() && c.ownReader(l) == nil {
			tried, failed.silent = append(tried, l), []string{string(c.node.Settings.ID) + " " + paxos.IsIsolated}
			continue
		}
		current, begun := attempt{l, c.beginRequest(l), max(attemptTimeout, time.Millisecond)}, time.Now()
		err := try(current)
		l.endRequest()
		condition := conditionOf(err)
		switch {
		case serve.LacksRoom(err):
			return err
		case condition == working:
			if q.isCounted {
				c.served.Of(string(l.id)).Add(1)
			}
			return err
		case current.preempt.Err() != nil && ctx.Err() == nil && time.Now().Before(end):
			tried = nil // the better learner may be one that has failed this read before
			continue
		case errors.Is(err, errFull), c.timedOutFromOverload(l, err):
			failed.isOverloaded = true
		case condition == silent:
			failed.noteSilence(l, time.Since(begun), err)
		default:
			failed.noteRefusal(err)
			if statusOf(err) == http.StatusGatewayTimeout && !slices.Contains(tried, l) {
				slow = l
			}
		}
		if tried = append(tried, l); ctx.Err() == nil && !mayBeHealthy(err) {
			c.demote(l, condition)
		}
	}
}

// mayBeHealthy reports whether a healthy learner can return err: it is overloaded, or has lost one value.
func mayBeHealthy(err error) bool {
	code := serve.CodeOf(err)
	return errors.Is(err, errFull) || code == serve.Overloaded || code == store.ValueLost
}

// timedOutFromOverload reports whether the learner in this process has timed out while requests are queued for this
// process's budget.
func (c *Client) timedOutFromOverload(l *learner, err error) bool {
	b := &c.node.Budget
	return isTimeout(err) && c.ownReader(l) != nil && (b.Memory.HasWaiters() || b.Processors.HasWaiters())
}

// isTimeout reports whether an attempt has run out of time. Cancellation counts, because the attempt's timer cancels
// its request.
func isTimeout(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// failures collects the reasons why learners did not answer a read.
type failures struct {
	refusal      error
	silent       []string
	hasTimedOut  bool // one of the silent learners is at least running
	isOverloaded bool
}

// noteRefusal keeps the last refusal, but prefers the refusal of a learner that is merely behind, because that learner
// reaches a quorum. Of those it prefers serve.NotAppliedYet, which a login counts (store.mayBeAGuess).
func (f *failures) noteRefusal(err error) {
	kept := serve.CodeOf(f.refusal)
	if kept != serve.NotAppliedYet && (kept != serve.Behind || serve.CodeOf(err) == serve.NotAppliedYet) {
		f.refusal = err
	}
}

func (f *failures) noteSilence(l *learner, waited time.Duration, err error) {
	f.silent, f.hasTimedOut = append(f.silent, l.describeSilence(waited, err)), f.hasTimedOut || isTimeout(err)
}

// err returns the error of the read when all learners have failed.
func (f *failures) err() error {
	switch {
	case f.isOverloaded:
		return serve.NewError(serve.Overloaded, "too many reads are waiting at this node",
			"nothing was changed; try again in a second, or ask another client service or a learner")
	case f.refusal != nil:
		return f.refusal
	case f.hasTimedOut:
		return serve.NewError(serve.NoLearner, strings.Join(f.silent, "; "),
			"nothing was changed; the learner is running, but is still catching up or is busy: try again")
	case len(f.silent) > 0:
		return noLearnerError(strings.Join(f.silent, "; "))
	}
	return noLearnerError("no learner is known")
}

func noLearnerError(why string) error {
	return serve.NewError(serve.NoLearner, why,
		"nothing was changed; start a learner; see /gossip/nodes for a list of the nodes")
}

// describeSilence says why a learner did not answer, in a phrase that begins with its id and address.
func (l *learner) describeSilence(waited time.Duration, err error) string {
	if errors.Is(err, context.Canceled) {
		err = context.DeadlineExceeded // its time was up
	}
	description := silence.Describe(l.address, waited, err)
	name := string(l.id) + " at " + description.Address
	if what, why, hasCause := strings.Cut(description.Why, ": "); hasCause {
		return fmt.Sprintf("%s %s (%s)", name, what, why)
	}
	return name + " " + description.Why
}

// timeoutWithMargin returns how long to wait for a learner that was given this timeout. A live learner replies by then,
// if only with an error.
func (c *Client) timeoutWithMargin(timeout time.Duration) time.Duration {
	return timeout + min(timeout, c.node.Settings.RequestTimeout)/4
}
