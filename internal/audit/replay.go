package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"paxos/paxos"
)

// A trace is a file in which one process has recorded its writes and messages, as a sequence of frames (trace.go).

// Replay is the result of checking the traces in a directory.
type Replay struct {
	*Judge
	Files []TraceFile
	// Empty lists the files of processes that ended before they wrote a complete frame.
	Empty []string
	// promised holds the ballots that appear in acceptors' records.
	promised map[paxos.Ballot]bool
}

// TraceFile is one trace that was read.
type TraceFile struct {
	Path  string
	Start Start
	Turns int64
	Bytes int64
	// Torn means that the process ended while it was writing its last frame. It had not yet sent that frame's messages.
	Torn       bool
	isAcceptor bool // the trace reports what the process found on its disk
}

// ReadDir checks all traces in a directory. They may cover any period, but must come from one cluster. It skips checks
// that need missing traces, and Missing, Unseen and NotJudged report what it has skipped.
func ReadDir(dir string) (*Replay, error) {
	names, err := fs.Glob(os.DirFS(filepath.Clean(dir)), "*"+traceSuffix) // dir is not a pattern
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s has no traces (*%s): they are written where %s names this directory", dir, traceSuffix, TraceVariable)
	}
	r := &Replay{promised: map[paxos.Ballot]bool{}}
	for _, name := range names {
		path := filepath.Join(dir, name)
		start, acceptor, err := readStart(path)
		if errors.Is(err, io.EOF) || errors.Is(err, errTorn) {
			r.Empty = append(r.Empty, path)
			continue
		}
		if err != nil {
			return nil, err
		}
		r.Files = append(r.Files, TraceFile{Path: path, Start: start, isAcceptor: acceptor})
	}
	if len(r.Files) == 0 {
		return nil, fmt.Errorf("%s has %d traces, and none has a whole frame", dir, len(names))
	}
	// The cluster was formed with the seeds of the earliest process. Later nodes may have other seeds.
	c := slices.MinFunc(r.Files,
		func(a, b TraceFile) int { return a.Start.Started.Compare(b.Start.Started) }).Start.Seeds
	if len(c.Acceptors) > MaxAcceptors {
		return nil, fmt.Errorf("%s has a configuration of %d acceptors, at most %d are judged", r.Files[0].Path, len(c.Acceptors), MaxAcceptors)
	}
	// Read the acceptors' traces first. Most checks need their votes, and then need not be deferred.
	slices.SortFunc(r.Files, func(a, b TraceFile) int {
		return cmp.Or(cmp.Compare(readOrder(a), readOrder(b)), cmp.Compare(a.Start.Node, b.Start.Node),
			a.Start.Started.Compare(b.Start.Started), cmp.Compare(a.Path, b.Path))
	})
	r.Judge = NewWith(c, Options{Absent: r.missing(c)})
	for i := range r.Files {
		if err := r.judgeTrace(&r.Files[i]); err != nil {
			return nil, err
		}
	}
	for _, f := range r.Files {
		if f.Start.Seeds.Stamp() != c.Stamp() && len(r.byAt) == 0 {
			return nil, fmt.Errorf("%s has the acceptors %v, other traces have %v: audit one cluster at a time",
				f.Path,
				f.Start.Seeds.Acceptors, c.Acceptors)
		}
	}
	for _, a := range r.acceptors {
		a.absent = !r.hasTrace(a.id)
	}
	return r, nil
}

// readOrder sorts acceptors' traces before all others.
func readOrder(f TraceFile) int {
	if f.isAcceptor || f.Start.Seeds.IsAcceptor(f.Start.Node) {
		return 0
	}
	return 1
}

// readStart reads the start frame of a trace, and reports whether the trace is an acceptor's. It returns io.EOF or
// errTorn if the trace has no complete frame.
func readStart(path string) (s Start, acceptor bool, err error) {
	file, err := os.Open(path)
	if err != nil {
		return s, false, err
	}
	defer file.Close()
	f := newFrameReader(file, path)
	kind, payload, err := f.read()
	if err != nil {
		return s, false, err
	}
	if kind != frameStart {
		return s, false, f.errorf("the first frame is of kind %d, not a start", kind)
	}
	if s, err = f.decodeStart(payload); err != nil {
		return s, false, err
	}
	kind, _, _ = f.read() // judgeTrace reports any error
	return s, kind == frameFound, nil
}

// judgeTrace judges one trace.
func (r *Replay) judgeTrace(t *TraceFile) error {
	file, err := os.Open(t.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	f := newFrameReader(file, t.Path)
	r.Began(t.Start.Node, t.Start.Process)
	for {
		kind, payload, err := f.read()
		switch {
		case errors.Is(err, io.EOF):
			t.Bytes = f.next
			return nil
		case errors.Is(err, errTorn):
			t.Bytes, t.Torn = f.next, true
			return nil
		case err != nil:
			return err
		}
		if kind == frameTurn {
			t.Turns++
		}
		if err := r.judgeFrame(f, t, kind, payload); err != nil {
			return err
		}
	}
}

// judgeFrame judges one frame.
func (r *Replay) judgeFrame(f *frameReader, t *TraceFile, kind byte, payload []byte) error {
	p := &payloadDecoder{b: payload}
	node, process := t.Start.Node, t.Start.Process
	switch kind {
	case frameStart:
		if f.at != 0 {
			return f.errorf("a second start")
		}
		return nil
	case frameFound:
		mute := string(p.bytes())
		id, _ := p.record(byte(paxos.IdentityKind)).(paxos.IdentityRecord)
		records := p.records()
		if p.finish(f) == nil {
			r.Found(node, process, id.Identity, records, mute)
		}
	case frameTurn:
		records := p.records()
		envelopes := p.envelopes()
		if p.finish(f) == nil {
			r.recordBallots(records)
			r.Turned(node, process, records, envelopes)
		}
	case frameApplied:
		e, outcomes := p.applied()
		if p.finish(f) == nil {
			r.Applied(node, process, e, outcomes)
		}
	case frameInstalled:
		slot := p.uvarint()
		if p.finish(f) == nil {
			r.Installed(node, process, paxos.Slot(slot))
		}
	default:
		return f.errorf("a frame of kind %d: written by a newer version?", kind)
	}
	return p.finish(f)
}
