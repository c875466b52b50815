// Package metrics builds a node's /metrics page. Most metrics are read from the node's own state at each scrape. Events
// that must be measured as they happen go into counters and histograms whose labels are resolved in advance, so that
// recording formats and allocates nothing.
//
// It wraps the Prometheus library and knows nothing about Paxos. internal/service defines what is measured.
package metrics

import (
	"maps"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// Set holds the metrics of one node.
type Set struct {
	registry *prometheus.Registry
	labels   prometheus.Labels
	direct   *Group
	groups   []*Group
}

// New returns a set whose metrics are labelled with the node's id and role. It includes the metrics of the Go runtime
// and the process.
func New(node, role string) *Set {
	s := NewOfMachine(node, role)
	registerProcess(s.registry)
	return s
}

// NewOfMachine is like New, for a node that shares its process. It omits the runtime and the process, which Machine
// exports.
func NewOfMachine(node, role string) *Set {
	s := NewUnlabelled()
	s.labels = prometheus.Labels{"node": node, "role": role}
	return s
}

// NewUnlabelled returns a set without node labels, for metrics that use another system's names.
func NewUnlabelled() *Set {
	s := &Set{registry: prometheus.NewRegistry()}
	s.direct = s.Group(nil)
	return s
}

func registerProcess(r *prometheus.Registry) {
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
}

// Counter exports a number that only grows. read may be called from any goroutine.
func (s *Set) Counter(name, help string, read func() float64) { s.direct.Counter(name, help, read) }

// Gauge exports a number that goes up and down. read may be called from any goroutine.
func (s *Set) Gauge(name, help string, read func() float64) { s.direct.Gauge(name, help, read) }

// Counters exports a counter for each value of a label.
func (s *Set) Counters(name, help, label string, read func(emit Emit)) {
	s.direct.Counters(name, help, label, read)
}

// Gauges exports a gauge for each value of a label.
func (s *Set) Gauges(name, help, label string, read func(emit Emit)) {
	s.direct.Gauges(name, help, label, read)
}

// Info exports facts about the node, as the labels of a gauge that is always 1.
func (s *Set) Info(name, help string, labels map[string]string) {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: s.mergeLabels(labels)})
	g.Set(1)
	s.registry.MustRegister(g)
}

func (s *Set) mergeLabels(extra map[string]string) prometheus.Labels {
	labels := prometheus.Labels{}
	for _, list := range []map[string]string{s.labels, extra} {
		maps.Copy(labels, list)
	}
	return labels
}

// Count counts events. It is safe for concurrent use. A nil Count does nothing.
type Count struct{ counter prometheus.Counter }

// Add increases the count by n.
func (c *Count) Add(n int) {
	if c != nil {
		c.counter.Add(float64(n))
	}
}

// Count makes a counter.
func (s *Set) Count(name, help string) *Count {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: s.labels})
	s.registry.MustRegister(c)
	return &Count{c}
}

// Counts returns a counter for each of the label's values. No values can be added later.
func (s *Set) Counts(name, help, label string, values ...string) []*Count {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: s.labels}, []string{label})
	s.registry.MustRegister(vec)
	list := make([]*Count, len(values))
	for i, value := range values {
		list[i] = &Count{vec.WithLabelValues(value)}
	}
	return list
}

// Histogram records a distribution. It is safe for concurrent use. A nil Histogram does nothing.
type Histogram struct{ observer prometheus.Observer }

// Observe records a number.
func (h *Histogram) Observe(n int) {
	if h != nil {
		h.observer.Observe(float64(n))
	}
}

// Took records a duration, in seconds.
func (h *Histogram) Took(d time.Duration) {
	if h != nil {
		h.observer.Observe(d.Seconds())
	}
}

// Bucket bounds for histograms. Quick is for network and disk latencies within a data centre, Slow for the times that
// users wait, and Many for counts.
var (
	Quick = []float64{.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}
	Slow  = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}
	Many  = []float64{0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096}
)

// Histogram makes a histogram with these upper bounds.
func (s *Set) Histogram(name, help string, bounds []float64) *Histogram {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, ConstLabels: s.labels, Buckets: bounds})
	s.registry.MustRegister(h)
	return &Histogram{h}
}

// Handler returns the set's page. Call it after all metrics have been added to the groups.
func (s *Set) Handler() *Page {
	for _, g := range s.groups {
		s.registry.MustRegister(g)
	}
	s.groups = nil
	return &Page{s.registry}
}
