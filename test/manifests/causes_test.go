package manifests

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// methodsOf lists the methods of a package of the product, as Type.method.
func methodsOf(t *testing.T, pkg string) map[string]bool {
	t.Helper()
	found := map[string]bool{}
	fsys := os.DirFS(filepath.Join(repository, pkg))
	names, err := fs.Glob(fsys, "*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("there is no package %s: %v", pkg, err)
	}
	for _, name := range names {
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil {
				if star, ok := f.Recv.List[0].Type.(*ast.StarExpr); ok {
					if receiver, ok := star.X.(*ast.Ident); ok {
						found[receiver.Name+"."+f.Name.Name] = true
					}
				}
			}
		}
	}
	return found
}

// nodeConnections and backupConnections list the connections that the NetworkPolicies must allow. Each entry names the
// methods that open the connection. If a method no longer exists, the entry may be obsolete.
func TestConnectionTableNamesExistingFunctions(t *testing.T) {
	known := map[string]map[string]bool{}
	for _, l := range slices.Concat(nodeConnections, backupConnections) {
		for cause := range strings.FieldsSeq(l.callers) {
			pkg, method, _ := strings.Cut(cause, ".")
			if known[pkg] == nil {
				known[pkg] = methodsOf(t, pkg)
			}
			if !known[pkg][method] {
				t.Errorf("the connection from %s to %s names %s, which no longer exists", l.from, l.to, cause)
			}
		}
	}
}
