package store_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// blockLoop blocks the store's loop until release is called.
func blockLoop(t *testing.T, s *store.Store) (release func()) {
	t.Helper()
	blocked, unblock := make(chan struct{}), make(chan struct{})
	inspected := make(chan error, 1)
	go func() { inspected <- s.Loop.Inspect(t.Context(), func() { close(blocked); <-unblock }) }()
	<-blocked
	return func() {
		close(unblock)
		if err := <-inspected; err != nil {
			t.Error(err)
		}
	}
}

// fate records how a submission ended.
type fate struct {
	settled paxos.Settled
	err     error
}

type receiver struct {
	fate
	unsettled *sync.WaitGroup
}

func (r *receiver) Settle(settled *paxos.Settled, err error) {
	r.fate = fate{*settled, err}
	r.unsettled.Done()
}

// command is one command of a stream.
type command struct {
	key     string
	body    any
	timeout time.Duration
}

// submitTogether returns the fates of commands that the loop takes in one turn.
func submitTogether(t *testing.T, s *store.Store, list []command) []fate {
	t.Helper()
	release := blockLoop(t, s)
	var unsettled sync.WaitGroup
	receivers, submissions := make([]receiver, len(list)), make([]store.Submission, 0, len(list))
	for i, c := range list {
		request, err := s.CheckStreamed(store.Call{Key: c.key, Timeout: c.timeout}, kv.Encode(c.body))
		if err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
		receivers[i].unsettled = &unsettled
		unsettled.Add(1)
		submissions = append(submissions, store.Submission{Request: request, Ticks: s.Settings.TicksUntil(c.timeout),
			Receiver: &receivers[i]})
	}
	s.Submit(t.Context(), submissions)
	release()
	unsettled.Wait()
	fates := make([]fate, len(list))
	for i := range receivers {
		fates[i] = receivers[i].fate
	}
	return fates
}

func TestBundleAnswersEachOfItsCommands(t *testing.T) {
	s, _ := storetest.New(t)
	txn := func(ops ...kv.Op) any { return kv.Txn{Then: ops} }
	putA, putB := kv.Op{Put: &kv.Put{Key: "a", Value: "1"}}, kv.Op{Put: &kv.Put{Key: "b", Value: "2"}}
	list := []command{
		{"k0", txn(putA), time.Second},
		{"k1", txn(putB, kv.Op{Range: &kv.Range{Span: kv.Span{Key: "b"}, KeysOnly: true}}), time.Second},
		{"k0", txn(putA), time.Second},
		{"k0", txn(putB), time.Second},
		{"k4", txn(putA, putA), time.Second},
		{"k5", txn(putA), time.Minute}, // another timeout, so another bundle
		{"k6", txn(putA), time.Minute},
		{"", txn(putA), time.Second},
		{"k8", txn(kv.Op{Range: &kv.Range{Span: kv.Span{Key: "a"}}}), time.Second}, // a read is not bundled
		{"k1", txn(putB), time.Second},
	}
	fates := submitTogether(t, s, list)
	bundles := map[paxos.Sequence][]int{}
	for i, f := range fates {
		want := map[int]serve.Code{3: serve.KeyReused, 4: kv.FailDuplicateKey, 9: serve.KeyReused}[i]
		if got := errorCode(s.Outcome(&f.settled, f.err, list[i].key)); got != want {
			t.Errorf("command %d: error = %q, want %q", i, got, want)
		}
		bundles[f.settled.Name.Sequence] = append(bundles[f.settled.Name.Sequence], i)
	}
	var got [][]int
	for _, sequence := range slices.Sorted(maps.Keys(bundles)) {
		got = append(got, bundles[sequence])
	}
	if want := "[[0 1 2 3 4] [5 6] [7] [8] [9]]"; fmt.Sprint(got) != want {
		t.Errorf("bundles = %v, want %s", got, want)
	}
	if revision, written, ok := kv.WrittenKey(fates[1].settled.Outcome.Result, "b"); !ok || revision != written.Mod ||
		written.Version != 1 {
		t.Errorf("WrittenKey = %d, %+v, %v, want version 1 at that revision", revision, written, ok)
	}
}

func TestConcurrentPutsAreOneCommand(t *testing.T) {
	const users = 64
	s, _ := storetest.New(t)
	results := make([]store.WriteResult, users)
	release := blockLoop(t, s)
	var running sync.WaitGroup
	for i := range users {
		running.Go(func() {
			var err error
			if results[i], err = s.Put(t.Context(), store.Call{}, fmt.Sprint("k", i), []byte("v")); err != nil {
				t.Error(err)
			}
		})
	}
	testutil.Until(t, "all are queued", func() bool { return s.Queued() == users })
	release()
	running.Wait()
	revisions := map[kv.Revision]bool{}
	for i, d := range results {
		revisions[d.Revision] = true
		if d.Command.CommandName != results[0].Command.CommandName || d.Command.Slot != results[0].Command.Slot ||
			d.Key == nil || d.Key.Key != fmt.Sprint("k", i) || d.Key.Mod != d.Revision {
			t.Errorf("put %d = %+v, want its own key, and the command of put 0", i, d)
		}
	}
	if len(revisions) != users {
		t.Errorf("%d puts have %d revisions", users, len(revisions))
	}
}

func TestBundleIsSplitAtItsLimit(t *testing.T) {
	s, _ := storetest.New(t)
	list := make([]command, 2*kv.MaxParts)
	for i := range list {
		list[i] = command{body: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: "v"}}}}, timeout: time.Second}
	}
	names := map[paxos.CommandName]int{}
	for i, f := range submitTogether(t, s, list) {
		if err := s.Outcome(&f.settled, f.err, ""); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
		names[f.settled.Name]++
	}
	if len(names) != 2 {
		t.Errorf("%d puts became %d commands, want 2", len(list), len(names))
	}
}

func TestACommandWithoutRoomIsRefusedAndNotApplied(t *testing.T) {
	synctest.Test(t, testACommandWithoutRoomIsRefusedAndNotApplied)
}

func testACommandWithoutRoomIsRefusedAndNotApplied(t *testing.T) {
	s, r := storetest.New(t)
	release := blockLoop(t, s)
	put, err := s.Check(store.Call{}, kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a", Value: "1"}}}}))
	if err != nil {
		t.Fatal(err)
	}
	var settled sync.WaitGroup
	start := func() *store.Pending {
		p := &store.Pending{Request: put}
		settled.Add(1)
		s.Start(t.Context(), p, store.Call{Timeout: time.Minute}, settled.Done)
		return p
	}
	first := start()
	// Fill the window, which limits the bytes in flight, until a value of 200 bytes does not fit.
	for _, free := s.Window().Room(); free > 200; _, free = s.Window().Room() {
		start()
	}
	begun := time.Now()
	_, err = s.Put(t.Context(), store.Call{Timeout: 20 * time.Millisecond}, "b", make([]byte, 200))
	var e *serve.Error
	if !errors.As(err, &e) || e.Code != serve.NotApplied || e.Detail != "too many commands are waiting" ||
		time.Since(begun) > time.Second {
		t.Errorf("Put = %#v after %v, want a prompt refusal", err, time.Since(begun))
	}
	release()
	settled.Wait()
	if _, err := first.SendResult(); err != nil {
		t.Errorf("the first command: %v", err)
	}
	if s.InflightBytes() != 0 {
		t.Errorf("%d bytes are in flight after all commands were settled, want 0", s.InflightBytes())
	}
	if got, _, err := r.Key(t.Context(), store.Read{}, "b", nil); err != nil || got.Found {
		t.Errorf("a refused write was applied: %+v, %v", got, err)
	}
	if _, err := s.Put(t.Context(), store.Call{}, "b", nil); err != nil {
		t.Errorf("Put after the window has emptied: %v", err)
	}
}
