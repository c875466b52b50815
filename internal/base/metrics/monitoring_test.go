//go:build full

package metrics_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

const monitoring = "../../../k8s/components/monitoring"

// query is a PromQL expression of a dashboard panel or an alert.
type query struct{ where, expression string }

type alert struct {
	Alert, Expr string
	For         string
	Labels      map[string]string
	Annotations map[string]string
}

func readAlerts(t *testing.T) (list []alert) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(monitoring, "rules.yaml"))
	testutil.Must(t, err)
	var rules struct {
		Groups []struct {
			Name  string
			Rules []alert
		}
	}
	testutil.Must(t, yaml.UnmarshalWithOptions(b, &rules, yaml.Strict()))
	for _, g := range rules.Groups {
		list = append(list, g.Rules...)
	}
	return list
}

type panel struct {
	ID          int
	Type, Title string
	Description string
	GridPos     struct{ H, W, X, Y int }
	Targets     []struct{ Expr, LegendFormat string }
	Panels      []panel
}

func readPanels(t *testing.T) []panel {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(monitoring, "dashboard.json"))
	testutil.Must(t, err)
	var board struct{ Panels []panel }
	testutil.Must(t, json.Unmarshal(b, &board))
	return board.Panels
}

func readQueries(t *testing.T) (list []query) {
	t.Helper()
	for _, a := range readAlerts(t) {
		list = append(list, query{"rules.yaml, " + a.Alert, a.Expr})
	}
	for _, p := range readPanels(t) {
		for _, target := range p.Targets {
			list = append(list, query{"dashboard.json, " + p.Title, target.Expr})
		}
	}
	if len(list) < 60 {
		t.Fatalf("only %d expressions were found", len(list))
	}
	return list
}

var (
	// selector matches a metric's name and its label matchers.
	selector = regexp.MustCompile(`\b([a-z_][a-z0-9_]*)\{([^}]*)\}`)
	metric   = regexp.MustCompile(`\bpaxos_[a-z0-9_]+`)
	matcher  = regexp.MustCompile(`^\s*([a-z_]+)\s*(?:=~|!~|!=|=)\s*"[^"]*"\s*$`)
	grouping = regexp.MustCompile(`\b(?:by|without|on|ignoring|group_left|group_right)\s*\(([^)]*)\)`)
	legend   = regexp.MustCompile(`\{\{\s*([a-z_]+)\s*\}\}`)
)

// commonLabels lists the labels that any metric may have. They are added by the scrape, by a Prometheus of several
// clusters or by the kubelet (for volumes), or are common to all metrics.
var commonLabels = []string{"node", "role", "le", "job", "namespace", "pod", "cluster", "persistentvolumeclaim"}

// The test covers the dashboard and the alert rules.
func TestEveryQueriedMetricExists(t *testing.T) {
	families, _ := collectMetrics(t)
	used := map[string]bool{}
	for _, q := range readQueries(t) {
		labels := map[string]bool{}
		for _, name := range metric.FindAllString(q.expression, -1) {
			f := findFamily(families, name)
			if f == nil {
				t.Errorf("%s: no node exports %s", q.where, name)
				continue
			}
			used[f.name] = true
			if strings.Contains(q.expression, "rate("+name) && f.kind == "gauge" ||
				f.kind == "counter" && !strings.Contains(q.expression, "("+name) {
				t.Errorf("%s: %s is a %s and not used like one", q.where, name, f.kind)
			}
			for l := range f.labels {
				labels[l] = true
			}
		}
		for _, l := range commonLabels {
			labels[l] = true
		}
		for _, l := range labelsIn(t, q) {
			if !labels[l] {
				t.Errorf("%s: nothing in %s has a label %q", q.where, q.expression, l)
			}
		}
	}
	for _, name := range []string{"paxos_leading", "paxos_failures_tolerated", "paxos_voting", "paxos_lag_slots", "paxos_journal_sync_seconds", "paxos_disk_full",
		"paxos_gossip_members", "paxos_http_request_seconds", "paxos_quorum_reads_total", "paxos_snapshot_slot", "paxos_messages_lost_total"} {
		if !used[name] {
			t.Errorf("no panel or alert uses %s", name)
		}
	}
}

// The alert rules compare the memory metrics of the Go runtime and of the process.
func TestRuntimeMemoryMetricsAreExported(t *testing.T) {
	var text string
	withFourNodes(t, func(_ *testing.T, w *fourNodes) { text = w.client.Do(paxos.ClientRole, "GET /metrics", "").Body })
	for _, name := range []string{"process_resident_memory_bytes", "go_gc_gomemlimit_bytes"} {
		queried := slices.ContainsFunc(readAlerts(t), func(a alert) bool { return strings.Contains(a.Expr, name) })
		if !queried || !strings.Contains(text, "\n"+name+" ") {
			t.Errorf("%s: no alert rule uses it, or no node exports it", name)
		}
	}
}

// findFamily returns the family of a metric. The name may be that of a histogram's sample.
func findFamily(families map[string]*family, name string) *family {
	for _, suffix := range histogramSuffixes {
		if f := families[strings.TrimSuffix(name, suffix)]; f != nil && f.kind == "histogram" && f.name != name {
			return f
		}
	}
	if f := families[name]; f != nil && f.kind != "histogram" {
		return f
	}
	return nil
}

func labelsIn(t *testing.T, q query) (names []string) {
	t.Helper()
	for _, m := range selector.FindAllStringSubmatch(q.expression, -1) {
		for part := range strings.SplitSeq(m[2], ",") {
			l := matcher.FindStringSubmatch(part)
			if l == nil {
				t.Errorf("%s: %q is not a label matcher", q.where, part)
				continue
			}
			names = append(names, l[1])
		}
	}
	for _, m := range grouping.FindAllStringSubmatch(q.expression, -1) {
		for part := range strings.SplitSeq(m[1], ",") {
			if part = strings.TrimSpace(part); part != "" {
				names = append(names, part)
			}
		}
	}
	return names
}

// Brackets and quotes must be balanced, and queries of histograms must use their buckets. Only a PromQL parser could
// check the full syntax.
func TestExpressionsAreWellFormed(t *testing.T) {
	for _, q := range readQueries(t) {
		var open []rune
		quoted := false
		for _, r := range q.expression {
			switch {
			case r == '"':
				quoted = !quoted
			case quoted:
			case strings.ContainsRune("([{", r):
				open = append(open, r)
			case strings.ContainsRune(")]}", r):
				if len(open) == 0 || strings.IndexRune("([{", open[len(open)-1]) != strings.IndexRune(")]}", r) {
					t.Fatalf("%s: unbalanced brackets in %s", q.where, q.expression)
				}
				open = open[:len(open)-1]
			}
		}
		if quoted || len(open) > 0 {
			t.Errorf("%s: unclosed bracket or quote in %s", q.where, q.expression)
		}
		if strings.Contains(q.expression, "histogram_quantile") &&
			(!strings.Contains(q.expression, "_bucket") || !strings.Contains(q.expression, "le)")) {
			t.Errorf("%s: histogram_quantile is not applied to buckets: %s", q.where, q.expression)
		}
	}
}

// runbook is the page that says what to do about each alert.
const runbook = "docs/operate/monitoring.md"

// Each alert must link to a heading with its name, below the heading for all alerts. Each such heading must have an
// alert.
func TestEachAlertHasARunbook(t *testing.T) {
	seen := map[string]bool{}
	for _, a := range readAlerts(t) {
		if seen[a.Alert] {
			t.Errorf("%s is there twice", a.Alert)
		}
		seen[a.Alert] = true
		if !slices.Contains([]string{"critical", "warning", "info"}, a.Labels["severity"]) {
			t.Errorf("%s has severity %q", a.Alert, a.Labels["severity"])
		}
		if a.Annotations["summary"] == "" || a.Annotations["description"] == "" {
			t.Errorf("%s lacks a summary or a description", a.Alert)
		}
		if want := runbook + "#" + strings.ToLower(a.Alert); a.Annotations["runbook"] != want {
			t.Errorf("%s: its runbook is %q, not %q", a.Alert, a.Annotations["runbook"], want)
		}
	}
	text, err := os.ReadFile("../../../" + runbook)
	testutil.Must(t, err)
	_, headings, _ := strings.Cut(string(text), "\n## What to do when an alert fires\n")
	documented := map[string]bool{}
	for line := range strings.Lines(headings) {
		if title, heading := strings.CutPrefix(line, "### "); heading {
			documented[strings.TrimSpace(title)] = true
		}
	}
	for name := range documented {
		if !seen[name] {
			t.Errorf("%s has the heading %s, and there is no such alert", runbook, name)
		}
	}
	for name := range seen {
		if !documented[name] {
			t.Errorf("%s does not say what to do about %s", runbook, name)
		}
	}
	for _, name := range []string{"PaxosNoLeader", "PaxosNoFailureTolerated", "PaxosAcceptorNotVoting", "PaxosLearnerLags", "PaxosSyncSlow", "PaxosDiskFull",
		"PaxosDiskNearlyFull", "PaxosElectionsOften", "PaxosNoSession", "PaxosAcceptorsMissing", "PaxosMemoryNearlyFull", "PaxosMessagesLost", "PaxosNodeSilent", "PaxosSnapshotOld", "PaxosLearnersGone"} {
		if !seen[name] {
			t.Errorf("there is no alert %s", name)
		}
	}
}

// Panels must not overlap, and each must describe what it shows.
func TestDashboardPanelsAreLaidOutAndDescribed(t *testing.T) {
	ids, taken, rows := map[int]bool{}, map[string]string{}, 0
	for _, p := range readPanels(t) {
		if ids[p.ID] || p.ID == 0 {
			t.Errorf("%s: id %d is there twice", p.Title, p.ID)
		}
		ids[p.ID] = true
		if len(p.Panels) > 0 {
			t.Errorf("%s hides panels that this test does not see", p.Title)
		}
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				cell := fmt.Sprintf("%d,%d", x, y)
				if other, there := taken[cell]; there || x >= 24 {
					t.Fatalf("%s overlaps %q", p.Title, other)
				}
				taken[cell] = p.Title
			}
		}
		if p.Type == "row" {
			rows++
			continue
		}
		if p.Title == "" || p.Description == "" || len(p.Targets) == 0 {
			t.Errorf("panel %d (%s) does not say what it shows", p.ID, p.Title)
		}
		for _, target := range p.Targets {
			for _, l := range legend.FindAllStringSubmatch(target.LegendFormat, -1) {
				if strings.Contains(target.Expr, "sum") && !slices.ContainsFunc(labelsIn(t,
					query{p.Title, target.Expr}), func(n string) bool { return n == l[1] }) {
					t.Errorf("%s: the label %s is lost in %s", p.Title, l[1], target.Expr)
				}
			}
		}
	}
	if rows < 7 {
		t.Errorf("the dashboard has %d rows, want at least 7", rows)
	}
}

// The scrape configuration must match the names that this repository gives to pods.
func TestTheScrapeFindsEveryNode(t *testing.T) {
	b, err := os.ReadFile(filepath.Join(monitoring, "scrape.yaml"))
	testutil.Must(t, err)
	var scrape struct {
		Configs []struct {
			HonorLabels bool   `yaml:"honor_labels"`
			Path        string `yaml:"metrics_path"`
			Kubernetes  []struct {
				Role       string
				Namespaces struct{ Names []string }
			} `yaml:"kubernetes_sd_configs"`
			Relabel []struct {
				From   []string `yaml:"source_labels"`
				To     string   `yaml:"target_label"`
				Action string
				Regex  string
			} `yaml:"relabel_configs"`
		} `yaml:"scrape_configs"`
	}
	testutil.Must(t, yaml.Unmarshal(b, &scrape))
	if len(scrape.Configs) != 1 || !scrape.Configs[0].HonorLabels || scrape.Configs[0].Path != "/metrics" || len(scrape.Configs[0].Kubernetes) != 1 {
		t.Fatalf("%+v", scrape)
	}
	c := scrape.Configs[0]
	if k := c.Kubernetes[0]; k.Role != "pod" || !slices.Equal(k.Namespaces.Names, []string{"paxos"}) {
		t.Errorf("wrong service discovery: %+v", k)
	}
	got := map[string]string{}
	for _, r := range c.Relabel {
		got[strings.Join(r.From, ",")] = r.Action + r.Regex + r.To
	}
	for from, want := range map[string]string{"__meta_kubernetes_pod_container_port_name": "keephttp", "__meta_kubernetes_pod_label_app": "node", "__meta_kubernetes_pod_label_role": "role",
		"__meta_kubernetes_namespace": "namespace", "__meta_kubernetes_pod_name": "pod", "__meta_kubernetes_pod_label_app_kubernetes_io_name": "keeppaxos"} {
		if got[from] != want {
			t.Errorf("%s becomes %q, not %q", from, got[from], want)
		}
	}
}
