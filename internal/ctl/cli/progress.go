package cli

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Progress shows how many keys are done: as a bar on a terminal, and otherwise as a line now and then.
type Progress struct {
	End func() // clears the bar; it may be called again

	verb  string
	total int
	done  atomic.Int64
	begun time.Time

	lines *Printer // nil unless progress is shown as lines
	mu    sync.Mutex
	told  time.Time
}

const (
	progressEvery     = 200 * time.Millisecond
	progressLineEvery = 5 * time.Second
	progressBar       = 24 // columns
)

// StartProgress starts to show the progress of total keys, unless the output is JSON. verb says what is done to them.
func (pr *Printer) StartProgress(verb string, total int) *Progress {
	p := &Progress{verb: verb, total: total, begun: time.Now(), told: time.Now(), End: func() {}}
	if pr.Format == "json" {
		return p
	} else if !IsTerminal(pr.Err) {
		p.lines = pr
		return p
	}
	over, cleared := make(chan struct{}), make(chan struct{})
	p.End = sync.OnceFunc(func() { close(over); <-cleared })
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

// Add counts keys that are done. Any goroutine may call it.
func (p *Progress) Add(keys int) {
	if p.done.Add(int64(keys)); p.lines == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.told) >= progressLineEvery {
		p.told = time.Now()
		fmt.Fprintln(p.lines.Err, p.line(time.Since(p.begun)))
	}
}

func (p *Progress) line(passed time.Duration) string {
	done := int(p.done.Load())
	part := 1.0
	if p.total > 0 {
		part = min(float64(done)/float64(p.total), 1)
	}
	filled := int(part * progressBar)
	rate := float64(done) / passed.Seconds()
	text := fmt.Sprintf("[%s%s] %3.0f%%  %d of %d keys %s  %.0f/s",
		strings.Repeat("=", filled), strings.Repeat(" ", progressBar-filled),
		100*part, done, p.total, p.verb, rate)
	if done > 0 && done < p.total {
		left := time.Duration(float64(p.total-done) / rate * float64(time.Second))
		text += fmt.Sprintf("  %v left", max(left, time.Second).Round(time.Second))
	}
	return text
}
