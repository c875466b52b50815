package manifests

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/util/annotations"
)

// seriesStore is an in-memory storage for Prometheus' engine.
type seriesStore struct {
	storage.Querier // nil; for the methods that are never called
	series          []storage.Series
}

// newSeriesStore puts the series of several clusters into one store. The map's keys are the labels that tell the
// clusters apart.
func newSeriesStore(t *testing.T, clusters map[string]clusterMetrics) *seriesStore {
	t.Helper()
	s := &seriesStore{Querier: storage.NoopQuerier()}
	for clusterLabels, m := range clusters {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			metric, err := parser.NewParser(parser.Options{}).ParseMetric(strings.Replace(name, "{",
				"{"+clusterLabels+",", 1))
			if err != nil {
				t.Fatal(err)
			}
			var list []chunks.Sample
			for i, c := 0, m[name]; i <= c.minutes; i++ {
				list = append(list, sample{int64(i) * time.Minute.Milliseconds(), c.first + float64(i)*c.perMinute})
			}
			s.series = append(s.series, storage.NewListSeries(metric, list))
		}
	}
	return s
}

// Select returns the series that fit all matchers. The engine filters by time.
func (s *seriesStore) Select(_ context.Context, _ bool, _ *storage.SelectHints,
	matchers ...*labels.Matcher) storage.SeriesSet {
	found := &seriesSet{}
	for _, series := range s.series {
		if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool {
			return !m.Matches(series.Labels().Get(m.Name))
		}) {
			found.series = append(found.series, series)
		}
	}
	return found
}

// seriesSet is a set of series that can be iterated once.
type seriesSet struct {
	series []storage.Series
	next   int
}

func (s *seriesSet) Next() bool                        { s.next++; return s.next <= len(s.series) }
func (s *seriesSet) At() storage.Series                { return s.series[s.next-1] }
func (s *seriesSet) Err() error                        { return nil }
func (s *seriesSet) Warnings() annotations.Annotations { return nil }

// sample is a value with its time in milliseconds.
type sample struct {
	at    int64
	value float64
}

func (s sample) T() int64                      { return s.at }
func (s sample) ST() int64                     { return 0 }
func (s sample) F() float64                    { return s.value }
func (s sample) H() *histogram.Histogram       { return nil }
func (s sample) FH() *histogram.FloatHistogram { return nil }
func (s sample) Type() chunkenc.ValueType      { return chunkenc.ValFloat }
func (s sample) Copy() chunks.Sample           { return s }
