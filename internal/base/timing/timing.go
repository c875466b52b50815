// Package timing records where the time of one request goes. It does not decide whether a request was slow, and logs
// nothing: internal/store/slowlog does that. A front end attaches a Request to the request's budget.Ticket.
package timing

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Step is a stage in which a request can spend time.
type Step int

// The steps.
const (
	Turn    Step = iota // it waits for the budget, behind other requests, or because of a quota
	Quorum              // a write is not chosen yet, or the acceptors have not confirmed a read
	Learner             // a learner applies the write, reads the keys, or checks a password
	Sending             // the request's body or its answer is on the way
	steps
)

var stepNames = [steps]string{"turn", "quorum", "learner", "sending"}

func (s Step) String() string { return stepNames[s] }

// Durations has the time of each step.
type Durations [steps]time.Duration

// Total returns the time of all steps.
func (d Durations) Total() time.Duration { return d[Turn] + d[Quorum] + d[Learner] + d[Sending] }

// Header is the header in which a learner reports its steps to a client service (W3C, Server Timing).
const Header = "Server-Timing"

// String returns the value of Header.
func (d Durations) String() string {
	return fmt.Sprintf("%v;dur=%d, %v;dur=%d", Turn, d[Turn].Milliseconds(), Quorum, d[Quorum].Milliseconds())
}

// Parse is the inverse of Durations.String. It ignores what it cannot read.
func Parse(header string) (d Durations) {
	for metric := range strings.SplitSeq(header, ", ") {
		name, value, _ := strings.Cut(metric, ";dur=")
		for step := range steps {
			if name == step.String() {
				ms, _ := strconv.ParseUint(value, 10, 32)
				d[step] = time.Duration(ms) * time.Millisecond
			}
		}
	}
	return d
}

// Summary is what is known of a request.
type Summary struct {
	Took           time.Duration // includes the time outside the steps
	Spent          Durations
	Received, Sent int64 // bytes of the request's body, and of its answer
	// Command is the body of the last command that the request has submitted, and Query the last query that it has
	// asked. They say which keys the request concerns.
	Command []byte
	Query   any
}

// Request times one request. Its methods may be called concurrently, and do nothing on a nil Request.
type Request struct {
	mu      sync.Mutex
	begun   time.Duration // since epoch
	summary Summary
}

// epoch lets the package read only the monotonic clock, which costs half as much as time.Now.
var epoch = time.Now()

// Restart forgets the time so far. Call it when the request begins, and after each wait that its caller has asked for.
func (r *Request) Restart() {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.begun, r.summary.Spent = time.Since(epoch), Durations{}
	}
}

// Add adds times that were measured elsewhere.
func (r *Request) Add(d Durations) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		for step := range d {
			r.summary.Spent[step] += d[step]
		}
	}
}

// AddBytes counts bytes of the request's body, and of its answer.
func (r *Request) AddBytes(received, sent int) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.summary.Received += int64(received)
		r.summary.Sent += int64(sent)
	}
}

// SetSubject sets Summary.Command and Summary.Query.
func (r *Request) SetSubject(command []byte, query any) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.summary.Command, r.summary.Query = command, query
	}
}

// Summary returns what is known so far.
func (r *Request) Summary() (s Summary) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		s = r.summary
		s.Took = time.Since(epoch) - r.begun
	}
	return s
}

// Span is a running measurement. Spans may be nested: an outer span leaves out what is recorded while it runs.
type Span struct {
	request *Request
	// unrecorded is the time since epoch at which the span began, less the time that the request had recorded by then.
	unrecorded time.Duration
}

// Begin begins a span:
//
//	defer r.Begin().End(timing.Quorum)
func (r *Request) Begin() Span {
	if r == nil {
		return Span{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return Span{r, time.Since(epoch) - r.summary.Spent.Total()}
}

// End adds the span's own time to a step. No Restart may lie within the span.
func (s Span) End(step Step) {
	if r := s.request; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.summary.Spent[step] += max(time.Since(epoch)-r.summary.Spent.Total()-s.unrecorded, 0)
	}
}
