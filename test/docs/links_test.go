package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

var (
	linkPattern       = regexp.MustCompile(`\[([^\]]*)\]\(([^)\s]+)\)`)
	transcriptPattern = regexp.MustCompile(`(?i)^transcript (\d\d)$`)
	typePattern       = regexp.MustCompile(`urn:paxos:([a-z_-]+)`)
	// problemCodePattern matches the places in the Go source that name the type of an error response.
	problemCodePattern = regexp.MustCompile(`\b(?:NewProblem\(|NewError\(|Code += |Fail\w+ += |failed\()"([a-z_-]+)"`)
)

const (
	protocolPage = "docs/design/protocol.md"
	apiPage      = "docs/reference/api.md"
)

// link is a link in a page, with its text, target and position.
type link struct {
	page         page
	line         int
	text, target string
}

func links(p page) []link {
	var list []link
	for i, line := range p.prose() {
		for _, m := range linkPattern.FindAllStringSubmatch(line, -1) {
			list = append(list, link{p, i + 1, m[1], m[2]})
		}
	}
	return list
}

// file returns the target of a relative link, as a path from the module's root.
func (l link) file() string {
	target, _, _ := strings.Cut(l.target, "#")
	if target == "" {
		return l.page.path
	}
	return path.Join(path.Dir(l.page.path), target)
}

func (l link) relative() bool { return !strings.Contains(l.target, "://") }

func TestLinkTargetsExist(t *testing.T) {
	for _, p := range readPages(t, "*.md", "docs/*.md", "docs/*/*.md", "test/transcripts/README.md") {
		for _, l := range links(p) {
			if !l.relative() {
				continue
			}
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(l.file()))); err != nil {
				t.Errorf("%s:%d: the target of %s does not exist", p.path, l.line, l.target)
				continue
			}
			if _, anchor, ok := strings.Cut(l.target, "#"); ok && !anchors(t, l.file())[anchor] {
				t.Errorf("%s:%d: %s has no heading #%s", p.path, l.line, l.file(), anchor)
			}
		}
	}
}

// anchors returns the anchors of a page's headings, as GitHub makes them.
func anchors(t *testing.T, name string) map[string]bool {
	t.Helper()
	found := map[string]bool{}
	for _, line := range readPages(t, name)[0].prose() {
		title, ok := strings.CutPrefix(strings.TrimLeft(line, "#"), " ")
		if !ok || !strings.HasPrefix(line, "#") {
			continue
		}
		found[anchorOf(title)] = true
	}
	return found
}

func anchorOf(title string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(title) {
		switch {
		case r == ' ':
			b.WriteByte('-')
		case r == '-' || r == '_' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r > 127:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// If a page names an identifier beside a link to a Go file, that file must declare it.
func TestNamedFunctionsExist(t *testing.T) {
	declared := map[string]map[string]bool{}
	n := 0
	for _, p := range readPages(t, "*.md", "docs/*.md", "docs/*/*.md") {
		for _, l := range links(p) {
			name, quoted := strings.CutPrefix(l.text, "`")
			if !quoted || !strings.HasSuffix(l.target, ".go") || !l.relative() {
				continue
			}
			n++
			file := l.file()
			if declared[file] == nil {
				declared[file] = declarations(t, file)
			}
			if name = strings.TrimSuffix(name, "`"); !declared[file][name] {
				t.Errorf("%s:%d: %s does not declare %s", p.path, l.line, file, name)
			}
		}
	}
	if n < 50 {
		t.Errorf("only %d names found: the test looks for the wrong thing", n)
	}
}

// declarations returns the functions, methods (as Type.Method), types, constants and variables of a Go file.
func declarations(t *testing.T, file string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, filepath.FromSlash(file)), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return names
	}
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			names[receiver(d)+d.Name.Name] = true
		case *ast.GenDecl:
			for _, s := range d.Specs {
				switch s := s.(type) {
				case *ast.TypeSpec:
					names[s.Name.Name] = true
				case *ast.ValueSpec:
					for _, id := range s.Names {
						names[id.Name] = true
					}
				}
			}
		}
	}
	return names
}

func receiver(d *ast.FuncDecl) string {
	if d.Recv == nil {
		return ""
	}
	e := d.Recv.List[0].Type
	if star, ok := e.(*ast.StarExpr); ok {
		e = star.X
	}
	if generic, ok := e.(*ast.IndexExpr); ok {
		e = generic.X
	}
	if id, ok := e.(*ast.Ident); ok {
		return id.Name + "."
	}
	return "?."
}

// A transcript is a recorded exchange of messages in test/transcripts. A link "transcript 17" must point to the file
// whose name begins with 17, and every transcript must have a link.
func TestTheProtocolShowsEveryTranscript(t *testing.T) {
	shown := map[string]bool{}
	both := readPages(t, protocolPage, "docs/design/membership.md")
	for _, l := range append(links(both[0]), links(both[1])...) {
		m := transcriptPattern.FindStringSubmatch(l.text)
		if m == nil {
			continue
		}
		shown[l.file()] = true
		if !strings.HasPrefix(path.Base(l.target), m[1]+"-") {
			t.Errorf("%s:%d: %s leads to %s", l.page.path, l.line, l.text, l.target)
		}
	}
	for _, transcript := range readPages(t, "test/transcripts/testdata/*.txt") {
		if !shown[transcript.path] {
			t.Errorf("docs/design/protocol.md does not mention %s", transcript.path)
		}
	}
}

// The API reference must list exactly the problem types that REST returns: those of HTTP, of the service layer and of
// the state machine.
func TestEveryProblemIsDocumented(t *testing.T) {
	listed, returned := map[string]bool{}, map[string]bool{}
	for _, line := range readPages(t, apiPage)[0].lines {
		if strings.HasPrefix(line, "| `urn:") {
			for _, m := range typePattern.FindAllStringSubmatch(line, -1) {
				listed[m[1]] = true
			}
		}
	}
	sources := []string{"internal/wire/*/*.go", "internal/node/*/*.go", "internal/frontend/rest/*.go",
		"internal/frontend/rest/*/*.go", "internal/store/*.go", "internal/store/storeio/*.go", "internal/page/*.go",
		"internal/kv/*.go"}
	for _, p := range readPages(t, sources...) {
		for _, m := range problemCodePattern.FindAllStringSubmatch(strings.Join(p.lines, "\n"), -1) {
			if !strings.HasSuffix(p.path, "_test.go") {
				returned[m[1]] = true
			}
		}
	}
	delete(returned, string(serve.Behind)) // httpio.Problem returns not-applied-yet for it
	delete(returned, kv.FailQuota)         // reported as disk-full
	delete(returned, kv.FailSlowed)        // reported as overloaded
	for kind := range returned {
		if !listed[kind] {
			t.Errorf("docs/reference/api.md does not list urn:paxos:%s", kind)
		}
	}
	for kind := range listed {
		if !returned[kind] {
			t.Errorf("docs/reference/api.md lists urn:paxos:%s, which no code returns", kind)
		}
	}
}
