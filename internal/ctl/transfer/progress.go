package transfer

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/ctl/cli"
)

// progress is a progress bar. It shows only on a terminal.
type progress struct {
	total int
	done  atomic.Int64
	begun time.Time
	end   func() // clears the line; it may be called again
}

const (
	progressEvery = 200 * time.Millisecond
	progressBar   = 24 // columns
)

// startProgress starts a progress bar for total keys, unless quiet is set.
func startProgress(pr *cli.Printer, total int, quiet bool) *progress {
	p := &progress{total: total, begun: time.Now(), end: func() {}}
	if quiet || pr.Format == "json" || !cli.IsTerminal(pr.Err) {
		return p
	}
	over, cleared := make(chan struct{}), make(chan struct{})
	p.end = sync.OnceFunc(func() { close(over); <-cleared })
	go func() {
		defer close(cleared)
		ticker := time.NewTicker(progressEvery)
		defer ticker.Stop()
		for {
			select {
			case <-over:
				fmt.Fprint(pr.Err, "\r\x1b[K")
				return
			case <-ticker.C:
				fmt.Fprint(pr.Err, "\r\x1b[K"+p.line(time.Since(p.begun)))
			}
		}
	}()
	return p
}

func (p *progress) add(keys int) { p.done.Add(int64(keys)) }

func (p *progress) line(passed time.Duration) string {
	done := int(p.done.Load())
	part := 1.0
	if p.total > 0 {
		part = min(float64(done)/float64(p.total), 1)
	}
	filled := int(part * progressBar)
	rate := float64(done) / passed.Seconds()
	text := fmt.Sprintf("[%s%s] %3.0f%%  %d of %d keys  %.0f/s",
		strings.Repeat("=", filled), strings.Repeat(" ", progressBar-filled),
		100*part, done, p.total, rate)
	if done > 0 && done < p.total {
		left := time.Duration(float64(p.total-done) / rate * float64(time.Second))
		text += fmt.Sprintf("  %v left", max(left, time.Second).Round(time.Second))
	}
	return text
}

func perSecond(keys int, took time.Duration) float64 {
	if took <= 0 {
		return 0
	}
	return float64(int(float64(keys) / took.Seconds()))
}
