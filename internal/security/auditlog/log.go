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
	// maxBuffered is how many bytes may wait for a slow disk. Further lines are lost: a node never waits for its audit
	// log.
	maxBuffered = 16 << 20
	// closeLimit is how long Close waits for a slow disk.
	closeLimit = time.Second
)

// Log writes entries on a goroutine of its own. Its methods may be called concurrently.
type Log struct {
	node paxos.NodeID
	out  io.WriteCloser
	warn func(error)
	lost atomic.Uint64

	mu       sync.Mutex
	buffered []byte

	wake, stop chan struct{}
	stopped    chan error

	// Only the writing goroutine uses these.
	reported uint64 // lost lines that gap lines have reported
	failing  bool   // the last write failed
	torn     bool   // the output ends inside a line
}

// gapLine is a line that reports how many lines were lost.
type gapLine struct {
	Time time.Time    `json:"time"`
	Node paxos.NodeID `json:"node"`
	Lost uint64       `json:"lost"`
}

// New starts a log. It calls warn for the first error in each series of write errors.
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
	if err == nil && len(l.buffered) < maxBuffered {
		l.buffered = append(append(l.buffered, plaintext.JSON(line)...), '\n')
	} else {
		l.lost.Add(1)
	}
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Lost returns the number of lines that could not be written, or 0 for a nil log.
func (l *Log) Lost() uint64 {
	if l == nil {
		return 0
	}
	return l.lost.Load()
}

// Close writes the buffered lines, and closes the output. It does nothing for a nil log.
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
	lines := l.buffered
	l.buffered = nil
	l.mu.Unlock()
	l.lost.Add(l.write(lines))
	if lost := l.lost.Load(); lost > l.reported && !l.failing {
		line, err := json.Marshal(gapLine{time.Now().UTC(), l.node, lost - l.reported})
		if err == nil && l.write(append(line, '\n')) == 0 {
			l.reported = lost
		}
	}
}

// write writes lines, and returns how many of them were not written completely.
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
