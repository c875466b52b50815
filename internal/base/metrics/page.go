package metrics

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Page answers scrapes.
type Page struct{ gatherer prometheus.Gatherer }

// ServeHTTP implements http.Handler.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	promhttp.HandlerFor(p.gatherer, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// Machine returns a page with the Go runtime, the process, and the sets of the nodes that run at each scrape.
func Machine(sets func() []*Set) *Page {
	process := prometheus.NewRegistry()
	showProcess(process)
	return &Page{prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		all := prometheus.Gatherers{process}
		for _, s := range sets() {
			all = append(all, s.registry)
		}
		return all.Gather()
	})}
}

// With returns a page with the metrics of p and of other. It also repeats each metric of p that has an alias under that
// name, without labels. Such a metric must have only one series.
func (p *Page) With(other *Page, aliases map[string]string) *Page {
	aliased := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := p.gatherer.Gather()
		for _, f := range families {
			if alias, has := aliases[f.GetName()]; has {
				one := f.Metric[0]
				families = append(families, &dto.MetricFamily{Name: &alias, Help: f.Help, Type: f.Type,
					Metric: []*dto.Metric{{Gauge: one.Gauge, Counter: one.Counter, Histogram: one.Histogram}}})
			}
		}
		return families, err
	})
	return &Page{prometheus.Gatherers{aliased, other.gatherer}}
}
