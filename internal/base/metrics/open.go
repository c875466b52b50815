package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// OpenCounts are counters by a label whose values are not all known at the start. A nil OpenCounts does nothing.
type OpenCounts struct {
	vec    *prometheus.CounterVec
	mu     sync.RWMutex
	counts map[string]*Count
}

// maxOpenCounts bounds the values of the label. Further ones are not counted.
const maxOpenCounts = 1024

// OpenCounts registers such counters. The counters of the given values are exported from the start.
func (s *Set) OpenCounts(name, help, label string, values ...string) *OpenCounts {
	opts := prometheus.CounterOpts{Name: name, Help: help, ConstLabels: s.labels}
	o := &OpenCounts{vec: prometheus.NewCounterVec(opts, []string{label}), counts: map[string]*Count{}}
	s.registry.MustRegister(o.vec)
	for _, value := range values {
		o.Of(value)
	}
	return o
}

// Of returns the counter of a value. It allocates only the first time.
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
	if len(o.counts) >= maxOpenCounts {
		return nil
	}
	if counter, err := o.vec.GetMetricWithLabelValues(value); err == nil {
		c = &Count{counter}
		o.counts[value] = c
	}
	return c
}
