package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Calls counts gRPC calls under the names and labels that gRPC's Prometheus middleware uses.
type Calls struct {
	started, handled *prometheus.CounterVec
	duration         *prometheus.HistogramVec
}

// Calls makes the metrics of a gRPC server.
func (s *Set) Calls() *Calls {
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	c := &Calls{
		started: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_started_total",
			Help: "Calls that were begun."}, labels),
		handled: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_handled_total",
			Help: "Calls that have ended, by their code."}, append(labels, "grpc_code")),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "grpc_server_handling_seconds",
			Help: "How long calls took.", Buckets: prometheus.DefBuckets}, labels),
	}
	s.registry.MustRegister(c.started, c.handled, c.duration)
	return c
}

// Method counts the calls of one method.
type Method struct {
	started, succeeded prometheus.Counter
	handled            *prometheus.CounterVec     // by code
	duration           func() prometheus.Observer // made at the first call, because it has many series
}

const codeOK = "OK"

// Method returns the counts of a method. kind is unary, client_stream, server_stream or bidi_stream.
func (c *Calls) Method(kind, service, method string) *Method {
	labels := prometheus.Labels{"grpc_type": kind, "grpc_service": service, "grpc_method": method}
	handled := c.handled.MustCurryWith(labels)
	return &Method{started: c.started.With(labels), succeeded: handled.WithLabelValues(codeOK), handled: handled,
		duration: sync.OnceValue(func() prometheus.Observer { return c.duration.With(labels) })}
}

// Start counts a call that begins.
func (m *Method) Start() { m.started.Inc() }

// End counts a call that has ended with a code, such as OK.
func (m *Method) End(code string, took time.Duration) {
	if code == codeOK {
		m.succeeded.Inc()
	} else {
		m.handled.WithLabelValues(code).Inc()
	}
	m.duration().Observe(took.Seconds())
}
