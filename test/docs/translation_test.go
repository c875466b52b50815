package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/test/support/markdown"
)

const (
	readme     = "README.md"
	coursePage = "docs/guides/course.md"
)

// translations names the Portuguese version of each page that has one.
var translations = map[string]string{readme: "README.pt-BR.md", coursePage: "docs/guides/course.pt-BR.md"}

// readmeLines is the maximum length of the README.
const readmeLines = 110

var headingPattern = regexp.MustCompile(`^(#+) +\S`)

// headingLevels returns the levels of a page's headings, in order.
func (p page) headingLevels() string {
	var list []string
	for _, line := range p.prose() {
		if m := headingPattern.FindStringSubmatch(line); m != nil {
			list = append(list, m[1])
		}
	}
	return strings.Join(list, " ")
}

// codeBlocks returns the fenced code blocks of a page, each with the number of its heading.
func (p page) codeBlocks() []string {
	var list []string
	headings := 0
	for i := 0; i < len(p.lines); i++ {
		switch {
		case headingPattern.MatchString(p.lines[i]):
			headings++
		case strings.HasPrefix(p.lines[i], "```"):
			kind := p.lines[i]
			var body []string
			body, i = p.fence(i)
			list = append(list, fmt.Sprintf("%s below heading %d:\n%s", kind, headings, strings.Join(body, "\n")))
		}
	}
	return list
}

// targets returns the targets of the links in a page's prose, in order. A link to one of the page's own headings
// becomes that heading's number, which is the same in each language.
func (p page) targets() []string {
	var headings, list []string
	for _, line := range p.prose() {
		if headingPattern.MatchString(line) {
			headings = append(headings, "#"+anchorOf(strings.TrimLeft(line, "# ")))
		}
	}
	for _, l := range links(p) {
		if i := slices.Index(headings, l.target); i >= 0 {
			l.target = fmt.Sprint("#", i)
		}
		list = append(list, l.target)
	}
	return list
}

// Both pages must have the same headings in the same order, the same commands, outputs and links, and a link to each
// other at the top.
func TestTranslationMatchesTheOriginal(t *testing.T) {
	for original, translation := range translations {
		compareTranslation(t, readPages(t, original)[0], readPages(t, translation)[0])
	}
}

func compareTranslation(t *testing.T, english, portuguese page) {
	original, translation := filepath.Base(english.path), filepath.Base(portuguese.path)
	if diff := cmp.Diff(english.headingLevels(), portuguese.headingLevels()); diff != "" {
		t.Errorf("the headings of %s are not those of %s: %s", translation, original, diff)
	}
	if n := len(english.codeBlocks()); n < 5 {
		t.Errorf("only %d blocks of commands found: the test looks for the wrong thing", n)
	}
	if diff := cmp.Diff(english.codeBlocks(), portuguese.codeBlocks()); diff != "" {
		t.Errorf("the commands of %s are not those of %s: %s", translation, original, diff)
	}
	for p, other := range map[*page]string{&english: translation, &portuguese: original} {
		list := p.targets()
		if len(list) == 0 || list[0] != other || !strings.Contains(strings.Join(p.lines[:min(5, len(p.lines))], "\n"), "]("+other+")") {
			t.Errorf("%s does not begin with a link to %s", p.path, other)
		}
		if n := len(p.lines) - 1; original == readme && n > readmeLines {
			t.Errorf("%s has %d lines, %d are allowed", p.path, n, readmeLines)
		}
	}
	translated := strings.NewReplacer("course.md", "course.pt-BR.md",
		"README.md#two-commands", "README.pt-BR.md#dois-comandos")
	want := strings.Fields(translated.Replace(strings.Join(english.targets()[1:], " ")))
	if diff := cmp.Diff(want, portuguese.targets()[1:]); diff != "" {
		t.Errorf("the links of %s are not those of %s: %s", translation, original, diff)
	}
}

func TestEveryLessonShowsAnOutput(t *testing.T) {
	lessons := regexp.MustCompile(`\n## \d\. `).Split(strings.Join(readPages(t, coursePage)[0].lines, "\n"), -1)[1:]
	if len(lessons) != 8 {
		t.Errorf("the course promises eight lessons, and has %d", len(lessons))
	}
	hasOutput := func(b markdown.Block) bool { return b.Output != "" }
	for i, lesson := range lessons {
		if !slices.ContainsFunc(markdown.Blocks(strings.Split(lesson, "\n")), hasOutput) {
			t.Errorf("lesson %d has no command with its output", i+1)
		}
	}
}

// The web page embeds a copy of the course in each language.
func TestWebPageHasTheCurrentCourse(t *testing.T) {
	for language, source := range map[string]string{"en": coursePage, "pt": translations[coursePage]} {
		both := readPages(t, source, "internal/page/ui/static/vendor/course."+language+".txt")
		if !slices.Equal(both[0].lines, both[1].lines) {
			t.Errorf("the web page has an old course: cp %s %s", source, both[1].path)
		}
	}
}

// In the output that a page shows, "…" matches any text, and slot numbers and white space may differ.
func TestMatchesComparesShownOutput(t *testing.T) {
	const shown = "slot 9: … under 100.you"
	for printed, want := range map[string]bool{
		"slot 12:  blue\nunder 1:100.you\n":  true,
		"slot 9: blue under 200.you":         false,
		"slot 9: blue under 100.you, or not": false,
		"no slot 9: blue under 100.you":      false,
		"":                                   false,
	} {
		if markdown.Matches(shown, printed) != want {
			t.Errorf("Matches(%q) = %v, want %v", printed, !want, want)
		}
	}
}

// test/e2e must run the commands of the pages that this package skips, or nothing would test them.
func TestKubernetesPagesAreCoveredByE2E(t *testing.T) {
	found, err := filepath.Glob(filepath.Join(root, "test", "e2e", "*_test.go"))
	if err != nil || len(found) == 0 {
		t.Fatalf("test/e2e has no tests (%v)", err)
	}
	var all strings.Builder
	for _, file := range found {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	for _, p := range append([]string{readme}, kubernetesPages...) {
		if !strings.Contains(all.String(), `"`+p+`"`) {
			t.Errorf("test/e2e does not run the commands of %s", p)
		}
	}
	for _, p := range readPages(t, kubernetesPages...) {
		if p.path == installPage {
			continue // its commands are meant for the reader's current context, and are harmless
		}
		for _, b := range p.blocks() {
			for _, line := range b.Commands {
				named := strings.Count(line, "--context ") + strings.Count(line, "--kubeconfig=")
				if named < strings.Count(line, "kubectl ")-strings.Count(line, "kubectl kustomize") {
					t.Errorf("%s:%d: kubectl is called without --context: %s", p.path, b.Line, line)
				}
			}
		}
	}
}

// kubernetesPages lists the pages whose command lines all need a cluster on Kubernetes. test/e2e runs them.
var kubernetesPages = []string{"docs/operate/kubernetes.md", "docs/operate/troubleshooting.md", installPage,
	"docs/guides/from-etcd.md"}

const installPage = "docs/operate/install.md"
