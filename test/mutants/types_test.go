//go:build full

package mutants

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// listedPackage is the output of go list for one package.
type listedPackage struct {
	ImportPath, Export string
	GoFiles            []string
}

// listPackages returns the packages that the mutants change, and their dependencies, by import path.
func listPackages(t *testing.T, root string) map[string]listedPackage {
	list := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Export,GoFiles")
	for _, m := range allMutants(t) {
		for _, file := range m.Files {
			list.Args = append(list.Args, "./"+path.Dir(file))
		}
	}
	list.Dir, list.Stderr = root, os.Stderr
	text, err := list.Output()
	testutil.Must(t, err)
	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.More(); {
		var p listedPackage
		testutil.Must(t, decoder.Decode(&p))
		packages[p.ImportPath] = p
	}
	return packages
}

func TestEveryMutantNamesATestThatExists(t *testing.T) {
	for _, m := range allMutants(t) {
		dir, name, named := strings.Cut(m.Test, " ")
		if !named {
			continue
		}
		files, err := filepath.Glob(filepath.Join(repositoryRoot(t), dir, "*_test.go"))
		testutil.Must(t, err)
		if !slices.ContainsFunc(files, func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && bytes.Contains(text, []byte("\nfunc "+name+"("))
		}) {
			t.Errorf("%s names %s, which does not exist", m.Name, m.Test)
		}
	}
}

// After a change to the product, a mutant's edit may no longer apply, or may use a name that is gone. Type checking
// finds both without building a program for each mutant.
func TestEveryMutantHasValidTypes(t *testing.T) {
	root, fileSet := repositoryRoot(t), token.NewFileSet()
	packages := listPackages(t, root)
	config := types.Config{Importer: importer.ForCompiler(fileSet, "gc", func(name string) (io.ReadCloser, error) {
		return os.Open(packages[name].Export)
	})}
mutants:
	for _, m := range allMutants(t) {
		for _, changed := range m.Files {
			if strings.HasSuffix(changed, "_test.go") {
				t.Errorf("%s changes the test %s: plant a bug in the product", m.Name, changed)
			}
			dir := path.Dir(changed)
			p := packages[path.Join("paxos", dir)]
			if !slices.Contains(p.GoFiles, path.Base(changed)) {
				t.Errorf("%s changes %s, which is not compiled", m.Name, changed)
			}
			var files []*ast.File
			for _, name := range p.GoFiles {
				source, err := m.source(root, path.Join(dir, name))
				if err != nil {
					t.Error(err)
					continue mutants
				}
				file, err := parser.ParseFile(fileSet, name, source, parser.SkipObjectResolution)
				testutil.Must(t, err)
				files = append(files, file)
			}
			if _, err := config.Check(p.ImportPath, fileSet, files, nil); err != nil {
				t.Errorf("%s, in %s: %v", m.Name, dir, err)
			}
		}
	}
}
