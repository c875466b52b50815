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
	"testing"

	"paxos/test/support/testutil"
)

// listedPackage is what go list says of a package.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// listPackages returns the packages that the mutants change, and their dependencies, by import path.
func listPackages(t *testing.T, root string) map[string]listedPackage {
	list := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles")
	for _, m := range every(t) {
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

// A patch can still apply after a name in its new lines is gone. Checking types finds that without building a program
// for each mutant.
func TestEveryMutantHasValidTypes(t *testing.T) {
	root, fileSet := repository(t), token.NewFileSet()
	packages := listPackages(t, root)
	config := types.Config{Importer: importer.ForCompiler(fileSet, "gc", func(name string) (io.ReadCloser, error) {
		return os.Open(packages[name].Export)
	})}
	for _, m := range every(t) {
		planted := t.TempDir()
		_, err := m.Plant(t.Context(), root, planted)
		testutil.Must(t, err)
		for _, changed := range m.Files {
			dir := path.Dir(changed)
			p := packages[path.Join("paxos", dir)]
			var files []*ast.File
			for _, name := range p.GoFiles {
				source := filepath.Join(p.Dir, name)
				if slices.Contains(m.Files, path.Join(dir, name)) {
					source = filepath.Join(planted, dir, name)
				}
				file, err := parser.ParseFile(fileSet, source, nil, parser.SkipObjectResolution)
				testutil.Must(t, err)
				files = append(files, file)
			}
			if _, err := config.Check(p.ImportPath, fileSet, files, nil); err != nil || len(files) == 0 {
				t.Errorf("%s, in the %d files of %s: %v", m.Name, len(files), dir, err)
			}
		}
	}
}
