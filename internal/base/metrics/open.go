package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// OpenCounts is a set of counters, one for each value of a label. Unlike Set.Counts, it accepts new label values at any
// time. A nil OpenCounts does nothing.
type OpenCounts struct {
	vec    *prometheus.CounterVec
	mu     sync.RWMutex
	counts map[string]*Count
}

// maxLabelValues limits the number of label values. Further values are not counted.
const maxLabelValues = 1024

// OpenCounts registers a new OpenCounts. The counters of the given values are exported from the start.
func (s *Set) OpenCounts(name, help, label string, values ...string) *OpenCounts {
	opts := prometheus.CounterOpts{Name: name, Help: help, ConstLabels: s.labels}
	o := &OpenCounts{vec: prometheus.NewCounterVec(opts, []string{label}), counts: map[string]*Count{}}
	s.registry.MustRegister(o.vec)
	for _, value := range values {
		o.Of(value)
	}
	return o
}

// Of returns the counter for a label value, or nil if the value is not counted. It allocates only on the value's first
// use.
func (o *OpenCounts) Of(value string) *Count {
	if o == nil || value == "" {
		return nil
	}
	o.mu.RLock()
	c := o.counts[value]
	o.mu.RUnlock()
	if c != nil {
		return c
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.counts) >= maxLabelValues {
		return nil
	}
	if counter, err := o.vec.GetMetricWithLabelValues(value); err == nil {
		c = &Count{counter}
		o.counts[value] = c
	}
	return c
}
