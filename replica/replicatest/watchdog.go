package replicatest

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A watchdog counts ticks of real time, so a pause of the whole process does not look like a call that hangs.
const (
	tickEvery  = 10 * time.Millisecond
	stallTicks = 100 // after this many, a call is assumed to be blocked by an open view
)

var hangTicks = 3000 // ticks after which a call counts as hanging; tests lower it

// watchdog detects calls of a state machine that do not return. It runs outside the synctest bubble, whose clock stands
// still while a goroutine spins or waits for a mutex.
//
// A view is the frozen state that a machine's Freeze returns. It is open until it has been written as a snapshot.
type watchdog struct {
	stalls        chan struct{} // ready at each tick from stallTicks on
	waitsForViews bool          // a call has stalled while a view was open

	mu    sync.Mutex
	calls []*call // the running calls
	ticks int     // since a call began or ended
}

type call struct {
	method   string
	commands [][]byte
}

// enter records that a call begins. The caller calls leave when the call returns.
func (w *watchdog) enter(method string, commands ...[]byte) (leave func()) {
	c := &call{method, commands}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls, w.ticks = append(w.calls, c), 0
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.calls, w.ticks = slices.DeleteFunc(w.calls, func(other *call) bool { return other == c }), 0
	}
}

// tick returns the running calls, and for how many ticks none has begun or ended.
func (w *watchdog) tick() (calls []*call, ticks int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.calls) > 0 {
		w.ticks++
	}
	return slices.Clone(w.calls), w.ticks
}

// run calls find in a bubble, and returns its result. It abandons the bubble if a call hangs.
func (w *watchdog) run(t *testing.T, find func() *Failure) *Failure {
	result, bubble := make(chan *Failure, 1), make(chan string, 1)
	go func() {
		var f *Failure
		defer func() {
			if deadlock := recover(); deadlock != nil {
				calls, _ := w.tick()
				if len(calls) == 0 {
					panic(deadlock) // no call hangs, so the machine has leaked goroutines
				}
				f = hangFailure(calls, <-bubble)
			}
			result <- f
		}()
		synctest.Test(t, func(*testing.T) {
			bubble <- bubbleOf(stacks(false)[0])
			f = find()
		})
	}()
	for ticker := time.Tick(tickEvery); ; {
		select {
		case f := <-result:
			return f
		case <-ticker:
		}
		if calls, ticks := w.tick(); ticks >= hangTicks {
			return hangFailure(calls, <-bubble)
		} else if ticks >= stallTicks {
			select {
			case w.stalls <- struct{}{}:
			default:
			}
		}
	}
}

// hangFailure describes the hanging calls, with the stacks of the machine's goroutines in the given bubble.
func hangFailure(calls []*call, bubble string) *Failure {
	f := &Failure{Cause: Hangs}
	for _, c := range calls {
		f.Detail, f.Commands = f.Detail+c.method+" has not returned\n", append(f.Commands, c.commands...)
	}
	for _, stack := range stacks(true) {
		// Keep only the machine's frames, which come before the first frame of this package.
		if own, _, _ := strings.Cut(stack, "/replicatest."); bubbleOf(stack) == bubble &&
			!strings.Contains(own, "testing/synctest.") {
			f.Detail += fmt.Sprintf("\n%s\n", own[:max(0, strings.LastIndex(own, "\n"))])
		}
	}
	return f
}

func stacks(all bool) []string {
	buffer := make([]byte, 1<<20)
	return strings.Split(string(buffer[:runtime.Stack(buffer, all)]), "\n\n")
}

// bubbleOf returns the text that identifies the bubble in a goroutine's stack, or "".
func bubbleOf(stack string) string {
	header, _, _ := strings.Cut(stack, "\n")
	_, bubble, _ := strings.Cut(header, "synctest bubble")
	return bubble
}

// writeAfter runs change, then writes view and returns its bytes. A machine may block until its open view is written,
// so the view is written early if a call in change stalls. Detecting a stall takes real time, so after the first stall
// all views are written before change runs.
func (w *watchdog) writeAfter(view io.WriterTo, change func()) []byte {
	var b bytes.Buffer
	var failure *Failure
	var writer sync.WaitGroup
	changed, waits := make(chan struct{}), w.waitsForViews
	writer.Go(func() {
		if !waits {
			select {
			case <-changed:
			case <-w.stalls:
				w.waitsForViews = true
			}
		}
		failure = catchFailure(nil, func([]step) { _, err := view.WriteTo(&b); must(err) })
	})
	if waits {
		writer.Wait()
	}
	func() {
		defer writer.Wait()
		defer close(changed)
		change()
	}()
	if failure != nil {
		panic(failure)
	}
	return b.Bytes()
}
