package style

import (
	"bytes"
	"go/ast"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	screen    = 70  // lines of a function
	afternoon = 400 // lines of a file

	packageFiles = 25   // of a package below internal/frontend/rest and internal/store, without tests
	packageLines = 4000 // of it
)

// The limits keep the packages of REST and of the store small.
func TestRESTAndStorePackagesStaySmall(t *testing.T) {
	files, lines := map[string]int{}, map[string]int{}
	for _, s := range sources(t) {
		if s.test || !slices.ContainsFunc(orderly, func(dir string) bool { return strings.HasPrefix(s.pkg+"/", dir) }) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, s.path))
		if err != nil {
			t.Fatal(err)
		}
		files[s.pkg]++
		lines[s.pkg] += bytes.Count(text, []byte("\n"))
	}
	for pkg := range files {
		if files[pkg] > packageFiles || lines[pkg] > packageLines {
			t.Errorf("%s has %d files and %d lines; split it before it has more than %d or %d",
				pkg, files[pkg], lines[pkg], packageFiles, packageLines)
		}
	}
}

func TestInternalPackagesHaveFewFiles(t *testing.T) {
	const limit = 30 // without tests
	files := map[string]int{}
	for _, s := range sources(t) {
		if !s.test && strings.HasPrefix(s.pkg, "internal/") {
			files[s.pkg]++
		}
	}
	for pkg, n := range files {
		if n > limit && pkg != "internal/kv" { // one state machine, whose parts share its unexported state
			t.Errorf("%s has %d files without tests, and the limit is %d: split it", pkg, n, limit)
		}
	}
}

// orderly are the packages whose size is limited.
var orderly = []string{"internal/frontend/rest/", "internal/store/", "internal/node/transport/",
	"internal/node/routes/", "internal/node/assembly/", "internal/base/tuning/",
	"internal/frontend/edge/"}

func TestFunctionsAndFilesAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if n := s.fset.Position(s.file.FileEnd).Line; n > afternoon {
			t.Errorf("%s has %d lines; %d are an afternoon", s.path, n, afternoon)
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			f, ok := n.(*ast.FuncDecl)
			if !ok {
				return true
			}
			if lines := s.fset.Position(f.End()).Line - s.line(f) + 1; lines > screen {
				t.Errorf("%s:%d: %s has %d lines; %d fit a screen", s.path, s.line(f), f.Name.Name, lines, screen)
			}
			return true
		})
	}
}

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	said := map[string]bool{}
	for _, s := range sources(t) {
		if s.file.Doc != nil && len(s.file.Doc.Text()) > 40 {
			said[s.pkg] = true
		} else if _, known := said[s.pkg]; !known {
			said[s.pkg] = false
		}
	}
	for pkg, ok := range said {
		if !ok {
			t.Errorf("package %s has no comment that says what it is", pkg)
		}
	}
}

// A sleep is allowed only between two checks of a polling loop.
func TestNobodySleeps(t *testing.T) {
	for _, s := range sources(t) {
		between := map[ast.Node]bool{}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if loop, ok := n.(*ast.ForStmt); ok && loop.Post != nil && s.test && !slices.Contains(pure, s.pkg) {
				if post, ok := loop.Post.(*ast.ExprStmt); ok {
					between[post.X] = true
				}
			}
			call, ok := n.(*ast.CallExpr)
			if !ok || between[call] {
				return true
			}
			if sel, ok := call.Fun.(*ast.SelectorExpr); ok && sel.Sel.Name == "Sleep" {
				if x, ok := sel.X.(*ast.Ident); ok && x.Name == "time" {
					t.Errorf("%s:%d: time.Sleep: wait for what must happen, with a deadline", s.path, s.line(call))
				}
			}
			return true
		})
	}
}

// unfinished are marks that say that something is not done.
var unfinished = []string{"TO" + "DO", "FIX" + "ME", "X" + "XX", "not " + "implemented"}

func TestNothingIsLeftUnfinished(t *testing.T) {
	for _, s := range sources(t) {
		for _, group := range s.file.Comments {
			for _, mark := range unfinished {
				if strings.Contains(group.Text(), mark) {
					t.Errorf("%s:%d: %s", s.path, s.line(group), mark)
				}
			}
		}
	}
}
