package httpio

import (
	"fmt"
	stdlog "log"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/metrics"
	"paxos/internal/security/tlsnet"
)

// faultLogInterval is the minimum time between two log lines about one kind of fault, which often hits every request.
const faultLogInterval = 10 * time.Second

// Faults counts the failures of HTTP itself, and logs them at a limited rate.
type Faults struct {
	Log             *logrus.Entry
	Panics, Accepts *metrics.Count
	Handshakes      [len(tlsnet.Causes)]*metrics.Count

	panicLog, acceptLog limitedLog
	handshakeLogs       [len(tlsnet.Causes)]limitedLog // one per cause, or a port scan could hide other failures
	otherLog            limitedLog                     // other reports of net/http
}

// limitedLog allows one line, and then none for faultLogInterval.
type limitedLog struct {
	mu      sync.Mutex
	next    time.Time
	skipped int
}

// allow reports whether a line may be written. If so, more is a suffix that says how many lines were skipped, or "".
func (l *limitedLog) allow(now time.Time) (more string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Before(l.next) {
		l.skipped++
		return "", false
	}
	if l.skipped > 0 {
		more = fmt.Sprintf(" (and %d more since the last such line)", l.skipped)
	}
	l.next, l.skipped = now.Add(faultLogInterval), 0
	return more, true
}

func (f *Faults) recordPanic(text string) {
	f.Panics.Add(1)
	if more, ok := f.panicLog.allow(time.Now()); ok {
		f.Log.Errorf("a request ended without an answer because of a bug%s: %s", more, text)
	}
}

// AcceptFailed records why a connection could not be accepted.
func (f *Faults) AcceptFailed(err error) {
	f.Accepts.Add(1)
	if more, ok := f.acceptLog.allow(time.Now()); ok {
		f.Log.Errorf("connections cannot be accepted%s: %v; if too many files are open, "+
			"raise the limit (ulimit -n) or lower --max-connections", more, err)
	}
}

// HandshakeFailed records why a TLS handshake failed.
func (f *Faults) HandshakeFailed(err error) {
	cause := slices.Index(tlsnet.Causes[:], tlsnet.CauseOf(err))
	f.Handshakes[cause].Add(1)
	if more, ok := f.handshakeLogs[cause].allow(time.Now()); ok {
		f.Log.Warnf("a connection was refused%s: %v", more, err)
	}
}

// Write implements io.Writer. It receives net/http's error log.
func (f *Faults) Write(b []byte) (int, error) {
	text := strings.TrimSpace(string(b))
	if strings.HasPrefix(text, "http: panic serving") {
		f.recordPanic(text)
	} else if more, ok := f.otherLog.allow(time.Now()); ok {
		f.Log.Warnf("net/http reports%s: %s", more, text)
	}
	return len(b), nil
}

// Logger returns an ErrorLog for http.Server.
func (f *Faults) Logger() *stdlog.Logger { return stdlog.New(f, "", 0) }
