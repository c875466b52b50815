package gossip

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
)

// Log is the operator's log. *logrus.Entry and *logrus.Logger implement it.
type Log interface {
	Debugf(format string, args ...any)
	Infof(format string, args ...any)
	Warnf(format string, args ...any)
}

type level int

const (
	debug level = iota
	info
	warn
)

type logLine struct {
	level level
	text  string
}

// asyncLog queues lines for a Log. memberlist logs while it holds its locks, so logging must not
// block: when the queue is full, lines are counted and dropped.
type asyncLog struct {
	out     Log // nil logs nothing
	lines   chan logLine
	dropped atomic.Int64
}

func newAsyncLog(log Log) *asyncLog { return &asyncLog{out: log, lines: make(chan logLine, 256)} }

func (n *asyncLog) debugf(format string, args ...any) { n.put(debug, fmt.Sprintf(format, args...)) }
func (n *asyncLog) infof(format string, args ...any)  { n.put(info, fmt.Sprintf(format, args...)) }
func (n *asyncLog) warnf(format string, args ...any)  { n.put(warn, fmt.Sprintf(format, args...)) }

func (n *asyncLog) put(l level, text string) {
	if n.out == nil {
		return
	}
	select {
	case n.lines <- logLine{l, text}:
	default:
		n.dropped.Add(1)
	}
}

// Write queues a line from memberlist's logger. Info lines become debug lines. Errors become
// warnings: a silent peer is not an error of this node, and discovery will try again.
func (n *asyncLog) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	// Drop the expected errors: of this node's joins with itself (echo.go), and of refusing another cluster.
	if strings.Contains(text, echoHost) || strings.Contains(text, refusalPrefix) {
		return len(line), nil
	}
	l := debug
	for prefix, at := range map[string]level{"[DEBUG] ": debug, "[INFO] ": debug, "[WARN] ": warn, "[ERR] ": warn} {
		if rest, ok := strings.CutPrefix(text, prefix); ok {
			l, text = at, rest
			break
		}
	}
	n.put(l, text)
	return len(line), nil
}

// run writes lines until stop is closed, then drains the queue.
func (n *asyncLog) run(stop <-chan struct{}) {
	for {
		select {
		case line := <-n.lines:
			n.write(line)
		case <-stop:
			for len(n.lines) > 0 {
				n.write(<-n.lines)
			}
			return
		}
	}
}

func (n *asyncLog) write(line logLine) {
	if lost := n.dropped.Swap(0); lost > 0 {
		n.out.Warnf("gossip: dropped %d lines because the log was too slow", lost)
	}
	switch line.level {
	case debug:
		n.out.Debugf("%s", line.text)
	case info:
		n.out.Infof("%s", line.text)
	default:
		n.out.Warnf("%s", line.text)
	}
}
