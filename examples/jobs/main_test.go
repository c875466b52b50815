package main

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"go.etcd.io/bbolt"

	"paxos/replica"
	"paxos/replica/replicatest"
)

// This test checks only the state machine. The tests in test/replica run the whole program as three processes.
func TestQueueSurvivesSimulation(t *testing.T) {
	defer func(o bbolt.Options) { *options = o }(*options)
	options.NoSync, options.NoGrowSync = true, true // the file is often copied, and would otherwise grow by 16 MiB
	replicatest.SimulateDisk(t, replicatest.DiskSimulation[*store]{
		Open: openStore,
		Command: func(r *rand.Rand) []byte {
			op := []string{"add", "take", "finish", "unknown"}[r.IntN(4)]
			return command{op, job{ID: r.Uint64N(8), Attempt: r.IntN(3)}}.encode(byte(r.Int()))
		},
		State: func(s *store) any {
			state := map[string]string{}
			for _, name := range buckets {
				must(t, s.View(func(tx *bbolt.Tx) error {
					return tx.Bucket(name).ForEach(func(k, v []byte) error {
						state[string(name)+string(k)] = string(v)
						return nil
					})
				}))
			}
			return state
		},
		Seeds: 1,
	})
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func open(t *testing.T, dir string) *store {
	s, err := openStore(dir)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// apply commits one command, and keeps only its receipt and the one before.
func apply(t *testing.T, s *store, index uint64, now time.Duration, data []byte) (j job) {
	b, err := s.Begin()
	must(t, err)
	result, err := b.Apply(index, now, data)
	must(t, err, b.Commit(replica.Receipt{Index: index, Data: []byte{byte(index)}, Obsolete: index - 1}))
	if result != nil {
		must(t, json.Unmarshal(result, &j))
	}
	return j
}

func checkReceipts(t *testing.T, s *store, want ...byte) {
	t.Helper()
	if got, err := s.Receipts(); err != nil || !bytes.Equal(bytes.Join(got, nil), want) {
		t.Errorf("receipts %v, %v; want %v", got, err, want)
	}
}

func TestJobIsTakenAgainAfterItsTimeoutAndFinishedOnce(t *testing.T) {
	s, take := open(t, t.TempDir()), command{Op: "take"}
	for i, step := range []struct {
		now     time.Duration
		command command
		want    job
	}{
		{0, command{Op: "add"}, job{ID: 1}},
		{0, take, job{ID: 1, Attempt: 1, Due: timeout}},
		{timeout - 1, take, job{}},
		{timeout, take, job{ID: 1, Attempt: 2, Due: 2 * timeout}},
		{timeout, command{"finish", job{ID: 1, Attempt: 1}}, job{}},
		{timeout, command{"finish", job{ID: 1, Attempt: 2}}, job{ID: 1, Attempt: 2, Done: true}},
		{timeout, command{"finish", job{ID: 1, Attempt: 2}}, job{}},
		{3 * timeout, take, job{}},
	} {
		if got := apply(t, s, uint64(i+1), step.now, step.command.encode()); got != step.want {
			t.Errorf("command %d returns %+v, want %+v", i+1, got, step.want)
		}
	}
	checkReceipts(t, s, 7, 8)
}

func TestViewSurvivesGrowthAndRestore(t *testing.T) {
	dir, add := t.TempDir(), command{Op: "add"}.encode(make([]byte, 1<<20)...)
	s := open(t, dir)
	apply(t, s, 1, 0, add)
	frozen, err := s.Freeze()
	must(t, err)
	apply(t, s, 2, 0, add) // with a small memory map, this would wait for the view for ever
	for _, bad := range []io.Reader{strings.NewReader("not a database"), iotest.ErrReader(io.ErrUnexpectedEOF)} {
		if s.Restore(bad) == nil {
			t.Error("a bad snapshot was restored")
		}
	}
	checkReceipts(t, s, 1, 2)

	r, w := io.Pipe()
	go func() {
		_, err := frozen.WriteTo(w)
		_, _ = w.CloseWithError(err), frozen.Close()
	}()
	must(t, s.Restore(r), s.Close())
	checkReceipts(t, open(t, dir), 1)
}

func TestFileGrowsLinearlyWhileAViewIsOpen(t *testing.T) {
	const commits = 600
	dir := t.TempDir()
	s := open(t, dir)
	s.NoSync = true
	frozen, err := s.Freeze()
	must(t, err)
	var pinnedPages [2]int
	for i := range uint64(2 * commits) {
		apply(t, s, i+1, 0, nil)
		pinnedPages[i/commits] = s.Stats().PendingPageN
	}
	if pinnedPages[1] > pinnedPages[0]*5/2 {
		t.Errorf("the view pins %d pages, and %d after twice the commits; want linear growth",
			pinnedPages[0], pinnedPages[1])
	}
	must(t, frozen.Close(), s.Close())
	checkReceipts(t, open(t, dir), (2*commits-1)%256, 2*commits%256)
}

func TestAddJobRefusesAKeyThatIsNotText(t *testing.T) {
	w, req := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/jobs", nil)
	req.Header.Set("Idempotency-Key", "caf\xe9")
	service{}.addJob(w, req)
	if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "UTF-8") {
		t.Errorf("answer = %d %s, want 400 about UTF-8", w.Code, w.Body)
	}
}
