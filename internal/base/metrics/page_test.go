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
	page  = "../../../docs/reference/metrics.md"
	begin = "<!-- the table begins: go test ./internal/base/metrics -run Page -rewrite -->\n"
	end   = "<!-- the table ends -->\n"
)

var rewrite = flag.Bool("rewrite", false, "write the table of docs/reference/metrics.md anew")

// shownBy returns every metric, and the roles that export it.
func shownBy(t *testing.T) (list map[string]*family, shown map[string][]paxos.RoleName) {
	t.Helper()
	withFourNodes(t, func(t *testing.T, w *fourNodes) {
		w.Init()
		// A metric by route, learner or place appears with its first sample.
		testutil.Must(t, w.client.Put("first", "1").Err(), w.client.Get("first").Err())
		testutil.Must(t, w.With(paxos.LearnerRole)[0].Do(paxos.LearnerRole, "PUT /archive",
			`{"place":"p","next":"1"}`).Err())
		list, shown = map[string]*family{}, map[string][]paxos.RoleName{}
		for _, n := range w.Hosts {
			for name, f := range scrape(t, n) {
				if other := list[name]; other != nil && (other.kind != f.kind || other.help != f.help) {
					t.Errorf("%s is not the same at the %s as elsewhere", name, n.Role)
				}
				shown[name] = append(shown[name], n.Role)
				if list[name] == nil {
					list[name] = f
				}
				for l := range f.labels {
					list[name].labels[l] = true
				}
			}
		}
	})
	return list, shown
}

// table returns the part of the page that is generated from the nodes' metrics.
func table(list map[string]*family, shown map[string][]paxos.RoleName) string {
	var names []string
	for name := range list {
		names = append(names, name)
	}
	// The metrics of all nodes come first, then those of each role.
	slices.SortFunc(names, func(a, b string) int {
		if d := place(shown[a]) - place(shown[b]); d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	var b strings.Builder
	for i, name := range names {
		roles := shown[name]
		if i == 0 || place(roles) != place(shown[names[i-1]]) {
			fmt.Fprintf(&b, "\n## %s\n\n| metric | meaning |\n| --- | --- |\n", titles[place(roles)])
		}
		f := list[name]
		var extra []string
		for l := range f.labels {
			if !slices.Contains([]string{"node", "role", "le"}, l) {
				extra = append(extra, l)
			}
		}
		slices.Sort(extra)
		called := "`" + name + "`"
		if len(extra) > 0 {
			called += " by " + strings.Join(extra, ", ")
		}
		if f.kind != kindByName(name) {
			called += " (" + f.kind + ")"
		}
		help := strings.ReplaceAll(f.help, "|", `\|`)
		if place(roles) > 0 {
			for _, role := range roles[1:] {
				help += fmt.Sprintf(" Also at %ss.", role)
			}
		}
		fmt.Fprintf(&b, "| %s | %s |\n", called, help)
	}
	return b.String()
}

// kindByName returns the type that the page tells its reader to assume.
func kindByName(name string) string {
	if strings.HasSuffix(name, "_total") {
		return "counter"
	}
	return "gauge"
}

// titles are the page's headings, by place.
var titles = []string{"Every node", "Proposers", "Acceptors", "Learners", "Client services"}

func place(roles []paxos.RoleName) int {
	if len(roles) == 4 {
		return 0
	}
	return 1 + slices.Index([]paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}, roles[0])
}

// The test compares docs/reference/metrics.md with the metrics of each role, word for word: names, labels, types, roles
// and help.
func TestThePageListsEveryMetricAndNoOther(t *testing.T) {
	want := table(shownBy(t))
	text, err := os.ReadFile(page)
	testutil.Must(t, err)
	head, rest, ok := strings.Cut(string(text), begin)
	got, tail, closed := strings.Cut(rest, end)
	if !ok || !closed {
		t.Fatalf("%s has no table between its two marks", page)
	}
	if *rewrite {
		testutil.Must(t, os.WriteFile(page, []byte(head+begin+want+end+tail), 0o644))
		return
	}
	have := map[string]bool{}
	for line := range strings.Lines(got) {
		have[line] = true
	}
	for line := range strings.Lines(want) {
		if !have[line] {
			t.Errorf("%s lacks: %s", page, line)
		}
	}
	for line := range strings.Lines(want) {
		delete(have, line)
	}
	for line := range have {
		t.Errorf("no node shows this: %s", line)
	}
	if t.Failed() {
		t.Log("go test ./internal/base/metrics -run Page -rewrite writes it anew")
	} else if got != want {
		t.Error("the rows are in another order")
	}
}
