package metrics

import "github.com/prometheus/client_golang/prometheus"

// Emit reports the number n for one value of a label.
type Emit func(value string, n float64)

// Group is a set of metrics that are read together, once per scrape. If that read fails, the scrape omits them all: a
// stale number is worse than none.
type Group struct {
	set          *Set
	schedule     func(read func()) error // nil if any goroutine may read the metrics
	prepare      []func()
	answeredDesc *prometheus.Desc // nil unless Answered was called
	members      []groupMetric
}

// groupMetric is one metric of a Group.
type groupMetric struct {
	desc       *prometheus.Desc
	kind       prometheus.ValueType
	read       func(emit Emit)
	unlabelled bool // it has only the labels of the set
}

// Group adds a group to the set. At each scrape, schedule must run read on a goroutine that may read the metrics, or
// return an error. After an error read may still run later, and its result is discarded.
func (s *Set) Group(schedule func(read func()) error) *Group {
	g := &Group{set: s, schedule: schedule}
	s.groups = append(s.groups, g)
	return g
}

// First registers a function that runs at each scrape, before the group's metrics are read.
func (g *Group) First(prepare func()) { g.prepare = append(g.prepare, prepare) }

// Answered adds a gauge that is 1 if the group could be read, and 0 otherwise.
func (g *Group) Answered(name, help string) {
	g.answeredDesc = prometheus.NewDesc(name, help, nil, g.set.labels)
}

// Counter adds a number that only grows. Unlike in Set.Counter, read runs on the goroutine that the group's schedule
// picks. The same holds for Gauge, Counters and Gauges.
func (g *Group) Counter(name, help string, read func() float64) {
	g.addUnlabelled(prometheus.CounterValue, name, help, read)
}

// Gauge adds a number that goes up and down.
func (g *Group) Gauge(name, help string, read func() float64) {
	g.addUnlabelled(prometheus.GaugeValue, name, help, read)
}

// Counters adds a counter for each value of a label.
func (g *Group) Counters(name, help, label string, read func(emit Emit)) {
	g.addLabelled(prometheus.CounterValue, name, help, label, read)
}

// Gauges adds a gauge for each value of a label.
func (g *Group) Gauges(name, help, label string, read func(emit Emit)) {
	g.addLabelled(prometheus.GaugeValue, name, help, label, read)
}

func (g *Group) addUnlabelled(kind prometheus.ValueType, name, help string, read func() float64) {
	g.members = append(g.members, groupMetric{prometheus.NewDesc(name, help, nil, g.set.labels), kind,
		func(emit Emit) { emit("", read()) }, true})
}

func (g *Group) addLabelled(kind prometheus.ValueType, name, help, label string, read func(emit Emit)) {
	g.members = append(g.members, groupMetric{prometheus.NewDesc(name, help, []string{label}, g.set.labels), kind, read,
		false})
}

// Describe implements prometheus.Collector.
func (g *Group) Describe(descs chan<- *prometheus.Desc) {
	for _, m := range g.members {
		descs <- m.desc
	}
	if g.answeredDesc != nil {
		descs <- g.answeredDesc
	}
}

// Collect implements prometheus.Collector.
func (g *Group) Collect(metrics chan<- prometheus.Metric) {
	// Each scrape has its own list, so a read that runs too late cannot affect another scrape.
	var list []prometheus.Metric
	var err error
	if g.schedule == nil {
		list = g.readAll()
	} else {
		err = g.schedule(func() { list = g.readAll() })
	}
	if g.answeredDesc != nil {
		answered := 1.0
		if err != nil {
			answered = 0
		}
		metrics <- prometheus.MustNewConstMetric(g.answeredDesc, prometheus.GaugeValue, answered)
	}
	if err != nil {
		return
	}
	for _, m := range list {
		metrics <- m
	}
}

// readAll reads all metrics of the group into a list, so it never blocks on the scraper.
func (g *Group) readAll() []prometheus.Metric {
	for _, prepare := range g.prepare {
		prepare()
	}
	list := make([]prometheus.Metric, 0, len(g.members))
	for _, s := range g.members {
		s.read(func(value string, n float64) {
			if s.unlabelled {
				list = append(list, prometheus.MustNewConstMetric(s.desc, s.kind, n))
			} else {
				list = append(list, prometheus.MustNewConstMetric(s.desc, s.kind, n, value))
			}
		})
	}
	return list
}

// Bool returns 1 for true, and 0 for false.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
