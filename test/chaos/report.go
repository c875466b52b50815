//go:build linux

package chaos

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// report collects failures, and logs progress.
type report struct {
	Logf func(format string, args ...any)

	mu       sync.Mutex
	findings []string

	// These count the successes so far, to show whether the store still answers.
	reads, writes atomic.Int64
}

// maxFindings is how many findings are kept, because one wrong response causes many.
const maxFindings = 100

// Errorf records a failure.
func (r *report) Errorf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.mu.Lock()
	if len(r.findings) < maxFindings {
		r.findings = append(r.findings, text)
	}
	r.mu.Unlock()
	r.Logf("WRONG: %s", text)
}

func (r *report) allFindings() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.findings
}
