package httpbase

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

// faultEvery is the least time between two log lines about one kind of fault, which often hits every request.
const faultEvery = 10 * time.Second

// Faults counts the failures of HTTP itself, and logs them at a limited rate.
type Faults struct {
	Log             *logrus.Entry
	Panics, Accepts *metrics.Count
	Handshakes      [len(tlsnet.Causes)]*metrics.Count

	panicked, failed limitedLog
	refused          [len(tlsnet.Causes)]limitedLog // one each, or a port scanner would hide an expired certificate
	others           limitedLog                     // other reports of net/http
}

// limitedLog allows one line, and then none for faultEvery.
type limitedLog struct {
	mu      sync.Mutex
	next    time.Time
	skipped int
}

// pass reports whether a line may be written. If so, more says how many were skipped before it.
func (l *limitedLog) pass(now time.Time) (more string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Before(l.next) {
		l.skipped++
		return "", false
	}
	if l.skipped > 0 {
		more = fmt.Sprintf(" (and %d more since the last such line)", l.skipped)
	}
	l.next, l.skipped = now.Add(faultEvery), 0
	return more, true
}

func (f *Faults) panic(text string) {
	f.Panics.Add(1)
	if more, ok := f.panicked.pass(time.Now()); ok {
		f.Log.Errorf("a request ended without an answer because of a bug%s: %s", more, text)
	}
}

// AcceptFailed records why a connection could not be accepted.
func (f *Faults) AcceptFailed(err error) {
	f.Accepts.Add(1)
	if more, ok := f.failed.pass(time.Now()); ok {
		f.Log.Errorf("connections cannot be accepted%s: %v; if too many files are open, "+
			"raise the limit (ulimit -n) or lower --max-connections", more, err)
	}
}

// HandshakeFailed records why a TLS handshake failed.
func (f *Faults) HandshakeFailed(err error) {
	cause := slices.Index(tlsnet.Causes[:], tlsnet.CauseOf(err))
	f.Handshakes[cause].Add(1)
	if more, ok := f.refused[cause].pass(time.Now()); ok {
		f.Log.Warnf("a connection was refused%s: %v", more, err)
	}
}

// Write implements io.Writer, for what net/http reports.
func (f *Faults) Write(b []byte) (int, error) {
	text := strings.TrimSpace(string(b))
	if strings.HasPrefix(text, "http: panic serving") {
		f.panic(text)
	} else if more, ok := f.others.pass(time.Now()); ok {
		f.Log.Warnf("net/http reports%s: %s", more, text)
	}
	return len(b), nil
}

// Logger returns an ErrorLog for http.Server.
func (f *Faults) Logger() *stdlog.Logger { return stdlog.New(f, "", 0) }
