//go:build full

package metrics_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

const (
	docPath   = "../../../docs/reference/metrics.md"
	beginMark = "<!-- the table begins: go test ./internal/base/metrics -run Page -rewrite -->\n"
	endMark   = "<!-- the table ends -->\n"
)

var rewrite = flag.Bool("rewrite", false, "write the table of docs/reference/metrics.md anew")

// collectMetrics starts one node of each role. It returns every metric, and the roles that export it.
func collectMetrics(t *testing.T) (families map[string]*family, rolesByMetric map[string][]paxos.RoleName) {
	t.Helper()
	withFourNodes(t, func(t *testing.T, w *fourNodes) {
		w.Init()
		// A metric that is labelled by route, learner, quota or archive location appears only with its first sample.
		testutil.Must(t, w.client.Put("first", "1").Err(), w.client.Get("first").Err())
		testutil.Must(t, w.With(paxos.LearnerRole)[0].Do(paxos.LearnerRole, "PUT /archive",
			`{"place":"p","next":"1"}`).Err())
		w.Await("a quota is set", func() error {
			return w.client.Do(paxos.ClientRole, "PUT /quotas/k", `{"bytes":"1024"}`).Err()
		})
		testutil.Must(t, w.client.Get("first").Err()) // the learner has applied the quota
		families, rolesByMetric = map[string]*family{}, map[string][]paxos.RoleName{}
		for _, n := range w.Hosts {
			for name, f := range scrape(t, n) {
				if other := families[name]; other != nil && (other.kind != f.kind || other.help != f.help) {
					t.Errorf("%s is not the same at the %s as elsewhere", name, n.Role)
				}
				rolesByMetric[name] = append(rolesByMetric[name], n.Role)
				if families[name] == nil {
					families[name] = f
				}
				for l := range f.labels {
					families[name].labels[l] = true
				}
			}
		}
	})
	return families, rolesByMetric
}

// renderTable returns the generated part of docs/reference/metrics.md.
func renderTable(families map[string]*family, rolesByMetric map[string][]paxos.RoleName) string {
	var names []string
	for name := range families {
		names = append(names, name)
	}
	// The metrics of all nodes come first, then those of each role.
	slices.SortFunc(names, func(a, b string) int {
		if d := sectionIndex(rolesByMetric[a]) - sectionIndex(rolesByMetric[b]); d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	var b strings.Builder
	for i, name := range names {
		roles := rolesByMetric[name]
		if i == 0 || sectionIndex(roles) != sectionIndex(rolesByMetric[names[i-1]]) {
			fmt.Fprintf(&b, "\n## %s\n\n| metric | meaning |\n| --- | --- |\n", titles[sectionIndex(roles)])
		}
		f := families[name]
		var extra []string
		for l := range f.labels {
			if !slices.Contains([]string{"node", "role", "le"}, l) {
				extra = append(extra, l)
			}
		}
		slices.Sort(extra)
		heading := "`" + name + "`"
		if len(extra) > 0 {
			heading += " by " + strings.Join(extra, ", ")
		}
		if f.kind != kindByName(name) {
			heading += " (" + f.kind + ")"
		}
		help := strings.ReplaceAll(f.help, "|", `\|`)
		if sectionIndex(roles) > 0 {
			for _, role := range roles[1:] {
				help += fmt.Sprintf(" Also at %ss.", role)
			}
		}
		fmt.Fprintf(&b, "| %s | %s |\n", heading, help)
	}
	return b.String()
}

// kindByName returns the metric type that the name implies. The reference page states a type only if it differs.
func kindByName(name string) string {
	if strings.HasSuffix(name, "_total") {
		return "counter"
	}
	return "gauge"
}

// titles are the page's headings, by sectionIndex.
var titles = []string{"Every node", "Proposers", "Acceptors", "Learners", "Client services"}

// sectionIndex returns the section of the page for a metric that these roles export: 0 for all roles, or else the
// section of the first role.
func sectionIndex(roles []paxos.RoleName) int {
	if len(roles) == 4 {
		return 0
	}
	return 1 + slices.Index([]paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}, roles[0])
}

// The test compares docs/reference/metrics.md with the metrics of each role, word for word: names, labels, types, roles
// and help.
func TestReferencePageListsExactlyTheExportedMetrics(t *testing.T) {
	want := renderTable(collectMetrics(t))
	text, err := os.ReadFile(docPath)
	testutil.Must(t, err)
	head, rest, ok := strings.Cut(string(text), beginMark)
	got, tail, closed := strings.Cut(rest, endMark)
	if !ok || !closed {
		t.Fatalf("%s has no table between its two marks", docPath)
	}
	if *rewrite {
		testutil.Must(t, os.WriteFile(docPath, []byte(head+beginMark+want+endMark+tail), 0o644))
		return
	}
	have := map[string]bool{}
	for line := range strings.Lines(got) {
		have[line] = true
	}
	for line := range strings.Lines(want) {
		if !have[line] {
			t.Errorf("%s lacks: %s", docPath, line)
		}
	}
	for line := range strings.Lines(want) {
		delete(have, line)
	}
	for line := range have {
		t.Errorf("no node exports this documented metric: %s", line)
	}
	if t.Failed() {
		t.Log("go test ./internal/base/metrics -run Page -rewrite writes it anew")
	} else if got != want {
		t.Error("the rows are in another order")
	}
}
