package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
)

// dialTimeout limits the opening of a connection to a bucket.
const dialTimeout = 10 * time.Second

// s3Flag adds the flag --s3-endpoint, and makes s3 dial through pr's network and print a note while it waits.
func s3Flag(cmd *cobra.Command, pr *cli.Printer, s3 *backups.S3) {
	s3.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		return pr.Network.Dial(ctx, address, dialTimeout)
	}
	s3.Waiting = (&waitReporter{every: time.Second, note: func(text string) { pr.Inform("%s", text) }}).add
	cmd.Flags().StringVar(&s3.Endpoint, "s3-endpoint", "",
		"URL of the S3-compatible store ($AWS_ENDPOINT_URL; default: Amazon's)")
}

// s3TimeoutFlag is for a command that has no other --timeout.
func s3TimeoutFlag(cmd *cobra.Command, s3 *backups.S3) {
	cmd.Flags().DurationVar(&s3.Timeout, "timeout", 0, "time limit of each request to a bucket (default: 5m)")
}

// waitReporter prints why requests to a bucket take long. Its methods may be called concurrently.
type waitReporter struct {
	every time.Duration // the least time between two notes
	note  func(string)

	mu                    sync.Mutex
	lastNoteAt, problemAt time.Time
	problem               string
}

// add is the callback for backups.S3.Waiting.
func (w *waitReporter) add(waited time.Duration, last error) {
	text := fmt.Sprintf("waiting for the bucket for %v", waited)
	if e, ok := errors.AsType[*backups.SourceError](last); ok {
		text = fmt.Sprintf("waiting for %s for %v: %v", e.Source, waited, e.Err)
	} else if last != nil {
		text += ": " + last.Error()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if last != nil || waited >= time.Minute { // a large upload may simply take that long
		w.problem, w.problemAt = text, time.Now()
	}
	if time.Since(w.lastNoteAt) >= w.every {
		w.lastNoteAt = time.Now()
		w.note(text)
	}
}

// current describes the problem of a request that is probably still waiting, or returns "".
func (w *waitReporter) current() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.problemAt) > 10*time.Second {
		return ""
	}
	return w.problem
}
