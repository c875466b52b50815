package auditlog

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/plaintext"
	"paxos/paxos"
)

const (
	// mostWaiting is how many bytes may wait for a slow disk. Further lines are lost: a node never waits for its
	// audit log.
	mostWaiting = 16 << 20
	// closeLimit is how long a node that stops waits for such a disk.
	closeLimit = time.Second
)

// Log writes entries on a goroutine of its own. Its methods may be called concurrently.
type Log struct {
	node paxos.NodeID
	out  io.WriteCloser
	warn func(error)
	lost atomic.Uint64

	mu      sync.Mutex
	waiting []byte

	wake, stop chan struct{}
	stopped    chan error

	// Of the goroutine that writes:
	reported uint64 // lost lines that a gap line tells of
	failing  bool   // the last write failed
	torn     bool   // the output ends inside a line
}

// gap is the line that tells of lost lines.
type gap struct {
	Time time.Time    `json:"time"`
	Node paxos.NodeID `json:"node"`
	Lost uint64       `json:"lost"`
}

// New starts a log. Of write errors in a row, warn gets the first.
func New(out io.WriteCloser, node paxos.NodeID, warn func(error)) *Log {
	l := &Log{
		node:    node,
		out:     out,
		warn:    warn,
		wake:    make(chan struct{}, 1),
		stop:    make(chan struct{}),
		stopped: make(chan error, 1),
	}
	go l.run()
	return l
}

// Record adds an entry, with the time and the node. It does not wait, so a node's loop may call it.
func (l *Log) Record(e Entry) {
	e.Time, e.Node = time.Now().UTC(), l.node
	line, err := json.Marshal(&e)
	l.mu.Lock()
	if err == nil && len(l.waiting) < mostWaiting {
		l.waiting = append(append(l.waiting, plaintext.JSON(line)...), '\n')
	} else {
		l.lost.Add(1)
	}
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Lost counts the lines that could not be written. A nil log has lost none.
func (l *Log) Lost() uint64 {
	if l == nil {
		return 0
	}
	return l.lost.Load()
}

// Close writes what waits, and closes the output. A nil log has none.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	close(l.stop)
	select {
	case err := <-l.stopped:
		return err
	case <-time.After(closeLimit):
		return errors.New("timed out writing the last lines")
	}
}

func (l *Log) run() {
	for {
		select {
		case <-l.wake:
			l.flush()
		case <-l.stop:
			l.flush()
			l.stopped <- l.out.Close()
			return
		}
	}
}

func (l *Log) flush() {
	l.mu.Lock()
	lines := l.waiting
	l.waiting = nil
	l.mu.Unlock()
	l.lost.Add(l.write(lines))
	if lost := l.lost.Load(); lost > l.reported && !l.failing {
		line, err := json.Marshal(gap{time.Now().UTC(), l.node, lost - l.reported})
		if err == nil && l.write(append(line, '\n')) == 0 {
			l.reported = lost
		}
	}
}

// write returns how many of the lines were not written whole.
func (l *Log) write(lines []byte) (lost uint64) {
	if len(lines) == 0 {
		return 0
	}
	first := 0
	if l.torn {
		lines, first = append([]byte{'\n'}, lines...), 1
	}
	n, err := l.out.Write(lines)
	if n > 0 {
		l.torn = lines[n-1] != '\n'
	}
	if err != nil && !l.failing {
		l.warn(err)
	}
	l.failing = err != nil
	return uint64(bytes.Count(lines[max(n, first):], []byte{'\n'}))
}
