package node_test

import (
	"bytes"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The TestWalk tests damage the data directory of one small acceptor in every possible way, and check its answers after
// a restart. It must report the same promise and votes as before, or refuse to vote. It may report less only if the
// damage is in the last batch, which then was never acknowledged.

// acceptorView holds an acceptor's answers to Survey, Highest and Prepare.
type acceptorView struct {
	mute     bool
	promise  paxos.Ballot
	entries  []paxos.Entry
	highest  paxos.Slot
	floor    paxos.Slot
	standing paxos.Standing
}

// restart creates an acceptor from a data directory, as a node does when it starts.
func restart(t testing.TB, disk *memfs.Disk) (*acceptor.Acceptor, *node.Disk) {
	t.Helper()
	d, found := open(t, disk)
	cfg := memberConfig
	cfg.Mute = found.Mute
	a := acceptor.New(cfg, found.Identity)
	for _, rec := range found.Records {
		if err := a.Restore(rec); err != nil {
			t.Fatalf("a sound journal contradicts itself: %v", err)
		}
	}
	return a, d
}

// ask passes a message to the acceptor, and returns its only answer.
func ask(t testing.TB, a *acceptor.Acceptor, m paxos.Message) paxos.Message {
	t.Helper()
	out := a.Step(proposerHeader.Envelope("a1", m))
	if len(out.Send) != 1 {
		t.Fatalf("%T gets %d answers", m, len(out.Send))
	}
	return out.Send[0].Message
}

var topBallot = paxos.Ballot{Number: 1 << 30, Proposer: "p9", Start: 9}

func queryAcceptor(t testing.TB, a *acceptor.Acceptor) (s acceptorView) {
	t.Helper()
	survey := ask(t, a, paxos.Survey{}).(paxos.Surveyed)
	s.standing, s.floor = survey.Standing, survey.Floor
	if h, ok := ask(t, a, paxos.Highest{}).(paxos.HighestIs); ok {
		s.highest = h.Slot
	}
	switch m := ask(t, a, paxos.Prepare{Ballot: topBallot, First: 1}).(type) {
	case paxos.Promise:
		s.promise, s.entries = survey.Promise, m.Entries
	case paxos.Nack:
		s = acceptorView{mute: m.Reason == paxos.NotMember, standing: survey.Standing}
		if survey.Why == "" || s.highest != 0 {
			t.Fatalf("a mute acceptor gives no reason, or reports a slot: %+v", survey)
		}
	}
	return s
}

// damageFixture is the directory of an acceptor that has written several batches.
type damageFixture struct {
	files                  map[string][]byte
	full                   acceptorView // the acceptor's answers after all batches
	before                 acceptorView // its answers before the last batch
	lastFile               string
	firstSector, endSector int // the sectors of the last batch in lastFile
}

// newDamageFixture creates the directory with a real acceptor, loop and disk.
func newDamageFixture(t *testing.T) (w damageFixture) {
	t.Helper()
	disk := memfs.NewWith(dir)
	a, d := restart(t, disk)
	l := node.New(node.Options{Role: a, Store: d, Network: &fakeIO{}, Tick: 1, Now: time.Now})
	turn := func(messages ...paxos.Message) {
		var batch []node.Item
		for _, m := range messages {
			h := proposerHeader
			h.Cluster = a.Header().Cluster
			batch = append(batch, node.Item{Envelope: h.Envelope("a1", m)})
		}
		testutil.Must(t, l.Turn(batch, 1))
	}
	value := func(slot, size int) paxos.Accept {
		return paxos.Accept(voteRecord(slot, strings.Repeat("v", size)).(paxos.AcceptedRecord))
	}
	turn(paxos.Init{})
	turn(paxos.Prepare{Ballot: paxos.Ballot{Number: 1, Proposer: "p1", Start: 1}, First: 1})
	turn(value(1, 10), value(2, 700))
	turn(value(3, 1200))
	turn(paxos.Prepare{Ballot: paxos.Ballot{Number: 4, Proposer: "p1", Start: 1}, First: 1}, value(4, 400))
	turn(value(5, 40))
	w.before, _ = capture(t, disk)
	old := readFiles(t, disk)
	turn(value(6, 300), value(7, 900), paxos.Prepare{Ballot: paxos.Ballot{Number: 8, Proposer: "p1", Start: 1}, First: 1})
	testutil.Must(t, d.Close())
	w.full, w.files = capture(t, disk)
	w.locateLastBatch(t, old)
	if w.full.promise.Number != 8 || len(w.full.entries) != 7 || w.before.promise.Number != 5 || len(w.before.entries) != 5 {
		t.Fatalf("unexpected state of the fixture: %+v, before %+v", w.full, w.before)
	}
	return w
}

// capture returns the acceptor's answers and its files. It asks a copy, so that the disk does not change.
func capture(t testing.TB, disk *memfs.Disk) (acceptorView, map[string][]byte) {
	t.Helper()
	a, _ := restart(t, disk.Clone())
	return queryAcceptor(t, a), readFiles(t, disk)
}

// locateLastBatch finds the last batch, which is in the sectors that differ from old.
func (w *damageFixture) locateLastBatch(t *testing.T, old map[string][]byte) {
	t.Helper()
	for name, content := range w.files {
		if bytes.Equal(old[name], content) || old[name] == nil {
			continue
		}
		w.lastFile, w.firstSector = name, -1
		for n := range len(content) / wal.SectorBytes {
			if !bytes.Equal(sector(content, n), sector(old[name], n)) {
				if w.firstSector < 0 {
					w.firstSector = n
				}
				w.endSector = n + 1
			}
		}
	}
	if len(w.files) != 4 || w.endSector-w.firstSector != 3 {
		t.Fatalf("%d files, and the last batch is in sectors %d to %d of %s",
			len(w.files), w.firstSector, w.endSector, w.lastFile)
	}
}

func sector(content []byte, n int) []byte { return content[n*wal.SectorBytes:][:wal.SectorBytes] }

// disk returns a disk that holds the directory.
func (w *damageFixture) disk(t *testing.T) *memfs.Disk {
	t.Helper()
	disk := memfs.NewWith(dir)
	for name, content := range w.files {
		testutil.Must(t, disk.Put(name, content))
	}
	return disk
}

// restartWith returns the answers of an acceptor that starts from the directory with one file changed. It restores the
// directory afterwards.
func (w *damageFixture) restartWith(t *testing.T, disk *memfs.Disk, name string, content []byte) acceptorView {
	t.Helper()
	testutil.Must(t, disk.Put(name, content))
	a, d := restart(t, disk)
	s := queryAcceptor(t, a)
	testutil.Must(t, d.Close())
	for n, c := range w.files {
		// Every start updates the identity. A mute acceptor changes no other file.
		if n == name || n == dir+"/identity" || !s.mute {
			testutil.Must(t, disk.Put(n, c))
		}
	}
	return s
}

// checkSameOrMute fails the test unless the acceptor answers as before or is mute. It reports whether it is mute.
func (w *damageFixture) checkSameOrMute(t *testing.T, got acceptorView, what string, args ...any) (mute bool) {
	t.Helper()
	if !got.mute && !reflect.DeepEqual(got, w.full) {
		t.Fatalf("%s: the acceptor votes with a changed state: %+v", fmt.Sprintf(what, args...), got)
	}
	return got.mute
}

func TestWalkTheUntouchedDirectoryGivesTheSameAcceptor(t *testing.T) {
	w := newDamageFixture(t)
	if got := w.restartWith(t, w.disk(t), w.lastFile, w.files[w.lastFile]); w.checkSameOrMute(t, got, "untouched") {
		t.Fatal("the acceptor is mute")
	}
}

func TestWalkLostSectorBeforeTheLastBatchMakesTheAcceptorMute(t *testing.T) {
	w := newDamageFixture(t)
	disk := w.disk(t)
	for name, content := range w.files {
		if !strings.HasSuffix(name, ".wal") {
			continue
		}
		for n := range len(content) / wal.SectorBytes {
			damaged := bytes.Clone(content)
			clear(sector(damaged, n))
			if bytes.Equal(damaged, content) || name == w.lastFile && n >= w.firstSector && n < w.endSector {
				continue
			}
			if !w.checkSameOrMute(t, w.restartWith(t, disk, name, damaged), "sector %d of %s unwritten", n,
				path.Base(name)) {
				t.Fatalf("sector %d of %s is zeroed, but the acceptor still votes", n, path.Base(name))
			}
		}
	}
}

func TestWalkAcceptorContinuesAfterATornBatch(t *testing.T) {
	w := newDamageFixture(t)
	torn := bytes.Clone(w.files[w.lastFile])
	clear(sector(torn, w.endSector-1))
	disk := memfs.NewWith(dir)
	for n, c := range w.files {
		testutil.Must(t, disk.Put(n, c))
	}
	testutil.Must(t, disk.Put(w.lastFile, torn))
	a, d := restart(t, disk)
	out := a.Step(proposerHeader.Envelope("a1", paxos.Accept(voteRecord(9, "again").(paxos.AcceptedRecord))))
	testutil.Must(t, d.Keep(out.Persist))
	testutil.Must(t, d.Close())
	got, _ := capture(t, disk)
	if got.promise.Number != 9 || !slices.ContainsFunc(got.entries, func(e paxos.Entry) bool { return e.Slot == 9 }) || len(got.entries) != 6 {
		t.Fatalf("after a torn batch and a new one: state = %+v, want promise 9 and 6 votes", got)
	}
}
