// Package slowlog reports slow requests: in the node's log, and in a short list that root can fetch. It measures
// nothing itself; package timing does. Its lines name callers and keys, so they must stay out of the public routes.
package slowlog

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/internal/base/timing"
	"paxos/internal/security/auditlog"
	"paxos/paxos"
)

const (
	// A node reports at most one request of a caller in callerPeriod, so that one caller cannot hide the others, and
	// perSecond requests of all callers.
	callerPeriod = time.Second
	perSecond    = 10
	// Kept is how many requests a node remembers.
	Kept = 256
	// A line has at most maxKeys keys, each of at most maxKeyBytes.
	maxKeys     = 4
	maxKeyBytes = 200
)

// Log reports the slow requests of one node. Its methods may be called concurrently. To a nil Log, no request is slow.
type Log struct {
	node      paxos.NodeID
	threshold time.Duration
	out       *logrus.Entry

	mu       sync.Mutex
	limiter  *rate.Limiter
	lastLine map[string]time.Time // by caller, within callerPeriod
	latest   []api.SlowRequest    // the oldest first
	count    uint64               // of all slow requests
	omitted  int                  // slow requests since the last line
}

// New returns a log of the requests that take at least threshold, or nil if that is 0.
func New(node paxos.NodeID, threshold time.Duration, out *logrus.Entry) *Log {
	if threshold == 0 {
		return nil
	}
	return &Log{node: node, threshold: threshold, out: out, limiter: rate.NewLimiter(perSecond, perSecond),
		lastLine: map[string]time.Time{}}
}

// IsSlow reports whether a request of this duration must be passed to Record.
func (l *Log) IsSlow(took time.Duration) bool { return l != nil && took >= l.threshold }

// Record reports a slow request of a caller, which is a user or else a host. It calls describe only if the bounds on
// the rate allow a line.
func (l *Log) Record(caller string, s timing.Summary, describe func() (frontEnd string, _ auditlog.Entry)) {
	omitted, admitted := l.admit(caller)
	if !admitted {
		return
	}
	frontEnd, e := describe()
	r := api.SlowRequest{Time: time.Now().UTC(), Node: l.node, API: frontEnd, Caller: e.Caller, Address: e.Address,
		Verb: e.Verb, Keys: shownKeys(e.Keys), KeyCount: len(e.Keys), Received: s.Received, Sent: s.Sent,
		Took: s.Took.Milliseconds(), Turn: s.Spent[timing.Turn].Milliseconds(),
		Quorum: s.Spent[timing.Quorum].Milliseconds(), Learner: s.Spent[timing.Learner].Milliseconds(),
		Sending: s.Spent[timing.Sending].Milliseconds(), Cause: causeOf(s), Omitted: omitted}
	if e.Trace != nil {
		r.RequestID, r.Traceparent = e.RequestID, e.Traceparent
	}
	l.keep(r)
	fields := logrus.Fields{"api": r.API, "caller": r.Caller, "address": r.Address, "verb": r.Verb,
		"keys": strings.Join(r.Keys, " "), "received_bytes": r.Received, "sent_bytes": r.Sent, "took_ms": r.Took,
		"turn_ms": r.Turn, "quorum_ms": r.Quorum, "learner_ms": r.Learner, "sending_ms": r.Sending, "cause": r.Cause,
		"request_id": r.RequestID, "traceparent": r.Traceparent, "omitted": r.Omitted}
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" })
	l.out.WithFields(fields).Warn("slow request")
}

// admit counts a slow request, and reports whether it gets a line. omitted is how many before it got none.
func (l *Log) admit(caller string) (omitted int, admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.count++
	if now.Sub(l.lastLine[caller]) < callerPeriod || !l.limiter.AllowN(now, 1) {
		l.omitted++
		return 0, false
	}
	maps.DeleteFunc(l.lastLine, func(_ string, at time.Time) bool { return now.Sub(at) >= callerPeriod })
	omitted, l.omitted, l.lastLine[caller] = l.omitted, 0, now
	return omitted, true
}

func (l *Log) keep(r api.SlowRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latest = append(l.latest[max(len(l.latest)+1-Kept, 0):], r)
}

// Latest returns the requests that the node remembers, the oldest first.
func (l *Log) Latest() []api.SlowRequest {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.latest)
}

// Count returns the number of slow requests so far, with or without a line.
func (l *Log) Count() uint64 {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

// causeOf returns the name of the longest step, or "node" if more time has passed outside the steps.
func causeOf(s timing.Summary) string {
	longest := slices.Max(s.Spent[:])
	if s.Took-s.Spent.Total() > longest {
		return "node"
	}
	return timing.Step(slices.Index(s.Spent[:], longest)).String()
}

// shownKeys returns the first different keys as text. A prefix ends with *, and a range has the form FROM..END.
func shownKeys(keys []auditlog.Key) (shown []string) {
	clip := func(key string) string {
		if len(key) > maxKeyBytes {
			return human.Cell(key[:maxKeyBytes]) + "…"
		}
		return human.OptionalCell(key)
	}
	for _, k := range keys {
		text := clip(k.Key)
		if k.Prefix {
			text += "*"
		} else if k.End != "" {
			text += ".." + clip(k.End)
		}
		if len(shown) < maxKeys && !slices.Contains(shown, text) {
			shown = append(shown, text)
		}
	}
	return shown
}
