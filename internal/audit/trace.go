package audit

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"

	"paxos/paxos"
)

// TraceVariable names the environment variable that makes a node write its trace into a directory, for tests of real
// processes. A trace is a sequence of frames. A frame has a length, a kind, a payload, and a CRC32C of these three. The
// length takes four bytes, little-endian, and covers the kind and the payload. The first frame is the start, which
// holds the version.
//
// A turn is one iteration of the node's loop. It is written with one system call, after its records are durable and
// before its messages are sent. So even the trace of a killed process has every message that another node may have
// received.
const TraceVariable = "PAXOS_TRACE_DIR"

// TraceVersion is the version of the file format. Files of other versions are refused.
const TraceVersion = 1

// The kinds of frame. Their numbers are in files: never reuse one.
const (
	frameStart     = 1
	frameFound     = 2 // what an acceptor found on its disk at the start
	frameTurn      = 3 // the records and messages of one turn
	frameApplied   = 4 // an entry that a learner applied
	frameInstalled = 5 // a state that a learner loaded
)

const (
	traceSuffix = ".trace"
	frameHead   = 5 // length and kind
	frameTail   = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Start identifies the process that wrote a trace.
type Start struct {
	Node    paxos.NodeID
	Process uint64 // random, and unique to the process
	Seeds   paxos.Seeds
	Started time.Time // orders the processes of one node
}

// Writer writes the trace of one process. It implements node.Tap for the process's loop, and must be used in that loop
// only. A nil Writer writes nothing.
type Writer struct {
	file *os.File
	buf  []byte // complete frames that are not written yet
	last []byte // scratch: the previous message, encoded
	item []byte // scratch
	err  error
}

// Create begins the trace of a process in dir, as the file NODE-PROCESS.trace.
func Create(dir string, s Start) (*Writer, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	name := filepath.Join(dir, fmt.Sprintf("%s-%016x%s", s.Node, s.Process, traceSuffix))
	file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	w := &Writer{file: file}
	at := w.begin(frameStart)
	w.buf = append(w.buf, TraceVersion)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, s.Process)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(s.Started.UnixNano()))
	w.buf = paxos.AppendRecord(w.buf, paxos.IdentityRecord{Identity: paxos.Identity{Node: s.Node, Config: s.Seeds}})
	w.end(at)
	return w, w.flush()
}

func (w *Writer) begin(kind byte) (at int) {
	at = len(w.buf)
	w.buf = append(w.buf, 0, 0, 0, 0, kind)
	return at
}

func (w *Writer) end(at int) {
	binary.LittleEndian.PutUint32(w.buf[at:], uint32(len(w.buf)-at-frameHead+1))
	w.buf = binary.LittleEndian.AppendUint32(w.buf, crc32.Checksum(w.buf[at:], castagnoli))
}

// flush writes all buffered frames with one call. After an error, the Writer writes nothing more.
func (w *Writer) flush() error {
	if w.err == nil && len(w.buf) > 0 {
		if _, err := w.file.Write(w.buf); err != nil {
			w.err = fmt.Errorf("trace: %w", err)
		}
	}
	if cap(w.buf) > 1<<20 {
		w.buf = nil
	}
	w.buf = w.buf[:0]
	return w.err
}

func (w *Writer) bytes(b []byte) {
	w.buf = append(binary.AppendUvarint(w.buf, uint64(len(b))), b...)
}

func (w *Writer) records(records []paxos.Record) {
	w.buf = binary.AppendUvarint(w.buf, uint64(len(records)))
	for _, r := range records {
		w.buf = append(w.buf, byte(r.RecordKind()))
		w.item = paxos.AppendRecord(w.item[:0], r)
		w.bytes(w.item)
	}
}

// Found writes what an acceptor found on its disk. Call it before the first turn.
func (w *Writer) Found(id paxos.Identity, records []paxos.Record, mute string) error {
	if w == nil {
		return nil
	}
	at := w.begin(frameFound)
	w.bytes([]byte(mute))
	w.item = paxos.AppendRecord(w.item[:0], paxos.IdentityRecord{Identity: id})
	w.bytes(w.item)
	w.records(records)
	w.end(at)
	return w.flush()
}

// Turned implements node.Tap. It writes the records and messages of one turn.
func (w *Writer) Turned(records []paxos.Record, sent []paxos.Envelope) error {
	if w == nil {
		return nil
	}
	at := w.begin(frameTurn)
	w.records(records)
	w.last = w.last[:0]
	for i := range sent {
		m, ok := stripMessage(sent[i].Message)
		if !ok {
			continue
		}
		e := sent[i]
		e.To, e.Message = "", m
		w.item = paxos.AppendEnvelope(w.item[:0], e)
		// Write a broadcast only once, because the judge ignores the recipient.
		if string(w.item) != string(w.last) {
			w.bytes(w.item)
			w.item, w.last = w.last, w.item
		}
	}
	w.end(at)
	return w.flush()
}

// stripMessage removes from a message what the judge does not check: values that have a digest, and a snapshot's bytes.
// It returns false for messages that the trace omits, which are Propose and messages within the node.
func stripMessage(m paxos.Message) (paxos.Message, bool) {
	switch m := m.(type) {
	case paxos.Propose:
		return nil, false
	case paxos.Learn:
		m.Votes = withoutValues(m.Votes)
		return m, true
	case paxos.Voted:
		m.Votes = withoutValues(m.Votes)
		return m, true
	case paxos.SnapshotPart:
		if isFirstRootPart(m) { // keep the header by which the judge recognises this kind of snapshot file
			m.Bytes = m.Bytes[:rootMarkEnd]
		} else {
			m.Bytes = nil
		}
		return m, true
	}
	return m, m.Kind() != paxos.KindLocal
}

func withoutValues(votes []paxos.Vote) []paxos.Vote {
	list := make([]paxos.Vote, len(votes))
	for i := range votes {
		list[i] = votes[i]
		list[i].Value = nil
	}
	return list
}

// Machine wraps a learner's state machine, so that the trace records what it applies. It also records the slot at which
// the state machine starts.
func (w *Writer) Machine(m Machine) Machine {
	if w == nil {
		return m
	}
	w.installed(m.Applied())
	return &tracedMachine{m, w}
}

// Machine has the same methods as learner.Machine.
type Machine interface {
	Apply(paxos.Entry) ([]paxos.Outcome, error)
	Applied() paxos.Slot
	Time() paxos.LogTime
	SnapshotDue() bool
	Freeze() paxos.State
	Restore(paxos.State) error
}

type tracedMachine struct {
	Machine
	w *Writer
}

// Apply implements learner.Machine. Its frame is written to the file at the end of the turn.
func (m *tracedMachine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	outcomes, err := m.Machine.Apply(e)
	if err == nil {
		w := m.w
		at := w.begin(frameApplied)
		w.item = paxos.AppendRecord(w.item[:0],
			paxos.AcceptedRecord{Ballot: e.Ballot, Proposals: []paxos.Proposal{{Slot: e.Slot, Value: e.Value}}})
		w.bytes(w.item)
		for i := range outcomes {
			w.item = paxos.AppendOutcome(w.item[:0], outcomes[i])
			w.bytes(w.item)
		}
		w.end(at)
	}
	return outcomes, err
}

// Restore implements learner.Machine.
func (m *tracedMachine) Restore(s paxos.State) error {
	err := m.Machine.Restore(s)
	if err == nil {
		m.w.installed(m.Machine.Applied())
	}
	return err
}

func (w *Writer) installed(applied paxos.Slot) {
	at := w.begin(frameInstalled)
	w.buf = binary.AppendUvarint(w.buf, uint64(applied))
	w.end(at)
}

// Close ends the trace.
func (w *Writer) Close() error {
	if w == nil {
		return nil
	}
	err := w.flush()
	if e := w.file.Close(); err == nil {
		err = e
	}
	return err
}
