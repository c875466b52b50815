package replicatest_test

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/replica/replicatest"
)

// lockedGuests is a guest list that cannot apply commands while a view (the result of Freeze) is open, like a bbolt
// file that must grow. It is a TimedApplier. Its methods call the hook enter, in which a test can make them hang.
type lockedGuests struct {
	*guests
	views sync.RWMutex
	enter func(method string)
}

func (g *lockedGuests) ApplyAt(_ uint64, logTime time.Duration, command []byte) []byte {
	g.enter("ApplyAt")
	g.views.Lock()
	defer g.views.Unlock()
	return fmt.Append(g.Apply(command), logTime)
}

func (g *lockedGuests) Restore(r io.Reader) error {
	g.enter("Restore")
	return g.guests.Restore(r)
}

func (g *lockedGuests) Freeze() io.WriterTo {
	g.enter("Freeze")
	g.views.RLock()
	return lockedView{g}
}

type lockedView struct{ *lockedGuests }

func (v lockedView) WriteTo(w io.Writer) (int64, error) {
	v.enter("the view's WriteTo")
	return 0, v.Snapshot(w)
}

func (v lockedView) Close() error {
	v.enter("the view's Close")
	v.views.RUnlock()
	return nil
}

func lockedSimulation(enter func(method string)) replicatest.Simulation[*lockedGuests] {
	s := simulation("")
	return replicatest.Simulation[*lockedGuests]{Command: s.Command,
		New: func() *lockedGuests { return &lockedGuests{guests: s.New(), enter: enter} }}
}

// wantHang makes the named method call hang, and checks that Find reports that method with its stack.
func wantHang(t *testing.T, method string, hang func()) {
	t.Helper()
	f := replicatest.Find(t, lockedSimulation(func(entered string) {
		if entered == method {
			hang()
		}
	}))
	if f == nil || f.Cause != replicatest.Hangs || !strings.HasPrefix(f.Detail, method+" has not returned") ||
		!strings.Contains(f.Detail, "watchdog_test.go") {
		t.Fatalf("got %v\nwant that %s hangs, with its stack", f, method)
	}
	t.Log(f)
}

func TestFindNamesACallThatWaitsForAChannel(t *testing.T) {
	for _, method := range []string{"ApplyAt", "Restore", "Freeze", "the view's WriteTo", "the view's Close"} {
		wantHang(t, method, func() { <-make(chan struct{}) })
	}
}

// Package synctest does not notice this deadlock.
func TestFindNamesACallThatWaitsForAMutex(t *testing.T) {
	replicatest.ShortenHangTimeout(t)
	var held sync.Mutex
	held.Lock()
	wantHang(t, "ApplyAt", held.Lock)
}
