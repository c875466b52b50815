package release

import (
	"bytes"
	"flag"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// The API of the release is kept as a list, since a clone may lack the history that has
// the release itself.
var releaseTree = flag.String("release", "", "write testdata/api.txt anew, from the `directory` that holds the release's files")

const golden = "testdata/api.txt"

// public lists the packages that users import.
var public = []string{"client", "replica", "replica/replicatest"}

// TestTheGoClientHasWhatTheLastReleaseHad: each function, method, field with its tag,
// constant and variable of the public packages, and of the types of kv and paxos that they
// name, is there with the same type. More may be.
func TestTheGoClientHasWhatTheLastReleaseHad(t *testing.T) {
	if *releaseTree != "" {
		testutil.Must(t, os.WriteFile(golden, []byte(strings.Join(listing(t, *releaseTree), "\n")+"\n"), 0o644))
	}
	want, err := os.ReadFile(golden)
	testutil.Must(t, err)
	lines := strings.Split(strings.TrimSpace(string(want)), "\n")
	now := listing(t, "../..")
	for _, line := range lines {
		if _, there := slices.BinarySearch(now, line); !there {
			t.Errorf("this is gone, or another: %s", line)
		}
	}
	if len(lines) < 300 || !slices.Contains(lines, "client method (*Client) Put(context.Context, string, string, ...WriteOption) (Written, error)") {
		t.Errorf("the list has %d lines, and not what it is for", len(lines))
	}
}

// surface lists what packages export.
type surface struct {
	t     *testing.T
	lines map[string]bool
	used  map[string]bool // kv.Type and paxos.Type that were named
}

// listing is sorted. Of kv and paxos it has the types that the public packages name.
func listing(t *testing.T, root string) []string {
	t.Helper()
	s := surface{t, map[string]bool{}, map[string]bool{}}
	for _, name := range public {
		s.add(filepath.Join(root, name), name, func(string) bool { return true })
	}
	if _, err := os.Stat(filepath.Join(root, "client", "api")); err == nil {
		s.add(filepath.Join(root, "client", "api"), "client", func(typ string) bool {
			return s.lines["client type "+typ+" api."+typ] // an alias has the fields and methods of its type
		})
	}
	named := maps.Clone(s.used) // what these name in turn is their own affair
	for _, name := range []string{"kv", "paxos"} {
		s.add(filepath.Join(root, name), name, func(typ string) bool { return named[name+"."+typ] })
	}
	return slices.Sorted(maps.Keys(s.lines))
}

// add lists a package; of types, and what belongs to them, only those that are wanted.
func (s *surface) add(dir, name string, wanted func(typ string) bool) {
	s.t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	testutil.Must(s.t, err)
	for _, path := range names {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		testutil.Must(s.t, err)
		for _, d := range file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				s.function(name, d, wanted)
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					s.spec(name, d.Tok, spec, wanted)
				}
			}
		}
	}
}

func (s *surface) function(name string, d *ast.FuncDecl, wanted func(string) bool) {
	if !d.Name.IsExported() {
		return
	}
	signature := strings.TrimPrefix(s.text(d.Type), "func")
	if d.Recv == nil {
		if slices.Contains(public, name) {
			s.lines[name+" func "+d.Name.Name+signature] = true
		}
		return
	}
	on := s.text(d.Recv.List[0].Type)
	if typ := strings.TrimPrefix(on, "*"); ast.IsExported(typ) && wanted(typ) {
		s.lines[name+" method ("+on+") "+d.Name.Name+signature] = true
	}
}

func (s *surface) spec(name string, kind token.Token, spec ast.Spec, wanted func(string) bool) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for i, n := range spec.Names {
			if !n.IsExported() || !slices.Contains(public, name) {
				continue
			}
			line := name + " " + kind.String() + " " + n.Name
			if kind == token.CONST && i < len(spec.Values) {
				line += " = " + s.text(spec.Values[i])
			}
			s.lines[line] = true
		}
	case *ast.TypeSpec:
		if !spec.Name.IsExported() || !wanted(spec.Name.Name) {
			return
		}
		line := name + " type " + spec.Name.Name
		fields, ok := spec.Type.(*ast.StructType)
		if !ok {
			s.lines[line+" "+s.text(spec.Type)] = true
			return
		}
		s.lines[line+" struct"] = true
		for _, f := range fields.Fields.List {
			if len(f.Names) > 0 && !slices.ContainsFunc(f.Names, (*ast.Ident).IsExported) {
				continue
			}
			typ, tag := s.text(f.Type), ""
			if f.Tag != nil {
				tag = " " + f.Tag.Value
			}
			if len(f.Names) == 0 {
				s.lines[line+", embeds "+typ+tag] = true
			}
			for _, n := range f.Names {
				if n.IsExported() {
					s.lines[line+", "+n.Name+" "+typ+tag] = true
				}
			}
		}
	}
}

// text is a type or a value on one line, without the names of parameters; it notes the
// types of kv and paxos in it.
func (s *surface) text(of ast.Node) string {
	ast.Inspect(of, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncType:
			for _, list := range []*ast.FieldList{n.Params, n.Results} {
				if list != nil {
					unname(list)
				}
			}
		case *ast.SelectorExpr:
			if in, ok := n.X.(*ast.Ident); ok && (in.Name == "kv" || in.Name == "paxos") {
				s.used[in.Name+"."+n.Sel.Name] = true
			}
		}
		return true
	})
	var b bytes.Buffer
	testutil.Must(s.t, printer.Fprint(&b, token.NewFileSet(), of))
	return strings.Join(strings.Fields(b.String()), " ")
}

// unname leaves a parameter's type for each of its names.
func unname(list *ast.FieldList) {
	var bare []*ast.Field
	for _, f := range list.List {
		for range max(1, len(f.Names)) {
			bare = append(bare, &ast.Field{Type: f.Type})
		}
	}
	list.List = bare
}
