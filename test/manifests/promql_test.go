package manifests

import (
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
)

func readMonitoringFile(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "k8s/components/monitoring", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// grafanaVariables replaces Grafana's own variables with numbers, as Grafana does before a query.
var grafanaVariables = strings.NewReplacer("$__rate_interval", "1m", "${__rate_interval}", "1m", "$__interval", "15s",
	"$__range", "1h")

// The test parses the rules as Prometheus does.
func TestAlertRulesParse(t *testing.T) {
	text := readMonitoringFile(t, "rules.yaml")
	groups, errs := parseRules(text)
	for _, err := range errs {
		t.Error(err)
	}
	if len(errs) > 0 {
		return
	}
	n := 0
	for _, g := range groups.Groups {
		n += len(g.Rules)
	}
	if n < 5 {
		t.Errorf("there are %d rules only", n)
	}
	t.Logf("%d rules", n)
	for what, bad := range map[string]string{
		"an invalid expression": strings.Replace(string(text), "(paxos", "((paxos", 1),
		"an unknown field":      strings.Replace(string(text), "for:", "during:", 1),
		"an invalid template":   strings.Replace(string(text), "{{ $value", "{{ $value |", 1),
	} {
		if _, errs := parseRules([]byte(bad)); bad == string(text) || len(errs) == 0 {
			t.Errorf("rules with %s are accepted", what)
		}
	}
}

func parseRules(text []byte) (*rulefmt.RuleGroups, []error) {
	return rulefmt.Parse(text, false, model.UTF8Validation, parser.NewParser(parser.Options{}),
		slog.New(slog.NewTextHandler(io.Discard, nil)))
}

// TestDashboardExpressionsParse parses every expression of the dashboard.
func TestDashboardExpressionsParse(t *testing.T) {
	var board any
	if err := json.Unmarshal(readMonitoringFile(t, "dashboard.json"), &board); err != nil {
		t.Fatal(err)
	}
	all := expressions(board)
	promql := parser.NewParser(parser.Options{})
	for _, e := range all {
		if _, err := promql.ParseExpr(grafanaVariables.Replace(e)); err != nil {
			t.Errorf("%s: %v", e, err)
		}
	}
	if len(all) < 10 {
		t.Errorf("the dashboard has %d expressions only", len(all))
	}
	t.Logf("%d expressions", len(all))
	if _, err := promql.ParseExpr(grafanaVariables.Replace("sum(rate(paxos_x[$__rate_interval])")); err == nil {
		t.Error("an invalid expression is accepted")
	}
}

// expressions finds every "expr" in a document.
func expressions(v any) (list []string) {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			if text, ok := inner.(string); ok && key == "expr" {
				list = append(list, text)
				continue
			}
			list = append(list, expressions(inner)...)
		}
	case []any:
		for _, inner := range v {
			list = append(list, expressions(inner)...)
		}
	}
	slices.Sort(list)
	return list
}
