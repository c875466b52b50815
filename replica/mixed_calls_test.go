package replica_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/base/sleep"
	"paxos/replica"
)

// mixedLoad makes all kinds of calls. Each command is unique, and the load records what its caller was told.
type mixedLoad struct {
	t       *testing.T
	ctx     context.Context // stops the load, but does not cancel its calls
	callers sync.WaitGroup

	mu           sync.Mutex
	targets      []mixedTarget    // the latest process of each host, which may have ended
	outcomes     map[string]error // by command
	acknowledged []string
	terms        []int // for each term of Lead, how many commands of earlier terms were applied when it began
	events       map[string]int
}

// mixedTarget is one run of a replica, from its start to its end.
type mixedTarget struct {
	*replica.Replica
	name   string
	counts func() map[string]int // call it inside a read
}

func (l *mixedLoad) withLock(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *mixedLoad) count(event string) { l.withLock(func() { l.events[event]++ }) }

func (l *mixedLoad) pick(random *rand.Rand) (r mixedTarget) {
	l.withLock(func() { r = l.targets[random.IntN(len(l.targets))] })
	return r
}

// newCommand returns commands of one length, so that one could take the place of another in a buffer.
func (l *mixedLoad) newCommand(kind string) (command string) {
	l.withLock(func() {
		command = fmt.Sprintf("%-8s %6d", kind, len(l.outcomes))
		l.outcomes[command] = replica.ErrUnknown
	})
	return command
}

// mixedResult includes the command, so that the test notices a result that reaches the wrong caller.
func mixedResult(command string) []byte {
	if strings.HasPrefix(command, "large") {
		return append([]byte(command), make([]byte, 512<<10)...)
	}
	return []byte(command)
}

// propose makes one call, and records its outcome.
func (l *mixedLoad) propose(ctx context.Context, r mixedTarget, key, command string) error {
	buffer := []byte(command)
	result, err := r.ProposeOnce(ctx, key, buffer)
	clear(buffer)
	switch unknown := errors.Is(err, replica.ErrUnknown); {
	case err == nil && bytes.Equal(result, mixedResult(command)):
		l.withLock(func() { l.acknowledged = append(l.acknowledged, command) })
		l.count(strings.Fields(command)[0])
	case unknown == errors.Is(err, replica.ErrNotApplied) || errors.Is(err, replica.ErrKeyReused):
		l.t.Errorf("%q at %s returns %.40q, %v", command, r.name, result, err)
	case unknown:
		l.count("unknown")
	}
	if err == nil || key == "" { // an error says nothing about other calls with the key
		l.withLock(func() { l.outcomes[command] = err })
	}
	return err
}

// cancelOnWaitContext is a context that ends as soon as a call waits for it.
type cancelOnWaitContext struct {
	context.Context
	cancel func()
}

func (c cancelOnWaitContext) Done() <-chan struct{} { c.cancel(); return c.Context.Done() }

func (l *mixedLoad) call(random *rand.Rand) {
	r := l.pick(random)
	ctx, cancel := context.WithTimeout(l.t.Context(), 3*time.Second)
	defer cancel()
	switch roll := random.IntN(20); {
	case roll < 2:
		short, cancel := context.WithCancel(ctx)
		defer cancel()
		l.propose(cancelOnWaitContext{short, cancel}, r, "", l.newCommand("ended"))
		l.propose(ctx, r, "", l.newCommand("plain"))
	case roll < 6:
		l.proposeOnce(random)
	case roll < 9:
		l.read(ctx, r)
	case roll == 9:
		l.readStale(ctx, r)
	default:
		l.propose(ctx, r, "", l.newCommand("plain"))
	}
}

// proposeOnce retries at any replica, with growing timeouts, until it has received the result twice.
func (l *mixedLoad) proposeOnce(random *rand.Rand) {
	command := l.newCommand("once")
	for results, wait := 0, 200*time.Millisecond; results < 2 && sleep.For(l.ctx, time.Millisecond); {
		ctx, cancel := context.WithTimeout(l.t.Context(), wait)
		if l.propose(ctx, l.pick(random), command, command) == nil {
			results++
		}
		cancel()
		wait = min(2*wait, 3*time.Second)
	}
}

func (l *mixedLoad) read(ctx context.Context, r mixedTarget) {
	var before []string
	l.withLock(func() { before = l.acknowledged[max(0, len(l.acknowledged)-20):] })
	_ = r.Read(ctx, func() {
		l.count("Read")
		for _, command := range before {
			if r.counts()[command] == 0 {
				l.t.Errorf("a read at %s misses %q", r.name, command)
			}
		}
	})
}

func (l *mixedLoad) readStale(ctx context.Context, r mixedTarget) {
	if status, err := r.Status(ctx); err == nil {
		_ = r.ReadStale(ctx, func() {
			if l.count("ReadStale"); uint64(len(r.counts())) < status.Applied {
				l.t.Errorf("%s has %d different commands, after %+v", r.name, len(r.counts()), status)
			}
		})
	}
}

// startCostlyCalls begins the calls that are too costly to repeat all the time: a backup, and a command with a large
// result. That result fills its bundle's answer, so the commands after it must be sent again.
func (l *mixedLoad) startCostlyCalls(r mixedTarget) {
	ctx := timeoutCtx(l.t, testTimeout)
	for _, kind := range []string{"plain", "large", "plain", "plain"} {
		l.callers.Go(func() { l.propose(ctx, r, "", l.newCommand(kind)) })
	}
	l.callers.Go(func() {
		var latest string
		var backup bytes.Buffer
		l.withLock(func() { latest = l.acknowledged[len(l.acknowledged)-1] })
		if r.Backup(ctx, &backup) != nil {
			return
		}
		if l.count("Backup"); !bytes.Contains(backup.Bytes(), []byte(latest)) {
			l.t.Errorf("a backup at %s misses %q", r.name, latest)
		}
	})
}

// commandsBefore counts the commands of earlier terms.
func commandsBefore(term int, counts map[string]int) (n int) {
	for command := range counts {
		if strings.HasPrefix(command, "lead") && command < fmt.Sprintf("lead %3d", term) {
			n++
		}
	}
	return n
}

// lead is the work of Lead. It leaves a goroutine that goes on proposing, as after a pause of the process.
func (l *mixedLoad) lead(ctx context.Context, r mixedTarget) {
	var term int
	if r.ReadStale(ctx, func() {
		l.withLock(func() { term, l.terms = len(l.terms), append(l.terms, commandsBefore(len(l.terms), r.counts())) })
	}) != nil {
		return
	}
	l.callers.Go(func() {
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		for late.Err() == nil && sleep.For(l.ctx, 400*time.Millisecond) {
			if errors.Is(l.propose(late, r, "", l.newCommand(fmt.Sprintf("lead %3d", term))), replica.ErrNotLeading) {
				l.count("fenced")
				return
			}
		}
	})
	sleep.For(ctx, time.Second)
}

// check compares a replica's final state with all that the callers were told.
func (l *mixedLoad) check(name string, counts map[string]int) {
	for command, n := range counts {
		if err, proposed := l.outcomes[command]; !proposed || n > 1 || errors.Is(err, replica.ErrNotApplied) {
			l.t.Errorf("%s has applied %q %d times; its error was %v", name, command, n, err)
		}
	}
	for _, command := range l.acknowledged {
		if counts[command] == 0 {
			l.t.Errorf("%s lacks %q", name, command)
		}
	}
	for term, want := range l.terms {
		if got := commandsBefore(term, counts); got != want {
			l.t.Errorf("%s has %d commands from before term %d, want %d", name, got, term, want)
		}
	}
}
