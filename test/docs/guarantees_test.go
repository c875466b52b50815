package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/audit"
	"paxos/internal/sim"
	"paxos/test/mutants"
	"paxos/test/support/markdown"
)

// These are the paths of the page of guarantees, and of the page about their tests.
const (
	guaranteesPage = "docs/design/guarantees.md"
	testingPage    = "docs/design/testing.md"
)

// sectionsWithoutGuarantees lists the sections whose claims need not cite a test. "" is the text before the first
// heading. All other sections, including new ones, state guarantees.
var sectionsWithoutGuarantees = []string{"", "Limits", "Not held by a test"}

var (
	// citationPattern is a parenthesis that names tests: "(`internal/kv` TestThis, TestThat;
	// `internal/sim` checker `lease`)".
	citationPattern    = regexp.MustCompile("\\((`[a-z0-9_/]+` [^()]+)\\)")
	partPattern        = regexp.MustCompile("^`([a-z0-9_/]+)` (.+)$")
	checkerCallPattern = regexp.MustCompile(`w\.object\("([a-z-]+)"`)
	quotePattern       = regexp.MustCompile("`[^`]*`")
	// footnotePattern is a footnote, which has a citation without its parentheses. markPattern refers to one.
	footnotePattern = regexp.MustCompile(`^(\[\^[a-z0-9-]+\]): (.+)$`)
	markPattern     = regexp.MustCompile(`\[\^[a-z0-9-]+\]`)
)

// citableNames holds the names that a page may cite: tests, checkers (the invariants that the simulator and the audit
// check), and mutants (deliberate bugs that the tests must catch).
type citableNames struct {
	tests    map[string]map[string]bool // by package directory
	checkers map[string][]string        // by package; those of sim include those of audit
	mutants  []string
}

func loadCitableNames(t *testing.T) *citableNames {
	t.Helper()
	p := &citableNames{tests: map[string]map[string]bool{}, checkers: map[string][]string{
		"internal/audit": audit.Checkers,
		"internal/sim":   slices.Concat(audit.Checkers, simCheckers(t)),
	}}
	all, err := mutants.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range all {
		p.mutants = append(p.mutants, m.Name)
	}
	return p
}

// simCheckers returns the simulator's own checkers, without those of audit. It finds them in the calls that report a
// violation.
func simCheckers(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "internal/sim", "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("sim has no files (%v)", err)
	}
	var list []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range checkerCallPattern.FindAllStringSubmatch(string(text), -1) {
			if !strings.HasSuffix(file, "_test.go") && !slices.Contains(audit.Checkers, m[1]) {
				list = append(list, m[1])
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// testsIn returns the tests and fuzz targets that a directory declares.
func (p *citableNames) testsIn(t *testing.T, dir string) map[string]bool {
	t.Helper()
	if p.tests[dir] != nil {
		return p.tests[dir]
	}
	p.tests[dir] = map[string]bool{}
	files, err := filepath.Glob(filepath.Join(root, filepath.FromSlash(dir), "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for name := range declarations(t, filepath.ToSlash(strings.TrimPrefix(file, root+string(filepath.Separator)))) {
			if strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz") {
				p.tests[dir][name] = true
			}
		}
	}
	return p.tests[dir]
}

// missingNames lists the names in a citation that do not exist.
func (p *citableNames) missingNames(t *testing.T, citation string) (list []string) {
	t.Helper()
	for part := range strings.SplitSeq(citation, ";") {
		m := partPattern.FindStringSubmatch(strings.TrimSpace(part))
		if m == nil {
			list = append(list, "valid citation in "+part)
			continue
		}
		kind := ""
		for name := range strings.SplitSeq(m[2], ",") {
			name = strings.TrimSpace(name)
			if word, rest, two := strings.Cut(name, " "); two {
				kind, name = strings.TrimSuffix(word, "s"), rest
			}
			if !p.has(t, m[1], kind, strings.Trim(name, "`")) {
				list = append(list, strings.TrimSpace(m[1]+" "+kind)+" "+name)
			}
		}
	}
	return list
}

// has reports whether dir has something of this kind and name. The kind "" is a test or a mutant.
func (p *citableNames) has(t *testing.T, dir, kind, name string) bool {
	t.Helper()
	switch {
	case kind == "checker":
		return slices.Contains(p.checkers[dir], name)
	case kind == "fault":
		return dir == "internal/sim" && slices.Contains(sim.FaultKinds(), sim.FaultKind(name))
	case kind == "transcript":
		found, _ := filepath.Glob(filepath.Join(root, "test", "transcripts", "testdata", name+"-*.txt"))
		return dir == "test/transcripts" && len(found) == 1
	case kind == "" && dir == "test/mutants" && !strings.HasPrefix(name, "Test"):
		return slices.Contains(p.mutants, name)
	}
	return kind == "" && p.testsIn(t, dir)[name]
}

// claim is a bullet, a paragraph, or a row of a table, joined into one line.
type claim struct {
	section string
	text    string
}

// claims returns the claims of a page. Headings, table headers and footnotes are not claims.
func claims(p page) (list []claim) {
	section, inClaim := "", false
	lines := markdown.Prose(p.lines)
	for i, line := range lines {
		trimmed := strings.TrimSpace(line)
		row := strings.HasPrefix(trimmed, "|")
		isHeader := row &&
			(strings.HasPrefix(trimmed, "| ---") || i+1 < len(lines) && strings.HasPrefix(lines[i+1], "| ---"))
		title, isTitle := strings.CutPrefix(trimmed, "## ")
		switch {
		case isTitle:
			section, inClaim = title, false
		case trimmed == "" || strings.HasPrefix(trimmed, "#") || isHeader || footnotePattern.MatchString(line):
			inClaim = false
		case !inClaim || row || strings.HasPrefix(trimmed, "- "):
			list, inClaim = append(list, claim{section, strings.TrimPrefix(trimmed, "- ")}), true
		default:
			list[len(list)-1].text += " " + trimmed
		}
	}
	return list
}

// footnotes returns the citations in a page's footnotes, by their marks.
func footnotes(t *testing.T, p page) map[string]string {
	t.Helper()
	citations := map[string]string{}
	for _, line := range p.prose() {
		if m := footnotePattern.FindStringSubmatch(line); m != nil {
			if citations[m[1]] != "" {
				t.Errorf("%s has the footnote %s twice", p.path, m[1])
			}
			citations[m[1]] = m[2]
		}
	}
	return citations
}

// Each claim of the page of guarantees must have a footnote of its own, which cites tests. The cited tests, checkers,
// faults, transcripts and mutants must exist.
func TestEveryGuaranteeCitesATest(t *testing.T) {
	names, p := loadCitableNames(t), readPages(t, guaranteesPage)[0]
	unused := footnotes(t, p)
	if len(unused) < 50 {
		t.Errorf("%s has only %d footnotes: the test looks for the wrong thing", p.path, len(unused))
	}
	for _, c := range claims(p) {
		marks := markPattern.FindAllString(c.text, -1)
		if len(marks) == 0 && !slices.Contains(sectionsWithoutGuarantees, c.section) {
			t.Errorf("%s: no test is named: %s", p.path, c.text)
		}
		for _, mark := range marks {
			citation, found := unused[mark]
			if !found {
				t.Errorf("%s: the footnote %s is missing, or belongs to another promise", p.path, mark)
				continue
			}
			delete(unused, mark)
			for _, name := range names.missingNames(t, citation) {
				t.Errorf("%s: %s: there is no %s", p.path, mark, name)
			}
		}
	}
	for mark := range unused {
		t.Errorf("%s: no promise has the footnote %s", p.path, mark)
	}
}

func TestTestingPageCitesExistingTests(t *testing.T) {
	names := loadCitableNames(t)
	for _, c := range claims(readPages(t, testingPage)[0]) {
		for _, m := range citationPattern.FindAllStringSubmatch(c.text, -1) {
			for _, name := range names.missingNames(t, m[1]) {
				t.Errorf("%s: there is no %s", testingPage, name)
			}
		}
	}
}

// The comment of package sim, or of the constant in package audit, must say which violation each checker reports.
func TestEveryCheckerIsExplained(t *testing.T) {
	explained := map[string][]string{}
	for file, pattern := range map[string]*regexp.Regexp{
		"internal/sim/doc.go": regexp.MustCompile(`(?m)^//   - ([a-z-]+): .`),
		"internal/audit/objections.go": regexp.MustCompile(
			`(?m)^\t// \w+ objects to .*\n(?:\t//.*\n)*\t\w+ += "([a-z-]+)"`),
	} {
		for _, m := range pattern.FindAllStringSubmatch(strings.Join(readPages(t, file)[0].lines, "\n"), -1) {
			explained[file] = append(explained[file], m[1])
		}
	}
	if diff := cmp.Diff(simCheckers(t), explained["internal/sim/doc.go"]); diff != "" {
		t.Errorf("internal/sim/doc.go explains other checkers than sim has: %s", diff)
	}
	if diff := cmp.Diff(audit.Checkers, explained["internal/audit/objections.go"]); diff != "" {
		t.Errorf("internal/audit/objections.go explains other checkers than audit has: %s", diff)
	}
}
