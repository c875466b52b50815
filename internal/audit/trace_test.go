package audit

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
)

// A trace is a file in which one process records, frame by frame, what it writes and sends in each turn of its loop.
// wantObjections names the rules that the judge must report as violated; without arguments it expects none. ballotOf(n,
// p) is ballot n of proposer p, and commandValue(session, sequence) is a value with one command.

// fakeMachine is a learner's state machine that returns the outcomes of a correct learner.
type fakeMachine struct {
	applied paxos.Slot
	err     error
}

func (m *fakeMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	if m.err != nil {
		return nil, m.err
	}
	m.applied = e.Slot + 1
	return outcomes(e.Slot, e.Value), nil
}
func (m *fakeMachine) Applied() paxos.Slot         { return m.applied }
func (m *fakeMachine) Time() paxos.LogTime         { return 0 }
func (m *fakeMachine) SnapshotDue() bool           { return false }
func (m *fakeMachine) Freeze() paxos.State         { return nil }
func (m *fakeMachine) Restore(s paxos.State) error { m.applied = 3; return m.err }

// recorder writes the traces of a small cluster.
type recorder struct {
	*testCluster
	dir     string
	writers map[paxos.NodeID]*Writer
	clock   time.Time
}

// newRecorder starts the traces of three acceptors that become members.
func newRecorder(t *testing.T) *recorder {
	r := &recorder{testCluster: &testCluster{t: t, stamp: testSeeds().Stamp()}, dir: t.TempDir(),
		writers: map[paxos.NodeID]*Writer{}, clock: time.Unix(1000, 5)}
	for _, id := range testSeeds().Acceptors {
		r.startProcess(id, 1)
		r.check(r.writers[id].Found(paxos.Identity{}, nil, ""))
		r.writeTurn(id, []paxos.Record{paxos.IdentityRecord{Identity: memberIdentity(id)}})
	}
	return r
}

func (r *recorder) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *recorder) startProcess(id paxos.NodeID, process uint64) {
	r.t.Helper()
	r.clock = r.clock.Add(time.Second)
	w, err := Create(r.dir, Start{Node: id, Process: process, Seeds: testSeeds(), Started: r.clock})
	r.check(err)
	r.t.Cleanup(func() { r.check(w.Close()) })
	r.writers[id] = w
}

func (r *recorder) writeTurn(id paxos.NodeID, records []paxos.Record, messages ...paxos.Message) {
	r.t.Helper()
	if r.writers[id] == nil {
		r.startProcess(id, 1)
	}
	r.check(r.writers[id].Turned(records, r.envelopes(id, messages)))
}

// chooseSlots writes traces in which the slots 1 to n are chosen.
func (r *recorder) chooseSlots(n int) {
	ballot := ballotOf(1, 1)
	r.writeTurn(proposer(1), nil, paxos.Prepare{Ballot: ballot, First: 1})
	for i := 1; i <= n; i++ {
		a := accept(ballot, 1, paxos.Slot(i), commandValue(1, i))
		r.writeTurn(proposer(1), nil, a, a, a)
		for _, id := range []paxos.NodeID{"acceptor1", "acceptor2"} {
			r.writeTurn(id, []paxos.Record{paxos.AcceptedRecord(a)},
				paxos.Accepted{Ballot: ballot, Store: storeOf(id), Slots: []paxos.Slot{paxos.Slot(i)}},
				learnMessage(id, ballot, paxos.Slot(i), commandValue(1, i)),
				learnMessage(id, ballot, paxos.Slot(i), commandValue(1, i)))
		}
	}
}

// replay reads all traces, and makes their judge the one that wantObjections asks.
func (r *recorder) replay() *Replay {
	r.t.Helper()
	got, err := ReadDir(r.dir)
	r.check(err)
	r.testCluster.Judge = got.Judge
	return got
}

func TestTracesOfACorrectClusterPassAndAreCounted(t *testing.T) {
	r := newRecorder(t)
	r.chooseSlots(3)
	r.startProcess("learner1", 9)
	m := r.writers["learner1"].Machine(&fakeMachine{applied: 1})
	for i := 1; i <= 3; i++ {
		if _, err := m.Apply(paxos.Entry{Slot: paxos.Slot(i), Ballot: ballotOf(1, 1),
			Value: commandValue(1, i)}); err != nil {
			t.Fatal(err)
		}
	}
	r.writeTurn("learner1", nil, paxos.Notify{Applied: 4, Outcomes: outcomes(3, commandValue(1, 3))},
		paxos.StateIs{Slot: 2, Digest: paxos.Digest{4}},
		paxos.SnapshotPart{Slot: 2, Digest: paxos.Digest{4}, Bytes: make([]byte, 1000)})
	// The trace omits messages within a node, and commands that are not in a slot yet.
	r.writeTurn("client1", nil, paxos.Propose{Commands: commandValue(1, 1).Commands}, paxos.Directory{})
	r.startProcess("acceptor1", 2)
	r.check(r.writers["acceptor1"].Found(memberIdentity("acceptor1"),
		[]paxos.Record{paxos.AcceptedRecord{Ballot: ballotOf(1, 1), Proposals: []paxos.Proposal{
			{Slot: 1, Value: commandValue(1, 1)}, {Slot: 2, Value: commandValue(1, 2)},
			{Slot: 3, Value: commandValue(1, 3)}}}}, ""))
	r.writeTurn("acceptor1", nil, paxos.HighestIs{Store: storeOf("acceptor1"), Slot: 3})
	got := r.replay()
	r.wantObjections()
	want := Counts{Processes: 7, Records: 9, Envelopes: 20, Votes: 6, Proposals: 3, Elections: 1, Ballots: 1, Chosen: 3, Commands: 3, Applied: 3, Installed: 1,
		Outcomes: 3, Placements: 1, States: 2, Found: 4}
	if got.Counts() != want || len(got.Files) != 7 || len(got.Missing()) != 0 {
		t.Errorf("counts are %+v, want %+v; %d files, missing %v", got.Counts(), want, len(got.Files), got.Missing())
	}
	if f := got.Files[0]; f.Start.Node != "acceptor1" || f.Start.Process != 1 || !f.Start.Started.Equal(time.Unix(1001, 5)) || f.Turns != 4 || f.Torn {
		t.Errorf("the first trace is %+v", f)
	}
}

func TestTraceRevealsViolations(t *testing.T) {
	for name, c := range map[string]struct {
		do       func(*recorder)
		checkers []string
	}{
		"a promise that falls after a restart": {func(r *recorder) {
			r.writeTurn("acceptor1", []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(2, 2)}})
			r.startProcess("acceptor1", 2)
			r.writeTurn("acceptor1", nil, paxos.Nack{Promise: ballotOf(1, 1), Floor: 1})
		}, []string{PromiseRegress}},
		"a disk that forgot a vote": {func(r *recorder) {
			r.startProcess("acceptor1", 2)
			r.check(r.writers["acceptor1"].Found(memberIdentity("acceptor1"),
				[]paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(1, 1)}}, ""))
		}, []string{VoteLost}},
		"an answer that was not written": {func(r *recorder) {
			r.writeTurn("acceptor3", nil,
				paxos.Accepted{Ballot: ballotOf(1, 1), Store: storeOf("acceptor3"), Slots: []paxos.Slot{1}})
		}, []string{WrittenBeforeSaid}},
		"a value that was not chosen": {func(r *recorder) {
			r.startProcess("learner1", 9)
			_, _ = r.writers["learner1"].Machine(&fakeMachine{applied: 1}).Apply(paxos.Entry{Slot: 1,
				Ballot: ballotOf(1, 1), Value: commandValue(1, 5)})
			r.writeTurn("learner1", nil, paxos.Notify{Applied: 1})
		}, []string{AppliedChosen}},
		"a state that was not reached": {func(r *recorder) {
			r.startProcess("learner1", 9)
			r.check(r.writers["learner1"].Machine(&fakeMachine{applied: 1}).Restore(nil))
			r.writeTurn("learner1", nil, paxos.Notify{Applied: 1})
		}, []string{AppliedChosen}},
	} {
		r := newRecorder(t)
		r.chooseSlots(1)
		c.do(r)
		r.replay()
		t.Log(name)
		r.wantObjections(c.checkers...)
	}
}

func TestTraceStoresABroadcastMessageOnce(t *testing.T) {
	r := newRecorder(t)
	r.chooseSlots(1)
	size := func() int64 {
		info, err := os.Stat(filepath.Join(r.dir, "proposer1-0000000000000001.trace"))
		r.check(err)
		return info.Size()
	}
	big := commandValue(1, 2)
	big.Commands[0].Body = make([]byte, 10_000)
	before := size()
	r.writeTurn(proposer(1), nil, accept(ballotOf(1, 1), 1, 2, big), accept(ballotOf(1, 1), 1, 2, big),
		accept(ballotOf(1, 1), 1, 2, big))
	if grown := size() - before; grown > 11_000 {
		t.Errorf("a message of 10,000 bytes to three nodes takes %d bytes", grown)
	}
}

// The test truncates a trace at every byte.
func TestTruncatedTraceIsReadUpToItsEnd(t *testing.T) {
	r := newRecorder(t)
	r.chooseSlots(2)
	path := filepath.Join(r.dir, "acceptor1-0000000000000001.trace")
	trace, err := os.ReadFile(path)
	r.check(err)
	turns := map[int64]bool{}
	for n := range trace {
		r.check(os.WriteFile(path, trace[:n], 0o644))
		got := r.replay()
		if len(got.Empty) == 1 {
			if len(got.Missing()) != 1 || got.Missing()[0] != "acceptor1" {
				t.Fatalf("after %d bytes the trace is empty, missing %v", n, got.Missing())
			}
			continue
		}
		turns[got.Files[0].Turns] = true
		if got.Files[0].Torn == (got.Files[0].Bytes == int64(n)) {
			t.Fatalf("cut at %d bytes: %d are in complete frames, but Torn = %v",
				n, got.Files[0].Bytes, got.Files[0].Torn)
		}
	}
	if len(turns) != 3 {
		t.Errorf("the cut traces have these numbers of turns: %v, want 0, 1 and 2", turns)
	}
}

// The test flips one bit in each byte of a trace, one byte at a time.
func TestDamagedTraceIsRefused(t *testing.T) {
	r := newRecorder(t)
	r.chooseSlots(1)
	path := filepath.Join(r.dir, "acceptor1-0000000000000001.trace")
	trace, err := os.ReadFile(path)
	r.check(err)
	for i := range trace {
		bad := append([]byte(nil), trace...)
		bad[i] ^= 1 << (i % 8)
		r.check(os.WriteFile(path, bad, 0o644))
		got, err := ReadDir(r.dir)
		// A damaged length may point beyond the end of the file, which looks like a truncated trace.
		if err == nil && len(got.Empty) == 0 && !got.Files[0].Torn {
			t.Fatalf("a flipped bit in byte %d was not detected", i)
		}
	}
}

func TestMalformedOrNewerTraceIsRefused(t *testing.T) {
	frame := func(kind byte, payload ...byte) []byte {
		f := binary.LittleEndian.AppendUint32(nil, uint32(len(payload)+1))
		f = append(append(f, kind), payload...)
		return binary.LittleEndian.AppendUint32(f, crc32.Checksum(f, castagnoli))
	}
	for name, c := range map[string]struct {
		bytes []byte
		want  string
	}{
		"a newer version":        {frame(frameStart, 2), "reads only trace version 1"},
		"a start that is short":  {frame(frameStart, 1, 2, 3), "a start of 3 bytes"},
		"no start":               {frame(frameTurn, 0), "not a start"},
		"a zero length":          {make([]byte, 9), "has no kind"},
		"a start without a node": {frame(frameStart, append([]byte{1}, make([]byte, 16)...)...), "malformed"},
	} {
		r := newRecorder(t)
		r.check(os.WriteFile(filepath.Join(r.dir, "x-1.trace"), c.bytes, 0o644))
		if _, err := ReadDir(r.dir); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, c := range map[string]struct {
		bytes []byte
		want  string
	}{
		"a newer frame kind":   {frame(77), "a frame of kind 77: written by a newer version?"},
		"a second start":       {frame(frameStart, 1), "a second start"},
		"a turn that is short": {frame(frameTurn, 3), "it is cut short"},
		"an unknown record":    {frame(frameTurn, 1, 99, 0), "a record of kind 99 needs a newer release"},
		"an unknown message":   {frame(frameTurn, 0, 2, 1, 200), "malformed"},
		"extra bytes":          {frame(frameInstalled, 1, 1), "1 bytes too many"},
		"an entry of no slot":  {frame(frameApplied, 12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0), "applies 0 slots"},
		"a short disk report":  {frame(frameFound, 5), "it is cut short"},
		"a truncated entry":    {frame(frameApplied, 9), "it is cut short"},
	} {
		r := newRecorder(t)
		path := filepath.Join(r.dir, "acceptor1-0000000000000001.trace")
		file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
		r.check(err)
		_, err = file.Write(c.bytes)
		r.check(errors.Join(err, file.Close()))
		if _, err := ReadDir(r.dir); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOneClusterIsJudgedAtATime(t *testing.T) {
	r := newRecorder(t)
	c := testSeeds()
	c.Acceptors = append(c.Acceptors, "acceptor4")
	w, err := Create(r.dir, Start{Node: "acceptor4", Process: 1, Seeds: c})
	r.check(err)
	r.check(w.Close())
	if _, err := ReadDir(r.dir); err == nil || !strings.Contains(err.Error(), "audit one cluster at a time") {
		t.Errorf("two configurations: %v", err)
	}
	if _, err := ReadDir(t.TempDir()); err == nil || !strings.Contains(err.Error(), TraceVariable) {
		t.Errorf("an empty directory: %v", err)
	}
}

func TestWriterKeepsReturningItsFirstError(t *testing.T) {
	r := newRecorder(t)
	w := r.writers["acceptor1"]
	r.check(w.file.Close())
	first := w.Turned(nil, r.envelopes("acceptor1", []paxos.Message{paxos.Survey{}}))
	if first == nil || !errors.Is(w.Turned(nil, nil), first) {
		t.Errorf("Turned() on a closed file = %v, want the same error every time", first)
	}
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "x"), os.O_CREATE|os.O_WRONLY, 0o644)
	r.check(err)
	w.file, w.err = file, nil // for the cleanup
}

func TestNilWriterDoesNothing(t *testing.T) {
	var w *Writer
	m := &fakeMachine{applied: 1}
	if w.Machine(m) != Machine(m) || w.Turned(nil, nil) != nil || w.Found(paxos.Identity{}, nil, "") != nil || w.Close() != nil {
		t.Error("a nil Writer has an effect")
	}
}
