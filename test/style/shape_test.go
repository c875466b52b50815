package style

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

const (
	maxFunctionLines = 70
	maxFileLines     = 800
)

func TestFunctionsAndFilesAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if n := s.fset.Position(s.file.FileEnd).Line; n > maxFileLines {
			t.Errorf("%s has %d lines; the limit is %d", s.path, n, maxFileLines)
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			f, ok := n.(*ast.FuncDecl)
			if !ok {
				return true
			}
			if lines := s.fset.Position(f.End()).Line - s.line(f) + 1; lines > maxFunctionLines {
				t.Errorf("%s:%d: %s has %d lines; the limit is %d", s.path, s.line(f), f.Name.Name, lines,
					maxFunctionLines)
			}
			return true
		})
	}
}

func TestEveryPackageHasADocComment(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		if s.file.Doc != nil && len(s.file.Doc.Text()) > 40 {
			documented[s.pkg] = true
		} else if _, known := documented[s.pkg]; !known {
			documented[s.pkg] = false
		}
	}
	for pkg, ok := range documented {
		if !ok {
			t.Errorf("package %s has no comment that says what it is", pkg)
		}
	}
}

// A sleep is allowed only between two checks of a polling loop.
func TestSleepIsOnlyInPollingLoops(t *testing.T) {
	for _, s := range sources(t) {
		inPollingLoop := map[ast.Node]bool{}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if loop, ok := n.(*ast.ForStmt); ok && loop.Post != nil && s.test && !slices.Contains(purePackages, s.pkg) {
				if post, ok := loop.Post.(*ast.ExprStmt); ok {
					inPollingLoop[post.X] = true
				}
			}
			call, ok := n.(*ast.CallExpr)
			if !ok || inPollingLoop[call] {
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

// unfinished are the markers of unfinished work. They are split so that a search does not find this file.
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
