package service_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/acceptor"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// recorder records file operations and sent messages in a single order.
type recorder struct {
	mu     sync.Mutex
	now    int
	events []ioEvent
}

func (r *recorder) tick() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now++
	return r.now
}

// record calls do, and records d with the start and end of that call.
func (r *recorder) record(d ioEvent, do func() error) error {
	d.began = r.tick()
	err := do()
	d.ended = never
	if err == nil {
		d.ended = r.tick()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, d)
	return err
}

// snapshot returns the events so far. The journal may add more at any time: it prepares segments in the background.
func (r *recorder) snapshot() []ioEvent {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events)
}

// Send implements node.Network.
func (r *recorder) Send(envelopes []paxos.Envelope) {
	for _, e := range envelopes {
		_ = r.record(ioEvent{kind: answerEvent, marks: marksOf(e.Message)}, func() error { return nil })
	}
}

// recordingFS wraps the real file system, and records writes and syncs.
type recordingFS struct {
	wal.FS
	r *recorder
}

type recordingFile struct {
	wal.File
	name string
	r    *recorder
}

func (f recordingFS) Create(name string) (wal.File, error) { return f.wrap(name)(f.FS.Create(name)) }
func (f recordingFS) Open(name string) (wal.File, error)   { return f.wrap(name)(f.FS.Open(name)) }

func (f recordingFS) wrap(name string) func(wal.File, error) (wal.File, error) {
	return func(file wal.File, err error) (wal.File, error) {
		if err != nil {
			return nil, err
		}
		// A segment is created under a temporary name, and stays open when it is renamed.
		return recordingFile{file, strings.TrimSuffix(name, ".tmp"), f.r}, nil
	}
}

func (f recordingFile) WriteAt(p []byte, offset int64) (n int, err error) {
	err = f.r.record(ioEvent{kind: writeEvent, file: f.name, data: stripSectorTags(slices.Clone(p))},
		func() error { n, err = f.File.WriteAt(p, offset); return err })
	return n, err
}

func (f recordingFile) Sync() error {
	return f.r.record(ioEvent{kind: syncEvent, file: f.name}, f.File.Sync)
}

func (f recordingFile) SyncData() error {
	return f.r.record(ioEvent{kind: syncEvent, file: f.name}, f.File.SyncData)
}

var singleSeeds = paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}, Learners: []paxos.NodeID{"learner1"}}

// startRecordedLoop runs an initialised acceptor whose disk and network operations are recorded in r.
func startRecordedLoop(t *testing.T, r *recorder) (*node.Loop, paxos.Header) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	disk, found, err := node.OpenDisk(recordingFS{wal.OS(), r}, dir, "acceptor1",
		wal.Options{SegmentBytes: 1 << 16, AllowUnsafeFS: true})
	if err != nil {
		t.Fatal(err)
	}
	testutil.Must(t, wal.OS().Mkdir(dir))
	a := acceptor.New(acceptor.Config{Node: "acceptor1", Seeds: singleSeeds, FreshCluster: paxos.ClusterID{1},
		FreshStore: 1,
		PageBytes:  1 << 20}, found.Identity)
	l := node.New(node.Options{Role: a, Store: disk, Network: r, Tick: time.Millisecond, Now: time.Now})
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := errors.Join(<-ended, disk.Close()); err != nil {
			t.Error(err)
		}
	})
	_, err = l.Do(context.Background(),
		paxos.Envelope{To: "acceptor1", Config: singleSeeds.Stamp(), Message: paxos.Init{}})
	testutil.Must(t, err)
	return l, paxos.Header{Node: "proposer1", Cluster: paxos.ClusterID{1}, Config: singleSeeds.Stamp()}
}

// checkOrder verifies that each ballot or vote in an answer was written and synced before the answer was sent. It finds
// them by marks: unique strings that appear both in the answer and in the journal's bytes.
func TestNoAnswerIsSentBeforeItsSyncWithinOneProcess(t *testing.T) {
	t.Parallel()
	r := &recorder{}
	l, h := startRecordedLoop(t, r)
	const requests = 900
	var group errgroup.Group
	group.SetLimit(8)
	for i := range requests {
		group.Go(func() error {
			path, body := markedRequest(i + 1)
			kind := map[string]paxos.Kind{"/prepare": paxos.KindPrepare, "/accept": paxos.KindAccept}[path]
			e, err := paxos.DecodeJSON(kind, []byte(body))
			if err != nil {
				return err
			}
			return l.Submit(context.Background(), h.Envelope("acceptor1", e.Message))
		})
	}
	testutil.Must(t, group.Wait())
	testutil.Until(t, "all answers", func() bool { return l.Counts().Sent.Load() >= requests })
	var events []ioEvent
	testutil.Must(t, l.Inspect(context.Background(), func() { events = r.snapshot() }))
	checked, err := checkOrder(events)
	testutil.Must(t, err)
	if checked < requests {
		t.Fatalf("%d requests, %d marks checked", requests, checked)
	}
	unsynced := slices.DeleteFunc(slices.Clone(events), func(d ioEvent) bool { return d.kind == syncEvent })
	if _, err := checkOrder(unsynced); err == nil {
		t.Error("checkOrder accepts the events without their syncs")
	}
	t.Logf("%d requests, %d marks checked, %d syncs", requests, checked, len(events)-len(unsynced))
}
