// Package logging creates the operator's log with logrus, as text on a terminal and as JSON otherwise. The log is for
// rare events (start, stop, an unreachable peer, a reason not to vote), and is never written on the hot path. Protocol
// events go to a separate log, which internal/node keeps and serves at /view-logs.
package logging

import (
	"io"
	"os"

	"github.com/sirupsen/logrus"
	"golang.org/x/term"
)

// New returns a logger that writes to w. level and format are the values of the log flags.
func New(w io.Writer, level, format string, node string) (*logrus.Entry, error) {
	log := logrus.New()
	log.SetOutput(w)
	parsed, err := logrus.ParseLevel(level)
	if err != nil {
		return nil, err
	}
	log.SetLevel(parsed)
	if format == "json" || format == "auto" && !isTerminal(w) {
		log.SetFormatter(&logrus.JSONFormatter{TimestampFormat: "2006-01-02T15:04:05.000Z07:00"})
	} else {
		log.SetFormatter(&logrus.TextFormatter{FullTimestamp: true, TimestampFormat: "15:04:05.000"})
	}
	return log.WithField("node", node), nil
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
