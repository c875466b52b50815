//go:build full

package metrics_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// fourNodes is a cluster with one node of each role.
type fourNodes struct {
	*testcluster.Cluster
	acceptor, proposer, learner, client *testcluster.Host
}

// withFourNodes runs a test on nodes that are not initialised yet.
func withFourNodes(t *testing.T, test func(*testing.T, *fourNodes)) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(), Stopped: true,
		Flags: []string{"--consul-listen=", "--dns-listen="}} // the catalog's own reads would be counted
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		c.Start()
		test(t, &fourNodes{c, c.Host("acceptor1"), c.Host("proposer1"), c.Host("learner1"), c.Host("client1")})
	})
}

// family is one metric as a scrape shows it.
type family struct {
	name, kind, help string
	samples          map[string]float64 // by name and labels
	labels           map[string]bool
}

var samplePattern = regexp.MustCompile(`^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)$`)
var labelPattern = regexp.MustCompile(`([a-zA-Z_][a-zA-Z0-9_]*)="(?:[^"\\]|\\.)*"`)

// scrape returns a node's own metrics, by name.
func scrape(t testing.TB, n *testcluster.Host) map[string]*family {
	t.Helper()
	page := n.Do(n.Role, "GET /metrics", "")
	testutil.Must(t, page.Err())
	return parseScrape(t, page.Body)
}

// parseScrape parses the paxos_ metrics of a page in Prometheus's text format.
func parseScrape(t testing.TB, text string) map[string]*family {
	t.Helper()
	families := map[string]*family{}
	familyOf := func(name string) *family {
		if families[name] == nil {
			families[name] = &family{name: name, samples: map[string]float64{}, labels: map[string]bool{}}
		}
		return families[name]
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		words := strings.SplitN(line, " ", 4)
		switch {
		case strings.HasPrefix(line, "# HELP paxos_"):
			familyOf(words[2]).help = words[3]
		case strings.HasPrefix(line, "# TYPE paxos_"):
			familyOf(words[2]).kind = words[3]
		case strings.HasPrefix(line, "paxos_"):
			m := samplePattern.FindStringSubmatch(line)
			if m == nil {
				t.Fatalf("%q is not a sample", line)
			}
			value, err := strconv.ParseFloat(m[3], 64)
			testutil.Must(t, err)
			f := familyOf(m[1])
			for _, suffix := range histogramSuffixes {
				base := strings.TrimSuffix(m[1], suffix)
				if base != m[1] && families[base] != nil && families[base].kind == "histogram" {
					if len(f.samples) == 0 {
						delete(families, m[1])
					}
					f = families[base]
				}
			}
			for _, l := range labelPattern.FindAllStringSubmatch(m[2], -1) {
				f.labels[l[1]] = true
			}
			f.samples[strings.TrimSuffix(line, " "+m[3])] = value
		}
	}
	return families
}

// histogramSuffixes are the endings of the names of a histogram's samples.
var histogramSuffixes = []string{"_bucket", "_sum", "_count"}

// sampleSum returns the sum of the samples whose name and labels contain all of the parts.
func sampleSum(t testing.TB, families map[string]*family, name string, parts ...string) (sum float64) {
	t.Helper()
	base := name
	for _, suffix := range histogramSuffixes {
		if cut := strings.TrimSuffix(name, suffix); families[cut] != nil && cut != name {
			base = cut
		}
	}
	f, found := families[base], false
	if f == nil {
		t.Fatalf("there is no %s", name)
	}
next:
	for series, value := range f.samples {
		if !strings.HasPrefix(series, name+"{") {
			continue
		}
		for _, part := range parts {
			if !strings.Contains(series, part) {
				continue next
			}
		}
		sum, found = sum+value, true
	}
	if !found {
		t.Fatalf("%s has no sample with %q: %v", name, parts, f.samples)
	}
	return sum
}
