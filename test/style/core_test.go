package style

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// coreFiles maps each file with the rules of Paxos Made Simple to the one type with methods that it declares.
var coreFiles = map[string]string{"acceptor/vote.go": "Voter", "proposer/phase1.go": "Promises",
	"proposer/phase2.go": "Proposals", "learner/tally.go": "Tally"}

// coreLines is the limit on the length of a core file.
const coreLines = 110

// coreNames are all the names of package paxos that those files may use: no settings, ticks, links or events.
var coreNames = strings.Fields(`Ballot Slot Value Digest Proposal Entry Vote StoreOf Voters Quorum
	Prepare Promise Accept Accepted Record PromisedRecord AcceptedRecord`)

// roleTypes maps each role's package to its main type, which holds the role's parts.
var roleTypes = map[string]string{"acceptor": "Acceptor", "proposer": "Proposer", "learner": "Learner"}

// receiverOf returns the name of a method's type, or "".
func receiverOf(d ast.Decl) string {
	f, ok := d.(*ast.FuncDecl)
	if !ok || f.Recv == nil {
		return ""
	}
	typ := f.Recv.List[0].Type
	if star, ok := typ.(*ast.StarExpr); ok {
		typ = star.X
	}
	name, _ := typ.(*ast.Ident)
	return name.String()
}

// declaredNames returns the names that a file declares in its package.
func declaredNames(f *ast.File) (names []string) {
	for _, d := range f.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
			names = append(names, f.Name.Name)
		} else if g, ok := d.(*ast.GenDecl); ok {
			for _, spec := range g.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names = append(names, spec.Name.Name)
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						names = append(names, name.Name)
					}
				}
			}
		}
	}
	return names
}

func TestCoreFilesHaveOnlyTheRulesOfThePaper(t *testing.T) {
	all, found := slices.DeleteFunc(sources(t), func(s source) bool { return s.test }), 0
	for _, core := range all {
		typ, ok := coreFiles[core.path]
		if !ok {
			continue
		}
		if found++; core.fset.Position(core.file.FileEnd).Line > coreLines {
			t.Errorf("%s has more than %d lines", core.path, coreLines)
		}
		var foreign []string // names that the package's other files declare, such as the role
		for _, other := range all {
			if other.pkg == core.pkg && other.path != core.path {
				foreign = append(foreign, declaredNames(other.file)...)
				if slices.ContainsFunc(other.file.Decls, func(d ast.Decl) bool { return receiverOf(d) == typ }) {
					t.Errorf("%s adds a method to %s", other.path, typ)
				}
			}
		}
		ast.Inspect(core.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if x, _ := n.X.(*ast.Ident); x.String() == "paxos" && !slices.Contains(coreNames, n.Sel.Name) {
					t.Errorf("%s:%d: paxos.%s belongs to an extension", core.path, core.line(n), n.Sel.Name)
				}
			case *ast.Ident:
				if slices.Contains(foreign, n.Name) || strings.Contains(strings.ToLower(n.Name), "tick") {
					t.Errorf("%s:%d: %s belongs to the role or an extension", core.path, core.line(n), n.Name)
				}
			}
			return true
		})
	}
	if found != len(coreFiles) {
		t.Errorf("only %d of the files %v exist", found, coreFiles)
	}
}

// roleUsers are the types and functions that may name their role, besides its own methods: its constructors, and the
// types that inspect it from outside.
var roleUsers = []string{"New", "Recovery", "NewRecovery", "Recover", "Witness", "NewWitness"}

// The parts of a role, such as its election or its queue, must not refer to the role that holds them.
func TestNoPartSeesItsRole(t *testing.T) {
	for _, s := range sources(t) {
		role, ok := roleTypes[s.pkg]
		if !ok || s.test {
			continue
		}
		for _, d := range s.file.Decls {
			declared := append(declaredNames(&ast.File{Decls: []ast.Decl{d}}), receiverOf(d))
			if slices.ContainsFunc(declared, func(o string) bool {
				return o == role ||
					slices.Contains(roleUsers, o)
			}) {
				continue
			}
			ast.Inspect(d, func(n ast.Node) bool {
				if star, ok := n.(*ast.StarExpr); ok {
					if name, _ := star.X.(*ast.Ident); name.String() == role {
						t.Errorf("%s:%d: a part takes values and returns decisions; it must not see *%s", s.path,
							s.line(n), role)
					}
				}
				return true
			})
		}
	}
}
