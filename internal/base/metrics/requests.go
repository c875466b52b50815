package metrics

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Requests counts HTTP requests and their durations. A nil Requests does nothing.
type Requests struct {
	count    *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

// Requests registers the HTTP metrics. count names the counter of requests, and took the histogram of their durations.
func (s *Set) Requests(count, countHelp, took, tookHelp string) *Requests {
	r := &Requests{
		count: prometheus.NewCounterVec(prometheus.CounterOpts{Name: count, Help: countHelp, ConstLabels: s.labels},
			[]string{"method", "route", "class"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: took, Help: tookHelp, ConstLabels: s.labels,
			Buckets: Slow}, []string{"method", "route"}),
	}
	s.registry.MustRegister(r.count, r.duration)
	return r
}

// Route records the requests for one method of one route. It creates its series on first use and caches them, because
// most routes of most nodes never get a request.
type Route struct {
	requests      *Requests
	method, route string
	classes       [6]atomic.Pointer[Count] // by the first digit of the status
	once          sync.Once
	duration      *Histogram
}

// Route returns the recorder for a method and a route.
func (r *Requests) Route(method, route string) *Route {
	if r == nil {
		return nil
	}
	return &Route{requests: r, method: method, route: route}
}

var classNames = [...]string{"other", "1xx", "2xx", "3xx", "4xx", "5xx"}

// Answered records a response. The duration of a stream is not recorded, because it only shows how long the caller
// listened.
func (r *Route) Answered(status int, took time.Duration, stream bool) {
	if r == nil {
		return
	}
	class := status / 100
	if class < 1 || class >= len(r.classes) {
		class = 0
	}
	count := r.classes[class].Load()
	if count == nil {
		count = &Count{r.requests.count.WithLabelValues(r.method, r.route, classNames[class])}
		r.classes[class].Store(count)
	}
	count.Add(1)
	if stream {
		return
	}
	r.once.Do(func() { r.duration = &Histogram{r.requests.duration.WithLabelValues(r.method, r.route)} })
	r.duration.Took(took)
}
