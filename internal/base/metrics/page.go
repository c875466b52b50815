package metrics

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Page is the HTTP handler of /metrics.
type Page struct{ gatherer prometheus.Gatherer }

// ServeHTTP implements http.Handler.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	promhttp.HandlerFor(p.gatherer, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// Machine returns the page of a process that runs several nodes. It has the metrics of the Go runtime, of the process,
// and of the sets that sets returns at each scrape.
func Machine(sets func() []*Set) *Page {
	process := prometheus.NewRegistry()
	registerProcess(process)
	return &Page{prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		all := prometheus.Gatherers{process}
		for _, s := range sets() {
			all = append(all, s.registry)
		}
		return all.Gather()
	})}
}

// With returns a page with the metrics of p and of other. aliases maps the names of some of p's metrics to second
// names, under which they are exported again without labels. Such a metric must have only one series.
func (p *Page) With(other *Page, aliases map[string]string) *Page {
	aliased := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := p.gatherer.Gather()
		for _, f := range families {
			if alias, has := aliases[f.GetName()]; has {
				series := f.Metric[0]
				families = append(families, &dto.MetricFamily{Name: &alias, Help: f.Help, Type: f.Type,
					Metric: []*dto.Metric{{Gauge: series.Gauge, Counter: series.Counter, Histogram: series.Histogram}}})
			}
		}
		return families, err
	})
	return &Page{prometheus.Gatherers{aliased, other.gatherer}}
}
