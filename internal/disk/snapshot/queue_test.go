package snapshot_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The keeper manages a learner's snapshots. Take queues a task for it, and Run executes the tasks and passes on their
// replies. A ReadPart reads a part of a snapshot for another learner; at most 8 of them are queued.

// replyRecorder collects a keeper's replies.
type replyRecorder struct {
	mu   sync.Mutex
	list []paxos.Message
}

func (r *replyRecorder) record(_ context.Context, m paxos.Message) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, m)
	return nil
}

func (r *replyRecorder) replies() []paxos.Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]paxos.Message(nil), r.list...)
}

// startKeeper runs the keeper until the test ends. The channel receives the result of Run.
func startKeeper(t testing.TB, k *snapshot.Keeper,
	answer func(context.Context, paxos.Message) error) (stop func(), ended chan error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended = make(chan error, 1)
	go func() { ended <- k.Run(ctx, answer) }()
	t.Cleanup(cancel)
	return cancel, ended
}

func waitForRun(t testing.TB, ended chan error) error {
	t.Helper()
	select {
	case err := <-ended:
		return err
	case <-time.After(testutil.Patience):
		t.Fatal("Run did not return")
		return nil
	}
}

func TestRunExecutesConcurrentSavesInOrder(t *testing.T) {
	k, _ := openKeeper(t, memfs.NewWith(dataDir))
	var r replyRecorder
	stop, ended := startKeeper(t, k, r.record)
	const savers, each = 4, 25
	var wg sync.WaitGroup
	var mu sync.Mutex
	slot := paxos.Slot(0)
	for range savers {
		wg.Go(func() {
			for range each {
				mu.Lock()
				slot++
				k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(slot, 10)})
				mu.Unlock()
				k.Take(paxos.ReadPart{To: "l2"})
				_ = k.Stats()
			}
		})
	}
	wg.Wait()
	saved := func() (n paxos.Slot) {
		for _, m := range r.replies() {
			if s, ok := m.(paxos.SnapshotSaved); ok {
				if n++; s.Slot != n {
					t.Fatalf("saved slot %d, want slot %d next", s.Slot, n)
				}
			}
		}
		return n
	}
	testutil.Until(t, "all are saved", func() bool { return saved() == savers*each })
	testutil.Until(t, "every read was done or dropped", func() bool {
		s := k.Stats()
		return s.PartsRead+s.PartsDropped == savers*each
	})
	if s := k.Stats(); s.Saved != savers*each || s.Last != savers*each {
		t.Fatalf("Stats = %+v, want %d saves", s, savers*each)
	}
	stop()
	if err := waitForRun(t, ended); err != nil {
		t.Fatal(err)
	}
}

func TestTakeNeverWaitsAndOnlyReadsAreDropped(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(1, 10))
	for range 100 { // Run has not started yet
		k.Take(paxos.ReadPart{To: "l2"})
	}
	for slot := paxos.Slot(2); slot <= 40; slot++ {
		k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(slot, 10)})
	}
	if s := k.Stats(); s.PartsDropped != 92 {
		t.Fatalf("%d reads were dropped, want 92", s.PartsDropped)
	}
	var r replyRecorder
	startKeeper(t, k, r.record)
	testutil.Until(t, "all queued tasks are answered", func() bool { return len(r.replies()) == 8+39 })
}

func TestPartsAreReadWhileASnapshotIsWritten(t *testing.T) {
	k, _ := openKeeper(t, memfs.NewWith(dataDir))
	mustSave(t, k, stateAt(1, 10))
	var r replyRecorder
	slow := slowState{testState: stateAt(9, 0), begun: make(chan struct{}),
		stop: func() bool { return len(r.replies()) > 0 }}
	startKeeper(t, k, r.record)
	k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: &slow})
	<-slow.begun
	k.Take(paxos.ReadPart{To: "l2", Ask: paxos.SnapshotAsk{Slot: 1}})
	testutil.Until(t, "both are answered", func() bool { return len(r.replies()) == 2 })
	if read, ok := r.replies()[0].(paxos.PartRead); !ok || read.Part.Slot != 1 {
		t.Fatalf("first reply = %+v, want the part of slot 1", r.replies()[0])
	}
}

// slowState writes chunks until stop returns true.
type slowState struct {
	testState
	begun chan struct{}
	stop  func() bool
}

func (s *slowState) WriteTo(w io.Writer) (n int64, err error) {
	close(s.begun)
	chunk := make([]byte, snapshot.ChunkBytes)
	for end := time.Now().Add(testutil.Patience); !s.stop(); {
		if time.Now().After(end) {
			return n, errors.New("the stop condition never held")
		}
		if _, err := w.Write(chunk); err != nil {
			return n, err
		}
		n += int64(len(chunk))
	}
	return n, nil
}

// timedState takes a fixed time for each piece that it writes.
type timedState struct {
	testState
	pieces int
	each   time.Duration
	pauses []time.Duration // the delays that the keeper added
}

func (s *timedState) WriteTo(w io.Writer) (n int64, err error) {
	for range s.pieces {
		<-time.After(s.each)
		made := time.Now()
		wrote, err := w.Write([]byte("piece"))
		if n += int64(wrote); err != nil {
			return n, err
		}
		if paused := time.Since(made); paused > 0 {
			s.pauses = append(s.pauses, paused)
		}
	}
	return n, nil
}

// A save must not pause after every small piece, because on a busy machine each pause lasts longer than intended.
func TestSavePausesHalfOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := openKeeper(t, memfs.NewWith(dataDir))
		var r replyRecorder
		stop, ended := startKeeper(t, k, r.record)
		s := &timedState{testState: stateAt(9, 0), pieces: 1000, each: 100 * time.Microsecond}
		k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: s})
		<-time.After(time.Second)
		if len(r.replies()) != 1 {
			t.Fatalf("replies = %+v, want one for the save", r.replies())
		}
		var sum time.Duration
		for _, p := range s.pauses {
			sum += p
		}
		if worked := time.Duration(s.pieces) * s.each; sum < worked*9/10 || sum > worked*11/10 || len(s.pauses) > s.pieces/20 {
			t.Errorf("the save worked for %v, and paused for %v in %d pauses", worked, sum, len(s.pauses))
		}
		stop()
		testutil.Must(t, waitForRun(t, ended))
	})
}

// The keeper is behind if a newer state is waiting to be saved. It then gives up the current save, and replies NoView.
func TestKeeperThatIsBehindAbandonsAWholeSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := memfs.NewWith(dataDir)
		k, _ := openKeeper(t, disk)
		mustSave(t, k, stateAt(1, 10))
		var r replyRecorder
		stop, ended := startKeeper(t, k, r.record)
		s := &timedState{testState: stateAt(9, 0), pieces: 1000, each: time.Millisecond}
		k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: s})
		<-time.After(100 * time.Millisecond)
		k.SetBehind(true)
		<-time.After(10 * time.Millisecond)
		if replies := r.replies(); len(replies) != 1 || replies[0] != (paxos.SnapshotSaved{NoView: true}) ||
			len(disk.Files()) != 1 || k.Stats().Last != 1 {
			t.Errorf("replies %+v, files %q; want NoView, and only the old snapshot", replies, disk.Files())
		}
		stop()
		testutil.Must(t, waitForRun(t, ended))
	})
}

func TestRunStopsOnFailureWithoutReply(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncOp {
			return &memfs.Fault{Err: errPowerFailure}
		}
		return nil
	})
	var r replyRecorder
	_, ended := startKeeper(t, k, r.record)
	k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(1, 10)})
	if err := waitForRun(t, ended); !errors.Is(err, errPowerFailure) || len(r.replies()) != 0 {
		t.Fatalf("Run = %v with replies %v, want the disk's error and no reply", err, r.replies())
	}
}

func TestRunStopsDuringSave(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	slow := slowState{testState: stateAt(9, 0), begun: make(chan struct{}), stop: func() bool { return false }}
	stop, ended := startKeeper(t, k, func(context.Context, paxos.Message) error { return fmt.Errorf("answered") })
	k.Take(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: &slow})
	<-slow.begun
	stop()
	if err := waitForRun(t, ended); err != nil {
		t.Fatal(err)
	}
	if _, found := openKeeper(t, disk); found.State != nil || len(disk.Files()) != 0 {
		t.Fatalf("found %+v, files %q; want an empty disk", found, disk.Files())
	}
	last := paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(12, 600)}
	if saved, err := k.SaveLast(t.Context(), last); err != nil || saved.Slot != 12 {
		t.Errorf("SaveLast = %+v, %v; want slot 12", saved, err)
	}
}

func TestSaveLastLeavesNoFileAfterDeadline(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	_, err := k.SaveLast(ctx, paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(12, 600)})
	if !errors.Is(err, context.DeadlineExceeded) || len(disk.Files()) != 0 {
		t.Errorf("SaveLast = %v, files %q; want DeadlineExceeded and no file", err, disk.Files())
	}
}

func TestDoFailsOnUnknownTask(t *testing.T) {
	k, _ := openKeeper(t, memfs.NewWith(dataDir))
	if _, err := k.Do(paxos.Survey{}); err == nil {
		t.Fatal("Do accepted an unknown task")
	}
}
