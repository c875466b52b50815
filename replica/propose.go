package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"
	"unicode/utf8"

	"paxos/internal/node"
	"paxos/internal/node/serve"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// Propose submits a command, which every replica applies once, and returns its result. It works at any replica, and
// waits through elections until ctx ends, but no longer than a minute unless the state machine is busy. Its error
// matches [ErrNotApplied] or [ErrUnknown]. A command may have 1 MiB, or as much as --max-value-bytes allows, and a
// result 4 MiB.
//
// The result normally comes from this replica's state machine. If that machine is seconds behind, Propose may instead
// return the result that a majority of the replicas report. If it has stopped applying commands, Propose also accepts a
// result that all reachable replicas report, even if they are not a majority.
func (r *Replica) Propose(ctx context.Context, command []byte) (result []byte, err error) {
	return r.ProposeOnce(ctx, "", command)
}

// ProposeOnce is Propose under an idempotency key, which is UTF-8 of up to 255 bytes. For [Config.KeyLife] of log time,
// calls with the same key and command, at any replica, apply it once and return the same result. An error says nothing
// about earlier calls with the key.
//
// A cluster remembers 2^20 keys, in 256 MiB with their results, and refuses more. With the default life of 24 hours
// that is 12 calls a second; with a minute it is 17,000.
func (r *Replica) ProposeOnce(ctx context.Context, key string, command []byte) (result []byte, err error) {
	if !r.beginCall() {
		return nil, notAppliedError(ErrClosed)
	}
	defer r.endCall()
	switch {
	case len(command) > r.settings.MaxValueBytes:
		return nil, notAppliedError(fmt.Errorf("%w: %w", ErrTooLarge,
			custom.TooLarge(len(command), r.settings.MaxValueBytes)))
	case len(key) > maxKeyBytes:
		return nil, notAppliedError(fmt.Errorf("%w: a key has at most %d bytes", ErrTooLarge, maxKeyBytes))
	case !utf8.ValidString(key):
		return nil, notAppliedError(errors.New("the idempotency key is not UTF-8"))
	case ctx.Err() != nil:
		return nil, notAppliedError(contextError(ctx))
	}
	if key != "" {
		key = keyPrefix + key
	}
	leader, err := r.leadershipOf(ctx)
	if err != nil {
		return nil, notAppliedError(err)
	}
	p, _ := r.proposalPool.Get().(*proposal)
	if p == nil {
		p = &proposal{answered: make(chan answer, 1)}
	}
	p.key, p.command = key, append(p.command[:0], command...)
	p.term, p.isInternal = leader.term, false
	if result, err = r.submit(ctx, p); leader.term != 0 && errors.Is(err, ErrNotLeading) {
		leader.end(ErrNotLeading) // after a pause of the host, the term's timer may not have fired
	}
	return result, err
}

// submitInternal is Propose for one of package custom's own commands. It returns as soon as the command is chosen, so
// it waits for no state machine. It also works while Close waits for calls.
func (r *Replica) submitInternal(ctx context.Context, body []byte) error {
	_, err := r.submit(ctx, &proposal{command: bytes.Clone(body), isInternal: true, answered: make(chan answer, 1)})
	return err
}

// submit hands p to the loop of this replica's client service, and waits for the answer. While p is certainly not
// applied, it tries again until the deadline. p must not be used afterwards.
func (r *Replica) submit(ctx context.Context, p *proposal) (result []byte, err error) {
	for deadline := deadlineOf(ctx); ; {
		client, err := r.await(ctx, &r.client)
		if err != nil {
			return nil, notAppliedError(err)
		}
		p.ticks = r.ticksBefore(deadline)
		client.proposals.Add(ctx, r.settings.RequestTimeout, 1, p)
		var a answer
		select {
		case a = <-p.answered:
			client.proposals.CountWaking(-1)
		case <-ctx.Done():
			client.proposals.CountWaking(-1)
			return nil, unknownError(contextError(ctx))
		}
		switch {
		case a.err == errDeferred:
		case !a.retry:
			r.proposalPool.Put(p) // not on the other paths, where the loop may still have it
			return bytes.Clone(a.result), a.err
		case time.Until(deadline) < minAttemptTime && r.machineGuard.IsBusy() &&
			time.Until(deadlineOf(ctx)) >= minAttemptTime:
			// The time is up, but the state machine is busy, and ctx allows more. The client service's session cannot
			// open, and so cannot submit p, until the machine has applied the log up to the command that opens it. So
			// extend the deadline.
			deadline = deadlineOf(ctx)
		case time.Until(deadline) < minAttemptTime:
			return nil, a.err
		default:
			if err := r.pause(ctx); err != nil {
				return nil, fmt.Errorf("%w: %w", a.err, err)
			}
		}
	}
}

// keyPrefix keeps a user's key from beginning with paxos.CallKeyPrefix, which would shorten its lifetime.
const (
	keyPrefix   = "k"
	maxKeyBytes = paxos.MaxKeyBytes - len(keyPrefix)
)

// minAttemptTime is the minimum remaining time for another attempt, since an attempt may turn "not applied" into
// "unknown".
const minAttemptTime = 250 * time.Millisecond

// ticksBefore returns how long the session may keep trying a command. That ends shortly before the deadline, so that
// the caller can still be told "not applied", but is at least half of the time. It is rounded down to four significant
// bits, because only proposals with equal timeouts share a bundle.
func (r *Replica) ticksBefore(deadline time.Time) int {
	left := time.Until(deadline)
	ticks := r.settings.Ticks(left - min(minAttemptTime, left)/2)
	dropped := max(bits.Len(uint(ticks))-4, 0)
	return ticks >> dropped << dropped
}

func notAppliedError(cause error) error { return fmt.Errorf("replica: %w: %w", ErrNotApplied, cause) }

func unknownError(cause error) error { return fmt.Errorf("replica: %w: %w", ErrUnknown, cause) }

// proposal is a command on its way to the client service's loop.
type proposal struct {
	key        string
	command    []byte
	isInternal bool   // command is an internal command of package custom, and is never bundled
	term       uint64 // the term (see Lead) that must still last when the command is applied, or 0
	// ticks is how long the session may try the command; see ticksBefore.
	ticks    int
	answered chan answer // receives one answer for each attempt
}

// mayBundleWith reports whether two proposals may share a bundle.
func (p *proposal) mayBundleWith(q *proposal) bool {
	return p.ticks == q.ticks && p.term == q.term && p.key == "" && q.key == "" && !p.isInternal && !q.isInternal
}

// answer is the outcome of one attempt at a proposal.
type answer struct {
	result []byte // shares the memory of a message
	err    error
	retry  bool // the command was not applied, and another attempt may succeed
}

// bundleBytes is about the size of the largest bundle. A larger one saves little more, and delays its first answers.
const bundleBytes = 64 << 10

// appendBundles bundles the proposals of one turn of the loop into few commands. A bundle needs one name, one record in
// its session and one entry in each message, however many proposals it holds.
func (s *service) appendBundles(to []node.Question, list []*proposal) []node.Question {
	slices.SortStableFunc(list, func(a, b *proposal) int { return cmp.Compare(a.ticks, b.ticks) })
	buffer := make([][]byte, 0, len(list))
	for len(list) > 0 {
		first := list[0]
		commands, size := append(buffer, first.command), len(first.command)
		for _, p := range list[1:min(len(list), custom.MaxParts)] {
			if size += len(p.command); size > bundleBytes || !p.mayBundleWith(first) {
				break
			}
			commands = append(commands, p.command)
		}
		bundled := slices.Clone(list[:len(commands)])
		list = list[len(commands):]
		s.proposals.CountUnanswered(len(bundled))
		submit := paxos.Submit{Key: first.key, Body: s.bodyOf(first, commands), Ticks: first.ticks,
			UntilChosen: first.isInternal}
		to = append(to, node.Question{Envelope: s.Envelope(submit), Callback: func(e paxos.Envelope, err error) {
			s.proposals.CountWaking(len(bundled))
			s.proposals.CountUnanswered(-len(bundled))
			answerAll(bundled, e, err)
		}})
	}
	return to
}

// bodyOf returns the body of the command that carries a bundle. The bundle has the options of its first proposal.
func (s *service) bodyOf(first *proposal, commands [][]byte) []byte {
	if first.isInternal {
		return bytes.Clone(first.command) // the proposal is reused
	}
	options := custom.Options{Term: first.term}
	if first.key != "" {
		options.KeyLife = paxos.LogTime(s.replica.keyLife.Milliseconds())
	}
	return options.Wrap(custom.Bundle(commands...))
}

// errDeferred means that the command was skipped because the results before it filled its bundle's answer. ProposeOnce
// tries again at once.
var errDeferred = errors.New("deferred")

// partErrors are the errors for the statuses of a bundle's parts.
var partErrors = [...]error{
	custom.ResultLost: unknownError(fmt.Errorf("%w: the command was applied, but its result has more than %d bytes",
		ErrTooLarge, custom.MaxResultBytes)),
	custom.Deferred: errDeferred,
	custom.NoRoomForKey: notAppliedError(
		errors.New("too many idempotency keys are remembered; shorten Config.KeyLife")),
	custom.NotLeading: notAppliedError(ErrNotLeading),
}

// answerAll sends each proposal of a bundle its part of the session's answer. It runs in the loop.
func answerAll(bundled []*proposal, e paxos.Envelope, err error) {
	settled, _ := e.Message.(paxos.Settled)
	var common answer
	switch failure := serve.OutcomeError(&settled, ""); {
	case err != nil:
		common.err = unknownError(fmt.Errorf("%w: %w", ErrClosed, err))
	case settled.Fate == paxos.FatePending:
		// Only submitInternal gets this fate. Its command is chosen and needs no result, so the empty answer stands.
	case failure == nil:
		err := custom.EachResult(settled.Outcome.Result, func(status custom.Status, result []byte) {
			if len(bundled) > 0 {
				bundled[0].answered <- answer{result: result, err: partErrors[status]}
				bundled = bundled[1:]
			}
		})
		if len(bundled) == 0 {
			return
		}
		common.err = unknownError(cmp.Or(err, errors.New("the answer lacks its result")))
	case settled.Fate == paxos.FateNotApplied:
		common = answer{err: notAppliedError(errors.New(failure.Detail)), retry: true}
	case failure.Code == serve.KeyReused:
		common.err = notAppliedError(ErrKeyReused)
	default:
		common.err = unknownError(errors.New(failure.Detail))
	}
	for _, p := range bundled {
		p.answered <- common
	}
}
