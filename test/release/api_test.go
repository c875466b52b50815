package release

import (
	"bytes"
	"flag"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"iter"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

var releaseTree = flag.String("release", "", "write testdata/api.txt from the release's files in this `directory`")

// apiFile lists the API of the last release. It is stored, because a clone may lack the release's commit.
const apiFile = "testdata/api.txt"

// publicPackages lists the packages that the user docs show.
var publicPackages = []string{"client", "replica", "replica/replicatest"}

// valueMethod matches the methods by which a program prints, encodes or tests a value of an exposed type. The other
// methods of such a type belong to the protocol, and may change.
var valueMethod = regexp.MustCompile(`^(String|Error|IsZero|(Unm|M)arshal(Text|JSON))$`)

// withdrawnNames matches the lines of apiFile that the changelog lists as removed. Empty it at each release.
var withdrawnNames = regexp.MustCompile(`^client (method \(\*Client\) (Begin|BindNodes|ChangeMembers|Chosen|` +
	`ClusterVersion|Events|Follow|ForceInitialise|Health|Hold|Initialise|Install|InstallRecovered|LeaderAmong|` +
	`LeaderOf|LeftState|Losses|LowerTLS|Membership|PatientSnapshot|RaiseVersion|ReadLog|Recover|ReportArchive|Retire|` +
	`SlowRequests|Snapshot|SupplyValue|Voted)|type (Events|Initialised|Log|Snapshot)|method \(\*Snapshot\) \w+)\b|` +
	// Only those methods exposed these types.
	`^(client/api \w+ \(?\*?(Losses)|paxos \w+ \(?\*?(Begin|Stamp|Voted))\b`)

// TestGoClientKeepsTheLastReleasesAPI checks that each name in the public packages has kept its type, and each field
// its tag. It also checks the fields and the valueMethods of exposed types: types of non-public packages that appear in
// the public API.
func TestGoClientKeepsTheLastReleasesAPI(t *testing.T) {
	if *releaseTree != "" {
		testutil.Must(t, os.WriteFile(apiFile, []byte(strings.Join(listAPI(t, *releaseTree), "\n")+"\n"), 0o644))
	}
	text, err := os.ReadFile(apiFile)
	testutil.Must(t, err)
	released, current := strings.Split(strings.TrimSpace(string(text)), "\n"), listAPI(t, "../..")
	for _, line := range released {
		if _, found := slices.BinarySearch(current, line); !found && !withdrawnNames.MatchString(line) {
			t.Errorf("removed or changed: %s", line)
		}
	}
	for _, line := range []string{
		"client method (*Client) Put(context.Context, string, string, ...WriteOption) (Written, error)",
		"client method (*Health) Fit() bool",
		"client method (LeaseID) String() string",
	} {
		if !slices.Contains(released, line) {
			t.Errorf("%s lacks %s", apiFile, line)
		}
	}
}

// typeName names a type by the directory of its package.
type typeName struct{ dir, name string }

// apiList collects the lines of apiFile from the source tree in root.
type apiList struct {
	t       *testing.T
	root    string
	files   map[string][]*ast.File // by directory
	lines   map[string]bool
	exposed map[typeName]bool
	listed  map[typeName]bool // definitions, which may be listed under an alias
}

// scope is the package directory and the file of a declaration.
type scope struct {
	dir  string
	file *ast.File
}

// listAPI returns the sorted lines of apiFile for a source tree.
func listAPI(t *testing.T, root string) []string {
	l := apiList{t, root, map[string][]*ast.File{}, map[string]bool{}, map[typeName]bool{}, map[typeName]bool{}}
	for _, dir := range publicPackages {
		for sc, d := range l.declarations(dir) {
			l.addPublic(sc, d)
		}
	}
	// The types that an exposed type refers to in turn are not part of the promise.
	for typ := range maps.Clone(l.exposed) {
		if !l.listed[typ] {
			l.addType(typ, typ, valueMethod.MatchString)
		}
	}
	return slices.Sorted(maps.Keys(l.lines))
}

// declarations yields the top-level declarations of a package.
func (l *apiList) declarations(dir string) iter.Seq2[scope, ast.Node] {
	if l.files[dir] == nil {
		names, err := filepath.Glob(filepath.Join(l.root, dir, "*.go"))
		testutil.Must(l.t, err)
		for _, name := range names {
			if !strings.HasSuffix(name, "_test.go") {
				file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
				testutil.Must(l.t, err)
				l.files[dir] = append(l.files[dir], file)
			}
		}
	}
	return func(yield func(scope, ast.Node) bool) {
		for _, file := range l.files[dir] {
			for _, d := range file.Decls {
				if !yield(scope{dir, file}, d) {
					return
				}
			}
		}
	}
}

// addPublic lists a declaration of a public package.
func (l *apiList) addPublic(sc scope, d ast.Node) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil && d.Name.IsExported() && !sc.namesInternalType(d.Type) {
			l.lines[sc.dir+" func "+d.Name.Name+strings.TrimPrefix(l.text(sc, d.Type), "func")] = true
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.ValueSpec:
				l.addValues(sc, d.Tok, spec)
			case *ast.TypeSpec:
				name := typeName{sc.dir, spec.Name.Name}
				definition, isForeign := sc.resolve(spec.Type)
				if !isForeign || !spec.Assign.IsValid() {
					definition = name
				}
				if spec.Name.IsExported() {
					l.addType(name, definition, ast.IsExported)
				}
			}
		}
	}
}

func (l *apiList) addValues(sc scope, kind token.Token, spec *ast.ValueSpec) {
	for i, name := range spec.Names {
		if !name.IsExported() {
			continue
		}
		line := sc.dir + " " + kind.String() + " " + name.Name
		if kind == token.CONST && i < len(spec.Values) {
			line += " = " + l.constant(sc, spec.Values[i])
		}
		l.lines[line] = true
	}
}

// constant returns the text of a constant's value. It follows a reference to another package of this module.
func (l *apiList) constant(sc scope, value ast.Expr) string {
	if other, ok := sc.resolve(value); ok {
		for otherScope, d := range l.declarations(other.dir) {
			for n := range ast.Preorder(d) {
				if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == other.name {
					return l.text(otherScope, spec.Values[0])
				}
			}
		}
	}
	return l.text(sc, value)
}

// addType lists the fields and the wanted methods of a definition under a name. The two differ for an alias.
func (l *apiList) addType(name, definition typeName, wanted func(method string) bool) {
	l.listed[definition] = true
	for sc, d := range l.declarations(definition.dir) {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil || !wanted(d.Name.Name) {
				continue
			}
			receiver := types.ExprString(d.Recv.List[0].Type)
			if base, _, _ := strings.Cut(strings.TrimPrefix(receiver, "*"), "["); base == definition.name {
				receiver = strings.Replace(receiver, base, name.name, 1)
				signature := strings.TrimPrefix(l.text(sc, d.Type), "func")
				l.lines[name.dir+" method ("+receiver+") "+d.Name.Name+signature] = true
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if spec, ok := spec.(*ast.TypeSpec); ok && spec.Name.Name == definition.name {
					l.addFields(sc, name.dir+" type "+name.name, spec.Type)
				}
			}
		}
	}
}

func (l *apiList) addFields(sc scope, prefix string, typ ast.Expr) {
	structure, ok := typ.(*ast.StructType)
	if !ok {
		l.lines[prefix+" "+l.text(sc, typ)] = true
		return
	}
	l.lines[prefix+" struct"] = true
	for _, f := range structure.Fields.List {
		tag := ""
		if f.Tag != nil {
			tag = " " + f.Tag.Value
		}
		if len(f.Names) == 0 {
			l.lines[prefix+", embeds "+l.text(sc, f.Type)+tag] = true
		}
		for _, name := range f.Names {
			if name.IsExported() {
				l.lines[prefix+", "+name.Name+" "+l.text(sc, f.Type)+tag] = true
			}
		}
	}
}

// text returns a type or a value on one line, without the names of parameters. It marks as exposed each type in it that
// belongs to a non-public package of this module.
func (l *apiList) text(sc scope, node ast.Node) string {
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncType:
			removeNames(n.Params)
			removeNames(n.Results)
		case *ast.SelectorExpr:
			if typ, ok := sc.resolve(n); ok && !slices.Contains(publicPackages, typ.dir) {
				l.exposed[typ] = true
			}
			return false
		case *ast.Ident:
			if n.IsExported() && !slices.Contains(publicPackages, sc.dir) {
				l.exposed[typeName{sc.dir, n.Name}] = true
			}
		}
		return true
	})
	var b bytes.Buffer
	testutil.Must(l.t, printer.Fprint(&b, token.NewFileSet(), node))
	return strings.Join(strings.Fields(b.String()), " ")
}

// resolve returns the type that a node such as kv.LeaseID names, and reports whether that is a type of this module.
func (sc scope) resolve(n ast.Node) (typeName, bool) {
	selector, ok := n.(*ast.SelectorExpr)
	if !ok {
		return typeName{}, false
	}
	for _, spec := range sc.file.Imports {
		dir, isOurs := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "paxos/")
		if pkg, ok := selector.X.(*ast.Ident); ok && isOurs && pkg.Name == path.Base(dir) {
			return typeName{dir, selector.Sel.Name}, true
		}
	}
	return typeName{}, false
}

// namesInternalType reports whether a signature has a type that no other module can import.
func (sc scope) namesInternalType(signature ast.Node) bool {
	for n := range ast.Preorder(signature) {
		if typ, ok := sc.resolve(n); ok && strings.HasPrefix(typ.dir, "internal/") {
			return true
		}
	}
	return false
}

// removeNames leaves one unnamed parameter for each name in a list, which may be nil.
func removeNames(list *ast.FieldList) {
	if list == nil {
		return
	}
	var unnamed []*ast.Field
	for _, f := range list.List {
		for range max(1, len(f.Names)) {
			unnamed = append(unnamed, &ast.Field{Type: f.Type})
		}
	}
	list.List = unnamed
}
